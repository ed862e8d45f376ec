//! Defines the times and words that all drills share.

/// A primary that answers for less than this is no failure to clients: they wait or try again.
pub const SHORT_MS: u64 = 2_500;
/// A supervisor starts a process again after this time.
pub const RESTART_MS: u64 = 2_000;
/// A long fault outlasts the time for a failover by this much, so that a deployment cannot pass by waiting for its end.
pub const BEYOND_RECOVERY_MS: u64 = 10_000;

/// Writes a span as scenarios do.
pub fn ms(span: u64) -> String {
    if span.is_multiple_of(1_000) { format!("{}s", span / 1_000) } else { format!("{span}ms") }
}

/// Returns a length for a description.
pub fn in_words(span: u64) -> String {
    match span {
        120_000.. if span.is_multiple_of(60_000) => format!("{} minutes", span / 60_000),
        _ => format!("{} s", firedrill_checkers::text::number(span as f64 / 1e3)),
    }
}
