//! Reports the worst run that a hunt found, and which variations of it are also dangerous.

use crate::formats::html::document;
use crate::formats::svg::{Drawing, Scale, round_ticks};
use crate::result::Seed;
use crate::text::{Style, count, ms, plural, printable, shell_word, with_changes};
use firedrill_checkers::page::raw;
use maud::html;
use serde::Serialize;
use std::fmt::Write as _;

/// The result of a hunt.
#[derive(Clone, Debug, Default, PartialEq, Serialize)]
pub struct Hunt {
    /// How many runs it took.
    pub runs: u64,
    /// What was looked for: `rto`, `rpo`, `split_brain`, `crashes` or `divergence`.
    pub looked_for: String,
    /// The worst run.
    pub worst: Worst,
    /// Lengths of faults that are as dangerous as the worst run's.
    pub bands: Vec<Band>,
    /// Runs with other kinds of faults that were bad, too.
    pub others: Vec<Other>,
    /// The hunt was interrupted.
    pub partial: bool,
    /// The time after which a hunt stops waiting for a recovery. This value or more means that clients never recovered.
    pub never_ms: f64,
    /// What the real program made of the worst run, if that was asked for.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub confirmation: Option<super::confirmation::Confirmation>,
}

/// The worst run.
#[derive(Clone, Debug, Default, PartialEq, Serialize)]
pub struct Worst {
    /// The scenario that it began from.
    pub scenario: String,
    /// Its seed.
    pub seed: Seed,
    /// Milliseconds, or lost writes.
    pub value: f64,
    /// The same figure of the scenario as it is.
    pub before: Option<f64>,
    /// The file that replays it.
    pub capsule: String,
    /// Its faults.
    pub faults: Vec<String>,
    /// What its load has that the scenario's has not.
    pub load: Vec<String>,
    /// Everything in which it differs from the scenario, such as `cut.with_clients 4 instead of 1`.
    pub changes: Vec<String>,
}

/// A bad run beside the worst one.
#[derive(Clone, Debug, Default, PartialEq, Serialize)]
pub struct Other {
    /// Milliseconds, or lost writes.
    pub value: f64,
    /// Its seed.
    pub seed: Seed,
    /// Its faults, in words.
    pub faults: Vec<String>,
}

/// A range of lengths that is dangerous.
#[derive(Clone, Debug, Default, PartialEq, Serialize)]
pub struct Band {
    /// The field of the fault, as `cut.for`.
    pub field: String,
    /// The shortest dangerous length.
    pub from: String,
    /// The longest one.
    pub to: String,
    /// How bad it is there.
    pub value: f64,
    /// Every length that was tried.
    pub tried: Vec<LengthTrial>,
    /// In what else these runs differ from the scenario. The figures hold only with these changes.
    pub changes: Vec<String>,
}

/// Runs with one length of a fault.
#[derive(Clone, Copy, Debug, Default, PartialEq, Serialize)]
pub struct LengthTrial {
    /// The length.
    pub ms: f64,
    /// The mildest run.
    pub low: f64,
    /// The run in the middle.
    pub median: f64,
    /// The worst run.
    pub high: f64,
}

impl Band {
    /// Whether shorter and longer faults were both milder, or one of the two.
    fn edges(&self) -> (bool, bool) {
        let inside: Vec<usize> =
            (0..self.tried.len()).filter(|at| self.is_inside(&self.tried[*at])).collect();
        let first = inside.first().is_some_and(|at| *at > 0);
        (first, inside.last().is_some_and(|at| at + 1 < self.tried.len()))
    }

    fn is_inside(&self, tried: &LengthTrial) -> bool {
        let at = |text: &str| self.tried.iter().position(|tried| length(tried.ms) == text);
        let here = self.tried.iter().position(|other| other == tried);
        at(&self.from) <= here && here <= at(&self.to)
    }

