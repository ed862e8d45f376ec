//! Draws one line per seed, from its value in variant A to its value in variant B.

use super::SideMetric;
use crate::experiments::compare::{NEVER_MS, tally};
use crate::formats::svg::{Drawing, Scale, round_ticks};
use crate::text::{count, plural};

const WIDTH: f64 = 400.0;
const HEIGHT: f64 = 250.0;
const LEFT: f64 = 64.0;
const RIGHT: f64 = 24.0;
const TOP: f64 = 12.0;
const BOTTOM: f64 = 36.0;

/// More lines than this lie over each other.
const LINES_MAX: usize = 200;

pub(super) fn slopes(id: &str, metric: &SideMetric) -> String {
    let SideMetric { worse, better, equal, .. } = metric;
    let words = format!(
        "{}: worse in {}, better in {}, equal in {}.",
        plural(worse + better + equal, "pair"),
        count(*worse),
        count(*better),
        count(*equal)
    );
    let mut drawing = Drawing::new(id, &format!("{} of A and B", metric.label), &words, WIDTH, HEIGHT);
    let known = || metric.pairs.iter().flat_map(|(a, b)| [*a, *b]).filter(|value| *value < NEVER_MS / 2.0);
    let ticks = round_ticks(known().fold(0.0, f64::max), 4);
    let top = ticks.last().copied().unwrap_or(1.0);
    let y = Scale::new((0.0, top), (HEIGHT - BOTTOM, TOP + 14.0));
    // A run that never recovered ends above the scale.
    let height = |value: f64| if value >= NEVER_MS / 2.0 { TOP } else { y.at(value) };
    let a = LEFT + 24.0;
    let b = WIDTH - RIGHT - 24.0;
    for tick in &ticks {
        drawing.line("grid", (LEFT, y.at(*tick)), (WIDTH - RIGHT, y.at(*tick)));
        drawing.text("num end", LEFT - 6.0, y.at(*tick) + 4.0, &metric.metric.show(*tick));
    }
    if metric.pairs.iter().any(|(a, b)| a.max(*b) >= NEVER_MS / 2.0) {
        drawing.text("num end", LEFT - 6.0, TOP + 4.0, "never");
    }
    let step = metric.pairs.len().div_ceil(LINES_MAX).max(1);
    for pair in metric.pairs.iter().step_by(step) {
        let changed = tally(&metric.name, std::iter::once(*pair));
        let class = match (changed.worse, changed.better) {
            (1, _) => "slope worse",
            (_, 1) => "slope better",
            _ => "slope equal",
        };
        drawing.line(class, (a, height(pair.0)), (b, height(pair.1)));
    }
    drawing.text("axis mid", a, HEIGHT - 12.0, "A");
    drawing.text("axis mid", b, HEIGHT - 12.0, "B");
    drawing.finish()
}
