//! Lends the style and the pictures of the report to the pages of a search for bugs.

use super::{PATTERNS, document, legend::legend, parts::figure};
use crate::formats::svg::swimlanes::swimlanes;
use crate::result::StoredRun;
use firedrill_checkers::page::raw;
use maud::{Html, html};

/// Returns a self-contained page.
pub fn page(title: &str, content: Html) -> String {
    document(title, include_str!("../../experiments/insight.css"), content)
}

/// Draws a run, with its legend.
pub fn picture(scenario: &str, run: &StoredRun) -> Html {
    let whole = swimlanes("run", scenario, run).swap_remove(0);
    html! { (raw(PATTERNS)) (figure("wide", &whole.svg, &whole.caption)) (legend(&whole.svg)) }
}
