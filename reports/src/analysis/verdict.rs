//! Words the verdict of a whole campaign, as the answer of a report and as the last line of the terminal.

use super::scenario::outcome::mood;
use crate::result::comparison::Change;
use crate::result::{Campaign, ScenarioSummary, Verdict};
use crate::text::{Mood, Style, capitalised, count, plural};

const REGRESSED: &str = "worse than the baseline";
const UNPAIRED: &str = "too little was compared with the baseline";
const HAS_GAPS: &str = "something was not tested";
const ONLY_MEASURED: &str = "no expectation was set";
const FURTHER_FAILURE: &str = "No: a seed failed that ran for the comparison";

/// Leaves out the scenarios that a stopped campaign did not reach.
pub(crate) fn those_that_ran(campaign: &Campaign) -> Vec<&ScenarioSummary> {
    campaign.scenarios.iter().map(|s| &s.summary).filter(|s| s.runs > 0 || !campaign.partial).collect()
}

/// Groups the scenarios by the words for their outcome, worst first. It leaves out the failures that are accepted.
fn by_outcome<'a>(scenarios: &[&'a ScenarioSummary]) -> Vec<Vec<&'a ScenarioSummary>> {
    let mut groups: Vec<Vec<&ScenarioSummary>> = Vec::new();
    for verdict in Verdict::BY_WEIGHT.iter().rev() {
        for s in scenarios.iter().filter(|s| s.verdict == *verdict && !s.is_accepted()) {
            match groups.iter_mut().find(|group| group[0].phrase() == s.phrase()) {
                Some(group) => group.push(s),
                None => groups.push(vec![s]),
            }
        }
    }
    groups
}

/// Returns words such as `2 damaged` for one of these groups.
fn counted(group: &[&ScenarioSummary]) -> String {
    format!("{} {}", count(group.len() as u64), group[0].phrase())
}

/// The line that everybody reads: `PASS  12 scenarios passed   exit 0`.
pub struct LastLine {
    word: (&'static str, Mood),
    results: String,
    /// The counts without their kinds, for a line about drills that would be too long.
    short_results: Option<String>,
    exit: u8,
    is_partial: bool,
}

/// SIGHUP, SIGINT and SIGTERM give these codes.
const SIGNALS: [u8; 3] = [129, 130, 143];
const STOPPED: (&str, Mood) = ("STOPPED", Mood::Unsure);

impl LastLine {
    /// Returns the line with the exit code of the campaign.
    pub fn text(&self, style: Style) -> String {
        self.with_exit(self.exit, style)
    }

    /// Returns the line of a command that ends with this code. The code differs from the campaign's if a signal or an
    /// error has followed the runs.
    pub fn with_exit(&self, exit: u8, style: Style) -> String {
        let ((word, mood), but) = if exit == self.exit {
            (self.word, "")
        } else if SIGNALS.contains(&exit) {
            (STOPPED, "")
        } else {
            (("ERROR", Mood::Bad), "; then the command failed")
        };
        let partial = if self.is_partial { "  (stopped early)" } else { "" };
        let line = |word: &str, results: &str| format!("{word}  {results}{but}   exit {exit}{partial}");
        let fits = line(word, &self.results).chars().count() <= crate::screen::WIDTH_MAX;
        let short_results = if fits { None } else { self.short_results.as_ref() };
        line(&style.of(mood, word), short_results.unwrap_or(&self.results))
    }
}

/// `2 scenarios show a loss`, if some scenarios passed with damage that they require.
fn expected_damage(scenarios: &[&ScenarioSummary], noun: &str) -> Option<String> {
    let all: Vec<&str> = scenarios.iter().filter_map(|s| s.expected_damage()).collect();
    let first = all.first()?;
    let damage = if all.iter().all(|damage| damage == first) { first } else { "a loss or other damage" };
    let show = if all.len() == 1 { "shows" } else { "show" };
    Some(format!("{} {show} {damage}", plural(all.len() as u64, noun)))
}

pub(crate) fn as_expected(scenarios: &[&ScenarioSummary]) -> Option<String> {
    Some(format!("As expected, {}.", expected_damage(scenarios, "scenario")?))
}

/// The facts on which the verdict of a campaign rests.
pub(crate) struct Conclusion<'a> {
    campaign: &'a Campaign,
    /// The scenarios that ran.
    scenarios: Vec<&'a ScenarioSummary>,
    /// The worst verdict that is not accepted.
    verdict: Verdict,
    accepted: u64,
    /// The result of the comparison with a baseline.
    change: Option<Change>,
    may_have_regressed: bool,
    is_only_measured: bool,
    /// The words about the scenarios that passed with the damage that they require.
    damage: Option<String>,
    all_show_damage: bool,
}

