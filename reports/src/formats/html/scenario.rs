//! Renders the details of one scenario: its description, its expectations, the distribution of its runs, the
//! data loss, and the worst run.

use super::overview::{badge, class, sign};
use super::parts::{cell, code_cell, collapsed, figure, note, number_cell, styled_cell, table};
use super::{backups, figures, with_code};
use crate::analysis::clients::{largest, remarks};
use crate::analysis::cover::objectives::{CONSISTENCY, row};
use crate::analysis::damage;
use crate::analysis::headline::{Mood, longest_phase};
use crate::formats::svg::series::Series;
use crate::formats::svg::{causes, distribution, phases, swimlanes};
use crate::result::gathered::Gathered;
use crate::result::{
    Campaign, ExpectationResult, RunLine, ScenarioResult, ScenarioSummary, Seed, StoredRun, Verdict,
    judgement_word,
};
use crate::run::timeline::timeline;
use crate::text::{
    anchor, bytes, count, count_or, measured, ms, ms_or, number, percent, percentile, percentile_label,
    plural, without_repetitions,
};
use firedrill_checkers::expect::{Operator, Verdict as Judgement};
use firedrill_checkers::measure::Linearizability;
use firedrill_checkers::stats::Rate;
use maud::{Html, html};

/// Failing seeds listed with their replay commands.
const FAILURES_SHOWN: usize = 50;

/// Fewer runs of a drill get no distribution.
const DISTRIBUTED_MIN: u64 = 5;

const OUTAGE: &str = "How long the outage was";

/// Stored runs drawn in a page; each costs some 20 kB.
const DRAWN_MAX: usize = 24;

/// Stored runs drawn per scenario.
const DRAWN_PER_SCENARIO_MAX: usize = 3;

/// How many stored runs of a scenario are drawn in a page of so many scenarios: one at least.
pub fn drawn_per_scenario(scenarios: usize) -> usize {
    (DRAWN_MAX / scenarios.max(1)).clamp(1, DRAWN_PER_SCENARIO_MAX)
}

/// The facts in the heading of a section that its result does not have.
pub struct Heading<'a> {
    title: Option<&'a str>,
    /// The address of its page in the viewer.
    timeline: Option<String>,
    /// A drill shows only the figures of the verdict rule. The other metrics measure similar things in other ways.
    is_drill: bool,
}

