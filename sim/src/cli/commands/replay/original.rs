//! Compares a replay with the run that it should repeat, and names what differs.

use super::Replay;
use firedrill_binary::host;
use firedrill_checkers::record::programs::Fingerprints;
use firedrill_engine::campaign::{Capsule, Circumstance, Job, RunDigest, build_id};
use firedrill_engine::run::Detail;
use firedrill_engine::scenario::Scenario;
use firedrill_reports::text::printable;
use firedrill_simulator::trace::TraceHash;
use firedrill_workflow::exit::Exit;
use firedrill_workflow::exit::Failure;
use firedrill_workflow::inputs::backend::warn_once;
use firedrill_workflow::inputs::changes::{self, Change};
use std::io::IsTerminal;

/// A program in Python reads hundreds of files.
const FILES_SHOWN: usize = 10;
const PROJECT: &str = "the name of the Compose project (COMPOSE_PROJECT_NAME, or else its folder)";

/// The known facts about the original run.
pub(super) enum Original<'a> {
    /// The value of `--digest`, and the scenario as its file has it.
    Command(&'a RunDigest, &'a Scenario),
    Capsule(&'a Capsule),
}

#[derive(Default)]
pub(super) struct Comparison {
    /// The digests of the original and of the replay.
    traces: [String; 2],
    /// The differences that rightly give another run.
    reasons: Vec<String>,
    /// The differences of the host that should not.
    suspects: Vec<String>,
}

impl Comparison {
    fn is_same(&self) -> bool {
        self.traces[0] == self.traces[1]
    }

    fn differences(&self) -> impl Iterator<Item = String> {
        self.reasons.iter().chain(&self.suspects).map(|it| printable(it))
    }

    pub(super) fn warn(&self) {
        if !self.is_same() {
            eprintln!(
                "warning: this run differs from the original, whose digest is {}",
                printable(&self.traces[0])
            );
            self.differences().for_each(|it| eprintln!("  {it}"));
        }
    }
}

impl Original<'_> {
    pub(super) fn compare(&self, job: &Job, replay: &Replay) -> Comparison {
        let mut found = Comparison::default();
        let now = replay.fingerprints.clone().unwrap_or_default();
        let trace = match self {
            Original::Command(digest, _) => digest.trace(),
            Original::Capsule(capsule) => &capsule.trace_hash,
        };
        found.traces = [trace.to_owned(), replay.trace.hex()];
        if found.is_same() {
            return found;
        }
        match self {
            Original::Command(digest, written) => match RunDigest::of(job, &replay.line)
                .and_then(|own| own.differences(digest))
            {
                Some(all) => all.into_iter().for_each(|it| name_circumstance(it, &now, written, &mut found)),
                None => found.reasons.push("this digest alone cannot say why".to_owned()),
            },
            Original::Capsule(capsule) => {
                found.reasons.extend(change("the build of Firedrill", &capsule.engine, build_id()));
                found.reasons.extend(change("the backend", &capsule.backend, job.backend.name()));
                if let Some(earlier) = &capsule.fingerprints
                    && replay.fingerprints.is_some()
                {
                    name_fingerprints(earlier, &now, &mut found);
                }
            }
        }
        found
    }

    /// Prints the comparison. Returns the exit if the replay's own verdict would mislead.
    pub(super) fn check(&self, job: &Job, replay: &Replay) -> Option<Exit> {
        let found = self.compare(job, replay);
        let [then, now] = found.traces.each_ref().map(|it| printable(it));
        let capsule = if let Original::Capsule(capsule) = self { Some(*capsule) } else { None };
        if !job.backend.repeats() {
            println!("no run in real time equals another: only the violation is compared");
        } else if found.is_same() {
            if let Some(earlier) = capsule.and_then(|capsule| capsule.fingerprints.as_ref())
                && let Some(now) = &replay.fingerprints
            {
                now.differences_in_files(earlier)
                    .iter()
                    .for_each(|it| warn_once(format!("since the reproducer was made, {it}")));
            }
            let build = if capsule.is_some_and(|it| it.engine == build_id()) { "same build, " } else { "" };
            println!("{build}same run: trace {now}");
        } else if found.reasons.is_empty() {
            println!(
                "NOT DETERMINISTIC: the same build and seed gave a different run, {now} instead of {then}"
            );
            found.differences().for_each(|it| println!("  {it}"));
            capsule.into_iter().for_each(|capsule| explain_difference(job, capsule, &replay.trace));
            println!("help: `firedrill doctor` checks each of the two machines");
            return Some(Exit::Verdict(5));
        } else {
            println!("ANOTHER RUN: its digest {now} differs from the original's, {then}");
            found.differences().for_each(|it| println!("  {it}"));
            if capsule.is_none() {
                println!(
                    "help: the reproducer of a failure, in `capsules` of the results, names each file and the original values"
                );
                println!("help: leave out --digest to run the seed as things are now");
                // The pass of another run says nothing about the one that was asked for.
                return (!replay.line.failed()).then_some(Exit::Verdict(6));
            }
            if !std::io::stdout().is_terminal() {
                found.reasons.iter().for_each(|it| warn_once(format!("since the reproducer was made, {it}")));
            }
            println!("only the violation is compared");
        }
        let capsule = capsule?;
        let line = &replay.line;
        match line.failed() || line.measurement.problems().is_empty() {
            true => println!("violation: {}", compared(&capsule.violations, &line.failures)),
            false => println!("violation: not checked, because the run is inconclusive"),
        }
        None
    }
}

