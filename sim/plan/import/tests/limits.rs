//! Input past a limit is refused by name, and large input below the limits is read.

use crate::project::{refusal, tried};

/// Returns lines that each refer nine times to the line before.
fn growing(line: impl Fn(usize) -> String) -> String {
    (1..15).map(line).collect()
}

#[test]
#[cfg_attr(not(debug_assertions), ignore = "long")]
fn input_that_grows_without_bounds_is_refused() {
    let aliases = growing(|n| format!("a{n}: &a{n} [{}]\n", format!("*a{},", n - 1).repeat(9)));
    for text in [
        format!("a0: &a0 x\n{aliases}"),
        format!("a: {}{}", "[".repeat(100_000), "]".repeat(100_000)),
        format!("a:\n{}x", "- ".repeat(100_000)),
        format!("{{\"a\": [{}1]}}", "1,".repeat(300_000)),
        format!("appendonly yes\n#{}", " ".repeat(9 << 20)),
        "port 1\n".repeat(300_000),
        format!("bind{}", " a".repeat(600_000)),
    ] {
        let message = tried(&[("input", &text)]).expect_err(&text[..40]);
        assert!(
            message.contains("exceeds the limit of") || message.contains("at most"),
            "{message}\n{}",
            &text[..40]
        );
    }
}

#[test]
fn a_file_that_includes_itself_is_refused() {
    assert!(refusal("appendonly yes\ninclude input\n").contains("exceeds the limit of"));
}