impl<'a> Heading<'a> {
    pub fn of(campaign: &'a Campaign, s: &ScenarioSummary, timeline: Option<String>) -> Heading<'a> {
        let title = campaign.cover.titles.get(&s.name).map(|(title, _)| title.as_str());
        Heading { title, timeline, is_drill: campaign.cover.are_drills }
    }
}

/// Returns the id to which links lead. It is inside the collapsed part of the section, so that a browser expands that.
pub fn target(index: usize, s: &ScenarioSummary) -> String {
    anchor(index, &s.name) + "-details"
}

/// The section of one scenario: open if it has not passed, and one click away if it has. What the overview says of a
/// scenario that is `alone` is not said again.
pub fn scenario(
    index: usize,
    result: &ScenarioResult,
    heading: Heading<'_>,
    drawn_max: usize,
    alone: bool,
) -> Html {
    let s = &result.summary;
    html! {
        section id=(anchor(index, &s.name)) {
            details.scenario open[s.verdict != Verdict::Ok || index == 0] {
                summary {
                    h2 { (heading.title.unwrap_or(&s.name)) } " "
                    @if heading.title.is_some() { code { (s.name) } " " }
                    (badge(s))
                }
                "\n"
                div.target id=(target(index, s)) { (super::links::viewer(heading.timeline)) } "\n"
                (about(s))
                (expectations(s))
                @if heading.is_drill {
                    (of_drill(index, result))
                } @else {
                    (recovery(index, result)) (loss(index, s)) (split_brain(s)) (consistency(result))
                }
                (backups::of_scenario(s))
                @if !alone && !heading.is_drill { (super::injections::faults_by_stage(std::iter::once(result))) }
                (failures(s))
                (drawn(index, result, drawn_max))
                @if !heading.is_drill { (figures::quality(s)) (figures::all(result)) }
                (evidence(s))
            }
        }
        "\n"
    }
}

fn about(s: &ScenarioSummary) -> Html {
    let trouble = s.further_trouble().map(|clue| clue.sentence());
    let notes = without_repetitions(&Vec::from_iter(trouble.chain(remarks(s)).chain(s.notes.clone())));
    html! {
        @if !s.story.is_empty() { p { (with_code(&s.story)) } "\n" }
        @if !s.source.is_empty() { (note(with_code(&format!("Source: {}", s.source)))) }
        @if !s.remark.is_empty() { p.small { (with_code(&s.remark)) } "\n" }
        @if let Some(asked) = crate::analysis::headline::asked_for(s) { p.small { b { (asked) } } "\n" }
        @if s.cause.is_some() { p { b { "Cause: " } (with_code(&without_repetitions(&s.why()).join(" "))) } "\n" }
        @for note in &notes { p.unsure.small { "? " (with_code(note)) } "\n" }
    }
}

// --------------------------------------------------------------------------------------------------- expectations

/// Renders the table of expectations, or a note if there are none. A met expectation that requires damage is shown as
/// plain instead of good.
fn expectations(s: &ScenarioSummary) -> Html {
    if s.expectations.is_empty() {
        return html! { p.soft { "No expectation is stated." } "\n" };
    }
    let rows = s.expectations.iter().map(|e| {
        let mood = match e.verdict {
            Judgement::Ok if damage::required([&e.expect]).is_some() => Mood::Plain,
            Judgement::Ok => Mood::Good,
            Judgement::Broken => Mood::Bad,
            Judgement::Inconclusive => Mood::Unsure,
        };
        let above = if e.censored { "> " } else { "" };
        let value = match s.runs.saturating_sub(s.inert) {
            0 if e.measured.is_none() => "not judged".to_owned(),
            runs if runs < s.runs && e.measured.is_some() => {
                format!("{} in the {} with an effect", measured(&e.expect, e.measured), plural(runs, "run"))
            }
            _ => measured(&e.expect, e.measured),
        };
        [
            code_cell(&e.expect.text),
            styled_cell(class(mood), format!("{} {}", sign(mood), judgement_word(e.verdict))),
            number_cell(format!("{above}{value}{}", crate::text::scope_of(&e.expect))),
            number_cell(margin(e)),
        ]
    });
    html! {
        h3 { "Expectations" } "\n"
        (table(&["expectation", "verdict", "#measured", "#margin"], rows))
    }
}

/// How far the measured value is from its bound, on the good side or the bad one.
fn margin(e: &ExpectationResult) -> String {
    let (Some(bound), Some(value)) = (e.bound, e.measured) else {
        return "–".to_owned();
    };
    if e.censored && e.verdict == Judgement::Broken {
        return "unbounded".to_owned();
    }
    let (operator, _) = e.expect.overall();
    let room = match operator {
        Operator::AtMost | Operator::Below => bound - value,
        Operator::AtLeast | Operator::Above => value - bound,
        Operator::Equal if value == bound => return "exact".to_owned(),
        Operator::Equal | Operator::Unequal => -(value - bound).abs(),
    };
    let part =
        if bound.abs() > 0.0 { format!(" ({})", percent(room.abs() / bound.abs())) } else { String::new() };
    let word = match (operator, room < 0.0) {
        (_, false) => "left",
        (Operator::AtLeast | Operator::Above, true) => "short",
        (Operator::Equal | Operator::Unequal, true) => "off",
        (Operator::AtMost | Operator::Below, true) => "over",
    };
    format!("{} {word}{part}", measured(&e.expect, Some(room.abs())))
}

// ------------------------------------------------------------------------------------------------------- recovery

/// Renders the figures that a drill has in the table of results, and the account of its recorded run.
fn of_drill(index: usize, result: &ScenarioResult) -> Html {
    let s = &result.summary;
    let row = row(index, result, &[]);
    let whole = s.whole.as_ref().and_then(|whole| whole.after_ms.as_ref());
    let whole = whole.map(|it| ("All members healthy", largest(it) + " after the fault began"));
    let consistency = (CONSISTENCY, row.consistency().concat());
    let facts = [("Recovery time", row.recovery.value), ("Data loss", row.loss.value), consistency]
        .into_iter()
        .chain(whole);
    let rto = s.recovery();
    html! {
        h3 { "The worst figures of " (plural(s.runs, "run")) } "\n"
        dl.facts { @for (name, value) in facts { div { dt { (name) } dd { (value) } } } } "\n"
        @if let Some(shared) = damage::longest_shared_address(s) { p { (shared) "." } "\n" }
        @if let Some((seed, key, why, _)) = violation(&result.gathered()) {
            p.small { "Not linearizable: seed " (seed.0) ", key " code { (key) } ": " (why) } "\n"
        }
        @if let Some(run) = result.stored.first() { (super::harms::picture(&s.name, run)) }
        @if rto.samples >= DISTRIBUTED_MIN { (distribution_of(index, result)) }
        @if s.application.is_none() { (figures::budget(rto)) }
    }
}

/// Renders the distribution and the phases of the recovery time, what clients noticed, and the slowest runs. If no run
/// measured a recovery, it says only that. `index` makes the ids of the drawings unique in the page.
fn recovery(index: usize, result: &ScenarioResult) -> Html {
    let s = &result.summary;
    if s.recovery().samples == 0 {
        return html! { div.pair { div { h3 { (OUTAGE) } "\n" p.soft { "Recovery time was not measured in any run." } } } "\n" };
    }
    html! {
        (distribution_of(index, result))
        (noticed(s))
        (slowest(&result.gathered().slowest))
        (figures::budget(s.recovery()))
    }
}

fn distribution_of(index: usize, result: &ScenarioResult) -> Html {
    let s = &result.summary;
    let rto = s.recovery();
    let gathered = result.gathered();
    let times = &gathered.recovery;
    let p99_range = match (rto.p99_low, rto.p99_high) {
        (Some(low), Some(high)) => format!(" The true p99 lies between {} and {} (95 %).", ms(low), ms(high)),
        (Some(low), None) => format!(" The true p99 is above {} (95 %); how far needs more runs.", ms(low)),
        (None, _) => String::new(),
    };
    let words = format!(
        "{}: p50 {}, {} {}, maximum {}.{p99_range}",
        plural(rto.samples, "run"),
        percentile(rto, "p50"),
        percentile_label(99, rto.samples),
        percentile(rto, "p99"),
        percentile(rto, "max")
    );
    html! {
        div.pair {
            div {
                h3 { (OUTAGE) } "\n"
                @if times.is_empty() {
                    p { (words) } "\n"
                } @else {
                    @let svg = distribution::distribution(&format!("d{index}"), &s.name, times, rto.target);
                    (figure("medium", &svg, &words))
                }
            }
            div { h3 { "In which phase" } "\n" (phase_bars(index, s)) }
        }
        "\n"
    }
}

/// The recovery time beside what clients noticed.
fn noticed(s: &ScenarioSummary) -> Html {
    let rto = s.recovery();
    let clients = &s.clients;
    let [median, max] = ["p50", "max"].map(|name| number_cell(percentile(rto, name)));
    let first = [cell("recovery"), median, max, cell("from the fault to a write that survives")];
    let whole = s.whole.as_ref().and_then(|whole| whole.after_ms);
    let named = [
        (
            &clients.no_answer_ms,
            "no answer",
            "longest time without an acknowledged write, or with all clients waiting",
        ),
        (
            &clients.longest_call_ms,
            "longest call",
            "a single call of the workload, until it succeeded or failed",
        ),
        (&clients.longest_wait_ms, "longest wait", "of one client of the workload for an answer"),
        (&whole, "full recovery", "from a fault until the deployment had its redundancy back"),
    ];
    let others = named.into_iter().filter_map(|(figure, name, meaning)| {
        let figure = figure.as_ref()?;
        Some([cell(name), number_cell(ms(figure.p50)), number_cell(largest(figure)), cell(meaning)])
    });
    table(&["clients' view", "#median", "#largest", "meaning"], std::iter::once(first).chain(others))
}

/// Draws the phases of the recovery. A note replaces the drawing if no phase was measured.
fn phase_bars(index: usize, s: &ScenarioSummary) -> Html {
    if s.phases_ms.named().iter().all(|(_, _, phase)| phase.is_none()) {
        return html! { p.soft { "No phases were measured." } "\n" };
    }
    let most = longest_phase(s).map_or(String::new(), |(name, _)| format!("; {name} takes most of it"));
    let most = if s.phases_ms.detect.is_some() {
        most
    } else {
        most + ". The first phase shown includes those that were not observed"
    };
    let caption = format!(
        "Thick: median. Thin: {}. The percentage is the phase's part of all recovery time{most}. \
         In each run the phases add up to its recovery time; their percentiles do not add up.",
        percentile_label(99, s.rto_ms.samples)
    );
    let svg = phases::phases(&format!("p{index}"), &s.name, &s.phases_ms, s.rto_ms.samples);
    figure("medium", &svg, &caption)
}

/// The slowest runs with their phases.
fn slowest(runs: &[RunLine]) -> Html {
    if runs.is_empty() {
        return Html::default();
    }
    let rows = runs.iter().map(|line| {
        let rto = &line.measurement.rto;
        let span = rto
            .judged()
            .map_or(String::new(), |s| if s.censored { format!("> {}", ms(s.ms)) } else { ms(s.ms) });
        let above = if rto.write_gap.is_some_and(|gap| gap.censored) { "> " } else { "" };
        let p = rto.judged_phases();
        let phases = [p.detect, p.elect, p.fence, p.promote, p.redirect];
        let phases = phases.map(|p| number_cell(p.map_or("–".to_owned(), ms)));
        [number_cell(line.seed.0), number_cell(span)]
            .into_iter()
            .chain(phases)
            .chain([number_cell(format!("{above}{}", ms_or(rto.unavail_total)))])
    });
    let headings =
        ["#seed", "#recovery", "#detect", "#elect", "#fence", "#promote", "#redirect", "#out in all"];
    collapsed("The slowest runs", table(&headings, rows))
}

// ----------------------------------------------------------------------------------------------------------- loss

/// Renders the largest loss and the share of runs with loss, or a note if no run measured it. The causes are drawn only
/// if the workload lost writes, and not for lost probes alone.
fn loss(index: usize, s: &ScenarioSummary) -> Html {
    let heading = html! { h3 { "What was lost" } "\n" };
    let Some(writes) = s.rpo.writes_max else {
        return html! { (heading) p.soft { "The final state is not known: loss was not measured." } "\n" };
    };
    let rate = Rate::new(s.rpo.runs_with_loss, s.runs).words();
    let total = s.rpo.writes_total.max(1) as f64;
    let rows = causes::named(&s.rpo.causes).into_iter().map(|(word, meaning, n, _)| {
        [cell(word), number_cell(count(n)), number_cell(percent(n as f64 / total)), cell(meaning)]
    });
    let uncounted = html! {
        "Of unknown outcome, not counted: " (count(s.rpo.unknown_survived)) " survived, "
        (count(s.rpo.unknown_vanished)) " did not. "
        "Reported as failed and there all the same: " (count(s.rpo.phantom_writes)) "."
        @if s.rpo.visible_only { " A register workload shows only the loss that no later write hides." }
    };
    html! {
        (heading)
        p {
            @if let Some(loss) = damage::largest_loss(&s.rpo) {
                "At worst, " strong { (loss) } ". "
                "Payload: " (s.rpo.bytes_max.map_or_else(|| "not measured".to_owned(), bytes)) ". "
                "Runs with loss: " (rate) "."
            } @else {
                "No acknowledged write was lost: runs with loss " (rate) "."
            }
        }
        "\n"
        @if writes > 0 {
            @let svg = causes::causes(&format!("c{index}"), &s.name, &s.rpo.causes);
            (figure("medium", &svg, "The workload's lost writes in all runs, by cause. The count above also includes those of the probes."))
            (table(&["cause", "#writes", "#share", "meaning"], rows))
        }
        (note(uncounted))
    }
}

/// Renders the longest split-brain and the number of runs for each grade that occurred, or says that there never were
/// two primaries.
fn split_brain(s: &ScenarioSummary) -> Html {
    let split = &s.split_brain;
    let shared = damage::longest_shared_address(s);
    let state = if shared.is_some() { "split-brain" } else { "two writable primaries" };
    let meanings = [
        "one primary at any time",
        "two nodes had the role of primary",
        match split.runs_written_without_acknowledgement {
            _ if shared.is_some() => "two machines held the same address, or two nodes accepted writes",
            0 => "two nodes would have acknowledged a write, but no client wrote to the second one",
            _ => "two nodes accepted writes, but at most one of them acknowledged any",
        },
        "both acknowledged writes",
        "their histories diverged",
    ];
    let rows = meanings.iter().enumerate().filter(|(grade, _)| split.runs_by_grade[*grade] > 0).map(
        |(grade, meaning)| {
            let runs = split.runs_by_grade[grade];
            [number_cell(grade), cell(meaning), number_cell(Rate::new(runs, s.runs).words())]
        },
    );
    html! {
        h3 { @if shared.is_some() { "Split-brain" } @else { "Two primaries at once" } } "\n"
        @if let Some(shared) = &shared { p { (shared) "." } "\n" }
        @if split.grade_max == 0 {
            p { "Never: " (Rate::new(0, s.runs).words()) "." } "\n"
        } @else {
            p {
                "Longest time with " (state) " in a run: " strong { (ms(split.ms_max)) } "; "
                "most writes lost in that time: " strong { (count(split.lost_writes_max)) } "."
                @if damage::is_unused(split) { " In these runs, " (damage::UNUSED) "." }
            }
            "\n"
            (table(&["#grade", "meaning", "#runs that reached it and no higher"], rows))
        }
    }
}

/// Returns the seed, the key and the reason of the first history that is not linearizable, and the weaker levels that it has.
fn violation(gathered: &Gathered) -> Option<(Seed, &String, &String, Option<String>)> {
    gathered.violated.iter().find_map(|line| match &line.measurement.linearizable {
        Linearizability::Violated { key, why, levels } => {
            Some((line.seed, key, why, levels.as_ref().map(|it| it.words())))
        }
        Linearizability::Holds | Linearizability::Unknown { .. } | Linearizability::NotChecked => None,
    })
}

/// Renders in how many runs the history was linearizable, and the first violation. A violation that the scenario
/// expects is not shown as bad. Renders nothing if no run was checked.
fn consistency(result: &ScenarioResult) -> Html {
    let l = &result.summary.linearizable;
    if l.holds + l.violated + l.unknown == 0 {
        return Html::default();
    }
    let expected = result
        .summary
        .expectations
        .iter()
        .any(|e| e.expect.text == "not linearizable" && e.verdict == Judgement::Ok);
    let mood = match (l.violated, l.unknown) {
        _ if expected => Mood::Plain,
        (0, 0) if !result.summary.lacks_concurrency() => Mood::Good,
        (0, _) => Mood::Unsure,
        _ => Mood::Bad,
    };
    let concurrency = crate::analysis::consistency::concurrency([&result.summary]);
    let gathered = result.gathered();
    let example = violation(&gathered);
    html! {
        h3 { "Linearizable" } "\n"
        p {
            span class=(class(mood)) { (sign(mood)) }
            @if result.summary.lacks_concurrency() { " not tested" } @else {
                " passed in " (plural(l.holds, "run")) ", violated in " (count(l.violated))
                ", unknown (budget spent) in " (count(l.unknown))
            }
            (concurrency) "."
        }
        "\n"
        @if let Some((seed, key, why, levels)) = example {
            p {
                "First: seed " (seed.0) ", key " code { (key) } ": " (why)
                @if let Some(levels) = levels { br; (levels) }
            }
            "\n"
        }
    }
}

// ------------------------------------------------------------------------------------------------------- failures

/// Renders the first [`FAILURES_SHOWN`] failing seeds with their replay commands, and counts the others. The list is
/// collapsed if more than ten failed, and nothing is rendered if none did.
fn failures(s: &ScenarioSummary) -> Html {
    if s.failures.is_empty() {
        return Html::default();
    }
    let rows = s
        .failures
        .iter()
        .take(FAILURES_SHOWN)
        .map(|f| [number_cell(f.seed.0), cell(&f.what), code_cell(&f.replay)]);
    let shown = s.failures.len().min(FAILURES_SHOWN) as u64;
    let total = s.failures_total.max(s.failures.len() as u64);
    html! {
        h3 { "Failing seeds: " (count(total)) " of " (count(s.runs)) } "\n"
        p { "The first: " code { (s.failures[0].replay) } } "\n"
        details open[total <= 10] {
            summary.small { "All of them" } "\n"
            (table(&["#seed", "what", "replay"], rows))
            @if total > shown { (note(format!("{} more failed.", count(total - shown)))) }
        }
        "\n"
    }
}

fn drawn(index: usize, result: &ScenarioResult, drawn_max: usize) -> Html {
    let more = result.stored.len().saturating_sub(drawn_max) as u64;
    html! {
        @for (i, run) in result.stored.iter().take(drawn_max).enumerate() {
            (one_run(&format!("w{index}-{i}"), &result.summary.name, run))
        }
        @if more > 0 { (note(format!("Not drawn here: {}.", plural(more, "recorded run")))) }
    }
}

/// Renders one recorded run: its drawings, the replay command and the timeline. `id` makes
/// the ids of the drawings unique in the page.
fn one_run(id: &str, scenario: &str, run: &StoredRun) -> Html {
    let pictures = html! {
        @for picture in swimlanes::swimlanes(id, scenario, run) { (figure("wide", &picture.svg, &picture.caption)) }
    };
    let timeline = timeline(&run.records, Some(&run.measurement), &run.violations, false).to_text();
    html! {
        h3 { "Seed " (run.seed.0) ": " (run.why) } "\n"
        (pictures)
        (super::legend::legend(&pictures.clone().into_string()))
        @for (at, series) in Series::of(&run.records).into_iter().enumerate() {
            (figure("wide", &series.draw(&format!("{id}-e{at}"), scenario, &run.records), &series.words()))
        }
        (super::pod_steps::of_run(id, run))
        (backups::of_run(&run.records))
        pre { (run.replay) } "\n"
        @if !timeline.is_empty() {
            details open { summary.small { "The timeline of this run" } pre.story { (timeline) } } "\n"
        }
    }
}

// ------------------------------------------------------------------------------------------------------- evidence

/// Renders the facts on which a scenario's results rest, such as its runs and effective faults. A cross-check and runs
/// without faults are included if they were made, and empty values are left out.
fn evidence(s: &ScenarioSummary) -> Html {
    let failovers = match (s.failovers.min, s.failovers.max) {
        (Some(min), Some(max)) if min == max => count(min),
        (min, max) => format!("{} to {}", count_or(min), count_or(max)),
    };
    let mut facts = vec![
        ("system", s.system.clone()),
        ("backend", s.backend.clone()),
        ("runs", count(s.runs)),
        ("runs without effect", count(s.inert)),
        ("faults injected", count(s.faults.injected)),
        ("faults with a proven effect", count(s.faults.effective)),
        ("failovers a run", failovers),
        ("never recovered", count(s.recovery().censored)),
        ("simulated", format!("{} s", number(s.sim_seconds.round()))),
        ("scenario file", s.path.clone()),
        ("trace hash", s.trace_hash.clone()),
    ];
    if let Some(check) = &s.cross_check {
        let verdict = if check.equal { "agree" } else { "DIFFER" };
        let words = format!(
            "{verdict}: {} of {} verdicts equal, median {} against {}",
            count(check.agree),
            count(check.runs),
            ms_or(check.p50_here),
            ms_or(check.p50_there)
        );
        facts.push(("cross-check", format!("{} {words}", check.backend)));
    }
    if let Some(twins) = &s.twins {
        let words = format!(
            "{}: median recovery {} without the {} that fail there too; {}",
            plural(twins.runs, "run"),
            ms_or(twins.rto_p50_ms),
            plural(twins.probes_excused, "probe"),
            if twins.unprovoked.is_empty() { "calm" } else { "NOT CALM, see the notes" }
        );
        facts.push(("without faults", words));
    }
    let facts = facts.into_iter().filter(|(_, value)| !value.is_empty());
    html! {
        h3 { "Evidence" } "\n"
        dl.facts { @for (name, value) in facts { div { dt { (name) } dd { (value) } } } } "\n"
    }
}
