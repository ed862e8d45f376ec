//! Decides which results catch a weakness.

use firedrill_contract::terms::CompactSort;
use firedrill_reports::result::Verdict;

/// These drills are cheap and fail often, so they run before the others.
const FIRST: [&str; 5] =
    ["process-killed", "machine-lost", "rolling-restart", "second-failover", "all-restart"];

/// The result of one drill.
#[derive(Clone, Debug)]
pub(super) struct Drill {
    pub(super) name: String,
    pub(super) verdict: Verdict,
    /// The unmet expectations, or the reasons why the result is inconclusive.
    pub(super) reasons: Vec<String>,
}

impl Drill {
    pub(super) fn passed(&self) -> bool {
        self.verdict == Verdict::Ok
    }

    /// An inconclusive drill has neither passed nor failed.
    pub(super) fn failed(&self) -> bool {
        matches!(self.verdict, Verdict::TargetMissed | Verdict::Stuck | Verdict::Safety)
    }
}

/// Returns the weak deployment's drills whose failure would count, in the order in which they should run.
pub(super) fn candidates(fixed: &[Drill], mut weak: Vec<String>) -> Vec<String> {
    weak.retain(|name| counterparts(fixed, name).iter().all(|drill| drill.passed()));
    weak.compact_sort_by_key(|name| FIRST.iter().position(|first| first == name).unwrap_or(FIRST.len()));
    weak
}

/// Returns the fixed deployment's drill of this name. A drill that is named after a member may have none, and is then compared with
/// the drills that share the most leading words with it.
fn counterparts<'a>(fixed: &'a [Drill], name: &str) -> Vec<&'a Drill> {
    if let Some(same) = fixed.iter().find(|drill| drill.name == name) {
        return vec![same];
    }
    let beginning_with =
        |prefix: &str| fixed.iter().filter(|it| it.name.starts_with(prefix)).collect::<Vec<_>>();
    let mut groups = name.rmatch_indices('-').map(|(hyphen, _)| beginning_with(&name[..=hyphen]));
    groups.find(|group| !group.is_empty()).unwrap_or_default()
}

/// Returns whether the error with which `new` refused a weak deployment names the defect's cause.
pub(super) fn names_cause(error: &str, cause: Option<&str>) -> bool {
    cause.is_some_and(|word| !word.is_empty() && error.to_lowercase().contains(&word.to_lowercase()))
}

#[cfg(test)]
mod tests {
    use super::*;

    fn drill(name: &str, verdict: Verdict) -> Drill {
        Drill { name: name.to_owned(), verdict, reasons: Vec::new() }
    }

    fn chosen(fixed: &[(&str, Verdict)], weak: &str) -> String {
        let fixed: Vec<Drill> = fixed.iter().map(|(name, verdict)| drill(name, *verdict)).collect();
        candidates(&fixed, weak.split(' ').map(str::to_owned).collect()).join(" ")
    }

    #[test]
    fn only_drills_that_the_cured_deployment_passed_count_and_cheap_ones_come_first() {
        let fixed = [
            ("all-restart", Verdict::Ok),
            ("frozen", Verdict::Ok),
            ("long-cut", Verdict::Safety),
            ("machine-lost", Verdict::Inconclusive),
            ("process-killed", Verdict::Ok),
        ];
        let weak = "all-restart frozen long-cut machine-lost process-killed";
        assert_eq!(chosen(&fixed, weak), "process-killed all-restart frozen");
    }

    #[test]
    fn a_drill_of_the_weak_deployment_alone_counts_unless_a_similar_one_did_not_pass() {
        let fixed = [("lost-db-1", Verdict::Ok), ("lost-proxy", Verdict::Stuck)];
        assert_eq!(chosen(&fixed, "lost-db-2 lost-sentinel-1 restart-db-2"), "lost-db-2 restart-db-2");
    }

    #[test]
    fn only_an_unmet_expectation_is_a_failure() {
        let failing: Vec<Verdict> =
            Verdict::BY_WEIGHT.into_iter().filter(|it| drill("frozen", *it).failed()).collect();
        assert_eq!(failing, [Verdict::TargetMissed, Verdict::Stuck, Verdict::Safety]);
    }

    #[test]
    fn a_refusal_counts_only_with_the_cause() {
        assert!(names_cause("error: two members have no Quorum after a loss", Some("quorum")));
        assert!(!names_cause("error: the cluster did not start", Some("quorum")));
        assert!(!names_cause("error: two members have no quorum after a loss", None));
    }
}
