//! Words what limits the results: missing objectives, missing evidence, and the failures that no run has met.

use super::Account;
use crate::analysis::cover::objectives::exact_seconds;
use crate::analysis::cover::{ONE_WAY_CUT, PARTIAL_CUT, STUCK_DISK, listed};
use crate::analysis::verdict::as_expected;
use crate::result::{ScenarioSummary, Verdict};
use crate::text::{capitalised, data_size, plural};
use firedrill_checkers::expect::parse;
use firedrill_checkers::record::{FaultKind, SummaryNote};

/// The failures that a reviewer may ask about, each with the kinds of faults that test it.
const FAILURES: [(&str, &[&str]); 12] = [
    ("a killed process", &[FaultKind::Crash.name()]),
    ("power loss", &[FaultKind::HostCrash.name(), FaultKind::Failover.name()]),
    ("a frozen process", &[FaultKind::Pause.name(), FaultKind::Suspend.name()]),
    ("a network partition", &[FaultKind::Cut.name()]),
    ("the failure of single links", &[PARTIAL_CUT]),
    ("a one-way partition", &[ONE_WAY_CUT]),
    ("a slow or lossy network", &[FaultKind::Slow.name()]),
    ("a slow or failing disk", &[FaultKind::Disk.name()]),
    ("a disk that hangs", &[STUCK_DISK]),
    ("clock errors", &[FaultKind::Clock.name()]),
    ("DNS failures", &[FaultKind::Dns.name(), FaultKind::Rename.name()]),
    ("expired certificates", &[FaultKind::Certificates.name()]),
];