impl<'a> Conclusion<'a> {
    /// Collects the facts about the scenarios that ran. A failure that the user has accepted is counted, but does not
    /// worsen the verdict.
    pub fn of(campaign: &'a Campaign) -> Conclusion<'a> {
        let scenarios = those_that_ran(campaign);
        let open = scenarios.iter().filter(|s| !s.is_accepted());
        Conclusion {
            campaign,
            verdict: open.fold(Verdict::Ok, |worst, s| worst.worst(s.verdict)),
            accepted: scenarios.iter().filter(|s| s.is_accepted()).count() as u64,
            change: campaign.comparison.as_ref().map(|comparison| comparison.verdict),
            may_have_regressed: campaign.comparison.as_ref().is_some_and(|comparison| comparison.is_unsure()),
            is_only_measured: scenarios.iter().all(|s| s.only_measured()),
            damage: expected_damage(&scenarios, campaign.noun()),
            all_show_damage: scenarios.iter().all(|s| s.expected_damage().is_some()),
            scenarios,
        }
    }

    /// The number of scenarios that a stopped campaign did not reach.
    pub fn unreached(&self) -> u64 {
        (self.campaign.scenarios.len() - self.scenarios.len()) as u64
    }

    fn has_gaps(&self) -> bool {
        !self.campaign.cover.gaps.is_empty()
    }

    fn total(&self) -> String {
        plural(self.scenarios.len() as u64, self.noun())
    }

    fn passed(&self) -> u64 {
        self.scenarios.iter().filter(|s| s.verdict == Verdict::Ok).count() as u64
    }

    fn passed_of_all(&self) -> String {
        format!("{} of {} passed", count(self.passed()), self.total())
    }

    /// Returns the words that follow a verdict if all drills ran on a model, which the reader could take for the deployment itself.
    fn about_model(&self) -> &'static str {
        let is_on_model = |s: &&ScenarioSummary| ["kernel", "turmoil"].contains(&s.backend.as_str());
        if self.campaign.cover.are_drills
            && !self.scenarios.is_empty()
            && self.scenarios.iter().all(is_on_model)
        {
            " (on a model; try --real)"
        } else {
            ""
        }
    }

    /// Answers the question whether it passed, as in `No: only 1 of 3 scenarios passed`.
    pub fn answer(&self) -> String {
        let is_single = self.scenarios.len() == 1;
        let answer = match mood(self.verdict) {
            _ if self.scenarios.is_empty() => "Nothing was run".to_owned(),
            Mood::Good => self.answer_without_failure(),
            _ if self.campaign.has_further_failure() => FURTHER_FAILURE.to_owned(),
            Mood::Unsure if is_single => "Inconclusive".to_owned(),
            Mood::Unsure => format!("Inconclusive: {}", self.passed_of_all()),
            _ if is_single => "No".to_owned(),
            _ if self.passed() == 0 => format!("No: none of {} passed", self.total()),
            _ => format!("No: only {}", self.passed_of_all()),
        };
        answer + self.about_model()
    }

    /// Every scenario has passed or is accepted. The first caveat that applies decides the answer.
    fn answer_without_failure(&self) -> String {
        let has_regressed = self.change == Some(Change::Regressed);
        let is_single = self.scenarios.len() == 1;
        if has_regressed && self.accepted > 0 {
            format!("No: {REGRESSED}")
        } else if self.campaign.partial && !has_regressed {
            "Unknown: the test run did not finish".to_owned()
        } else if self.campaign.has_further_failure() {
            FURTHER_FAILURE.to_owned()
        } else if self.has_gaps() && !has_regressed {
            format!("Inconclusive: {}, but {HAS_GAPS}", self.passed_of_all())
        } else if self.may_have_regressed {
            format!("Unsure: it may be {REGRESSED}")
        } else if self.accepted > 0 {
            format!("Only with {}: {}", plural(self.accepted, "accepted risk"), self.passed_of_all())
        } else if self.is_only_measured {
            capitalised(ONLY_MEASURED)
        } else if has_regressed {
            format!("All passed, but {REGRESSED}")
        } else if self.change == Some(Change::Unpaired) {
            format!("All passed, but {UNPAIRED}")
        } else if self.all_show_damage && is_single {
            capitalised(&self.scenarios[0].outcome().0)
        } else if self.all_show_damage {
            format!("As expected: {}", self.damage.as_deref().unwrap_or_default())
        } else if is_single {
            "Yes".to_owned()
        } else {
            format!("Yes: {}", self.passed_of_all())
        }
    }

