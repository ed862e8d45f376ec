//! Describes the impact of a run in sentences, for readers who do not know the metrics.

use crate::analysis::clients::WORTH_SAYING_MS;
use crate::analysis::damage;
use crate::run::lanes::judged_outage;
use crate::text::{capitalised, ms};
use firedrill_checkers::expect::AS_LONG_AS_THE_FAULT;
use firedrill_checkers::measure::Measurement;
use firedrill_checkers::measure::account::Ending;

/// The outage, the lost writes and the time with two primaries.
pub(super) fn sentences(m: &Measurement) -> Vec<String> {
    if m.never_served {
        return vec!["No request ever succeeded.".to_owned()];
    }
    let lost = match damage::loss(&m.rpo) {
        Some(loss) => capitalised(&loss) + ".",
        None if m.rpo.writes.is_some() => "No acknowledged write was lost.".to_owned(),
        None => {
            let why = m.rpo.unknown_because.as_ref().map_or_else(String::new, |why| format!(": {why}"));
            format!("Lost writes could not be counted, because the final state is not known{why}.")
        }
    };
    let shared = m.split_brain.shared_address.as_ref();
    let length = shared.map_or(m.split_brain.ms, |shared| shared.ms_of_primaries);
    let two = (length > 0.0).then(|| match m.split_brain.is_harmless() {
        true => {
            format!("There were two primaries for {}, but {}.", ms(length), damage::UNUSED)
        }
        false if m.split_brain.grade == 2 => format!("Two primaries were writable for {}.", ms(length)),
        false => format!("Two primaries accepted writes for {}.", ms(length)),
    });
    outage(m)
        .into_iter()
        .chain([lost])
        .chain(two)
        .chain(shared.map(|it| damage::shared_address(it) + "."))
        .collect()
}

/// How long clients got no answer to writes; `None` where that says little, because answers did not last.
pub(super) fn outage(m: &Measurement) -> Option<String> {
    if let Some(outage) = judged_outage(m) {
        let clients = if outage.only_new_connections { "New clients" } else { "Clients" };
        let length = ms(outage.elapsed_ms());
        return Some(match outage.ending {
            Ending::Recovered => format!("{clients} could not write for {length}."),
            Ending::WithFault => format!("{clients} cannot write {AS_LONG_AS_THE_FAULT} (here {length})."),
            Ending::Never => format!("{clients} could not write for at least {length}."),
        });
    }
    let longest = m.clients.no_answer?;
    let did_not_last = m.rpo.judged_ms().is_some_and(|lost| lost >= WORTH_SAYING_MS);
    match (longest.ms, longest.censored) {
        (length, true) => Some(format!("Clients could not write for at least {}.", ms(length))),
        (length, false) if did_not_last && length < WORTH_SAYING_MS => None,
        (0.0, false) => Some("The database accepted writes all the time.".to_owned()),
        (length, false) => Some(format!("Clients could not write for {}.", ms(length))),
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use firedrill_checkers::measure::Span;

    fn run(no_answer: f64, lost_later: f64, writes: u64) -> Measurement {
        let mut m = Measurement::default();
        m.clients.no_answer = Some(Span { ms: no_answer, censored: false });
        m.rpo.span_ms = Some(lost_later);
        m.rpo.writes = Some(writes);
        m
    }

    #[test]
    fn a_run_is_summed_up_without_names_of_metrics() {
        let mut bad = run(6_810.0, 42_800.0, 1_957);
        bad.split_brain.ms = 37_500.0;
        let expected = "Clients could not write for 6.81 s. Writes acknowledged during 42.8 s were lost (1,957 writes). \
                        Two primaries accepted writes for 37.5 s.";
        assert_eq!(sentences(&bad).join(" "), expected);
        let good = "The database accepted writes all the time. No acknowledged write was lost.";
        assert_eq!(sentences(&run(0.0, 0.0, 0)).join(" "), good);
    }

    #[test]
    fn a_short_silence_does_not_hide_answers_that_did_not_last() {
        let sentences = sentences(&run(57.0, 11_000.0, 1_341));
        assert_eq!(sentences, ["Writes acknowledged during 11.0 s were lost (1,341 writes)."]);
    }
}
