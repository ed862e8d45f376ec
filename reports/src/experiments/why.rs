//! Reports when a failure became inevitable. For each moment, it shows the share of runs that fail when they
//! branch off from that moment.

use crate::analysis::clients::{self, why_lost_in, why_unserved};
use crate::formats::html::document;
use crate::formats::svg::{Drawing, Scale, round_ticks, unit};
use crate::result::Seed;
use crate::run::timeline::votes;
use crate::text::{Style, capitalised, ms, percent, printable};
use firedrill_checkers::measure::{FailoverRequirement, Measurement};
use firedrill_checkers::page::raw;
use firedrill_checkers::record::Records;
use maud::html;
use serde::Serialize;
use std::fmt::Write as _;

/// The turning point of a failing run.
#[derive(Clone, Debug, Default, PartialEq, Serialize)]
pub struct Why {
    /// The scenario that failed.
    pub scenario: String,
    /// The seed that failed.
    pub seed: Seed,
    /// The expectation that it broke.
    pub promise: String,
    /// The cause of the failure, such as a split vote, where the run shows it.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub cause: Option<String>,
    /// What the continuations did differently.
    pub differs: BranchVariation,
    /// How many continuations failed, by the moment at which they part from the run.
    pub curve: Vec<Share>,
    /// Where the share rises most; `None`: nowhere.
    pub turning_point: Option<TurningPoint>,
    /// Events around the turning point.
    pub around: Vec<TurningPoint>,
    /// The command that replays the run.
    pub replay: String,
    /// How many runs it took.
    pub runs: u64,
    /// The search was interrupted.
    pub partial: bool,
}

/// How the runs that branch off from the failing run differ from it.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Serialize)]
#[serde(rename_all = "snake_case")]
pub enum BranchVariation {
    /// Everything that is random is drawn anew.
    #[default]
    Chance,
    /// All faults end at that moment, too.
    FaultsEnd,
}

/// A point of the curve.
#[derive(Clone, Copy, Debug, Default, PartialEq, Serialize)]
pub struct Share {
    /// When the continuations begin.
    pub ms: f64,
    /// How many of them failed.
    pub fails: u64,
    /// How many there were.
    pub runs: u64,
}

impl Share {
    fn part(&self) -> f64 {
        self.fails as f64 / self.runs.max(1) as f64
    }
}

/// An event of the run.
#[derive(Clone, Debug, Default, PartialEq, Serialize)]
pub struct TurningPoint {
    /// When it happened.
    pub ms: f64,
    /// What happened.
    pub event: String,
}

/// Why a run broke this expectation, if its records show that.
pub fn cause(records: &Records, m: &Measurement, expectation: &str) -> Option<String> {
    let about = |metrics: &[&str]| metrics.iter().any(|metric| expectation.trim_start().starts_with(metric));
    if about(&["rpo", "linearizable"]) && m.rpo.lost_any() {
        return why_lost_in(m);
    }
    if !about(&[
        "rto",
        "write_gap",
        "unavail",
        "clients.",
        "phases.",
        "stuck",
        "converged",
        "whole",
        "failover",
        "missed",
        "aborted",
    ]) {
        return None;
    }
    // A failed attempt is the cause only if the attempts took much of the outage.
    let phases = m.rto.phases;
    let attempts = phases
        .elect
        .zip(m.rto.first)
        .map(|(elect, outage)| (elect + phases.promote.unwrap_or(0.0)) / outage.ms.max(1.0));
    let took_long = attempts.is_none_or(|share| share >= MUCH);
    let can_win = m.failover.hindrance.is_none_or(|hindrance| hindrance.at != FailoverRequirement::Majority);
    let split = if took_long && can_win { votes::split_votes(records).into_iter().next() } else { None };
    let given_up = || if took_long { votes::given_up(records) } else { None };
    split.map(|split| split.text).or_else(|| why_unserved(m)).or_else(given_up).or_else(|| clients::cause(m))
}

/// The share of an outage from which a phase counts as its cause.
const MUCH: f64 = 0.25;

const WIDTH: f64 = 560.0;
const HEIGHT: f64 = 300.0;

impl Why {
    /// One JSON document.
    pub fn to_json(&self) -> String {
        serde_json::to_string_pretty(self).expect("it has a JSON form") + "\n"
    }

    /// The neighbours between which the share rises most.
    fn jump(&self) -> Option<(Share, Share)> {
        self.turning_point.as_ref()?;
        let rise = |pair: &(Share, Share)| pair.1.part() - pair.0.part();
        let pairs = self.curve.windows(2).map(|pair| (pair[0], pair[1]));
        pairs.reduce(|a, b| if rise(&b) > rise(&a) { b } else { a })
    }

    /// The result in a sentence: the cause if it is known, and else the deciding event.
    pub fn headline(&self) -> String {
        match &self.cause {
            // A clue begins with the name of a member, which must stay as it is.
            Some(cause) if cause.ends_with(['.', '\u{201d}']) => cause.clone(),
            Some(cause) => capitalised(cause),
            None => self.decided(),
        }
    }

