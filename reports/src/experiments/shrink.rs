//! Reports a shrunk failure: what is needed to reproduce it, what is not needed, and how it happens.

use crate::formats::html::document;
use crate::result::Seed;
use crate::text::{Style, ms, printable, shell_word, with_changes};
use maud::{Html, html};
use serde::Serialize;
use std::fmt::Write as _;

/// A failure before and after it was shrunk.
#[derive(Clone, Debug, Default, PartialEq, Serialize)]
pub struct Shrink {
    /// The scenario that failed.
    pub scenario: String,
    /// The seed that failed.
    pub seed: Seed,
    /// The expectation that both runs break.
    pub promise: String,
    /// The size of the failing run.
    pub before: Size,
    /// The size of the smallest run that still fails.
    pub after: Size,
    /// The faults that are needed.
    pub kept: Vec<String>,
    /// The faults without which it fails too.
    pub not_needed: Vec<String>,
    /// What else the smallest run changes in the scenario, such as `replicas 1 instead of 2`. The result holds only with these.
    pub changes: Vec<String>,
    /// The file that replays the smallest run.
    pub capsule: String,
    /// The scenario file of the smallest run.
    pub file: String,
    /// What happens in the smallest run.
    pub timeline: Vec<Moment>,
    /// How many runs the search took.
    pub runs: u64,
    /// The search was interrupted: a smaller failure may exist.
    pub partial: bool,
    /// Each fault of the failing run, for the picture.
    #[serde(skip)]
    pub faults: Vec<FaultSpan>,
}

/// What a run consists of.
#[derive(Clone, Copy, Debug, Default, PartialEq, Serialize)]
pub struct Size {
    /// Faults of the scenario.
    pub faults: u64,
    /// How long faults were active, all of them together.
    pub fault_ms: f64,
    /// Nodes of the system.
    pub nodes: u64,
    /// Clients of the workload.
    pub clients: u64,
}

/// A line of a timeline.
#[derive(Clone, Debug, Default, PartialEq, Serialize)]
pub struct Moment {
    /// When, from the start of the run.
    pub ms: f64,
    /// What happened.
    pub text: String,
}

/// A fault of the failing run.
#[derive(Clone, Debug, Default, PartialEq)]
pub struct FaultSpan {
    /// What it did.
    pub label: String,
    /// When it began in the failing run.
    pub from_ms: f64,
    /// How long it lasted there.
    pub lasted_ms: f64,
    /// How much of that is needed; `None`: the fault is not.
    pub needed_ms: Option<f64>,
}

impl FaultSpan {
    /// What is needed of it, in words.
    fn verdict(&self, partial: bool) -> String {
        match self.needed_ms {
            None => "not needed".to_owned(),
            Some(needed) if self.lasted_ms - needed > 1.0 => {
                format!("{} of {} are enough", ms(needed), ms(self.lasted_ms))
            }
            Some(_) if partial => "may be needed".to_owned(),
            Some(0.0) => "needed".to_owned(),
            Some(needed) => format!("needed, for {}", ms(needed)),
        }
    }
}

fn in_all(length: Option<String>) -> String {
    length.map_or(String::new(), |length| format!(", {length} in all,"))
}

impl Shrink {
    /// One JSON document.
    pub fn to_json(&self) -> String {
        serde_json::to_string_pretty(self).expect("it has a JSON form") + "\n"
    }

    /// The result in a sentence.
    pub fn headline(&self) -> String {
        let length = (self.after.fault_ms >= 1.0).then(|| ms(self.after.fault_ms));
        let what = match (self.after.faults, self.before.faults, length) {
            (0, ..) => "No fault is needed".to_owned(),
            (1, 1, Some(length)) => format!("{length} of this fault are enough"),
            (1, 1, None) => "This fault is enough".to_owned(),
            (1, all, Some(length)) => format!("{length} of 1 of {all} faults are enough"),
            (1, all, None) => format!("1 of {all} faults is enough"),
            (some, all, length) if some == all && self.partial => {
                format!("All {all} faults together are enough{}", in_all(length))
            }
            (some, all, length) if some == all => format!("All {all} faults are needed{}", in_all(length)),
            (some, all, length) => format!("{some} of {all} faults are enough{}", in_all(length)),
        };
        format!("{what} to break `{}`{}", self.promise, with_changes(&self.changes))
    }

    /// What a terminal shows.
    pub fn to_text(&self, style: Style) -> String {
        let mut out = format!("{}, seed {}\n", printable(&self.scenario), self.seed);
        let _ = writeln!(out, "{}\n", style.bold(&printable(&self.headline())));
        let wide = self.faults.iter().map(|fault| fault.label.chars().count()).max().unwrap_or(0).min(60);
        for fault in &self.faults {
            let line = format!("{:<wide$}  {}", printable(&fault.label), fault.verdict(self.partial));
            let line = if fault.needed_ms.is_some() { style.bad(&line) } else { style.dim(&line) };
            let _ = writeln!(out, "  {line}");
        }
        let _ = writeln!(out, "\n{:>22} {:>12}", "before", "after");
        for (name, before, after) in self.sizes() {
            let _ = writeln!(out, "{name:<10}{before:>12} {after:>12}");
        }
        out.push('\n');
        for Moment { ms, text } in &self.timeline {
            let _ = writeln!(out, "{:>9.3} s  {}", ms / 1_000.0, printable(text));
        }
        if self.partial {
            let _ = writeln!(out, "\n{}", style.unsure("interrupted: a smaller failure may exist"));
        }
        out
    }

