//! States what limits the meaning of the results: the containers that have changed, the accepted risks, the drills that
//! did not run, and the figures that were not judged.

use super::super::{TROUBLE_NOTES_MAX, Terminal};
use super::Layout;
use super::list::LEFT_OUT_MARK;
use crate::analysis::steady_state::Comparisons;
use crate::analysis::transactions::{self, words};
use crate::analysis::{data_size, outage};
use crate::formats::screen::NOT_RUN;
use crate::result::{ScenarioSummary, Verdict};
use crate::text::{Mood, plural};

/// A sentence that names more of the drills that did not run only counts them.
const NAMED_MAX: u64 = 4;

pub(super) fn text(terminal: &Terminal<'_>, layout: Layout) -> String {
    let risks = terminal.account.risks();
    let transactions = transactions::of_campaign(terminal.campaign);
    let mut notes =
        Vec::from_iter(transactions.iter().filter_map(|sum| words::note_on_allowed(terminal.campaign, sum)));
    notes.extend(limits(terminal, layout));
    notes.extend(trouble(terminal, layout));
    // With `-v`, the account of the search has these sentences.
    if let Some(advice) = &terminal.campaign.cover.advice
        && !layout.is_verbose
    {
        notes.splice(..0, advice.limits_of_patch());
    }
    let risks = String::from_iter(risks.iter().map(|risk| layout.marked("risk", Mood::Unsure, risk)));
    let comparisons = Comparisons::of(terminal.account.summaries());
    notes.extend(comparisons.limits());
    if layout.is_verbose {
        notes.extend(comparisons.listing());
    }
    let warnings = [comparisons.warnings(), terminal.account.growth()].concat();
    let warnings =
        String::from_iter(warnings.iter().map(|text| layout.marked("warning", Mood::Unsure, text)));
    // The gaps decide the verdict, so they stand next to it.
    let gaps = terminal.campaign.cover.gaps.iter().map(|gap| layout.marked("gap", Mood::Unsure, gap));
    let gaps = String::from_iter(gaps);
    warnings + &risks + &layout.paragraphs("note", &notes) + &gaps
}

fn limits(terminal: &Terminal<'_>, layout: Layout) -> Vec<String> {
    let account = &terminal.account;
    let summaries = || terminal.begun.iter().map(|result| &result.summary);
    let mut all = Vec::from_iter(time_left_out(summaries()));
    all.extend([account.without_objectives(), account.other_databases()].into_iter().flatten());
    all.extend(account.limits_of_models());
    // The other limits concern only a pass.
    if !layout.is_verbose && summaries().all(|s| s.verdict != Verdict::Ok && !s.is_accepted()) {
        all.extend(data_size::throttling(account.summaries()));
        return all;
    }
    all.extend([account.passes_beyond_rto(), account.limits_of_evidence()].into_iter().flatten());
    all.extend(
        summaries().filter(|s| !s.shortened.is_empty()).map(|s| format!("{}: {}.", s.name, s.shortened)),
    );
    all.extend(data_size::sentences(account.summaries()));
    all.extend([account.size_of_rto(), account.own_machines()].into_iter().flatten());
    let waived = terminal.campaign.cover.waived.iter();
    all.extend(waived.map(|it| if layout.is_verbose { it.clone() } else { counted(it) }));
    all
}

/// Explains the mark of the table, with the longest outage that has it.
fn time_left_out<'a>(summaries: impl Iterator<Item = &'a ScenarioSummary>) -> Option<String> {
    let all = summaries.filter_map(|s| Some((s.shortened_outage()?, &s.name)));
    let (longest, name) = all.max_by(|a, b| a.0.elapsed.ms.total_cmp(&b.0.elapsed.ms))?;
    let words = outage::left_out(longest)?;
    Some(format!("{LEFT_OUT_MARK} Some time is left out. The outage in {name} lasted {words}."))
}

/// Replaces the long list of the drills that `--drill` has left out by their number.
fn counted(sentence: &str) -> String {
    let drills = sentence.strip_prefix(NOT_RUN).map_or(0, |names| names.matches(", ").count() as u64 + 2);
    if drills > NAMED_MAX {
        format!("{NOT_RUN}{}.", plural(drills, "other drill"))
    } else {
        sentence.to_owned()
    }
}

/// Returns the trouble that no cause states, such as a hook that failed in a drill that passed.
fn trouble(terminal: &Terminal<'_>, layout: Layout) -> Vec<String> {
    // With `-v`, the description of each drill has its trouble.
    let all = if layout.is_verbose { Vec::new() } else { terminal.account.trouble() };
    let mut notes = Vec::from_iter(all.iter().take(TROUBLE_NOTES_MAX).map(|trouble| {
        let more = match trouble.others.len() as u64 {
            0 => String::new(),
            others => format!(" and {}", plural(others, "more drill")),
        };
        format!("{}{more}: {}", trouble.summary.name, trouble.sentences.join(" "))
    }));
    if all.len() > TROUBLE_NOTES_MAX {
        notes.push(format!("-v shows {}.", plural((all.len() - TROUBLE_NOTES_MAX) as u64, "more such note")));
    }
    notes
}
