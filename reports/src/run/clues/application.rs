//! Explains why the user's application was late, from the states in which the world has seen it while its database was back.

use super::logs::Log;
use super::setup::lack_of_restart;
use super::{Scene, at, clue, clue_named, time};
use crate::result::cause::{Clue, ClueKind, Symptom};
use crate::text::plural;
use firedrill_checkers::record::SimTime;
use firedrill_checkers::record::application::{Application, Check, Finding};

const ABOUT: &[Symptom] = &[Symptom::Application];

/// The findings that say only that a container does not run.
const ABSENCES: [ClueKind; 3] = [ClueKind::StaysDown, ClueKind::BackOff, ClueKind::NotRunning];

/// The findings that say only that a container does not talk to the database.
const SILENCES: [ClueKind; 2] = [ClueKind::NoReconnect, ClueKind::IdleConnection];

/// Returns the state that has lasted longest while the check of `service` failed.
fn longest_state<'a>(
    recorded: &'a Application,
    service: &str,
    from: SimTime,
    until: SimTime,
) -> Option<&'a Finding> {
    let findings = &recorded.findings;
    let attempts = recorded.checks.iter().filter(|it| it.service == service).flat_map(|it| &it.attempts);
    let failed = attempts.filter(|it| it.error.is_some() && (from..until).contains(&it.began));
    // If the failed requests get to the database, another container's silence has not stopped them.
    let gets_through = 2 * failed.clone().filter(|it| it.has_reached_database).count() > failed.count();
    let is_bystander =
        |it: &Finding| gets_through && !it.member.starts_with(service) && SILENCES.contains(&it.clue_kind());
    let overlap = |it: &Finding| it.until.min(until).0.saturating_sub(it.from.max(from).0);
    let total = |it: &Finding| -> u64 {
        findings
            .iter()
            .filter(|other| (&other.kind, &other.member) == (&it.kind, &it.member))
            .map(overlap)
            .sum()
    };
    // A container that only sends nothing is the weakest evidence, because it may wait for another.
    let lasting =
        findings.iter().filter(|it| overlap(it) > 0 && 4 * total(it) > until.0.saturating_sub(from.0));
    let lasting = lasting.filter(|it| !is_bystander(it));
    lasting.max_by_key(|it| (it.clue_kind() != ClueKind::IdleConnection, total(it), overlap(it)))
}

/// Returns the state that lasted longest, and the error of the checks. There are none if the application followed its database closely.
pub(super) fn clues(scene: &Scene, log: &Log) -> Vec<Clue> {
    let programs = scene.records.programs.as_ref();
    let measured = scene.measured.application.as_ref();
    let Some((recorded, measured)) = programs.and_then(|it| it.application.as_ref()).zip(measured) else {
        return Vec::new();
    };
    let from = at(measured.possible_ms);
    let until = at(measured.began_ms + measured.recovery.map_or(0.0, |it| it.ms));
    let stalls =
        recorded.stalls.iter().chain(&recorded.open_stalls).filter(|it| it.member == measured.service);
    let stall = stalls.max_by_key(|it| (it.clue_kind() == ClueKind::StaysDown, it.until.0 - it.from.0));
    let longest = match stall {
        Some(stall) if measured.is_stall => Some(stall),
        _ => longest_state(recorded, &measured.service, from, until),
    };
    let node = |member: &str| scene.lanes.lanes.iter().find(|lane| lane.name == member).map(|lane| lane.node);
    let state = longest.map(|it| {
        let since = it.from.max(from);
        let name = &it.member;
        let mut found =
            clue_named(&it.kind, name, since, format!("At {}, {name} {}", time(since), it.text), ABOUT);
        if it.clue_kind() == ClueKind::StaysDown {
            found.text += lack_of_restart(scene, name);
        }
        let mut crashes = programs.into_iter().flat_map(|all| &all.crashes);
        if let Some(crash) = crashes.rfind(|own| own.node == *name && own.at <= it.from)
            && ABSENCES.contains(&it.clue_kind())
        {
            found.line = log.last_words(node(name), crash);
            if !found.line.is_empty() {
                found.text += &format!(". At {}, it had logged", time(crash.at));
            }
        }
        found
    });
    let member = longest.map_or(&measured.service, |it| &it.member);
    let logged = node(member).and_then(|node| log.error_of_application(node, from..until));
    let is_absent = longest.is_some_and(|it| ABSENCES.contains(&it.clue_kind()));
    let errors = (measured.late_failures > 0 && !is_absent).then(|| {
        let failures = format!(
            "From {} on, the check of {} failed {}",
            time(from),
            measured.service,
            plural(measured.late_failures, "time")
        );
        match logged {
            Some(line) => Clue {
                line,
                ..clue(ClueKind::CheckFailed, member, from, format!("{failures}, and {member} logged"), ABOUT)
            },
            None => Clue {
                line: measured.error.clone(),
                ..clue(ClueKind::CheckFailed, member, from, failures, ABOUT)
            },
        }
    });
    let remarks = recorded.findings.iter().filter(|it| it.clue_kind() == ClueKind::NoBursts).map(remark);
    let (broken, wrong): (Vec<_>, Vec<_>) = recorded
        .checks
        .iter()
        .filter_map(|it| wrong_answers(it, from))
        .partition(|it| !it.explains.is_empty());
    let limits = recorded.checks.iter().filter_map(rate_limit);
    let has_recovered = measured.recovery.is_some_and(|it| !it.censored);
    let mut hanging = Vec::new();
    if has_recovered {
        hanging.extend(recorded.hanging.iter().chain(&recorded.open_stalls).map(still_hanging));
    }
    broken
        .into_iter()
        .chain(state)
        .chain(errors)
        .chain(wrong)
        .chain(hanging)
        .chain(remarks)
        .chain(limits)
        .collect()
}

