//! Says in a sentence what a broken expectation means.

use crate::result::{ExpectationResult, Judgement};
use crate::text::{measured, of_metric};
use firedrill_checkers::expect::{AS_LONG_AS_THE_FAULT, Aggregation, Subject};

/// The sentence for each metric that the standard drills judge, with `{}` in the place of its value.
const SENTENCES: [(&str, &str); 37] = [
    ("rto", "the recovery took {}"),
    ("rto.longest", "the longest outage lasted {}"),
    ("rpo.longest", "the acknowledged writes of {} were lost"),
    ("split_brain.lost_writes", "two primaries acknowledged writes, of which some were lost: {}"),
    ("reads.unwritten", "reads returned a value that was never written: {}"),
    ("application.outage", "the application's longest outage lasted {}"),
    ("restore.least_time", "the restore took {} even with little data"),
    ("rto.write_gap", "no write was kept for {}"),
    ("rto.after_heal", "the recovery took {} after the fault had ended"),
    ("last_fault.write_gap", "no write was acknowledged for {} during the last fault"),
    ("rpo.writes", "acknowledged writes of the workload were lost: {}"),
    ("rpo.before_host_crash", "acknowledged writes were lost before any machine failed: {}"),
    ("rpo.bytes", "the lost writes had {}"),
    ("rpo.span", "the acknowledged writes of {} were lost"),
    ("clients.lost_later", "the acknowledged writes of {} were lost"),
    ("split_brain.grade", "two nodes acted as the primary, or held one address"),
    ("split_brain.ms", "the split-brain lasted {}"),
    ("split_brain.address", "two machines held one address for {}"),
    ("split_brain.ack_window", "two primaries acknowledged writes for {}"),
    ("split_brain.divergent_writes", "a second primary acknowledged writes that were lost: {}"),
    ("failovers", "the number of failovers was {}"),
    ("unwanted_failovers", "the number of unwanted failovers was {}"),
    ("crashes", "the number of crashes was {}"),
    ("properties.failed", "checks of the project itself failed: {}"),
    ("linearizable", "clients saw results that no single server could have given"),
    ("transactions.broken", "transactions showed forbidden anomalies: {}"),
    ("converged", "at the end, the copies did not agree or accepted no writes"),
    ("whole", "the deployment did not regain its redundancy"),
    (
        "sentinels.primaries",
        "at the end, the sentinels follow different primaries, so a failover may find no quorum",
    ),
    ("damage", "something is worse after the recovery than before the fault"),
    ("size.fits", "the declared data or writes do not fit the limits"),
    ("application.rto", "the application's recovery took {}"),
    ("application.delay", "the application needed {} after it could have recovered"),
    ("application.recovers", "the application did not recover"),
    ("runbook.succeeds", "a command of the runbook failed"),
    ("restore.loss", "the restored data was {} old"),
    ("restore.rto", "the restore took {}"),
];

/// Returns a broken expectation for a terminal. A bare name such as `whole` is followed by the failure in words.
pub fn explained_expectation(expect: &str) -> String {
    match SENTENCES.iter().find(|(name, sentence)| *name == expect && !sentence.contains("{}")) {
        Some((_, sentence)) => format!("{expect} ({sentence})"),
        None => expect.to_owned(),
    }
}

impl ExpectationResult {
    /// Returns the sentence without its capital and its full stop, if the expectation is broken.
    pub(crate) fn in_words(&self) -> Option<String> {
        if self.verdict != Judgement::Broken {
            return None;
        }
        let limit = &self.expect;
        let Subject::Known(metric) = &limit.subject else { return None };
        let name = metric.0.name;
        let meaning = metric.0.meaning;
        let is_of_worst =
            limit.is_limit() && matches!(limit.aggregation, Aggregation::EachRun | Aggregation::Max);
        let own = if is_of_worst { SENTENCES.iter().find(|it| it.0 == name).map(|it| it.1) } else { None };
        let value = format!(
            "{}{}",
            if self.censored { "at least " } else { "" },
            measured(&self.expect, self.measured)
        );
        Some(match own {
            Some(_) if self.lasts_with_fault => format!(
                "{} {AS_LONG_AS_THE_FAULT} ({} here)",
                if metric.0.name == "rpo.longest" {
                    "acknowledged writes are lost"
                } else {
                    "the outage lasts"
                },
                measured(&self.expect, self.measured)
            ),
            // The metric counts only the workload's writes, and the result states the number of all.
            Some(_) if name == "rpo.writes" && limit.forbids_any() => {
                "acknowledged writes were lost".to_owned()
            }
            Some(sentence) if !sentence.contains("{}") => sentence.to_owned(),
            // Lost writes of the probes break an expectation that forbids any loss, and are not in its figure.
            Some(sentence) if self.measured > Some(0.0) && limit.forbids_any() => {
                sentence.replace("{}", &value)
            }
            Some(sentence) if self.measured > Some(0.0) => {
                format!(
                    "{}, and the limit is {}",
                    sentence.replace("{}", &value),
                    of_metric(name, limit.bound)
                )
            }
            _ => format!("{name} is not as expected ({meaning})"),
        })
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use firedrill_checkers::expect::parse;
    use firedrill_checkers::measure::{Measurement, Span};

    #[test]
    fn only_a_bare_name_is_explained() {
        assert_eq!(explained_expectation("whole"), "whole (the deployment did not regain its redundancy)");
        assert_eq!(explained_expectation("rto.max <= 1s"), "rto.max <= 1s");
    }

    #[test]
    fn each_sentence_belongs_to_a_metric() {
        for (name, _) in SENTENCES {
            assert_eq!(firedrill_checkers::expect::registry::find(name).map(|it| it.name), Some(name));
        }
    }

    #[test]
    fn a_sentence_has_the_figure_and_claims_no_harm_for_a_lower_bound() {
        let mut run = Measurement::default();
        run.rto.first = Some(Span { ms: 12_000.0, censored: false });
        run.rpo.writes = Some(5);
        let said = |text: &str| {
            let limit = parse(text).unwrap();
            ExpectationResult::of(&limit, &limit.judge(std::slice::from_ref(&run)))
                .in_words()
                .unwrap_or_default()
        };
        assert_eq!(said("rto.max <= 10s"), "the recovery took 12.0 s, and the limit is 10.0 s");
        assert_eq!(said("rpo.writes_max == 0"), "acknowledged writes were lost");
        assert!(said("rto.min >= 20s").starts_with("rto is not as expected ("));
        assert_eq!(said("rto.max <= 20s"), "");
    }
}