    /// The range in words.
    fn words(&self) -> String {
        let from = printable(&self.from);
        let to = printable(&self.to);
        match self.edges() {
            (true, true) if from == to => format!("{} of {from}", self.field),
            (true, true) => format!("{} from {from} to {to}", self.field),
            (true, false) => format!("{} of {from} and more", self.field),
            (false, true) => format!("{} up to {to}", self.field),
            (false, false) => format!("{}: any length that was tried", self.field),
        }
    }
}

/// A length as scenario files write it.
pub fn length(milliseconds: f64) -> String {
    let whole = milliseconds.round() as u64;
    if whole >= 1_000 { format!("{}s", whole as f64 / 1_000.0) } else { format!("{whole}ms") }
}

const WIDTH: f64 = 560.0;
const HEIGHT: f64 = 310.0;

/// The figure that [`Hunt::looked_for`] names.
#[derive(Clone, Copy, PartialEq, Eq)]
enum Goal {
    Rto,
    Rpo,
    SplitBrain,
    Crashes,
    Divergence,
    Other,
}

impl Hunt {
    /// One JSON document.
    pub fn to_json(&self) -> String {
        serde_json::to_string_pretty(self).expect("it has a JSON form") + "\n"
    }

    fn goal(&self) -> Goal {
        match self.looked_for.as_str() {
            "rto" => Goal::Rto,
            "rpo" => Goal::Rpo,
            "split_brain" => Goal::SplitBrain,
            "crashes" => Goal::Crashes,
            "divergence" => Goal::Divergence,
            _ => Goal::Other,
        }
    }

    fn figure(&self, value: f64) -> String {
        match self.goal() {
            Goal::Rpo if value == 0.0 => "no lost write".to_owned(),
            Goal::Rpo => plural(value as u64, "lost write"),
            Goal::Crashes if value == 0.0 => "no program crashes".to_owned(),
            Goal::Crashes if value == 1.0 => "a program crashes".to_owned(),
            Goal::Crashes => format!("programs crash {value} times"),
            Goal::Divergence if value == 0.0 => "all copies agree at the end".to_owned(),
            Goal::Divergence => "copies differ or do not answer at the end".to_owned(),
            Goal::SplitBrain => format!("split-brain for {}", ms(value)),
            _ if self.is_never(value) => "clients never recover".to_owned(),
            _ => format!("recovery takes {}", ms(value)),
        }
    }

    /// The result in a sentence.
    pub fn headline(&self) -> String {
        match self.bands.first().filter(|band| band.edges() != (false, false)) {
            Some(band) => {
                format!(
                    "Most dangerous: {}{}: {}",
                    band.words(),
                    with_changes(&band.changes),
                    self.figure(band.value)
                )
            }
            None => format!(
                "The worst run{}: {}",
                with_changes(&self.worst.changes),
                self.figure(self.worst.value)
            ),
        }
    }

    /// What a terminal shows.
    pub fn to_text(&self, style: Style) -> String {
        let mut out = format!("{}\n\n", style.bold(&printable(&self.headline())));
        for (name, text) in
            self.facts().into_iter().chain(self.confirmation.as_ref().map(|it| ("real", it.sentence())))
        {
            let _ = writeln!(out, "{name:<10} {}", printable(&text));
        }
        for band in &self.bands {
            let _ = writeln!(out, "\n{:<12} {:>10} {:>10} {:>10}", band.field, "mildest", "median", "worst");
            for tried in &band.tried {
                let figures = [tried.low, tried.median, tried.high].map(|value| self.short(value));
                let line = format!(
                    "{:<12} {:>10} {:>10} {:>10}",
                    length(tried.ms),
                    figures[0],
                    figures[1],
                    figures[2]
                );
                let _ =
                    writeln!(out, "{}", if band.is_inside(tried) { style.bad(&line) + "  *" } else { line });
            }
            let _ = writeln!(out, "* {}{}", band.words(), printable(&with_changes(&band.changes)));
        }
        if self.partial {
            let _ = writeln!(out, "\n{}", style.unsure("interrupted: a worse run may exist"));
        }
        out
    }