/// Quotes the answers that broke an invariant, or the wrong answers of another check while the database was back.
fn wrong_answers(check: &Check, back: SimTime) -> Option<Clue> {
    let mut all = check.attempts.iter().filter(|it| it.is_wrong && (check.is_invariant || it.began >= back));
    let count = all.clone().count() as u64;
    let first = all.next()?;
    let name = &check.service;
    let since = time(first.ended);
    let found = if check.is_invariant {
        let text = format!("From {since} on, {} of {name} broke its invariant", plural(count, "answer"));
        clue(
            ClueKind::BrokenInvariant,
            name,
            first.ended,
            text,
            &[Symptom::Inconsistency, Symptom::Application],
        )
    } else {
        let answers = plural(count, "wrong answer");
        let text = format!(
            "From {since} on, {name} gave {answers} although its database was back, which only --invariant forbids"
        );
        Clue { is_trouble: true, ..clue(ClueKind::WrongAnswer, name, first.ended, text, &[]) }
    };
    Some(Clue { line: first.error.clone()?, ..found })
}

fn rate_limit(check: &Check) -> Option<Clue> {
    let name = &check.service;
    let first = *check.limited.first()?;
    let text = format!("The rate limit of {name} slowed its check down from {} on", time(first));
    Some(Clue { is_trouble: true, ..clue(ClueKind::RateLimit, name, first, text, &[]) })
}

fn remark(it: &Finding) -> Clue {
    Clue {
        is_trouble: true,
        ..clue_named(&it.kind, &it.member, it.from, format!("{} {}", it.member, it.text), &[])
    }
}

/// An application can pass its checks on new connections, while the requests that met the fault still hang.
fn still_hanging(it: &Finding) -> Clue {
    let text = format!("Although the checks passed at the end, {} {}", it.member, it.text);
    Clue { is_trouble: true, ..clue_named(&it.kind, &it.member, it.from, text, &[]) }
}

#[test]
fn a_silent_worker_is_no_cause_of_failures_that_reach_the_database() {
    use firedrill_checkers::record::application::Attempt;
    let blamed = |member: &str, has_reached_database| {
        let failure = Attempt { error: Some(String::new()), has_reached_database, ..Attempt::default() };
        let kind = ClueKind::NoReconnect.name().to_owned();
        let recorded = Application {
            checks: vec![Check { service: "web".to_owned(), attempts: vec![failure], ..Check::default() }],
            findings: vec![Finding {
                kind,
                member: member.to_owned(),
                until: SimTime(9),
                ..Finding::default()
            }],
            ..Application::default()
        };
        longest_state(&recorded, "web", SimTime(0), SimTime(9)).is_some()
    };
    assert_eq!([blamed("worker", true), blamed("api", false), blamed("web", true)], [false, true, true]);
}
