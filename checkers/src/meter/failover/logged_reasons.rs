//! Collects the reasons for not failing over that real servers logged during an outage.

use crate::measure::LoggedReason;
use crate::meter::availability::rto::Outage;
use crate::meter::index::Run;
use crate::record::{Fact, Note};

/// Later reasons mostly follow from the first ones, and a result must stay short.
const REASONS_MAX: usize = 3;

/// Returns the different reasons in the order in which they first appeared.
pub(super) fn find(run: &Run, outage: &Outage) -> Vec<LoggedReason> {
    let mut reasons: Vec<LoggedReason> = Vec::new();
    let during = outage.fault_at..=outage.end();
    for seen in run.records.observations.iter().filter(|seen| during.contains(&seen.instant.at)) {
        let Fact::Note(note) = &seen.fact else { continue };
        let Note::FailoverBlocked(text) = Note::parse(note) else { continue };
        let node = &run.records.topology.nodes[usize::from(seen.node.0)].name;
        match reasons.iter().position(|known| without_digits(&known.text).eq(without_digits(text))) {
            Some(at) if !reasons[at].nodes.contains(node) => reasons[at].nodes.push(node.clone()),
            None if reasons.len() < REASONS_MAX => {
                reasons.push(LoggedReason { nodes: vec![node.clone()], text: text.to_owned() });
            }
            _ => {}
        }
    }
    reasons
}

/// Servers repeat a reason in every round, with other epochs and offsets.
fn without_digits(text: &str) -> impl Iterator<Item = char> {
    text.chars().filter(|letter| !letter.is_ascii_digit())
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::meter::tests::builder::*;
    use crate::record::FAILOVER_BLOCKED;

    /// The reasons of a run in which `a` is killed at 10 s, and writes succeed again on `next` from 40 s on.
    fn reasons(next: crate::record::NodeIndex) -> Vec<String> {
        let mut builder = RunBuilder::new(60_000);
        builder.good_probes(0, 10_000, 100, A);
        builder.kill(10_000, A);
        builder.bad_probes(10_000, 40_000, 100);
        let logged = [
            (5, B, "early"),
            (15, B, "9 behind"),
            (16, C, "no votes"),
            (17, C, "12 behind"),
            (18, B, "9 behind"),
            (45, B, "late"),
        ];
        for (seconds, node, text) in logged {
            builder.observe(seconds * 1_000, node, Fact::Note(format!("{FAILOVER_BLOCKED}{text}")));
        }
        builder.observe(19_000, B, Fact::Note("another line".to_owned()));
        builder.life(40_000, A, crate::record::Life::Up);
        builder.promote(40_000, next);
        builder.good_probes(40_000, 50_000, 100, next);
        builder.survives_all_but(&[A, B, C], &[]);
        let reasons = builder.measure().failover.logged_reasons;
        reasons.iter().map(|reason| format!("{}: {}", reason.nodes.join(" "), reason.text)).collect()
    }

    #[test]
    fn each_reason_of_an_outage_without_a_failover_is_given_once() {
        assert_eq!(reasons(A), ["b c: 9 behind", "c: no votes"]);
        assert_eq!(reasons(B), [""; 0]);
    }
}