impl Account<'_> {
    pub fn stopped_early(&self) -> Option<String> {
        self.campaign
            .partial
            .then(|| "The test was stopped early, so these results are incomplete.".to_owned())
    }

    /// Says which figures have no objective of the user's.
    pub fn without_objectives(&self) -> Option<String> {
        let mut recovery = false;
        let mut loss = false;
        for row in self.rows() {
            // Without a size, no RTO applies to a restore, whether or not one was given.
            let is_restore = self.campaign.scenarios[row.index].summary.restore.is_some();
            recovery = recovery || row.recovery.is_default && !is_restore;
            loss = loss || row.loss.is_default;
        }
        let (objectives, figures) = match (recovery, loss) {
            (true, true) => ("No RTO or RPO", "recovery time and data loss are"),
            (true, false) => ("No RTO", "recovery time is"),
            (false, true) => ("No RPO", "data loss is"),
            (false, false) => return None,
        };
        let limits = [
            self.default_limit(&["rto.longest", "application.outage"]).map(|ms| (ms, "outage")),
            self.default_limit(&["rpo.longest"]).map(|ms| (ms, "lost writes")),
        ];
        let limits =
            limits.into_iter().flatten().map(|(ms, what)| format!("{} of {what}", exact_seconds(ms)));
        let limits = match listed(&Vec::from_iter(limits)) {
            none if none.is_empty() => none,
            limits => format!(" They differ by drill, and allow at most {limits}."),
        };
        Some(format!(
            "{objectives} was given, so {figures} only measured, and a pass is based on Firedrill's default limits.{limits}"
        ))
    }

    /// Returns the loosest limit in ms that Firedrill has chosen for one of these metrics.
    fn default_limit(&self, metrics: &[&str]) -> Option<f64> {
        let all = self.campaign.cover.proposed.values().flatten().filter_map(|text| parse(text).ok());
        all.filter(|limit| metrics.contains(&limit.subject.name())).map(|limit| limit.bound).reduce(f64::max)
    }

    /// Says up to which data size a met RTO was shown, and at which size loading alone would use up the time that is left.
    pub fn size_of_rto(&self) -> Option<String> {
        let mut tested_sizes = Vec::new();
        let mut breaking_sizes = Vec::new();
        for row in self.rows().filter(|row| row.summary.restore.is_none()) {
            let (Some(data), Some(rto_ms)) = (&row.summary.data, row.recovery.bound_ms) else { continue };
            if row.recovery.is_missed && !row.summary.is_accepted() {
                return None;
            }
            let Some(size) = data.data_size.or(data.held).or(data.files) else { continue };
            tested_sizes.push(size);
            if let (Some(rate), Some(outage_ms)) = (self.campaign.cover.load_rate, row.recovery.ms)
                && data.recovery_grows
                && outage_ms < rto_ms
            {
                breaking_sizes.push(size + ((rto_ms - outage_ms) / 1e3 * rate as f64) as u64);
            }
        }
        let beyond = match breaking_sizes.into_iter().min() {
            Some(size) => {
                format!(" Above about {}, loading alone would exceed it (calculated).", data_size(size))
            }
            None => String::new(),
        };
        let tested = data_size(tested_sizes.into_iter().min()?);
        Some(format!("The RTO was tested with up to {tested} of data (`--data-size` sets yours).{beyond}"))
    }

    pub fn own_machines(&self) -> Option<String> {
        self.campaign.cover.assumes_own_machines.then(|| {
            "The drills assume that each container has a machine of its own (`machine` groups them)."
                .to_owned()
        })
    }

    /// Says where no failover took place, since a reader takes every recovery for one.
    pub(super) fn without_failover(&self) -> Option<String> {
        let observed = |s: &&ScenarioSummary| {
            s.runs > s.inert && s.restore.is_none() && !self.campaign.cover.without_roles.contains(&s.name)
        };
        let without: Vec<&ScenarioSummary> =
            self.summaries().filter(observed).filter(|s| s.failovers.max == Some(0)).collect();
        let any = self.campaign.scenarios.iter().any(|result| result.summary.failovers.max > Some(0));
        if !without.is_empty() && without.len() == self.counted.len() && !any {
            return Some(
                "No failover took place in any run, so these results do not show that one works.".to_owned(),
            );
        }
        let passed = without.iter().filter(|s| s.programs.is_some() && s.verdict == Verdict::Ok);
        let passed = Vec::from_iter(passed.map(|s| &s.name));
        (!passed.is_empty()).then(|| {
            format!("{} passed without a failover, so a pass there does not test one.", self.some(&passed))
        })
    }

    pub(super) fn controls(&self) -> Option<String> {
        let all: Vec<&ScenarioSummary> =
            self.campaign.scenarios.iter().map(|result| &result.summary).collect();
        let controls: Vec<&String> = all.iter().filter(|s| s.is_control()).map(|s| &s.name).collect();
        if self.counted.len() < all.len() {
            return Some(format!(
                "These figures leave out {}, in which damage is intended.",
                self.some(&controls)
            ));
        }
        // The verdict of a single scenario says this already.
        if all.len() > 1 { as_expected(&all) } else { None }
    }

    /// Points a reader who stops at the verdict to the lists that limit it.
    pub(super) fn caveat(&self) -> Option<String> {
        let cover = &self.campaign.cover;
        let is_unproven = self.campaign.scenarios.iter().any(|result| !result.summary.unproven.is_empty());
        let limits = [
            (!cover.left_out.is_empty()).then_some("parts of the deployment were not simulated"),
            is_unproven.then_some("some evidence is missing"),
        ];
        let limits: Vec<&str> = limits.into_iter().flatten().collect();
        let untested = (!limits.is_empty()).then(|| format!("{} (see “Not tested”)", listed(&limits)));
        let warnings = (!cover.warnings.is_empty())
            .then(|| format!("the configuration has {}", plural(cover.warnings.len() as u64, "warning")));
        let all: Vec<String> = untested.into_iter().chain(warnings).collect();
        (!all.is_empty()).then(|| format!("{}.", capitalised(&all.join(", and "))))
    }

    pub fn limits_of_evidence(&self) -> Option<String> {
        let all = std::collections::BTreeSet::from_iter(self.summaries().flat_map(|s| &s.limits_of_evidence));
        all.into_iter()
            .map(|limit| format!("{}.", capitalised(limit)))
            .reduce(|text, next| text + " " + &next)
    }

    /// Names the results of a model that real servers may not share.
    pub fn limits_of_models(&self) -> Option<String> {
        let names = &self.campaign.cover.unlike_linux;
        (!names.is_empty()).then(|| {
            format!(
                "Confirm {} with --real: under a one-way partition or heavy packet loss, Linux stalls connections, but the model does not.",
                self.some(names)
            )
        })
    }

    pub fn other_databases(&self) -> Option<String> {
        let named = self.campaign.cover.warnings.iter().filter_map(|it| {
            it.strip_prefix(crate::analysis::cover::UNTESTED_DATABASE)?
                .trim_end_matches('.')
                .split(" (")
                .next()
        });
        let named = Vec::from_iter(named);
        (!named.is_empty()).then(|| format!("No drill tested {}.", named.join(", nor ")))
    }

    /// Names the failures that no run of the deployment has met with an effect.
    pub fn untested_failures(&self) -> Option<String> {
        let faults = self.campaign.cover.faults.as_ref()?;
        let is_untrue = |note: &String| SummaryNote::parse(note) == SummaryNote::MissingEvidence;
        let effective = self.summaries().filter(|s| s.runs > s.inert && !s.unproven.iter().any(is_untrue));
        let tested: Vec<&String> = effective.filter_map(|s| faults.get(&s.name)).flatten().collect();
        let is_tested = |kinds: &[&str]| tested.iter().any(|kind| kinds.contains(&kind.as_str()));
        let missing: Vec<&str> =
            FAILURES.iter().filter(|(_, kinds)| !is_tested(kinds)).map(|(words, _)| *words).collect();
        (!missing.is_empty()).then(|| format!("No run has tested these failures: {}.", listed(&missing)))
    }
}
