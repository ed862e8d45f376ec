//! Says in words when the database and the application were back.

use super::cover::seconds;
use firedrill_checkers::measure::{Application, Span};

/// A time in seconds, or in minutes and seconds if it is long.
pub(crate) fn length(ms: f64) -> String {
    match (ms / 1e3).round() as u64 {
        whole @ 120.. => format!("{} min {} s", whole / 60, whole % 60),
        _ => seconds(ms),
    }
}

fn back(span: Span) -> String {
    match span {
        Span { ms, censored: true } => format!("not within {}", length(ms)),
        Span { ms, .. } => format!("after {}", length(ms)),
    }
}

/// Returns a sentence without its capital and its full stop.
pub(crate) fn returns(it: &Application) -> String {
    let name = &it.service;
    let own = it.recovery.unwrap_or(Span { ms: 0.0, censored: false });
    let is_over_later = it.possible_ms - it.began_ms > it.database.map_or(0.0, |span| span.ms) + 1e3;
    let is_database_back = !is_over_later && it.database.is_some_and(|span| !span.censored && span.ms > 0.0);
    let first = match it.database {
        _ if is_over_later => format!("the fault was over after {}", length(it.possible_ms - it.began_ms)),
        Some(Span { ms, censored: true }) => format!("the database was not back within {}", length(ms)),
        Some(span) if span.ms > 0.0 => format!("the database was back {}", back(span)),
        _ => "the database stayed available".to_owned(),
    };
    match own {
        Span { ms: 0.0, censored: false } => format!("{first}, and no check of {name} failed"),
        // The probes of the database and the checks have their own intervals, so either can be the first to succeed.
        Span { ms, censored: false } if is_database_back && it.database.is_some_and(|it| ms < it.ms) => {
            format!("{first}, and {name} was back no later")
        }
        _ if is_database_back => format!("{first}, and {name} {}", back(own)),
        Span { ms, censored: true } => format!("{first}, and {name} was not back within {}", length(ms)),
        _ => format!("{first}, and {name} was back {}", back(own)),
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn both_recovery_times_stand_in_one_sentence() {
        let said = |database: f64, possible: f64, own: f64, censored| {
            let it = Application {
                service: "web".to_owned(),
                possible_ms: possible * 1e3,
                database: Some(Span { ms: database * 1e3, censored: false }),
                recovery: Some(Span { ms: own * 1e3, censored }),
                ..Application::default()
            };
            returns(&it)
        };
        assert_eq!(
            said(12.0, 12.0, 941.0, false),
            "the database was back after 12.0 s, and web after 15 min 41 s"
        );
        assert_eq!(
            said(0.0, 60.0, 150.0, true),
            "the fault was over after 60.0 s, and web was not back within 2 min 30 s"
        );
        assert_eq!(
            said(3.2, 3.2, 2.7, false),
            "the database was back after 3.2 s, and web was back no later"
        );
        assert_eq!(said(0.0, 0.0, 0.0, false), "the database stayed available, and no check of web failed");
    }
}
