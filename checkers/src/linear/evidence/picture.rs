//! Draws a violation, with one lane per client and one bar per operation. The operations that prove the
//! violation are coloured. Faults, roles and epochs get their own lanes if the caller provides them.
//!
//! The horizontal axis counts events instead of clock time, so that a long pause takes no space. Clock times
//! are shown below it. The picture uses no scripts or external resources.

use super::report::{Counterexample, Ending, Overall, Report};
use crate::linear::levels::Levels;
use crate::page::raw;
use crate::page::{Document, escape};
use firedrill_contract::terms::CompactSort;
use maud::{Html, html};
use std::fmt::Write as _;

/// Something that lasted, to be drawn above the clients: a fault, a role, an epoch.
#[derive(Clone, Debug, PartialEq)]
pub struct Span {
    /// Name of its lane.
    pub lane: String,
    /// What to write on it.
    pub label: String,
    /// When it began.
    pub from_ms: f64,
    /// When it ended; `None`: not before the end.
    pub until_ms: Option<f64>,
}

/// Width of the beginning of an operation that is evidence: most fit.
const STEP: f64 = 96.0;
/// Width of any other event, so that all evidence is seen at once; the tooltip says what it was.
const NARROW: f64 = 28.0;
/// Width of a time below the lanes.
const CLOCK: f64 = 52.0;
/// Width of a letter, on average.
const LETTER: f64 = 6.2;
/// Height of a lane.
const LANE: f64 = 26.0;
/// Room for the lanes' names.
const MARGIN: f64 = 110.0;

/// Renders the report as an HTML page that draws the strongest violation. `levels` lists the weaker guarantees
/// that still hold.
pub fn html(report: &Report, title: &str, spans: &[Span], levels: Option<&Levels>) -> String {
    let word = match report.verdict {
        Overall::Holds => "linearizable",
        Overall::Violated => "not linearizable",
        Overall::Unknown => "unknown: the budget ended before a verdict",
    };
    let s = &report.statistics;
    let details = html! {
        p {
            (s.operations) " operations on " (s.keys) @if s.keys == 1 { " key: " } @else { " keys: " }
            (s.holds) " hold, " (s.violated) " violated, " (s.unknown) " unknown."
        }
        "\n"
        @if let Some(levels) = levels { p { (levels.words()) "." } "\n" }
        @if let Some((key, evidence)) = report.strongest() {
            h2 { (evidence.name) @if !key.key.is_empty() { " on key " (key.key) } } "\n"
            p { (evidence.summary) "." } "\n"
            @if let Some(ms) = evidence.staleness_ms { p { (format!("Out of date for {}.", crate::text::duration(ms))) } "\n" }
            ol {
                "\n"
                @for part in &evidence.core { li { code { (part.operation.line()) } br; (part.part) } "\n" }
            }
            "\n"
            div.scroll { (raw(svg(evidence, spans))) } "\n"
        }
    };
    verdict_page(title, report.verdict, word, details)
}

/// Renders the page of a checker: the title, the verdict in the checker's own `word`, and the details.
pub(crate) fn verdict_page(title: &str, verdict: Overall, word: &str, details: Html) -> String {
    let class = match verdict {
        Overall::Holds => "holds",
        Overall::Violated => "violated",
        Overall::Unknown => "unknown",
    };
    let body = html! { h1 { (title) } "\n" p class=(class) { (word) } "\n" (details) };
    Document { title, styles: &[STYLE], body, ..Document::default() }.into_string()
}

const STYLE: &str = ":root{color-scheme:light dark}body{font:15px/1.5 system-ui,sans-serif;max-width:72rem;margin:2rem \
auto;padding:0 1rem}.scroll{overflow-x:auto}.violated{color:#c0392b;font-weight:600}.holds{color:#1e8449;font-weight:600}\
.unknown{color:#b9770e;font-weight:600}code{font-size:13px}\n";

