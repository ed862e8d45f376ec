//! Draws the chart of a sweep. If the settings differ in unwanted failovers or lost writes, it plots that
//! cost against the recovery time. Otherwise it shows the outage for each value in a separate row.

use super::{Figures, NEVER_MS, Point, Sweep};
use crate::formats::svg::{CHAR_WIDTH, Drawing, Scale, round_ticks};
use crate::text::{number, percent};
use std::collections::BTreeSet;

/// Widths of the drawing on a desk and on a phone.
pub const WIDTHS: [(&str, f64); 2] = [("desk", 700.0), ("phone", 340.0)];

/// The picture that shows most: with settings that differ in two figures the one against the other.
pub fn picture(id: &str, sweep: &Sweep, width: f64) -> String {
    match Costs::of(sweep) {
        Some(costs) => scatter(id, sweep, &costs, width),
        None => rows(id, sweep, width),
    }
}

/// What stands against recovery time.
struct Costs {
    label: &'static str,
    values: Vec<f64>,
    show: fn(f64) -> String,
}

impl Costs {
    /// Unwanted failovers or lost writes, whichever tells more settings apart; `None`: neither, or there is nothing to choose.
    fn of(sweep: &Sweep) -> Option<Costs> {
        let some = |values: &[f64]| values.iter().any(|value| *value > 0.0);
        // Places in steps of a twentieth of the largest: nearer ones lie over each other.
        let steps = |values: &[f64]| -> Vec<u64> {
            let largest = values.iter().copied().fold(f64::MIN_POSITIVE, f64::max);
            values.iter().map(|value| (value / largest * 20.0).round() as u64).collect()
        };
        let recovery: Vec<f64> =
            sweep.points.iter().map(|point| point.recovery_ms.unwrap_or_default()).collect();
        let apart = |values: &[f64]| {
            steps(values).into_iter().zip(steps(&recovery)).collect::<BTreeSet<(u64, u64)>>().len()
        };
        let unwanted: Vec<f64> = sweep.points.iter().map(|point| point.unwanted_failovers).collect();
        // As the table has them: the most that one run lost.
        let most = |cells: &Vec<Figures>| cells.iter().map(|cell| cell.lost_max).max().unwrap_or(0) as f64;
        let lost: Vec<f64> = sweep.cells.iter().map(most).collect();
        let shows_more = some(&lost) && apart(&lost) > apart(&unwanted);
        let (label, values, show): (_, _, fn(f64) -> String) = match (some(&unwanted), some(&lost)) {
            (true, _) if !shows_more => ("runs with an unwanted failover", unwanted, percent),
            (_, true) => ("lost writes in a run", lost, number),
            _ => return None,
        };
        sweep.best.is_some().then_some(Costs { label, values, show })
    }
}

const LEFT: f64 = 48.0;
const RIGHT: f64 = 24.0;
const TOP: f64 = 48.0;
const BOTTOM: f64 = 44.0;

fn scatter(id: &str, sweep: &Sweep, costs: &Costs, width: f64) -> String {
    let height = if width > 400.0 { 340.0 } else { 300.0 };
    let title = format!("Recovery time against {}", costs.label);
    let mut drawing = Drawing::new(id, &title, &in_words(sweep), width, height);
    let recovers = sweep.points.iter().filter(|point| !point.never_recovers);
    let longest = recovers.filter_map(|point| point.recovery_ms).fold(0.0, f64::max);
    let ticks_x = round_ticks(longest, 5);
    let ticks_y = round_ticks(costs.values.iter().copied().fold(0.0, f64::max), 4);
    let end = |ticks: &[f64]| ticks.last().copied().unwrap_or(1.0);
    let x = Scale::new((0.0, end(&ticks_x)), (LEFT, width - RIGHT));
    let y = Scale::new((0.0, end(&ticks_y)), (height - BOTTOM, TOP));
    for tick in &ticks_y {
        drawing.line("grid", (LEFT, y.at(*tick)), (width - RIGHT, y.at(*tick)));
        drawing.text("num end", LEFT - 6.0, y.at(*tick) + 4.0, &(costs.show)(*tick));
    }
    for tick in &ticks_x {
        drawing.text("num mid", x.at(*tick), height - BOTTOM + 18.0, &seconds(*tick));
    }
    drawing.text("axis", 4.0, 14.0, costs.label);
    drawing.text("axis end", width - RIGHT, height - 8.0, "recovery time");
    legend(&mut drawing, sweep, height, width);
    // Settings with which clients never recover are at the right end.
    let time = |point: &Point| match point.recovery_ms {
        Some(ms) if !point.never_recovers => ms,
        _ => f64::MAX,
    };
    let at = |(point, cost): (&Point, &f64)| (x.at(time(point)), y.at(*cost));
    let places: Vec<(f64, f64)> = sweep.points.iter().zip(&costs.values).map(at).collect();
    let mut taken: Vec<Area> = places.iter().map(|(x, y)| Area::around(*x, *y, 8.0, 8.0)).collect();
    for (number, (point, place)) in sweep.points.iter().zip(&places).enumerate() {
        let look = Look::of(sweep, point);
        let label = point.set.short() + if look.class == "best" { " ✓" } else { "" };
        let (label_x, label_y) = free_place(&mut taken, *place, &label, width);
        let words = format!("{}: {}", point.set, words(point));
        drawing.link(&anchor(number), &words, |drawing| {
            drawing.dot(&format!("dot {}", look.class), place.0, place.1, look.radius);
            drawing.text(&format!("halo mid label-{}", look.class), label_x, label_y, &label);
        });
    }
    drawing.finish()
}