    /// When the failure was decided, in a sentence.
    fn decided(&self) -> String {
        match (&self.turning_point, self.curve.first()) {
            (Some(point), _) => {
                // Where nothing happens between the neighbours, the event is the next one: what was decided shows there.
                let later = self.jump().is_some_and(|(_, after)| point.ms > after.ms);
                let at = if later { "just before" } else { "at" };
                let what = match self.differs {
                    // No event of the system decides it: the time is up.
                    BranchVariation::FaultsEnd if point.event.starts_with("VIOLATION") => {
                        format!("by then the faults had lasted too long for `{}`", self.promise)
                    }
                    _ => plain(&point.event).to_string(),
                };
                format!("Decided {at} {:.3} s: {what}", point.ms / 1_000.0)
            }
            (None, _) if self.partial => "Interrupted before the deciding event was found".to_owned(),
            (None, None) => "The search for the deciding event was skipped".to_owned(),
            (None, Some(first)) if first.part() > 0.8 => {
                "It was decided from the beginning: neither other random delays nor an earlier end of the faults prevents it"
                    .to_owned()
            }
            (None, _) => "No single event decided it".to_owned(),
        }
    }

    /// What the curve means.
    pub fn meaning(&self) -> String {
        if self.curve.is_empty() && !self.partial {
            return "Add `--runs 2` to search for that event, with about 80 further runs.".to_owned();
        }
        let (how, at) = match self.differs {
            BranchVariation::Chance => ("the run continues with other random delays", "from"),
            BranchVariation::FaultsEnd => ("all faults end", "at"),
        };
        let Some((before, after)) = self.jump() else {
            return format!(
                "The curve shows how often `{}` is still broken if {how} {at} a moment.",
                self.promise
            );
        };
        format!(
            "If {how} {at} {:.3} s, `{}` is broken in {} of the runs; {at} {:.3} s, in {}.",
            before.ms / 1_000.0,
            self.promise,
            percent(before.part()),
            after.ms / 1_000.0,
            percent(after.part())
        )
    }

    /// What a terminal shows.
    pub fn to_text(&self, style: Style) -> String {
        let mut out = format!("{}, seed {}\n", printable(&self.scenario), self.seed);
        let headline = self.headline();
        let _ = writeln!(out, "{}", style.bold(&printable(&headline)));
        if self.cause.is_some() {
            let _ = writeln!(out, "{}", printable(&self.decided()));
        }
        let _ = writeln!(out, "{}\n", printable(&self.meaning()));
        for share in &self.curve {
            let bar = "#".repeat((share.part() * 40.0).round() as usize);
            let _ = writeln!(
                out,
                "{:>9.3} s  {:<40}  {} of {} fail",
                share.ms / 1_000.0,
                style.bad(&bar) + &" ".repeat(40 - bar.len()),
                share.fails,
                share.runs
            );
        }
        if !self.around.is_empty() {
            let _ = writeln!(out, "\nwhat happened around it");
        }
        for TurningPoint { ms, event } in &self.around {
            let here =
                self.turning_point.as_ref().is_some_and(|point| point.ms == *ms && point.event == *event);
            let line = format!("{:>9.3} s  {}", ms / 1_000.0, printable(event));
            let _ = writeln!(out, "{}", if here { style.bad(&format!("{line}  <- decided")) } else { line });
        }
        if self.partial && self.turning_point.is_some() {
            let _ = writeln!(out, "\n{}", style.unsure("interrupted: the moment may be less exact"));
        }
        out
    }

    /// One self-contained page.
    pub fn to_html(&self) -> String {
        let headline = self.headline();
        let decided = if self.cause.is_some() { self.decided() + ". " } else { String::new() };
        let body = html! {
            p.product { "Firedrill why" }
            h1 { (headline) } "\n"
            p { ((decided + &self.meaning()).replace('`', "")) } "\n"
            p.soft { (self.scenario) ", seed " (self.seed.0) "; " (self.runs) " runs." } "\n"
            @if !self.curve.is_empty() { figure { div.chart.insight tabindex="0" { (raw(self.drawing())) } } "\n" }
            @if self.partial && self.turning_point.is_some() {
                p.unsure { "The search was interrupted: the moment may be less exact." } "\n"
            }
            @if !self.around.is_empty() { h2 { "What happened around it" } "\n" }
            ol.moments {
                @for point in &self.around {
                    @let here = self.turning_point.as_ref() == Some(point);
                    li class=[here.then_some("here")] {
                        b { (format!("{:.3} s", point.ms / 1_000.0)) } " "
                        span { (point.event) @if here { " " strong { "(decided here)" } } }
                    }
                }
            }
            "\n"
            h2 { "See the run" } "\n"
            pre { (self.replay) } "\n"
        };
        document(&format!("Firedrill: {}", self.scenario), include_str!("insight.css"), body)
    }

