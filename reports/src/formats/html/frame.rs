//! Lends the style and the pictures of the report to the pages of a search for bugs.

use super::{PATTERNS, document, legend::legend, parts::figure};
use crate::formats::svg::swimlanes::swimlanes;
use crate::result::StoredRun;
use maud::{Markup, PreEscaped, html};

/// Returns a self-contained page.
pub fn page(title: &str, content: Markup) -> String {
    document(title, include_str!("../../experiments/insight.css"), content)
}

/// Draws a run, with its legend.
pub fn picture(scenario: &str, run: &StoredRun) -> Markup {
    let whole = swimlanes("run", scenario, run).swap_remove(0);
    html! { (PreEscaped(PATTERNS)) (figure("wide", &whole.svg, &whole.caption)) (legend(&whole.svg)) }
}
