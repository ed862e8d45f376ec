//! Draws Kubernetes' steps for a struck pod as a staircase, below the recovery that the clients saw.

use super::parts::figure;
use crate::formats::svg::{Drawing, Scale, round_ticks};
use crate::result::StoredRun;
use crate::run::lanes::outage_length;
use crate::run::pod_steps::{self, PodStep};
use crate::text::ms;
use maud::Html;

const WIDTH: f64 = 960.0;
const MARGIN: f64 = 110.0;
const ROW: f64 = 24.0;

/// The figure is empty for a run without such steps.
pub(super) fn of_run(id: &str, run: &StoredRun) -> Html {
    let Some((pod, steps)) = pod_steps::of(run) else { return Html::default() };
    let recovery = outage_length(&run.measurement).filter(|span| span.ms > 0.0).map(|span| {
        let (name, event) =
            if span.censored { ("no recovery", "the load ends") } else { ("recovery", "a write succeeds") };
        PodStep { name, event, span: (0.0, span.ms) }
    });
    let rows: Vec<_> =
        recovery.iter().map(|it| ("bar-tail", it)).chain(steps.iter().map(|it| ("bar", it))).collect();
    let ticks = round_ticks(rows.iter().map(|(_, step)| step.span.1).fold(0.0, f64::max), 6);
    let scale = Scale::new((0.0, ticks.last().copied().unwrap_or(1.0)), (MARGIN, WIDTH - MARGIN));
    let title = format!("Kubernetes' steps for the pod {pod}");
    let bottom = ROW * rows.len() as f64;
    let mut drawing = Drawing::new(
        &format!("{id}-k"),
        &title,
        "Each step begins where the one before it ends, and the last can end after the recovery.",
        WIDTH,
        bottom + ROW,
    );
    for tick in ticks {
        drawing.line("grid", (scale.at(tick), 0.0), (scale.at(tick), bottom));
        drawing.text("num mid", scale.at(tick), bottom + 16.0, &ms(tick));
    }
    for (row, (class, PodStep { name, event, span: (from, to) })) in rows.into_iter().enumerate() {
        let y = ROW * row as f64;
        let left = scale.at(*from);
        let right = scale.at(*to);
        let length = ms(to - from);
        drawing.text("label end", MARGIN - 8.0, y + 16.0, name);
        drawing.rect_titled(
            class,
            (left, y + 4.0),
            ((right - left).max(1.0), ROW - 8.0),
            &format!("until {event}"),
        );
        drawing.text("label", right + 6.0, y + 16.0, &length);
        drawing.describe(&format!("{name}: {length}, until {event}."));
    }
    let caption = format!("{title}, counted from the fault. A step includes any wait for the pod's node.");
    figure("wide", &drawing.finish(), &caption)
}
