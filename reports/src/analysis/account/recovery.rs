//! Words the claims about outages and recoveries.

use super::Account;
use crate::analysis::clients::answered_before;
use crate::analysis::cover::objectives::{
    Row, exact_seconds, longest_outage, outage_in_words, outage_of, shown_gap,
};
use crate::analysis::cover::{listed, seconds};
use crate::analysis::{application, outage, restore};
use crate::result::{ScenarioResult, ScenarioSummary};
use firedrill_checkers::measure::{Restore, Span};

impl<'a> Account<'a> {
    /// Returns the scenario with the longest recovery. An outage that had not ended counts as longer than any other.
    pub fn slowest(&self) -> Option<(&'a ScenarioResult, Span)> {
        let failovers = self.counted.iter().filter(|result| result.summary.restore.is_none());
        let all = failovers.filter_map(|result| Some((*result, longest_outage(result)?)));
        let shown = |(result, span): &(&ScenarioResult, Span)| shown_gap(result).unwrap_or(*span).ms;
        all.max_by(|a, b| a.1.censored.cmp(&b.1.censored).then(shown(a).total_cmp(&shown(b))))
    }

    /// The longest recovery, and the outage that clients saw if that was clearly shorter.
    pub fn slowest_recovery(&self) -> Option<String> {
        let (result, span) = self.slowest()?;
        let name = &result.summary.name;
        let time = outage_of(result);
        if span.censored {
            return Some(format!(
                "Writes had not recovered when a run of {name} ended, so its outage lasts {time}."
            ));
        }
        let noun = self.campaign.noun();
        let has_application = self.counted.iter().any(|result| result.summary.application.is_some());
        let subject = if has_application { " of the database" } else { "" };
        let mut sentences = vec![format!("The longest recovery{subject} took {time}, in the {noun} {name}.")];
        // The recovery time of such a drill can be a little longer than its gap, because it counts from the fault.
        if shown_gap(result).is_some() {
            sentences.push("There it counts as the gap between two writes that were kept.".to_owned());
        }
        sentences.extend(shorter_outage_of_clients(&result.summary, span));
        Some(sentences.join(" "))
    }

    /// Returns the user's RTO if the row's drill allows a longer outage.
    pub fn extended_rto_ms(&self, row: &Row<'_>) -> Option<f64> {
        let given = *self.campaign.cover.given_rto_ms.get(&row.summary.name)? as f64;
        (row.recovery.bound_ms? > given).then_some(given)
    }

    /// Names the drills whose outage exceeds the user's RTO, and meets only their extended limit.
    pub fn passes_beyond_rto(&self) -> Option<String> {
        let exceeded = |row: Row<'a>| {
            let given = self.extended_rto_ms(&row)?;
            (!row.recovery.is_missed && row.recovery.ms? > given).then_some((given, &row.summary.name))
        };
        let (given, names): (Vec<f64>, Vec<&String>) = self.rows().filter_map(exceeded).unzip();
        Some(format!(
            "Writes stopped for longer than the RTO of {} in {}. That is allowed there, because the RTO counts from the end of the faults.",
            exact_seconds(given.into_iter().reduce(f64::min)?),
            listed(&names)
        ))
    }

    /// Gives the longest outage of which some time did not count.
    pub(super) fn time_left_out(&self) -> Option<String> {
        let all = Vec::from_iter(self.summaries().filter_map(|s| Some((s.shortened_outage()?, s))));
        let (longest, s) = all.iter().max_by(|a, b| a.0.elapsed.ms.total_cmp(&b.0.elapsed.ms))?;
        let name = &s.name;
        let others = Vec::from_iter(all.iter().map(|(_, other)| &other.name).filter(|other| *other != name));
        let is_of_database = s.judged_outage().is_some_and(|it| std::ptr::eq(&it.worst, *longest));
        let whose = if is_of_database { "" } else { "application's " };
        let mut text = format!("The {whose}longest outage in {name} lasted {}.", outage::left_out(longest)?);
        if !others.is_empty() {
            text += &format!(" Time was also left out in {}.", self.some(&others));
        }
        Some(text)
    }

    pub(super) fn slowest_client(&self) -> Option<String> {
        let all = self.summaries().filter_map(|s| Some((s.outage_of_one_client()?, &s.name)));
        let (longest, name) = all.max_by(|a, b| a.0.ms.total_cmp(&b.0.ms))?;
        Some(format!(
            "In {name}, one client could reach the deployment, but none of its writes was kept for {}.",
            outage_in_words(longest)
        ))
    }

    pub fn worst_restore(&self) -> Option<String> {
        let all = self.summaries().filter_map(|s| Some((s.restore.as_ref()?, &s.name)));
        let age = |it: &Restore| {
            it.age.filter(|age| !age.censored && !it.has_failed).map_or(f64::INFINITY, |age| age.ms)
        };
        let (worst, name) = all.max_by(|a, b| age(a.0).total_cmp(&age(b.0)))?;
        Some(format!("In the {} {name}, {}.", self.campaign.noun(), restore::outcome(worst)))
    }

    pub(super) fn slowest_application(&self) -> Option<String> {
        // A drill is judged by its longest outage, which need not begin at the first fault.
        if self.campaign.cover.are_drills {
            let all =
                self.summaries().filter_map(|s| Some((s.application.as_ref()?.outage?.counted, &s.name)));
            let (longest, name) = all.max_by_key(|(span, _)| (span.censored, span.ms as u64))?;
            return Some(format!(
                "The application's longest outage that counts is {}, in {name}.",
                outage_in_words(longest)
            ));
        }
        let all = self
            .summaries()
            .filter_map(|s| Some((s.application.as_ref()?, s.application.as_ref()?.delay?, &s.name)));
        let (worst, _, name) =
            all.max_by(|(_, a, _), (_, b, _)| a.censored.cmp(&b.censored).then(a.ms.total_cmp(&b.ms)))?;
        let noun = self.campaign.noun();
        Some(format!(
            "The application lagged most in the {noun} {name}: from its first fault on, {}.",
            application::returns(worst)
        ))
    }
}

fn shorter_outage_of_clients(s: &ScenarioSummary, recovery: Span) -> Option<String> {
    if s.stuck > 0 {
        return None;
    }
    let outage = match answered_before(s, recovery.ms)?.max {
        0.0 => "no outage".to_owned(),
        ms => format!("an outage of at most {}", seconds(ms)),
    };
    let why =
        if s.rpo.runs_with_loss > 0 { ", but writes that were acknowledged were later lost" } else { "" };
    Some(format!("Clients saw {outage} there{why}."))
}
