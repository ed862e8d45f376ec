//! Describes one finding on a page that can be attached to a bug report.

use crate::finding::Finding;
use crate::lab::JudgedRun;
use crate::sweep::CrashSite;
use crate::template::template;
use firedrill_checkers::record::{FAILOVER_BLOCKED, Fact, Records, SimTime};
use firedrill_engine::campaign::{cause_of, violations};
use firedrill_engine::scenario::Scenario;
use firedrill_reports::html::frame;
use firedrill_reports::lanes::node_name;
use firedrill_reports::result::{Seed, StoredRun};
use firedrill_reports::text::{count, plural, printable};
use firedrill_reports::timeline::story_within;
use firedrill_reports::watch;
use maud::{Html, html};
use std::collections::BTreeSet;

const TIMELINE_MAX: usize = 30;
const LOG_MAX: usize = 400;

/// Returns the page, and the trace viewer to which it links by the name `timeline`.
pub(crate) fn of(
    finding: &Finding,
    scenario: &Scenario,
    ran: &JudgedRun,
    replay: &str,
    timeline: &str,
) -> [String; 2] {
    let records = &ran.outcome.records;
    let measurement = &ran.measurement;
    let run = StoredRun {
        seed: Seed(finding.plan.seed),
        why: finding.title(),
        records: records.clone(),
        measurement: measurement.clone(),
        violations: violations(scenario, records, measurement),
        replay: replay.to_owned(),
    };
    let story = story_within(TIMELINE_MAX, records, Some(measurement), &run.violations);
    let software = measurement.programs.as_ref().map_or("a model", |programs| &programs.software);
    let load = &measurement.load;
    let log = log(records);
    let cause = cause_of(scenario, finding.plan.seed, records, measurement, &finding.rule.expect).sentences();
    let cause =
        finding.crash_site.as_ref().and_then(CrashSite::cause).map_or(cause, |own| vec![printable(&own)]);
    let content = html! {
        p.product { "Firedrill bug report" }
        h1.wrap { "Suspected bug: " (printable(&finding.rule.symptom)) }
        p.soft { (scenario.name) ", seed " (finding.plan.seed) @if !software.is_empty() { ", on " (software) } ". It breaks " code { (finding.rule.expect) } "." }
        @if let Some(caveat) = finding.caveat() { p.unsure { "This bug is " (caveat) "." } }
        pre { @for line in finding.evidence.lines() { (printable(line)) "\n" } }
        p.wrap { b { "Cause: " } (cause.join(" ")) }
        (link(timeline))
        @if let Some(crash_site) = &finding.crash_site { (crash(crash_site)) }
        h2 { "Faults and settings" }
        @if finding.faults.is_empty() { p { "No fault is needed." } }
        ul.wrap {
            @for setting in finding.settings() { li { "with the setting " code { (setting) } } }
            @for fault in &finding.faults { li { (fault) } }
        }
        h2 { "Replay" }
        (command(replay))
        h2 { "What clients saw" }
        p { "Of " (plural(load.operations, "operation")) ", " (count(load.ok)) " succeeded, " (count(load.failed)) " failed, and " (count(load.unknown)) " had an unknown outcome." }
        (frame::picture(&scenario.name, &run))
        (moments(story.lines.into_iter().map(|line| (line.at, line.text))))
        h2 { "The servers' logs" }
        p.soft {
            "After each fault and each heal, similar log lines of a node are shown only once."
            @if log.len() > LOG_MAX { " Only the last " (LOG_MAX) " of them follow." }
        }
        (moments(log[log.len().saturating_sub(LOG_MAX)..].iter().cloned()))
    };
    let broken =
        Vec::from_iter(finding.rule.expect.parse().map(|it| watch::Objection::unmet(&it, measurement)));
    let judged = watch::Judged { objections: &broken, explanation: &cause, ..Default::default() };
    let watched = watch::page(&scenario.name, &scenario.story, &run, judged);
    [frame::page(&format!("Firedrill: {}", scenario.name), content), watched]
}

fn crash(crash_site: &CrashSite) -> Html {
    html! {
        h2 { "The moment of the crash" }
        p { "These were the last calls of " (crash_site.node) " to its disk. It crashed directly after the last one." }
        (moments(crash_site.last_calls.iter().map(|call| (SimTime((call.at_ms * 1e3) as u64), call.in_words()))))
        p.wrap { b { "The file that is probably damaged: " } code { (printable(&crash_site.file)) } }
        @if let Some(error) = &crash_site.error { p.wrap { b { "The server's error: " } (printable(error)) } }
    }
}

fn link(timeline: &str) -> Html {
    html! { p { a href=(timeline) { "Open the trace viewer, with the servers' logs" } } }
}

/// Corrects the link on a page whose timeline has got another number.
pub(crate) fn with_timeline(page: &str, old: &str, new: &str) -> String {
    page.replace(&link(old).into_string(), &link(new).into_string())
}

fn command(replay: &str) -> Html {
    html! { pre #replay { (replay) } }
}

/// Corrects the command on a page whose capsule has moved.
pub(crate) fn with_replay(page: &str, replay: &str) -> String {
    let parts = page
        .split_once("<pre id=\"replay\">")
        .and_then(|(before, rest)| Some((before, rest.split_once("</pre>")?.1)));
    parts.map_or_else(
        || page.to_owned(),
        |(before, after)| [before, &command(replay).into_string(), after].concat(),
    )
}

fn moments(lines: impl Iterator<Item = (SimTime, String)>) -> Html {
    html! {
        ol.moments {
            @for (at, text) in lines { li { b { (format!("{:.3} s", at.as_ms() / 1e3)) } " " span { (printable(&text)) } } }
        }
    }
}

fn log(records: &Records) -> Vec<(SimTime, String)> {
    let edges: Vec<_> = records
        .journal
        .faults
        .iter()
        .flat_map(|fault| fault.healed.into_iter().chain([fault.began]))
        .collect();
    // The second before the first fault has the line that triggered it.
    let from = edges.iter().min().map_or(0, |first| first.at.0.saturating_sub(1_000_000));
    let mut shown = BTreeSet::new();
    let mut lines = Vec::new();
    for seen in records.observations.iter().filter(|seen| seen.instant.at.0 >= from) {
        let Fact::Note(line) = &seen.fact else { continue };
        let period = edges.iter().filter(|edge| **edge < seen.instant).count();
        if !line.starts_with(FAILOVER_BLOCKED) && shown.insert((period, seen.node, template(line))) {
            lines.push((seen.instant.at, format!("{}: {line}", node_name(records, seen.node))));
        }
    }
    lines
}
