//! Renders the results of the transactions, with a picture of each anomaly. Paper has them only together with the details.

use super::cover::with_code;
use super::parts::{figure, note};
use crate::analysis::cover::advice::some_scenarios;
use crate::analysis::transactions::{self, example, words};
use crate::formats::svg::anomaly;
use crate::result::Campaign;
use crate::result::transactions::{Example, Prevention, TransactionSummary};
use crate::text::count;
use maud::{Html, html};

/// The characters in a line of a picture. A picture cannot wrap its text, so a phone gets one of its own.
const WIDE_COLUMNS: usize = 92;
const NARROW_COLUMNS: usize = 46;

const LEGEND: &str = "Each key holds a list, which transactions read and append to. An arrow says that one transaction \
    must come before another, so no order explains a cycle. The anomaly rests on the statements in bold.";

pub(super) fn section(campaign: &Campaign) -> Html {
    let all = transactions::of_campaign(campaign);
    html! {
        @if !all.is_empty() {
            section #transactions {
                @for (at, sum) in all.iter().enumerate() {
                    h2 { "Transactions" @if all.len() > 1 { " in " (some_scenarios(&sum.scenarios)) } } "\n"
                    (summary(campaign, at, sum))
                }
            }
            "\n"
        }
    }
}

fn summary(campaign: &Campaign, group: usize, sum: &TransactionSummary) -> Html {
    html! {
        dl { @for (label, text) in words::facts(sum) { dt { (label) } dd { (with_code(&text)) } "\n" } } "\n"
        @for (prevention, anomalies) in words::preventions(campaign, sum) { (change(prevention, &anomalies)) }
        @if !sum.anomalies.is_empty() {
            h3 { "The smallest example of each anomaly" } "\n"
            (note(LEGEND))
        }
        @for (at, one) in sum.anomalies.iter().enumerate() { (picture(&format!("anomaly-{group}-{at}"), one, at == 0)) }
    }
}

fn change(prevention: &Prevention, anomalies: &str) -> Html {
    let step = &prevention.change;
    html! {
        p {
            b { (anomalies) ": " } (with_code(&step.change)) " " (with_code(&prevention.way_to_measure())) " "
            span.soft { (with_code(&step.cost)) }
        }
        @if let Some(rollout) = step.rollout_in_words() { (note(with_code(&rollout))) }
        "\n"
    }
}

fn picture(id: &str, one: &Example, is_first: bool) -> Html {
    let it = &one.anomaly;
    html! {
        details open[is_first || it.breaks_promise] {
            summary {
                b { (example::title(it)) } ": " (count(it.count)) " found"
                @if it.breaks_promise { " " span.badge.bad { "forbidden" } }
            }
            p { "In " (one.origin()) ": " (it.summary) "." }
            @if !it.transactions.is_empty() {
                (figure("on-wide", &anomaly::draw(id, it, WIDE_COLUMNS), ""))
                (figure("on-narrow", &anomaly::draw(&format!("{id}-narrow"), it, NARROW_COLUMNS), ""))
            }
            @if !one.replay.is_empty() { pre { (one.replay) } }
        }
        "\n"
    }
}