/// Earlier releases have not recorded every value.
fn change(what: &str, then: &str, now: &str) -> Option<String> {
    (then != now && !then.is_empty()).then(|| format!("{what} was {then}, and is {now}"))
}

fn name_circumstance(it: Circumstance, now: &Fingerprints, written: &Scenario, found: &mut Comparison) {
    let differs = |what: &str, value: &str| format!("{what} differs: here it is {value}");
    let reason = match it {
        Circumstance::Build => differs("the build of Firedrill", build_id()),
        Circumstance::Scenario => "the scenario, its seed or its backend differs".to_owned(),
        Circumstance::Programs => {
            "a program, a library, an image or a file of the deployment differs".to_owned()
        }
        Circumstance::ReadFiles => "a file or a folder that the programs read differs".to_owned(),
        Circumstance::Modes => {
            let changes = changes::changes(firedrill_systems::SystemConfig::of(written))
                .into_iter()
                .flat_map(|(_, changes)| changes);
            let modes = changes.filter(|it| matches!(it, Change::Mode { .. })).map(|it| it.to_string());
            modes
                .reduce(|all, next| format!("{all}; {next}"))
                .unwrap_or("the mode of a file differs".to_owned())
        }
        Circumstance::Project => differs(PROJECT, &now.project),
        Circumstance::Cpu => differs("the host's CPU", &now.cpu),
        _ => return found.suspects.push(differs("the host's kernel", &now.kernel)),
    };
    found.reasons.push(reason);
}

/// Refuses the capsule of a run on another architecture, whose programs are other files and make other calls.
pub(super) fn check_architecture(earlier: &Fingerprints) -> Result<(), Failure> {
    let then = host::architecture_in(&earlier.surroundings);
    let now = std::env::consts::ARCH;
    if then == now || earlier.cpu.is_empty() {
        return Ok(());
    }
    Err(Failure::Usage(format!(
        "this reproducer has a run of real programs on {then}, and its seed gives a different run on {now}\n  \
         help: replay it on {then} Linux, or look for the same failure here with `firedrill run DRILL --real --runs 10`",
        then = firedrill_reports::text::printable(then)
    )))
}

fn name_fingerprints(earlier: &Fingerprints, now: &Fingerprints, found: &mut Comparison) {
    let mut read = [other_entries(earlier, now), now.differences_in_read_files(earlier)].concat();
    if read.len() > FILES_SHOWN + 1 {
        let more = read.split_off(FILES_SHOWN).len();
        read.push(format!("{more} more files differ"));
    }
    found.reasons.extend(now.differences(earlier).into_iter().chain(read));
    found.reasons.extend(change(PROJECT, &earlier.project, &now.project));
    found.suspects.extend(change("the host's kernel", &earlier.kernel, &now.kernel));
    let surroundings = earlier.surroundings.iter();
    found
        .suspects
        .extend(surroundings.filter_map(|(name, then)| change(name, then, now.surroundings.get(name)?)));
}

fn other_entries(earlier: &Fingerprints, now: &Fingerprints) -> Vec<String> {
    let then = &earlier.modes;
    let now = &now.modes;
    let changed = now
        .iter()
        .filter_map(|(path, mode)| change(&format!("the mode of {path} in a mount"), then.get(path)?, mode));
    let new = now.keys().filter(|path| !then.contains_key(*path) && earlier.of_read_files.is_some());
    let gone = then.keys().filter(|path| !now.contains_key(*path));
    let new = new.map(|path| format!("{path} in a mount was not seen before"));
    changed.chain(new).chain(gone.map(|path| format!("{path} in a mount was not seen this time"))).collect()
}

/// Says whether a capsule's violations occurred again.
fn compared(before: &[String], now: &[String]) -> String {
    match (before, now) {
        ([], []) => "the reproducer names none".to_owned(),
        ([], now) => format!("the reproducer names none, but an expectation fails: {}", now.join("; ")),
        (_, []) => "gone".to_owned(),
        _ if before.iter().any(|violation| now.contains(violation)) => "still there".to_owned(),
        (_, now) => format!("gone, but another expectation fails: {}", now.join("; ")),
    }
}

/// Name the first event that differs, as near as the checkpoints allow.
fn explain_difference(job: &Job, capsule: &Capsule, now: &TraceHash) {
    let then = TraceHash {
        digest: u64::from_str_radix(&capsule.trace_hash, 16).unwrap_or(0),
        events: capsule.events,
        checkpoints: capsule.checkpoint_numbers(),
    };
    let Some(range) = now.first_difference(&then) else { return };
    println!("the first difference is in events {}..{}", range.start, range.end);
    let detail = Detail { events: range, ..Detail::default() };
    let outcome = job.backend.run(&job.loaded.scenario, capsule.seed.0, &detail);
    for line in outcome.events.iter().take(5) {
        println!("  {line}");
    }
}

#[cfg(test)]
mod tests {
    use super::compared;

    #[test]
    fn another_violation_is_not_the_one_of_the_capsule() {
        let lost = vec!["rpo.writes == 0".to_owned()];
        let slow = vec!["rto <= 5s".to_owned()];
        assert_eq!(compared(&lost, &[lost.clone(), slow.clone()].concat()), "still there");
        assert_eq!(compared(&lost, &slow), "gone, but another expectation fails: rto <= 5s");
        assert_eq!(compared(&lost, &[]), "gone");
        assert_eq!(compared(&[], &[]), "the reproducer names none");
    }
}