    fn is_never(&self, value: f64) -> bool {
        self.goal() == Goal::Rto && self.never_ms > 0.0 && value >= self.never_ms
    }

    /// A value of the figure that was looked for, as people read it.
    pub fn short(&self, value: f64) -> String {
        match self.goal() {
            Goal::Rpo | Goal::Crashes => count(value as u64),
            Goal::Divergence => if value > 0.0 { "differ" } else { "agree" }.to_owned(),
            _ if self.is_never(value) => "never".to_owned(),
            _ => ms(value),
        }
    }

    fn facts(&self) -> Vec<(&'static str, String)> {
        let Worst { scenario, seed, value, before, faults, load, changes, .. } = &self.worst;
        let before = before.map_or(String::new(), |before| format!(" (unchanged: {})", self.short(before)));
        let mut facts = vec![
            ("worst run", format!("{}{before}", self.figure(*value))),
            ("scenario", format!("{scenario}, seed {seed}")),
        ];
        facts.extend(faults.iter().map(|fault| ("fault", fault.clone())));
        facts.extend(load.iter().map(|load| ("load", load.clone())));
        facts.extend(
            changes.iter().filter(|change| !load.contains(change)).map(|change| ("changed", change.clone())),
        );
        facts.extend(self.others.iter().map(|other| {
            (
                "also",
                format!("{}: {} (seed {})", self.short(other.value), other.faults.join(", "), other.seed),
            )
        }));
        facts.push(("runs", count(self.runs)));
        facts
    }

    /// One self-contained page.
    pub fn to_html(&self) -> String {
        let confirmation = self.confirmation.as_ref().map(|it| ("real", it.sentence()));
        let capsule = shell_word(&self.worst.capsule);
        let body = html! {
            p.product { "Firedrill hunt" }
            h1 { (self.headline()) } "\n"
            @if self.partial { p.unsure { "The hunt was interrupted: a worse run may exist." } "\n" }
            @for (at, band) in self.bands.iter().enumerate() {
                figure {
                    div.chart.insight tabindex="0" { (raw(self.drawing(at, band))) }
                    figcaption {
                        "Each point is the median of the runs with this length, and the line is their range. "
                        "Red: as dangerous as the worst run" (with_changes(&band.changes)) "."
                    }
                }
                "\n"
            }
            h2 { "The worst run" } "\n"
            table { tbody {
                @for (name, text) in self.facts().into_iter().chain(confirmation) {
                    tr { th scope="row" { (name) } td.wrap { (text) } }
                }
            } }
            "\n"
            h2 { "Next" } "\n"
            pre { "firedrill replay " (capsule) "\nfiredrill shrink " (capsule) } "\n"
        };
        document("Firedrill: the worst that can happen", include_str!("insight.css"), body)
    }