    fn sizes(&self) -> [(&'static str, String, String); 4] {
        let a = &self.before;
        let b = &self.after;
        [
            ("faults", a.faults.to_string(), b.faults.to_string()),
            ("fault time", ms(a.fault_ms), ms(b.fault_ms)),
            ("nodes", a.nodes.to_string(), b.nodes.to_string()),
            ("clients", a.clients.to_string(), b.clients.to_string()),
        ]
    }

    /// One self-contained page.
    pub fn to_html(&self) -> String {
        let body = html! {
            p.product { "Firedrill shrink" }
            h1 { (self.headline().replace('`', "")) } "\n"
            p.soft {
                (self.scenario) ", seed " (self.seed.0) ". The smallest failure was found in " (self.runs) " runs."
            }
            "\n"
            @if self.partial { p.unsure { "The search was interrupted: a smaller failure may exist." } "\n" }
            (self.bars())
            h2 { "The smallest failure" } "\n"
            table {
                thead { tr { th {} th.n { "before" } th.n { "after" } } }
                tbody {
                    @for (name, before, after) in self.sizes() {
                        tr { th scope="row" { (name) } td.n { (before) } td.n { (after) } }
                    }
                }
            }
            "\n"
            h2 { "How it happens" } "\n"
            ol.moments {
                @for moment in &self.timeline {
                    li { b { (format!("{:.3} s", moment.ms / 1_000.0)) } " " span { (moment.text) } }
                }
            }
            "\n"
            h2 { "Run it again" } "\n"
            pre { "firedrill run " (shell_word(&self.file)) } "\n"
        };
        document(&format!("Firedrill: {}", self.scenario), include_str!("insight.css"), body)
    }

    /// The faults of the failing run over time; what is needed of them stands out.
    fn bars(&self) -> Html {
        let end = self.faults.iter().map(|fault| fault.from_ms + fault.lasted_ms).fold(1.0, f64::max);
        let start = self.faults.iter().map(|fault| fault.from_ms).fold(end, f64::min);
        let percent = |ms: f64| 100.0 * ms / (end - start).max(1.0);
        let place = |fault: &FaultSpan, length: f64| {
            format!("margin-left:{:.2}%;width:{:.2}%", percent(fault.from_ms - start), percent(length))
        };
        html! {
            ul.faults aria-label="Faults of the failing run over time" {
                "\n"
                @for fault in &self.faults {
                    li class=(if fault.needed_ms.is_some() { "kept" } else { "spare" }) {
                        span { (fault.label) }
                        span.track aria-hidden="true" {
                            i style=(place(fault, fault.lasted_ms)) {}
                            @if let Some(needed) = fault.needed_ms { i.needed style=(place(fault, needed)) {} }
                        }
                        b { (fault.verdict(self.partial)) }
                    }
                    "\n"
                }
            }
            p.small.soft { "From " (ms(start)) " to " (ms(end)) " of the failing run. Red: the part that is needed." }
            "\n"
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn example() -> Shrink {
        let fault = |label: &str, from_ms, needed_ms| FaultSpan {
            label: label.to_owned(),
            from_ms,
            lasted_ms: 20_000.0,
            needed_ms,
        };
        Shrink {
            scenario: "a/b".to_owned(),
            promise: "rpo.writes == 0".to_owned(),
            before: Size { faults: 2, fault_ms: 40_000.0, nodes: 6, clients: 4 },
            after: Size { faults: 1, fault_ms: 3_200.0, nodes: 3, clients: 1 },
            faults: vec![
                fault("data-3 <killed>", 20_000.0, None),
                fault("data-1 cut off", 30_000.0, Some(3_200.0)),
            ],
            timeline: vec![Moment { ms: 30_000.0, text: "FAULT  data-1 cut off".to_owned() }],
            ..Shrink::default()
        }
    }

    #[test]
    fn the_text_says_which_faults_are_needed_and_for_how_long() {
        let text = example().to_text(Style::Plain);
        for part in [
            "3.20 s of 1 of 2 faults are enough to break `rpo.writes == 0`",
            "data-3 <killed>  not needed",
            "3.20 s of 20.0 s are enough",
            "30.000 s  FAULT  data-1 cut off",
        ] {
            assert!(text.contains(part), "{part}: {text}");
        }
    }

    #[test]
    fn an_interrupted_search_does_not_say_that_every_fault_is_needed() {
        let mut shrink = example();
        shrink.after.faults = 2;
        assert!(shrink.headline().starts_with("All 2 faults are needed"), "{}", shrink.headline());
        shrink.partial = true;
        assert!(shrink.headline().starts_with("All 2 faults together are enough"), "{}", shrink.headline());
        shrink.faults[0].needed_ms = Some(20_000.0);
        assert!(shrink.to_text(Style::Plain).contains("data-3 <killed>  may be needed"));
    }

    #[test]
    fn the_page_is_complete_and_escapes_names() {
        let page = example().to_html();
        assert!(page.contains("data-3 &lt;killed&gt;") && page.ends_with("</html>\n"));
        assert!(
            !page.contains("<script") && !page.contains("http://") && !page.contains("https://"),
            "it works offline"
        );
    }

    #[test]
    fn the_json_has_the_promised_fields() {
        let json: serde_json::Value = serde_json::from_str(&example().to_json()).unwrap();
        assert_eq!(json["after"]["fault_ms"], 3_200.0);
        for field in ["before", "kept", "not_needed", "capsule", "timeline"] {
            assert!(!json[field].is_null(), "{field}");
        }
        assert_eq!(json["timeline"][0]["ms"], 30_000.0);
    }
}