/// Explains the colours that the drawing uses, in lines that are added below `height`.
fn legend(drawing: &mut Drawing, sweep: &Sweep, height: f64, width: f64) {
    let other = if sweep.best.is_some() { "trade-off" } else { "other values" };
    let signs = [
        ("best", "best value"),
        ("worst", "worst value"),
        ("front", other),
        ("beaten", "worse than another"),
    ];
    let is_used = |class: &str| sweep.points.iter().any(|point| Look::of(sweep, point).class == class);
    let mut x = 10.0;
    let mut y = height + 10.0;
    for (class, meaning) in signs.into_iter().filter(|(class, _)| is_used(class)) {
        let room = 28.0 + meaning.len() as f64 * CHAR_WIDTH;
        if x + room > width {
            x = 10.0;
            y += 18.0;
        }
        drawing.dot(&format!("dot {class}"), x, y, 5.5);
        drawing.text("note", x + 10.0, y + 4.0, meaning);
        x += room;
    }
    drawing.set_height(y + 12.0);
}

/// The field of a fault in ordinary words. The settings of servers keep the names that operators know.
fn plain_name(name: &str) -> &str {
    match name
        .rsplit_once('.')
        .map_or(("", name), |(kind, field)| (kind.rsplit('.').next().unwrap_or(kind), field))
    {
        ("pause" | "suspend", "for") => "length of the stall",
        ("cut", "for") => "length of the partition",
        (_, "for") => "length of the fault",
        (_, "restart_after") => "time until the restart",
        (_, "target") => "nodes that fail",
        _ => name,
    }
}

/// Where the row of a combination is on the page.
pub fn anchor(number: usize) -> String {
    format!("p{}", number + 1)
}

/// How a combination is drawn: colour and form say the same.
struct Look {
    class: &'static str,
    radius: f64,
}

impl Look {
    fn of(sweep: &Sweep, point: &Point) -> Look {
        let (class, radius) = match sweep.sign(point).0 {
            "best" => ("best", 8.0),
            "worst" => ("worst", 7.0),
            "beaten" => ("beaten", 4.5),
            _ => ("front", 5.5),
        };
        Look { class, radius }
    }
}

/// A part of the drawing that is taken.
#[derive(Clone, Copy)]
struct Area {
    from: (f64, f64),
    to: (f64, f64),
}

impl Area {
    fn around(x: f64, y: f64, wide: f64, high: f64) -> Area {
        Area { from: (x - wide, y - high), to: (x + wide, y + high) }
    }

    fn meets(&self, other: &Area) -> bool {
        self.from.0 < other.to.0
            && other.from.0 < self.to.0
            && self.from.1 < other.to.1
            && other.from.1 < self.to.1
    }
}