    fn drawing(&self, at: usize, band: &Band) -> String {
        let title = format!("{} and its effect", band.field);
        let description = format!("{}: {}", band.words(), self.figure(band.value));
        let mut drawing = Drawing::new(&format!("band-{at}"), &title, &description, WIDTH, HEIGHT);
        let most = |value: fn(&LengthTrial) -> f64| band.tried.iter().map(value).fold(1.0, f64::max);
        let xs = round_ticks(most(|tried| tried.ms), 6);
        let ys = round_ticks(most(|tried| tried.high), 5);
        let x = Scale::new((0.0, most(|tried| tried.ms)), (64.0, WIDTH - 20.0));
        let y = Scale::new((0.0, *ys.last().unwrap_or(&1.0)), (HEIGHT - 46.0, 34.0));
        for tick in &ys {
            drawing.line("grid", (64.0, y.at(*tick)), (WIDTH - 20.0, y.at(*tick)));
            drawing.text("num end", 58.0, y.at(*tick) + 4.0, &self.short(*tick));
        }
        for tick in xs.iter().filter(|tick| **tick <= most(|tried| tried.ms)) {
            drawing.text("num mid", x.at(*tick), HEIGHT - 26.0, &ms(*tick));
        }
        drawing.text("num mid", WIDTH / 2.0, HEIGHT - 6.0, &format!("length of the fault ({})", band.field));
        drawing.text("bad-label", 64.0, 18.0, &description);
        for tried in &band.tried {
            let (class, dot) =
                if band.is_inside(tried) { ("mark-bad", "dot-bad") } else { ("whisker", "point") };
            drawing.line(class, (x.at(tried.ms), y.at(tried.low)), (x.at(tried.ms), y.at(tried.high)));
            drawing.dot(dot, x.at(tried.ms), y.at(tried.median), 5.0);
        }
        drawing.finish()
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn example() -> Hunt {
        let tried = |(seconds, median): (f64, f64)| LengthTrial {
            ms: seconds * 1_000.0,
            low: median / 2.0,
            median,
            high: median,
        };
        let tried = [(1.0, 1_600.0), (4.0, 17_000.0), (6.0, 16_900.0), (30.0, 7_000.0)].map(tried).to_vec();
        let from = "4s".to_owned();
        let to = "6s".to_owned();
        Hunt {
            runs: 100,
            looked_for: "rto".to_owned(),
            bands: vec![Band {
                changes: Vec::new(),
                field: "cut.for".to_owned(),
                from,
                to,
                value: 17_000.0,
                tried,
            }],
            worst: Worst { scenario: "a/<b>".to_owned(), value: 17_000.0, ..Worst::default() },
            ..Hunt::default()
        }
    }

    #[test]
    fn the_dangerous_range_is_the_headline() {
        let text = example().to_text(Style::Plain);
        assert!(text.contains("cut.for from 4s to 6s: recovery takes 17.0 s"), "{text}");
        assert_eq!(text.matches("  *\n").count(), 2, "{text}");
        let page = example().to_html();
        assert!(page.contains("a/&lt;b&gt;") && page.matches("class=\"dot-bad\"").count() == 2);
    }

    #[test]
    fn a_range_without_a_harmless_side_says_so() {
        let mut hunt = example();
        hunt.bands[0].to = "30s".to_owned();
        assert!(hunt.headline().contains("cut.for of 4s and more"), "{}", hunt.headline());
        hunt.bands[0].from = "1s".to_owned();
        assert!(hunt.headline().starts_with("The worst run"), "{}", hunt.headline());
    }

    #[test]
    fn an_outage_that_never_ends_is_called_so() {
        let mut hunt = Hunt { never_ms: 17_000.0, partial: true, ..example() };
        assert!(
            hunt.headline().ends_with("cut.for from 4s to 6s: clients never recover"),
            "{}",
            hunt.headline()
        );
        assert!(
            hunt.to_text(Style::Plain).contains("never") && hunt.to_html().contains("a worse run may exist")
        );
        hunt.looked_for = "split_brain".to_owned();
        assert!(hunt.headline().ends_with("split-brain for 17.0 s"), "{}", hunt.headline());
    }

    #[test]
    fn lengths_are_written_in_seconds_from_one_second_on() {
        assert_eq!([400.0, 3_500.0, 6_000.0].map(length), ["400ms", "3.5s", "6s"]);
    }

    #[test]
    fn the_json_has_the_promised_fields() {
        let json: serde_json::Value = serde_json::from_str(&example().to_json()).unwrap();
        assert_eq!((&json["runs"], &json["bands"][0]["to"]), (&100.into(), &"6s".into()));
        for field in ["scenario", "seed", "value", "capsule"] {
            assert!(!json["worst"][field].is_null(), "{field}");
        }
    }
}
