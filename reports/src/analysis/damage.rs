//! Describes lost writes, split-brain and other damage in words, and determines whether a scenario is meant
//! to show that damage.
//!
//! Every format takes these sentences from here, so that one scenario states one loss everywhere.

use crate::result::{RpoSummary, ScenarioSummary, SplitBrainSummary, Verdict};
use crate::text::{NOT_MEASURED, count, ms, plural};
use firedrill_checkers::expect::{AS_LONG_AS_THE_FAULT, Expectation, Operator};
use firedrill_checkers::measure::{Rpo, SharedAddress};

/// The kinds of damage, the gravest first, with the beginnings of the names of their metrics.
const KINDS: [(&str, &[&str]); 4] = [
    (
        "a loss",
        &[
            "rpo.writes",
            "rpo.bytes",
            "rpo.probe_writes",
            "rpo.visible_writes",
            "rpo.runs_with_loss",
            "rpo.time",
            "rpo.age",
            "rpo.post",
            "rpo.span",
            "rpo.longest",
            "rpo.survived_between",
            "rpo.unreplicated",
            "rpo.stale_primary",
            "rpo.storage",
            "rpo.other",
            "clients.lost_later",
            "split_brain.divergent_writes",
            "split_brain.lost_writes",
            "backup.restore_rpo",
            "backup.disaster",
        ],
    ),
    ("two primaries", &["split_brain."]),
    (
        "inconsistent data",
        &[
            "linearizable",
            "rpo.duplicates",
            "rpo.phantom_writes",
            "rpo.unexpected",
            "reads.",
            "sessions.",
            "backup.broken",
            "transactions.anomalies",
            "transactions.broken",
            "transactions.long_forks",
            "transactions.lost",
            "transactions.read_skews",
            "transactions.stale_reads",
            "transactions.two_holders",
            "transactions.write_skews",
            "replica_reads.",
        ],
    ),
    ("a system that does not recover", &["stuck", "converged", "whole", "rto.censored", "missed_failovers"]),
];

/// The gravest damage that these expectations require, such as `a loss` for `rpo.writes_min >= 400`.
pub fn required<'a>(expectations: impl IntoIterator<Item = &'a Expectation>) -> Option<&'static str> {
    let kinds = expectations.into_iter().filter_map(kind);
    kinds.min().map(|kind| KINDS[kind].0)
}

/// The place in [`KINDS`] of the damage that an expectation requires.
fn kind(expectation: &Expectation) -> Option<usize> {
    if !expectation.is_lower_bound() {
        return None;
    }
    let name = expectation.subject.name();
    // Two primaries of grade 4 have lost a write.
    let diverged = name == "split_brain.grade"
        && expectation.bound >= if expectation.operator == Operator::Above { 3.0 } else { 4.0 };
    if diverged {
        return Some(0);
    }
    KINDS.iter().position(|(_, metrics)| metrics.iter().any(|metric| name.starts_with(metric)))
}

/// Whether an expectation requires damage or a slow recovery, so that only a better system can break it.
pub(crate) fn only_improvement_breaks(expectation: &Expectation) -> bool {
    let name = expectation.subject.name();
    let is_outage = ["rto", "clients.", "phases."].iter().any(|metric| name.starts_with(metric));
    expectation.is_lower_bound() && (is_outage || kind(expectation).is_some())
}

/// The words that stand in place of "passed" for a scenario that requires this damage.
pub fn as_expected(damage: &str) -> String {
    format!("as expected: this scenario shows {damage}")
}

impl ScenarioSummary {
    /// Returns the writes that were lost to two primaries which took turns, so that both were never writable at the same moment. The
    /// verdict rule calls that split-brain, although the grades do not.
    pub(crate) fn lost_to_alternating_primaries(&self) -> Option<u64> {
        let split = &self.split_brain;
        let is_explained_by_grades = split.runs > 0 && !is_unused(split);
        if split.lost_writes_max == 0 || is_explained_by_grades || !self.limits("split_brain.lost_writes") {
            return None;
        }
        Some(split.lost_writes_max)
    }

    /// Returns words such as `, losing 93 writes` if the scenario is judged by that count.
    pub(crate) fn lost_to_split_brain(&self) -> String {
        match self.split_brain.lost_writes_max {
            lost @ 1.. if self.limits("split_brain.lost_writes") => {
                format!(", losing {}", plural(lost, "write"))
            }
            _ => String::new(),
        }
    }

    /// The damage that it requires, if it passed. Such a pass is no good news about the system.
    pub fn expected_damage(&self) -> Option<&'static str> {
        if self.verdict != Verdict::Ok {
            return None;
        }
        required(self.expectations.iter().map(|e| &e.expect))
    }
}

