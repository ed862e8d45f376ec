//! Draws the account of a run: its faults, outages, losses and split-brains on one axis of time.
//!
//! Each entry is a line of text above a bar, so that the picture fits a phone and paper. The bars take their places from
//! attributes, because Jenkins forbids styles inside a page.

use crate::analysis::cover::seconds;
use crate::result::StoredRun;
use crate::run::entries;
use crate::run::lanes::label_of;
use crate::text::{capitalised, plural};
use firedrill_contract::terms::CompactSort;
use maud::{Html, html};

/// The picture has this many entries of each kind.
const OF_A_KIND_MAX: usize = 3;

struct Bar {
    class: &'static str,
    from_ms: f64,
    until_ms: f64,
    words: String,
    /// The lengths of its phases.
    phases: Vec<f64>,
}

/// Returns the longest entries of each kind with the faults before them, in the order of time, and the number of the others.
fn bars(run: &StoredRun) -> (Vec<Bar>, usize) {
    let account = &run.measurement.account;
    let mut outages = Vec::from_iter(&account.outages);
    outages.compact_sort_by_key(|it| std::cmp::Reverse((it.ending, it.counted_ms as u64)));
    let mut losses = Vec::from_iter(&account.losses);
    losses.compact_sort_by_key(|it| std::cmp::Reverse((it.is_everything, it.ending, it.ms() as u64)));
    let bar = |class, from_ms, until_ms, words| Bar { class, from_ms, until_ms, words, phases: Vec::new() };

    let mut all = Vec::new();
    let mut decisive = Vec::new();
    for it in outages.iter().take(OF_A_KIND_MAX) {
        let words = entries::outage(it, run.records.topology.shards, seconds);
        let phases =
            entries::named_phases(it.phases, it.elapsed_ms()).into_iter().map(|(_, ms)| ms).collect();
        all.push(Bar { phases, ..bar("away", it.start_ms, it.end_ms, words) });
        decisive.extend(it.fault);
    }
    for it in losses.iter().take(OF_A_KIND_MAX) {
        all.push(bar("lost", it.start_ms, it.end_ms, entries::loss(it, seconds)));
        decisive.extend(it.fault);
    }
    for it in account.split_brains.iter().take(OF_A_KIND_MAX) {
        let words =
            format!("two nodes had the role of primary: {} both acknowledged writes", it.nodes.join(" and "));
        all.push(bar("split", it.start_ms, it.end_ms, words));
    }
    let faults = &run.records.journal.faults;
    for (position, it) in (0..).zip(faults) {
        if faults.len() <= OF_A_KIND_MAX || position == 0 || decisive.contains(&position) {
            let until = it.healed.map_or(run.records.end, |healed| healed.at);
            let words = format!("{}: {}", if it.planned { "action" } else { "fault" }, label_of(it));
            all.push(bar("injected", it.began.at.as_ms(), until.as_ms(), words));
        }
    }
    // An outage or a loss begins with the last good write, a moment before its fault.
    all.compact_sort_by_key(|it| (it.class != "injected", it.from_ms as u64));
    let others = outages.len() + losses.len() + account.split_brains.len() + faults.len() - all.len();
    (all, others)
}

pub(super) fn picture(drill: &str, run: &StoredRun) -> Html {
    let (bars, others) = bars(run);
    let last = |it: &Bar| if it.class == "injected" { it.from_ms } else { it.until_ms };
    let end = (bars.iter().map(last).fold(1.0, f64::max) / 5e3 + 0.1).ceil() * 5e3;
    let percent = |ms: f64| format!("{:.1}%", 100.0 * ms / end);
    html! {
        @if !bars.is_empty() {
            figure.harms {
                @for it in &bars {
                    div { small { (seconds(it.from_ms)) } " " span { (capitalised(&it.words)) } }
                    svg height="10" aria-hidden="true" {
                        rect class=(it.class) x=(percent(it.from_ms)) height="10"
                            width=(percent((it.until_ms.min(end) - it.from_ms).max(end / 200.0))) {}
                        @for ended in 1..it.phases.len() {
                            @let at = percent(it.from_ms + it.phases[..ended].iter().sum::<f64>());
                            line x1=(at) x2=(at) y2="10" {}
                        }
                    }
                }
                figcaption {
                    span { "0 s" } " "
                    span {
                        (drill) ", seed " (run.seed.0)
                        @if run.measurement.inert() { "; a fault had no effect, so these outages are not judged" }
                        @if others > 0 { "; the viewer has " (plural(others as u64, "more event")) }
                    }
                    " " span { (seconds(end)) }
                }
            }
        }
    }
}
