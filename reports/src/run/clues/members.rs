//! Finds the members that exited, whose hooks or probes failed, or that were not in order at the end.

use super::logs::{Log, is_local_error};
use super::outage::Outage;
use super::setup::lack_of_restart;
use super::{Scene, clue, time};
use crate::result::cause::{Clue, ClueKind, Symptom};
use crate::text::count;
use firedrill_checkers::record::programs::Crash;
use firedrill_checkers::record::roll_calls::Flaw;
use firedrill_checkers::record::{FaultKind, Life, NodeClass, NodeIndex, Note, SimTime};

/// A member that exits this often is in a crash loop.
const LOOP_MIN: usize = 3;

/// The notes about a failed hook or probe, each with the kind of its clue and the words before the note.
const HOOKS: [(Note, ClueKind, &str); 4] = [
    (Note::PreStopFailed, ClueKind::FailedHook, "was asked to stop"),
    (Note::PostStartFailed, ClueKind::FailedHook, "was restarted"),
    (Note::ProbeFailed, ClueKind::FailedProbe, "was restarted"),
    (Note::GracePeriodOver, ClueKind::GracePeriod, "had not stopped, and was killed"),
];

/// The symptoms that an event of a member can explain.
fn symptoms(scene: &Scene, member: &str, at: SimTime, outage: Option<&Outage>) -> Vec<Symptom> {
    let all = [
        (outage.is_some_and(|it| it.includes(at)), Symptom::Outage),
        (scene.is_unhealthy(member), Symptom::Redundancy),
    ];
    all.into_iter().filter_map(|(applies, symptom)| applies.then_some(symptom)).collect()
}

/// Returns a clue for each of the first two programs that exited by themselves, which says whether it was in a crash
/// loop or stayed down. The clue quotes the program's last words, unless one of `signs` quotes that program already.
pub(super) fn exits(scene: &Scene, log: &Log, outage: Option<&Outage>, signs: &[Clue]) -> Vec<Clue> {
    let crashes: &[Crash] = scene.records.programs.as_ref().map_or(&[], |programs| &programs.crashes);
    let firsts = crashes
        .iter()
        .enumerate()
        .filter(|(at, it)| crashes[..*at].iter().all(|other| other.node != it.node));
    let describe = |(_, first): (usize, &Crash)| {
        let own: Vec<&Crash> = crashes.iter().filter(|crash| crash.node == first.node).collect();
        let name = &first.node;
        let how = &first.how;
        let at = time(first.at);
        let lane = scene.lanes.lanes.iter().find(|lane| lane.name == *name);
        let restarts = |node| starts(scene, node).any(|start| start > first.at);
        let (kind, text) = match own.len() {
            times @ LOOP_MIN.. => (
                ClueKind::CrashLoop,
                format!("{name} exited {} times from {at} on, first with {how}", count(times as u64)),
            ),
            _ if lane.is_some_and(|lane| !restarts(lane.node)) => {
                let why = lack_of_restart(scene, name);
                (
                    ClueKind::StaysDown,
                    format!("{name} exited with {how} at {at}, and nothing restarted it{why}"),
                )
            }
            _ => (ClueKind::Exit, format!("{name} exited with {how} at {at}")),
        };
        let has_sign = signs.iter().any(|sign| sign.member == *name);
        let line = if has_sign { String::new() } else { log.last_words(lane.map(|lane| lane.node), first) };
        let text = if line.is_empty() { text } else { text + ". It logged" };
        // An application that exits because the database is away does not explain that outage.
        let is_server =
            lane.is_none_or(|lane| lane.class != NodeClass::Service) || scene.proxy_in(name).is_some();
        let explains = symptoms(scene, name, first.at, if is_server { outage } else { None });
        Clue { line, is_trouble: true, ..clue(kind, name, first.at, text, &explains) }
    };
    // The members that fail after the first ones usually follow from those.
    firsts.map(describe).take(2).collect()
}

fn starts<'a>(scene: &'a Scene, node: NodeIndex) -> impl DoubleEndedIterator<Item = SimTime> + 'a {
    let own =
        scene.records.journal.life.iter().filter(move |event| event.node == node && event.life == Life::Up);
    own.map(|event| event.instant.at)
}

