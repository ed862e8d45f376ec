//! Gives one account of what a campaign ran and what happened. The terminal and the summary of a report take their
//! claims from here, so that they cannot contradict each other or the runs.

mod causes;
mod caveats;
pub(crate) mod confidence;
mod growth;
mod recovery;
mod safety;

pub(crate) use causes::{Explanation, Place};

use super::cover::objectives::{Row, row};
use super::{damage, transactions};
use crate::analysis::steady_state::Comparisons;
use crate::result::{Campaign, ScenarioResult, ScenarioSummary};

/// A summary has a line for each of this many scenarios, which fit on one screen and on two pages.
pub(crate) const SCENARIOS_MAX: usize = 20;
/// The drills of one deployment all get a line, although they need more room.
const DRILLS_MAX: usize = 64;

/// The source of the claims about a campaign, such as its longest recovery and its largest loss. The claims leave out
/// controls, which are scenarios that are meant to show damage, unless there are no others.
pub(crate) struct Account<'a> {
    campaign: &'a Campaign,
    /// The scenarios that say something about the deployment.
    counted: Vec<&'a ScenarioResult>,
}

impl ScenarioSummary {
    pub(crate) fn has_tag(&self, tag: &str) -> bool {
        self.tags.iter().any(|own| own == tag)
    }

    /// Whether the scenario is meant to show damage, as a drill with unsafe settings is.
    pub(crate) fn is_control(&self) -> bool {
        damage::required(self.expectations.iter().map(|e| &e.expect)).is_some()
    }
}

impl<'a> Account<'a> {
    /// Controls do not count, unless the campaign has nothing else.
    pub fn of(campaign: &'a Campaign) -> Account<'a> {
        let has_others = campaign.scenarios.iter().any(|result| !result.summary.is_control());
        let counted = campaign.scenarios.iter().filter(|result| !(has_others && result.summary.is_control()));
        Account { campaign, counted: counted.collect() }
    }

    fn only(&self, counts: impl Fn(&ScenarioSummary) -> bool) -> Account<'a> {
        let counted = self.counted.iter().copied().filter(|result| counts(&result.summary));
        Account { campaign: self.campaign, counted: counted.collect() }
    }

    pub fn summaries(&self) -> impl Iterator<Item = &'a ScenarioSummary> + Clone {
        self.counted.iter().map(|result| &result.summary)
    }

    /// Returns the word by which the user knows the scenarios.
    pub fn noun(&self) -> &'static str {
        self.campaign.noun()
    }

    /// Names a few scenarios, or counts them.
    fn some(&self, names: &[impl AsRef<str>]) -> String {
        super::cover::advice::some(names, self.noun())
    }

    /// Whether the claims cover this scenario.
    pub fn counts(&self, scenario: &ScenarioSummary) -> bool {
        self.counted.len() == self.campaign.scenarios.len() || !scenario.is_control()
    }

    /// Returns a row for each scenario, in the order of the campaign.
    pub fn rows(&self) -> impl Iterator<Item = Row<'a>> {
        (0..self.campaign.scenarios.len()).map(|index| self.row(index))
    }

    pub fn row(&self, index: usize) -> Row<'a> {
        let cover = &self.campaign.cover;
        let result = &self.campaign.scenarios[index];
        let plain = row(index, result, cover.proposed.get(&result.summary.name).map_or(&[], Vec::as_slice));
        let (title, topic) = cover.titles.get(&result.summary.name).map(|it| (it.0.as_str(), it.1)).unzip();
        Row { title, topic, ..plain }
    }

    /// The sentences about recovery, data loss, split-brain and consistency.
    pub fn results_in_words(&self) -> Vec<String> {
        // The standby of a managed database is ours, so only the fate of the application's writes says anything there.
        let of_databases = self.only(|s| !s.application.as_ref().is_some_and(|it| it.is_managed));
        let has_loss_limit = self.rows().any(|row| row.loss.has_objective() || row.loss.is_default);
        let of_writes = if has_loss_limit { self } else { &of_databases };
        let mut claims = vec![
            self.slowest_application(),
            of_databases.slowest_recovery(),
            of_writes.loss(),
            of_databases.split_brain(),
            of_writes.consistency(),
        ];
        claims.extend([
            self.worst_restore(),
            self.passes_beyond_rto(),
            self.time_left_out(),
            self.slowest_client(),
        ]);
        claims.into_iter().flatten().collect()
    }

    /// The sentences that limit the verdict and its figures.
    pub fn limits(&self) -> Vec<String> {
        let limits = [
            Comparisons::of(self.summaries()).headline(),
            self.without_objectives(),
            self.passes_beyond_rto(),
            self.time_left_out(),
            self.without_failover(),
            self.controls(),
            self.stopped_early(),
            self.other_databases(),
            self.size_of_rto(),
            self.own_machines(),
            self.limits_of_evidence(),
            self.limits_of_models(),
            self.caveat(),
        ];
        let gaps = self.campaign.cover.gaps.iter().cloned();
        gaps.chain(self.growth()).chain(limits.into_iter().flatten()).collect()
    }

    /// The sentences that explain the figures of a report.
    pub fn figures_in_words(&self) -> Vec<String> {
        [self.results_in_words(), self.transactions()].concat()
    }

    /// The sentences about the transactions. Several groups of scenarios have only their own sections.
    fn transactions(&self) -> Vec<String> {
        match transactions::of_campaign(self.campaign).as_slice() {
            [sum] => transactions::words::sentences(sum, false),
            _ => Vec::new(),
        }
    }

    /// Whether the scenarios are few enough, and close enough to the user, that each gets its own line.
    pub fn lists_each(&self) -> bool {
        let all = &self.campaign.scenarios;
        let are_real = all.iter().all(|it| it.summary.programs.is_some() || it.summary.runs == 0);
        all.len() <= if are_real || self.campaign.cover.are_drills { DRILLS_MAX } else { SCENARIOS_MAX }
    }
}
