//! Input past a limit is refused by name, and large input below the limits is read.

use crate::project::{assert_says, read, refusal, tried};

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
        format!("services:\n  a: {{image: 'redis:{}7{}'}}", "${A:-".repeat(5_000), "}".repeat(5_000)),
        "services:\n  b: {image: redis, extends: {file: other, service: b}}".to_owned(),
    ] {
        let other = "services:\n  b: {extends: {file: input, service: b}}\n";
        let message = tried(&[("input", &text), ("other", other)]).expect_err(&text[..40]);
        assert!(
            message.contains("exceeds the limit of") || message.contains("at most"),
            "{message}\n{}",
            &text[..40]
        );
    }
}

#[test]
fn files_and_variables_that_refer_to_themselves_are_refused() {
    for text in ["appendonly yes\ninclude input\n", "include: [input]\nservices: {}\n"] {
        assert!(refusal(text).contains("exceeds the limit of"), "{text}");
    }
    let variables = growing(|n| format!("A{n}={}\n", format!("${{A{}}}", n - 1).repeat(9)));
    let answer =
        tried(&[("compose.yaml", "services: {a: {image: redis}}"), (".env", &format!("A0=x\n{variables}"))]);
    assert!(answer.is_err_and(|message| message.contains("exceeds the limit of")));
}