/// Returns the first failed hook, the first failed probe and the first grace period that ran out.
pub(super) fn hooks(scene: &Scene, log: &Log, outage: Option<&Outage>) -> Vec<Clue> {
    let trouble = |kind: ClueKind, node: NodeIndex, at: SimTime, words: &str, line: &str| {
        let name = scene.name(node);
        let mut explains = symptoms(scene, &name, at, outage);
        // A member that does not hand over causes an outage when it is killed, which can be a whole grace period later.
        let is_before = outage.is_some_and(|it| at <= it.until) && !explains.contains(&Symptom::Outage);
        explains.extend((is_before && kind == ClueKind::FailedHook).then_some(Symptom::Outage));
        let text = format!("At {}, {name} {words}", time(at));
        Clue { line: line.to_owned(), is_trouble: true, ..clue(kind, &name, at, text, &explains) }
    };
    let noted = |(note, kind, words): (Note, ClueKind, &str)| {
        let line = log.after_fault().find(|line| line.note == note)?;
        Some(trouble(kind, line.node, line.at, words, line.text))
    };
    let mut clues: Vec<Clue> = HOOKS.into_iter().filter_map(noted).collect();
    let journal = &scene.records.journal;
    let killed = journal.life.iter().find(|event| {
        let fault =
            journal.faults.iter().rfind(|it| it.began <= event.instant && it.targets.contains(&event.node));
        event.life == Life::Killed && fault.is_some_and(|fault| fault.fault_kind() == FaultKind::Terminate)
    });
    if let Some(event) = killed
        && clues.iter().all(|clue| clue.clue_kind() != ClueKind::GracePeriod)
    {
        let words = "had not stopped within its grace period, and was killed";
        clues.push(trouble(ClueKind::GracePeriod, event.node, event.instant.at, words, ""));
    }
    clues
}

/// Returns the first problem, unless the primary has it and a replica has one too. A primary also reports a replica that it misses.
fn main_problem<'a>(scene: &Scene, problems: &'a [Flaw]) -> Option<&'a Flaw> {
    let leads = |problem: &Flaw| {
        let lane = scene.of_class(NodeClass::Data).find(|lane| lane.name == problem.member)?;
        Some(scene.leads(lane.node, scene.records.end))
    };
    let first = problems.first()?;
    if leads(first) != Some(true) {
        return Some(first);
    }
    Some(problems.iter().find(|it| leads(it) == Some(false)).unwrap_or(first))
}

/// Returns a clue for the main problem of the final recovery check, and another if a data node got a new address.
/// Without such a problem, it only reports copies that disagree. The last error of the affected member is quoted unless
/// that member is in `explained`.
pub(super) fn problems_at_end(scene: &Scene, log: &Log, explained: &[String]) -> Vec<Clue> {
    const ABOUT: &[Symptom] = &[Symptom::Redundancy];
    let measured = scene.measured;
    let end = scene.records.end;
    let Some(problem) = measured.whole.as_ref().and_then(|whole| main_problem(scene, &whole.flaws)) else {
        let differ = |what: &String| Clue {
            subjects: vec![first_sentence(what)],
            ..clue(ClueKind::NotWhole, "", end, format!("At the end, {what}"), ABOUT)
        };
        return measured.disagreement.iter().map(differ).collect();
    };
    let lane = scene.lanes.lanes.iter().find(|lane| lane.name == problem.member);
    let start =
        lane.and_then(|lane| starts(scene, lane.node).next_back()).filter(|at| *at > scene.first_fault);
    let went_down =
        lane.and_then(|lane| lane.absences.last()).filter(|it| it.until >= end && start < Some(it.from));
    let (kind, since) = match (went_down, start) {
        (Some(_), Some(_)) => (ClueKind::NotWhole, String::new()),
        (Some(absence), None) => (
            ClueKind::StaysDown,
            format!(". It has been {} since {}", absence.what.word(), time(absence.from)),
        ),
        (None, Some(start)) => (ClueKind::NotWhole, format!(". It had restarted at {}", time(start))),
        (None, None) => (ClueKind::NotWhole, String::new()),
    };
    let mut found = clue(kind, &problem.member, end, format!("At the end, {}{since}", problem.what), ABOUT);
    found = found.with_fact("flaw", problem.what.trim_start_matches(&problem.member).trim_start());
    if kind == ClueKind::NotWhole {
        found.subjects.push(first_sentence(&problem.what));
    }
    if !explained.contains(&problem.member)
        && let Some(lane) = lane
        && let Some(line) = log.last_error(lane.node, start.unwrap_or(scene.first_fault))
    {
        found.text = format!("{}. At {}, it logged", found.text, time(line.at));
        found.line = line.quoted();
    }
    // Every replaced pod gets a new address, so that alone does not explain why a program exits.
    if has_own_reason_to_exit(scene, log, &problem.member) {
        return vec![found];
    }
    [found].into_iter().chain(new_address(scene, log, ABOUT)).collect()
}