/// The window of a violation as SVG.
pub fn svg(evidence: &Counterexample, spans: &[Span]) -> String {
    let axis = Axis::new(evidence);
    let spans: Vec<&Span> = spans.iter().filter(|span| axis.shows(span)).collect();
    let above = distinct(spans.iter().map(|span| &*span.lane));
    let clients = distinct(evidence.window.iter().map(|operation| &*operation.process));
    let floor = LANE * (above.len() + clients.len()) as f64 + 4.0;
    let width = axis.end();
    let height = floor + 18.0;
    let mut out = format!(
        "<svg xmlns=\"http://www.w3.org/2000/svg\" width=\"{width}\" height=\"{height}\" viewBox=\"0 0 {width} {height}\" \
         font-family=\"system-ui,sans-serif\" font-size=\"11\" role=\"img\">\n"
    );
    let names = above.iter().map(|lane| escape(lane));
    for (n, name) in
        names.chain(clients.iter().map(|client| format!("client {}", escape(client)))).enumerate()
    {
        let y = LANE * n as f64 + 18.0;
        let _ = writeln!(out, "<text x=\"4\" y=\"{y}\" fill=\"currentColor\">{name}</text>");
    }
    for span in spans {
        let from = axis.at(span.from_ms);
        let to = span.until_ms.map_or(width - 4.0, |ms| axis.at(ms));
        bar(&mut out, place(&above, &span.lane), (from, to), "#7f8c8d", &span.label, &span.label, false);
    }
    for (n, operation) in evidence.window.iter().enumerate() {
        let lane = above.len() + place(&clients, &operation.process);
        let core = evidence.core.iter().position(|part| part.operation == *operation);
        let label = match core {
            Some(number) => format!("{}: {}", number + 1, operation.text),
            None => operation.text.clone(),
        };
        let colour = colour(core.is_some(), operation.ending);
        let open = operation.ending == Ending::Unknown;
        bar(&mut out, lane, axis.bar(n), colour, &label, &operation.line(), open);
    }
    axis.draw(floor, &mut out);
    out.push_str("</svg>\n");
    out
}

/// Each once, in the order in which they first come.
fn distinct<'a>(names: impl Iterator<Item = &'a str>) -> Vec<&'a str> {
    let mut found = Vec::new();
    names.for_each(|name| {
        if !found.contains(&name) {
            found.push(name);
        }
    });
    found
}

fn place(lanes: &[&str], name: &str) -> usize {
    lanes.iter().position(|lane| *lane == name).unwrap_or(0)
}

fn colour(proves: bool, ending: Ending) -> &'static str {
    match ending {
        _ if proves => "#c0392b",
        Ending::Ok => "#2e86c1",
        Ending::Failed => "#95a5a6",
        Ending::Unknown => "#b9770e",
    }
}

fn bar(
    out: &mut String,
    lane: usize,
    (from, to): (f64, f64),
    colour: &str,
    label: &str,
    tip: &str,
    open: bool,
) {
    let y = LANE * lane as f64 + 4.0;
    let width = (to - from).max(8.0);
    let dash = if open { " stroke=\"currentColor\" stroke-dasharray=\"3 3\"" } else { "" };
    // What does not fit into its bar is cut; the tooltip has it all.
    let room = ((width - 6.0) / LETTER) as usize;
    let text: String = match label.chars().count() > room {
        true => label.chars().take(room.saturating_sub(1)).chain(['…']).collect(),
        false => label.to_owned(),
    };
    let _ = writeln!(
        out,
        "<g><title>{}</title><rect x=\"{from}\" y=\"{y}\" width=\"{width}\" height=\"20\" rx=\"3\" fill=\"{colour}\"{dash}/>\
         <text x=\"{}\" y=\"{}\" fill=\"#fff\">{}</text></g>",
        escape(tip),
        from + 3.0,
        y + 14.0,
        escape(&text)
    );
}

/// Where events stand: one step each, in order of time.
struct Axis {
    /// Of each operation of the window, its events' ranks.
    ranks: Vec<(usize, usize)>,
    /// Times of the events by rank, as far as they are known.
    times: Vec<Option<f64>>,
    /// Where the events stand by rank, and then the end.
    places: Vec<f64>,
}

impl Axis {
    fn new(evidence: &Counterexample) -> Axis {
        // Lines order the events of files without a clock.
        let order =
            |ms: Option<f64>, line: Option<u64>| line.map(|l| l as f64).or(ms).unwrap_or(f64::INFINITY);
        let mut events: Vec<(f64, usize, bool, Option<f64>)> = Vec::new();
        for (n, o) in evidence.window.iter().enumerate() {
            events.push((order(o.invoked_ms, o.line), n, false, o.invoked_ms));
            let known = o.ending != Ending::Unknown;
            let end = if known { order(o.completed_ms, o.completed_line) } else { f64::INFINITY };
            let end_ms = if known { o.completed_ms } else { None };
            events.push((end, n, true, end_ms));
        }
        events.compact_sort_by(|a, b| a.0.total_cmp(&b.0).then(a.2.cmp(&b.2)).then(a.1.cmp(&b.1)));
        let mut ranks = vec![(0, 0); evidence.window.len()];
        // Everything still open ends together, at the right edge.
        let over = events.iter().filter(|e| e.0.is_finite()).count();
        for (rank, &(at, n, end, _)) in events.iter().enumerate() {
            let rank = if at.is_finite() { rank } else { over };
            if end {
                ranks[n].1 = rank;
            } else {
                ranks[n].0 = rank;
            }
        }
        let proves = |n: usize| evidence.core.iter().any(|part| part.operation == evidence.window[n]);
        let mut places = vec![MARGIN];
        for &(_, n, end, _) in &events {
            let width = if proves(n) && !end { STEP } else { NARROW };
            places.push(places.last().unwrap_or(&MARGIN) + width);
        }
        Axis { ranks, times: events.into_iter().map(|e| e.3).collect(), places }
    }

