//! Tests the benchmarks through their command.

use std::process::Command;

#[test]
#[cfg_attr(not(debug_assertions), ignore = "long")]
fn the_benchmark_credits_a_finding_that_the_fix_removes() {
    let folder = tempfile::tempdir().expect("there is room");
    let output = Command::new(env!("CARGO_BIN_EXE_xtask"))
        .args("bench bugs --bug denies_unresolved --search-seed 1 --strategy guided".split(' '))
        .current_dir(&folder)
        .output()
        .expect("the program is built");
    let printed = String::from_utf8_lossy(&output.stdout);
    assert!(
        output.status.success() && printed.contains("a healthy majority does not take over"),
        "{output:?}"
    );
}