/// A problem may go on to quote a server, whose words differ between runs.
fn first_sentence(problem: &str) -> String {
    problem.split_once(". ").map_or(problem, |(first, _)| first).to_owned()
}

/// Whether the member's latest exit came with an error that is about neither the network nor an address.
fn has_own_reason_to_exit(scene: &Scene, log: &Log, member: &str) -> bool {
    let crashes = scene.records.programs.iter().flat_map(|programs| &programs.crashes);
    let Some(crash) = crashes.rev().find(|crash| crash.node == member) else { return false };
    let lane = scene.lanes.lanes.iter().find(|lane| lane.name == member);
    is_local_error(&log.last_words(lane.map(|lane| lane.node), crash))
}

/// Puts the new addresses before a clue that says only that the clients still failed, if every data node of a cluster of peers
/// has got one and the outage has not ended.
pub(super) fn add_lost_peers(scene: &Scene, log: &Log, outage: &Outage, clues: &mut Vec<Clue>) {
    let Some(first) = clues.iter().position(|it| it.explains.contains(&Symptom::Outage)) else { return };
    let moved = |node| log.after_fault().rfind(|it| it.note == Note::NewAddress && it.node == node);
    let all: Option<Vec<_>> =
        scene.of_class(NodeClass::Data).map(|lane| Some(moved(lane.node)?.at)).collect();
    let Some(times) = all.filter(|all| all.len() > 1) else { return };
    let last = times.iter().copied().max().unwrap_or_default();
    // Arbiters, proxies and operators have further ways to fail, and usually know the members by their names.
    let is_helped = scene.of_class(NodeClass::Arbiter).next().is_some()
        || scene.setup().is_some_and(|it| !it.proxies.is_empty() || !it.operators.is_empty());
    if outage.has_ended
        || last < outage.from
        || is_helped
        || clues[first].clue_kind() != ClueKind::AfterReturn
    {
        return;
    }
    let text = format!(
        "By {}, all {} data nodes had returned with new addresses, and the outage lasted until the end of the run. \
         Members that know each other only by their addresses cannot meet again",
        time(last),
        times.len()
    );
    // A member that exits has a reason of its own to be missing at the end.
    let is_vague = |it: &Clue| [ClueKind::NotWhole, ClueKind::NewAddress].contains(&it.clue_kind());
    let explains = match clues.iter().find(|it| it.explains.contains(&Symptom::Redundancy)) {
        Some(other) if !is_vague(other) => &[Symptom::Outage][..],
        _ => &[Symptom::Outage, Symptom::Redundancy],
    };
    clues.insert(first, clue(ClueKind::NewAddress, "", last, text, explains));
}

/// Returns a clue for the first data node that came back with another address.
pub(super) fn new_address(scene: &Scene, log: &Log, explains: &[Symptom]) -> Option<Clue> {
    let is_data = |node| scene.of_class(NodeClass::Data).any(|lane| lane.node == node);
    let line = log.after_fault().find(|line| line.note == Note::NewAddress && is_data(line.node))?;
    let name = scene.name(line.node);
    let text = format!("At {}, {name} {}", time(line.at), line.text);
    Some(clue(ClueKind::NewAddress, &name, line.at, text, explains))
}