/// The loss of one run, such as `writes acknowledged during 32.1 s were lost (820 writes)`. `None`: nothing is known to be lost.
pub(crate) fn loss(rpo: &Rpo) -> Option<String> {
    let lasts_with_fault = rpo.longest.is_some_and(|longest| longest.lasts_with_fault);
    sentence(rpo.judged_ms(), rpo.lost_writes()?, lasts_with_fault && rpo.judges_longest)
}

/// The same with the longest time and the largest count of many runs.
pub(crate) fn largest_loss(rpo: &RpoSummary) -> Option<String> {
    let writes = rpo.most_lost_writes()?;
    if rpo.runs_with_nothing_left > 0 && rpo.lasts_with_fault && rpo.judges_longest {
        return Some(format!("all of a primary's data was lost ({})", plural(writes, "write")));
    }
    sentence(rpo.judged_ms_max(), writes, rpo.lasts_with_fault && rpo.judges_longest)
}

fn sentence(span_ms: Option<f64>, writes: u64, lasts_with_fault: bool) -> Option<String> {
    if writes == 0 {
        return None;
    }
    let how_many = plural(writes, "write");
    Some(match span_ms.filter(|span| *span > 0.0) {
        Some(span) if lasts_with_fault => {
            format!("acknowledged writes are lost {AS_LONG_AS_THE_FAULT} (here {}, {how_many})", ms(span))
        }
        Some(span) => format!("writes acknowledged during {} were lost ({how_many})", ms(span)),
        None => format!("acknowledged writes were lost ({how_many})"),
    })
}

/// The most lost writes of a run for a table.
pub(crate) fn most_lost(rpo: &RpoSummary) -> Option<String> {
    rpo.most_lost_writes().map(count)
}

/// The same with the time of the loss: `820 during 32.1 s`.
pub(crate) fn in_a_cell(rpo: &RpoSummary) -> String {
    let during = rpo.judged_ms_max().filter(|span| *span > 0.0).map(|span| format!(" during {}", ms(span)));
    most_lost(rpo).map_or_else(|| NOT_MEASURED.to_owned(), |most| most + &during.unwrap_or_default())
}

/// This is no reason to call two writable primaries harmless, because another client could have used the second one.
pub(crate) const UNUSED: &str = "no client wrote to the second primary";

/// Whether there were two writable primaries, and never a write to both.
pub(crate) fn is_unused(split: &SplitBrainSummary) -> bool {
    split.grade_max == 2 && split.runs_written_without_acknowledgement == 0 && split.shared_address.is_none()
}

/// In how many runs there were two writable primaries, and never a write to both.
pub(crate) fn unused_runs(split: &SplitBrainSummary) -> u64 {
    let by_address = split.shared_address.as_ref().map_or(0, |shared| shared.runs_without_other_harm);
    split.runs_by_grade[2].saturating_sub(split.runs_written_without_acknowledgement + by_address)
}

/// In how many runs there were two writable primaries. The other runs with split-brain had two holders of an address.
pub(crate) fn runs_with_two_primaries(split: &SplitBrainSummary) -> u64 {
    split.runs.saturating_sub(split.shared_address.as_ref().map_or(0, |it| it.runs_without_two_primaries))
}

/// `lb-1 and lb-2 both held the address 10.1.0.100 for 12.0 s`
pub(crate) fn shared_address(
    SharedAddress { address, machines: [first, second], ms: length, .. }: &SharedAddress,
) -> String {
    format!("{first} and {second} both held the address {address} for {}", ms(*length))
}

/// Describes the shared address in the worst of many runs, and counts the runs that had one.
pub(crate) fn longest_shared_address(s: &ScenarioSummary) -> Option<String> {
    let shared = s.split_brain.shared_address.as_ref()?;
    let longest = shared_address(&shared.longest);
    Some(match s.runs {
        1 => longest,
        runs => format!("{longest} at worst; in {} of {}", count(shared.runs), plural(runs, "run")),
    })
}