/// The middle of a label beside its dot that covers nothing else, if there is such a place.
fn free_place(taken: &mut Vec<Area>, (x, y): (f64, f64), label: &str, width: f64) -> (f64, f64) {
    let half = label.chars().count() as f64 * CHAR_WIDTH / 2.0 + 2.0;
    let beside = half + 10.0;
    let places = [
        (0.0, -17.0),
        (beside, 0.0),
        (0.0, 17.0),
        (-beside, 0.0),
        (beside * 0.8, -17.0),
        (beside * 0.8, 17.0),
        (0.0, -31.0),
        (0.0, 31.0),
        (beside, -31.0),
    ];
    let at = |(dx, dy): &(f64, f64)| Area::around((x + dx).clamp(half, width - half), y + dy, half, 7.0);
    let free = |place: &Area| place.from.1 > 0.0 && !taken.iter().any(|other| place.meets(other));
    let chosen = places.iter().map(at).find(free).unwrap_or_else(|| at(&places[0]));
    taken.push(chosen);
    ((chosen.from.0 + chosen.to.0) / 2.0, (chosen.from.1 + chosen.to.1) / 2.0 + 4.0)
}

const ROW: f64 = 24.0;
/// For the numbers below the rows.
const BELOW: f64 = 26.0;

fn rows(id: &str, sweep: &Sweep, width: f64) -> String {
    let longest = |point: &Point| point.set.short().chars().count();
    // The labels are bold.
    let widest = sweep.points.iter().map(longest).max().unwrap_or(0) as f64 * CHAR_WIDTH * 1.15;
    let left = (widest + 16.0).min(width / 3.0);
    let columns = sweep.points.first().map_or(0, |point| point.scenarios.len());
    let height = TOP + (sweep.points.len() * columns) as f64 * ROW + BELOW;
    let mut drawing = Drawing::new(id, "Recovery time", &in_words(sweep), width, height);
    legend(&mut drawing, sweep, height, width);
    let times = sweep.cells.iter().flatten().filter_map(|cell| cell.recovery).map(|(.., high)| high);
    let ticks = round_ticks(
        times.filter(|ms| *ms < NEVER_MS / 100.0).fold(0.0, f64::max),
        if width > 400.0 { 6 } else { 3 },
    );
    let x =
        Scale::new((0.0, ticks.last().copied().unwrap_or(1.0)), (left, width - 120.0_f64.min(width / 4.0)));
    for tick in &ticks {
        drawing.line("grid", (x.at(*tick), TOP - 10.0), (x.at(*tick), height - BELOW));
        drawing.text("num mid", x.at(*tick), height - BELOW + 16.0, &seconds(*tick));
    }
    let names = sweep.points.first().into_iter().flat_map(|point| &point.set.0);
    let names: Vec<&str> = names.map(|(name, _)| plain_name(name)).collect();
    drawing.text("axis", 4.0, 14.0, &format!("Recovery time by {}", names.join(", ")));
    drawing.text("axis", 4.0, 29.0, "dot: median; bar: fastest to slowest run");
    let mut y = TOP + ROW / 2.0;
    for (number, (point, cells)) in sweep.points.iter().zip(&sweep.cells).enumerate() {
        let class = Look::of(sweep, point).class;
        drawing.text(&format!("end label-{class}"), left - 8.0, y + 4.0, &point.set.short());
        for cell in cells {
            let Some((median, low, high)) = cell.recovery else {
                y += ROW;
                continue;
            };
            let words = format!("{}: {}", point.set, cell.words(false));
            drawing.link(&anchor(number), &words, |drawing| {
                drawing.line(&format!("range {class}"), (x.at(low), y), (x.at(high), y));
                drawing.dot(&format!("dot {class}"), x.at(median), y, 6.0);
            });
            let note = cell.recovery_and_loss(false);
            let is_free = x.at(high) + 10.0 + note.chars().count() as f64 * CHAR_WIDTH <= width;
            let (class, beside) =
                if is_free { ("note halo", x.at(high) + 10.0) } else { ("note halo end", x.at(low) - 10.0) };
            drawing.text(class, beside, y + 4.0, &note);
            y += ROW;
        }
    }
    drawing.finish()
}

fn seconds(value: f64) -> String {
    format!("{} s", number(value / 1_000.0))
}

fn in_words(sweep: &Sweep) -> String {
    let one = |point: &Point| format!("{}: {}.", point.set, words(point));
    sweep.points.iter().map(one).collect::<Vec<_>>().join(" ")
}

/// What a combination costs, in words.
fn words(point: &Point) -> String {
    let recovery = match super::recovery(point) {
        never if point.never_recovers => never,
        time => format!("recovery {time}"),
    };
    format!(
        "{recovery}, unwanted failovers in {} of runs, {} lost writes a run",
        percent(point.unwanted_failovers),
        number(point.lost_writes.round())
    )
}