    fn x(&self, rank: usize) -> f64 {
        self.places[rank.min(self.places.len() - 1)]
    }

    /// Whether the next event leaves room for a time below this one.
    fn is_wide(&self, rank: usize) -> bool {
        self.x(rank + 1) - self.x(rank) >= STEP
    }

    fn bar(&self, n: usize) -> (f64, f64) {
        let (from, to) = self.ranks[n];
        (self.x(from), self.x(to) - 3.0)
    }

    /// The clock below the lanes: a line at each event, with its time where there is room, and always for the evidence.
    fn draw(&self, floor: f64, out: &mut String) {
        let known = || self.times.iter().flatten();
        let first = known().copied().reduce(f64::min);
        let last = known().copied().reduce(f64::max);
        let brief = first.zip(last).is_some_and(|(first, last)| last - first < 100.0);
        let mut free = 0.0;
        let mut before = String::new();
        for (rank, ms) in self.times.iter().enumerate().filter_map(|(rank, ms)| Some((rank, (*ms)?))) {
            let text = if brief { format!("{ms:.2} ms") } else { format!("{:.3} s", ms / 1_000.0) };
            let x = self.x(rank);
            let y = floor + 13.0;
            let mut near = (rank + 1..self.places.len()).take_while(|next| self.x(*next) < x + CLOCK);
            let crowds = near.any(|next| self.is_wide(next));
            if text == before || (!self.is_wide(rank) && (x < free || crowds)) {
                continue;
            }
            free = x + CLOCK;
            let _ = writeln!(
                out,
                "<path d=\"M{x} 0V{floor}\" stroke=\"currentColor\" stroke-opacity=\".15\"/>\
                 <text x=\"{x}\" y=\"{y}\" font-size=\"10\" fill=\"currentColor\" fill-opacity=\".7\">{text}</text>"
            );
            before = text;
        }
    }

    fn end(&self) -> f64 {
        self.x(self.ranks.iter().map(|r| r.1.max(r.0)).max().unwrap_or(0) + 1) + STEP
    }

    /// Where a time stands: before the first event that is later.
    fn at(&self, ms: f64) -> f64 {
        self.x(self.times.iter().flatten().filter(|t| **t <= ms).count())
    }

    fn shows(&self, span: &Span) -> bool {
        let mut times = self.times.iter().flatten();
        times.any(|t| *t >= span.from_ms && span.until_ms.is_none_or(|until| *t <= until))
            || span.until_ms.is_none_or(|until| self.at(span.from_ms) < self.at(until))
    }
}

#[cfg(test)]
mod tests {
    use crate::{import, linear};

    #[test]
    fn evidence_that_lies_far_apart_is_seen_at_once() {
        let line = |kind: &str, f: &str, value: &str| {
            format!("{{\"process\": 0, \"type\": \"{kind}\", \"f\": \"{f}\", \"value\": {value}}}\n")
        };
        let write = |value: u32| {
            line("invoke", "write", &value.to_string()) + &line("ok", "write", &value.to_string())
        };
        let stale = line("invoke", "read", "null") + &line("ok", "read", "1");
        let text = (1..200).map(write).collect::<String>() + &stale;
        let history = import::parse("far.jsonl", text.into_bytes(), &import::Options::default())
            .expect("it is a history");
        let report = linear::check_imported(&history, &linear::Options::default());
        let (_, evidence) = report.strongest().expect("the last read is out of date");
        let picture = super::svg(evidence, &[]);
        let width =
            picture.split("width=\"").nth(1).and_then(|rest| rest.split('"').next()?.parse::<f64>().ok());
        assert!(width.is_some_and(|width| width < 1_300.0), "{picture}");
        assert_eq!(picture.matches("#c0392b").count(), evidence.core.len(), "{picture}");
    }
}
