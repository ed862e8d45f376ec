//! The host decides nothing in a run.

use crate::stage::{Stage, compiled, program};
use std::path::{Path, PathBuf};

const PROGRAMS: [&str; 4] = ["odd", "addresses", "handlers", "inet"];

fn runs(files: &[PathBuf]) -> String {
    let run = |file: &PathBuf| {
        let mut stage = Stage::new(vec![program(file, &["differ"])], 7);
        assert_eq!(stage.finish().lines().last().map(String::as_str), Some("done"), "{}", stage.problems());
        stage.digest()
    };
    format!("\n{:?}\n", Vec::from_iter(files.iter().map(run)))
}

#[test]
#[ignore = "started by runs_are_the_same_under_the_filters_of_other_hosts_and_from_another_folder"]
fn print_the_runs() {
    print!("{}", runs(&Vec::from_iter(std::env::split_paths(&std::env::var_os("PROGRAMS").unwrap()))));
}

#[test]
#[cfg_attr(not(debug_assertions), ignore = "long")]
fn runs_are_the_same_under_the_filters_of_other_hosts_and_from_another_folder() {
    let files = PROGRAMS.map(|name| compiled(name, &[]));
    let here = runs(&files);
    let folder = tempfile::tempdir().unwrap();
    for kind in ["docker", "docker-20", "wsl", "deadly", "legacy-layout"] {
        let mut confined = std::process::Command::new(compiled("filter", &[]));
        confined.arg(kind).arg(std::env::current_exe().unwrap());
        confined.args(["--ignored", "--exact", "hosts::print_the_runs", "--nocapture"]);
        confined.env("PROGRAMS", std::env::join_paths(&files).unwrap()).env("TZ", "Asia/Tokyo");
        let output = confined.current_dir(&folder).env("TMPDIR", folder.path()).output().unwrap();
        let printed = String::from_utf8_lossy(&output.stdout) + String::from_utf8_lossy(&output.stderr);
        assert!(printed.contains(&here), "{kind}: {printed} instead of {here}");
    }
}

fn finished(file: &Path, case: &str) -> Stage {
    let mut stage = Stage::new(vec![program(file, &[case])], 1);
    stage.finish();
    stage
}

#[test]
fn generated_code_sees_the_simulated_cpu_and_memory_is_that_of_the_simulated_machine() {
    let lines = finished(&compiled("machine", &[]), "host").lines();
    let identity =
        if cfg!(target_arch = "x86_64") { "identity 306f2 306f2" } else { "identity 413fd0c1 413fd0c1" };
    assert_eq!(lines, [identity, "a terabyte 1", "freed 0", "moved 5", "advice 0 -1"]);
}

#[test]
#[cfg_attr(not(debug_assertions), ignore = "long")]
fn time_passes_in_a_loop_of_untimed_calls() {
    let problems = finished(&compiled("odd", &[]), "remap").problems();
    assert!(problems.contains("ended with signal 14"), "{problems}");
}

#[test]
#[cfg(target_arch = "x86_64")]
fn a_32_bit_call_is_not_taken_for_another_call() {
    let problems = finished(&compiled("odd", &[]), "32-bit").problems();
    // A kernel can be built without these calls.
    assert!(problems.contains("a 32-bit system call") || problems.contains("signal 11"), "{problems}");
}

#[test]
fn the_check_of_the_host_runs_its_program_and_finds_no_obstacle() {
    let checks = firedrill_binary::host::examine();
    let own = checks.iter().find(|it| it.subject.contains("built-in program")).unwrap();
    let obstacles =
        Vec::from_iter(own.findings.iter().filter(|it| it.is_obstacle).map(|it| &it.trouble.cause));
    assert!(obstacles.is_empty(), "{obstacles:?}");
}