/// `in 5 runs, for up to 26.1 s`, with the runs in which no client used the second one.
pub(crate) fn two_primaries(split: &SplitBrainSummary) -> String {
    let unused = match unused_runs(split) {
        _ if is_unused(split) => format!("; {UNUSED}"),
        0 => String::new(),
        runs => format!("; in {} of them, {UNUSED}", count(runs)),
    };
    format!("in {}, for up to {}{unused}", plural(runs_with_two_primaries(split), "run"), ms(split.ms_max))
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::Report;
    use crate::analysis::account::Account;
    use crate::analysis::summarise::summarise;
    use crate::formats::screen::Screen;
    use crate::result::{Campaign, RunLine, ScenarioResult};
    use crate::text::Style;
    use firedrill_checkers::expect::parse;

    /// Returns copies of a drill whose one run has this grade of split-brain, and has lost 7 writes to two primaries.
    fn lost_to_two_primaries(grade: u8, expect: &str, copies: usize) -> Campaign {
        let mut line = RunLine { scenario: "switchover".to_owned(), ..RunLine::default() };
        line.measurement.split_brain.lost_writes = 7;
        line.measurement.split_brain.grade = grade;
        line.measurement.split_brain.ms = if grade >= 2 { 3_000.0 } else { 0.0 };
        let expectation = parse(expect).unwrap();
        let judged = expectation.judge(std::slice::from_ref(&line.measurement));
        let mut summary = summarise(std::slice::from_ref(&line));
        summary.take_expectations(&[(expectation, judged)]);
        let result = ScenarioResult { summary, lines: vec![line], stored: Vec::new() };
        Campaign { scenarios: vec![result; copies], ..Campaign::default() }
    }

    fn screen(campaign: &Campaign) -> String {
        let mut out = Vec::new();
        Screen { style: Style::Plain, width: 200, next: None }.write(campaign, &mut out).unwrap();
        String::from_utf8(out).unwrap().split_whitespace().collect::<Vec<_>>().join(" ")
    }

    fn account(campaign: &Campaign) -> String {
        Account::of(campaign).results_in_words().join(" ")
    }

    const NO_LOST_WRITES: &str = "split_brain.lost_writes == 0";

    #[test]
    fn writes_lost_to_alternating_primaries_are_reported_as_split_brain() {
        // At grade 2 both primaries were writable for a while, but the writes were lost at another time.
        for grade in [0, 1, 2] {
            let campaign = lost_to_two_primaries(grade, NO_LOST_WRITES, 1);
            assert_eq!(campaign.scenarios[0].summary.lost_to_alternating_primaries(), Some(7));
            let claim = "Two primaries acknowledged writes (split-brain) in the scenario switchover, losing 7 writes.";
            assert!(account(&campaign).contains(claim), "{}", account(&campaign));
            let figure = "two primaries both acknowledged writes, and 7 of those were lost";
            assert!(screen(&campaign).contains(figure), "{}", screen(&campaign));
            let table = screen(&lost_to_two_primaries(grade, NO_LOST_WRITES, 5));
            assert!(table.contains(" 7 lost ") && table.contains(claim), "{table}");
        }
    }

    #[test]
    fn primaries_that_were_written_at_once_did_not_alternate() {
        let campaign = lost_to_two_primaries(4, NO_LOST_WRITES, 1);
        assert_eq!(campaign.scenarios[0].summary.lost_to_alternating_primaries(), None);
        let claim = "Two primaries accepted writes (split-brain) for 3.0 s in the scenario switchover, losing 7 writes.";
        assert!(account(&campaign).contains(claim), "{}", account(&campaign));
        assert!(screen(&campaign).contains("two primaries in 1 run, for up to 3.00 s"));
    }

    #[test]
    fn alternating_primaries_count_only_where_the_scenario_limits_their_loss() {
        let campaign = lost_to_two_primaries(0, "split_brain.grade == 0", 1);
        assert_eq!(campaign.scenarios[0].summary.lost_to_alternating_primaries(), None);
        assert!(account(&campaign).contains("There were never two primaries"));
        assert!(screen(&campaign).contains("two primaries never"));
    }

    #[test]
    fn only_a_lower_bound_on_damage_makes_a_scenario_a_demonstration() {
        let shows =
            |texts: &[&str]| required(&texts.iter().map(|text| parse(text).unwrap()).collect::<Vec<_>>());
        assert_eq!(shows(&["not linearizable", "rpo.writes_min >= 400"]), Some("a loss"));
        assert_eq!(shows(&["split_brain.grade == 4"]), Some("a loss"));
        assert_eq!(shows(&["split_brain.grade >= 2"]), Some("two primaries"));
        assert_eq!(shows(&["stuck >= 1"]), Some("a system that does not recover"));
        assert_eq!(shows(&["rpo.writes_max <= 200", "rto.min >= 19s", "failovers == 1", "converged"]), None);
    }

    #[test]
    fn a_loss_is_stated_as_a_time_with_its_count() {
        let said =
            |span, writes, lasts_with_fault| sentence(span, writes, lasts_with_fault).unwrap_or_default();
        assert_eq!(
            said(Some(32_000.0), 1_463, false),
            "writes acknowledged during 32.0 s were lost (1,463 writes)"
        );
        assert!(
            said(Some(32_000.0), 3, true).ends_with("as long as the fault lasts (here 32.0 s, 3 writes)")
        );
        assert_eq!(said(Some(0.0), 1, false), "acknowledged writes were lost (1 write)");
        assert_eq!(said(None, 0, false), "");
    }
}