    /// Returns the colour of the verdict. If no scenario failed, a regression or a failing seed of the comparison is
    /// still bad, and a campaign that was stopped, only measured or compared inconclusively is unsure. Intended damage
    /// and accepted risks are plain instead of good.
    pub fn mood(&self) -> Mood {
        let is_open =
            self.campaign.partial || self.may_have_regressed || self.change == Some(Change::Unpaired);
        if self.scenarios.is_empty() {
            Mood::Unsure
        } else if self.verdict != Verdict::Ok {
            mood(self.verdict)
        } else if self.change == Some(Change::Regressed) || self.campaign.has_further_failure() {
            Mood::Bad
        } else if self.is_only_measured || is_open || self.has_gaps() {
            Mood::Unsure
        } else if self.damage.is_some() || self.accepted > 0 {
            Mood::Plain
        } else {
            Mood::Good
        }
    }

    pub fn last_line(&self) -> LastLine {
        LastLine {
            word: self.word(),
            results: format!("{}{}{}", self.counts(), self.caveat(), self.about_model()),
            short_results: self.campaign.cover.are_drills.then(|| self.passed_of_all() + self.about_model()),
            exit: self.campaign.exit(),
            is_partial: self.campaign.partial,
        }
    }

    /// Returns the word by which the user knows the scenarios.
    pub fn noun(&self) -> &'static str {
        self.campaign.noun()
    }

    fn word(&self) -> (&'static str, Mood) {
        match self.campaign.exit() {
            0 if self.scenarios.is_empty() => ("NOTHING", Mood::Unsure),
            0 if self.is_only_measured => ("MEASURED", Mood::Unsure),
            0 if self.all_show_damage => ("AS EXPECTED", Mood::Plain),
            0 if self.damage.is_some() || self.accepted > 0 => ("PASS", Mood::Plain),
            0 => ("PASS", Mood::Good),
            6 => ("INCONCLUSIVE", Mood::Unsure),
            exit if SIGNALS.contains(&exit) => STOPPED,
            _ => ("FAIL", Mood::Bad),
        }
    }

    /// Counts the scenarios for the last line, as in `12 scenarios passed`. If any failed or is accepted, it lists the
    /// number for each verdict, with the worst first.
    fn counts(&self) -> String {
        let total = plural(self.scenarios.len() as u64, self.noun());
        if self.scenarios.is_empty() {
            return format!("{total}: nothing was run");
        }
        if self.is_only_measured {
            return format!("{total}, and {ONLY_MEASURED}");
        }
        if self.campaign.verdict() == Verdict::Ok && self.accepted == 0 {
            return match &self.damage {
                Some(damage) if self.all_show_damage => damage.clone(),
                Some(damage) => format!("{total} passed; as expected, {damage}"),
                None => format!("{total} passed"),
            };
        }
        let mut parts = Vec::from_iter(by_outcome(&self.scenarios).iter().map(|group| counted(group)));
        if self.accepted > 0 {
            parts.push(format!("{} accepted", count(self.accepted)));
        }
        format!("{total}: {}", parts.join(", "))
    }

    /// Gives the reason for an exit code that the counts do not explain.
    fn caveat(&self) -> String {
        let exit = self.campaign.exit();
        let is_inconclusive = exit == Verdict::Inconclusive.exit();
        if self.unreached() > 0 {
            format!("; {} did not run", self.unreached())
        } else if exit == Verdict::Regressed.exit() {
            format!(", but {REGRESSED}")
        } else if self.campaign.has_further_failure() {
            ", but a further seed failed".to_owned()
        } else if is_inconclusive && self.change == Some(Change::Undecided) {
            format!(", but maybe {REGRESSED}")
        } else if is_inconclusive && self.change == Some(Change::Unpaired) {
            format!(", but {UNPAIRED}")
        } else if is_inconclusive && self.has_gaps() && self.verdict == Verdict::Ok {
            format!(", but {HAS_GAPS}")
        } else {
            String::new()
        }
    }
}
