//! Renders the legend for the fills, hatchings and ticks in the picture of a run, and exports that picture as
//! a standalone file.

use super::{PATTERNS, drawing_file};
use crate::formats::svg::{CHAR_WIDTH, swimlanes, unit};
use crate::result::StoredRun;
use firedrill_checkers::page::raw;
use maud::{Html, html};

/// The class of each sign, and its meaning.
const SIGNS: [(&str, &str); 15] = [
    ("role-P", "P primary"),
    ("role-R", "R replica"),
    ("role-C", "C candidate"),
    ("role-L", "L leader"),
    ("role-f", "f follower"),
    ("role-F", "F fenced"),
    ("role-J", "J joining"),
    ("writable", "accepts writes"),
    ("hatch-down", "down"),
    ("hatch-paused", "paused"),
    ("hatch-cut", "partitioned"),
    ("hatch-conflict", "two primaries accept writes"),
    ("tick-ok", "request succeeded"),
    ("tick-unknown", "no answer"),
    ("tick-fail", "request failed"),
];

/// A sample of a sign, 20 by 14 units large. Ticks stand as high as they do in a client's lane.
fn sample(class: &str) -> String {
    let block = |class: &str| format!("<rect class=\"{class}\" width=\"20\" height=\"14\"/>");
    let tick = |y: u8| format!("<path class=\"{class}\" d=\"M0 {y}h20\"/>");
    match class {
        "writable" => block("role-P") + "<rect class=\"writable\" y=\"10\" width=\"20\" height=\"4\"/>",
        "tick-ok" => tick(2),
        "tick-unknown" => tick(7),
        "tick-fail" => tick(12),
        _ => block(class),
    }
}

fn used_in(drawing: &str) -> impl Iterator<Item = (&'static str, &'static str)> {
    SIGNS.into_iter().filter(|(class, _)| drawing.contains(&format!("class=\"{class}\"")))
}

/// The legend of these drawings, for a page.
pub(super) fn legend(drawings: &str) -> Html {
    html! {
        div.legend {
            @for (class, meaning) in used_in(drawings) {
                span { svg aria-hidden="true" { (raw(sample(class))) } (meaning) }
            }
        }
        "\n"
    }
}

/// A run as an SVG file with a lane for each node, a time axis and a legend.
pub fn run_picture(scenario: &str, run: &StoredRun) -> String {
    let drawing = swimlanes::swimlanes("run", scenario, run).swap_remove(0).svg;
    let size = |name: &str| drawing.split(name).nth(1)?.split('"').next()?.parse::<f64>().ok();
    let width = size(" width=\"").unwrap_or(0.0);
    let height = size(" height=\"").unwrap_or(0.0);
    let mut legend = String::new();
    let mut x = 8.0;
    let mut y = height + 6.0;
    for (class, meaning) in used_in(&drawing) {
        let room = 38.0 + meaning.len() as f64 * CHAR_WIDTH;
        if x + room > width {
            x = 8.0;
            y += 20.0;
        }
        let place = format!("translate({} {})", unit(x), unit(y));
        legend += &format!(
            "<g transform=\"{place}\">{}<text x=\"25\" y=\"11\">{meaning}</text></g>",
            sample(class)
        );
        x += room;
    }
    let frame = |height: f64| format!("{0} {1}\" width=\"{0}\" height=\"{1}\"", unit(width), unit(height));
    let patterns = PATTERNS.find("<defs>").map_or("", |start| &PATTERNS[start..]);
    let drawing =
        drawing.replacen(&frame(height), &frame(y + 22.0), 1).replacen("</svg>", &(legend + patterns), 1);
    drawing_file(&drawing, "")
}