    fn drawing(&self) -> String {
        let description = format!("{} {}", self.headline(), self.meaning());
        let mut drawing = Drawing::new("why", "Share of runs that still fail", &description, WIDTH, HEIGHT);
        let end = self.curve.last().map_or(1.0, |share| share.ms);
        let begin = self.curve.first().map_or(0.0, |share| share.ms);
        let x = Scale::new((begin, end), (48.0, WIDTH - 16.0));
        let y = Scale::new((0.0, 1.0), (HEIGHT - 44.0, 40.0));
        drawing.text("num", 4.0, 14.0, "runs that still fail");
        for part in [0.0, 0.5, 1.0] {
            drawing.line("grid", (48.0, y.at(part)), (WIDTH - 16.0, y.at(part)));
            drawing.text("num end", 42.0, y.at(part) + 4.0, &percent(part));
        }
        for tick in round_ticks(end, 6).into_iter().filter(|tick| (begin..=end).contains(tick)) {
            drawing.text("num mid", x.at(tick), HEIGHT - 24.0, &ms(tick));
        }
        drawing.text("num mid", WIDTH / 2.0, HEIGHT - 6.0, "moment from which the run continues differently");
        let mut path = String::new();
        for (at, share) in self.curve.iter().enumerate() {
            let letter = if at == 0 { 'M' } else { 'L' };
            let _ = write!(path, "{letter}{} {}", unit(x.at(share.ms)), unit(y.at(share.part())));
        }
        drawing.path("curve", &path);
        for share in &self.curve {
            drawing.dot("point", x.at(share.ms), y.at(share.part()), 4.0);
        }
        if let Some(point) = &self.turning_point {
            let at = x.at(point.ms);
            drawing.line("mark-bad", (at, 36.0), (at, HEIGHT - 44.0));
            let (class, place) =
                if at > WIDTH / 2.0 { ("bad-label end", at - 6.0) } else { ("bad-label", at + 6.0) };
            drawing.text(class, place, 32.0, &format!("decided at {:.3} s", point.ms / 1_000.0));
        }
        drawing.finish()
    }
}

/// An event in a sentence: without the word in capitals that heads its line.
fn plain(event: &str) -> &str {
    match event.split_once("  ") {
        Some((head, rest)) if head.chars().all(|c| c.is_ascii_uppercase()) => rest,
        _ => event,
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn example() -> Why {
        let share = |seconds: f64, fails| Share { ms: seconds * 1_000.0, fails, runs: 10 };
        let event =
            TurningPoint { ms: 21_500.0, event: "data-2 accepts writes as the new primary".to_owned() };
        Why {
            scenario: "a/b".to_owned(),
            promise: "rpo.writes == 0".to_owned(),
            curve: vec![share(20.0, 1), share(21.0, 1), share(22.0, 10), share(60.0, 10)],
            around: vec![event.clone()],
            turning_point: Some(event),
            ..Why::default()
        }
    }

    #[test]
    fn the_event_at_which_the_share_jumps_is_named() {
        let text = example().to_text(Style::Plain);
        assert!(text.contains("Decided at 21.500 s: data-2 accepts writes as the new primary"), "{text}");
        assert!(
            text.contains(
                "from 21.000 s, `rpo.writes == 0` is broken in 10 % of the runs; from 22.000 s, in 100 %"
            ),
            "{text}"
        );
        assert!(example().to_html().contains("decided at 21.500 s"));
    }

    #[test]
    fn a_broken_promise_is_no_cause_where_one_is_known() {
        let mut unserved = example();
        unserved.cause = Some("no replica was promoted: no replica was up".to_owned());
        let text = unserved.to_text(Style::Plain);
        assert!(
            text.contains("Decided at 21.500 s") && text.contains("\nNo replica was promoted: "),
            "{text}"
        );
        unserved.turning_point.as_mut().unwrap().event = "VIOLATION  not recovered in time".to_owned();
        assert_eq!(unserved.headline(), "No replica was promoted: no replica was up");
        assert_eq!(unserved.to_text(Style::Plain).matches("was promoted").count(), 1);
    }

    #[test]
    fn an_event_after_the_jump_shows_what_was_decided_before_it() {
        let mut late = example();
        late.turning_point.as_mut().unwrap().ms = 23_000.0;
        assert!(late.headline().starts_with("Decided just before 23.000 s"), "{}", late.headline());
        assert!(
            late.meaning().contains("in 10 % of the runs; from 22.000 s, in 100 %"),
            "{}",
            late.meaning()
        );
    }

    #[test]
    fn a_failure_without_turning_point_says_so() {
        let mut flat = Why { turning_point: None, ..example() };
        assert!(flat.headline().starts_with("No single event"));
        flat.curve.iter_mut().for_each(|share| share.fails = 10);
        assert!(flat.headline().contains("from the beginning"), "{}", flat.headline());
        assert_eq!(
            Why { partial: true, ..flat.clone() }.headline(),
            "Interrupted before the deciding event was found"
        );
        let json: serde_json::Value = serde_json::from_str(&flat.to_json()).unwrap();
        assert!(json["turning_point"].is_null() && json["curve"][0]["fails"] == 10);
    }
}
