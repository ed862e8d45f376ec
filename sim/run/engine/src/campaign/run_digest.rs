//! Lets a printed command carry the digest of its run, and enough about that run's circumstances to name why a replay differs.

use super::{Job, build_id, replay_command};
use firedrill_checkers::measure::Linearizability;
use firedrill_reports::result::{FailureLine, RunLine};
use std::fmt;
use std::str::FromStr;

/// The digits of each circumstance. One change in 4,096 goes unnamed, but the digest of the run still shows it.
const DIGITS: usize = 3;

/// Something that a run may depend on beside its seed.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Circumstance {
    Build,
    Scenario,
    Programs,
    ReadFiles,
    Modes,
    Project,
    Cpu,
    Kernel,
}

/// The order in which they are printed. A model has only the first two, and new ones go to the end.
const ALL: [Circumstance; 8] = {
    use Circumstance::*;
    [Build, Scenario, Programs, ReadFiles, Modes, Project, Cpu, Kernel]
};

/// The value of `--digest`: the digest of a run, and behind a hyphen a short digest of each circumstance.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct RunDigest {
    trace: String,
    circumstances: String,
}

fn short(text: &str) -> String {
    sum_of([text])[..DIGITS].to_owned()
}

impl RunDigest {
    /// Returns `None` if a replay would not have the line's digest: the run has none, is in real time, or was ended at a violation.
    pub fn of(job: &Job, line: &RunLine) -> Option<RunDigest> {
        let scenario = &job.loaded.scenario;
        let measured = &line.measurement;
        let was_ended = matches!(measured.linearizable, Linearizability::Violated { .. })
            && line.sim_seconds < scenario.duration.0.as_secs_f64()
            && scenario.workload.load().until_whole.is_none();
        let has_none = line.events == 0 || line.trace_hash.bytes().all(|digit| digit == b'0');
        if has_none || !job.backend.repeats() || was_ended {
            return None;
        }
        let drill = super::setup::without_paths(scenario).unwrap_or_else(|| line.scenario_hash.clone());
        let mut texts = vec![build_id().to_owned(), drill + &line.backend + &line.seed.to_string()];
        if let Some(it) = measured.programs.as_ref().map(|programs| programs.fingerprints.clone()) {
            texts.push(sum_of(it.files.values()));
            // The lines of earlier releases lack the rest.
            if let Some([read, modes]) = it.of_read_files {
                texts.extend([read, modes + &super::setup::modes(scenario), it.project, it.cpu, it.kernel]);
            }
        }
        Some(RunDigest {
            trace: line.trace_hash.clone(),
            circumstances: texts.iter().map(|it| short(it)).collect(),
        })
    }

    /// Returns the digest in the command of a failure.
    pub fn of_failure(failure: &FailureLine) -> Option<RunDigest> {
        failure.replay.strip_prefix(failure.unchecked_replay())?.rsplit(' ').next()?.parse().ok()
    }

    /// Corrects the command of a failure whose run another build has made.
    pub fn name_build(failure: &mut FailureLine, build: &str) {
        if let Some(mut digest) = RunDigest::of_failure(failure).filter(|it| !it.circumstances.is_empty()) {
            digest.circumstances.replace_range(..DIGITS, &short(build));
            failure.replay = format!("{} --digest {digest}", failure.unchecked_replay());
        }
    }

    pub fn trace(&self) -> &str {
        &self.trace
    }

    /// Returns `None` if one of the two is only the digest of a run.
    pub fn differences(&self, other: &RunDigest) -> Option<Vec<Circumstance>> {
        let own = self.circumstances.as_bytes().chunks(DIGITS);
        let other = other.circumstances.as_bytes().chunks(DIGITS);
        let pairs = ALL.into_iter().zip(own.zip(other));
        (pairs.len() > 0).then(|| pairs.filter(|(_, (own, other))| own != other).map(|(it, _)| it).collect())
    }
}

/// Returns the command that replays the run of a line, and checks that it is the same one.
pub fn checked_replay(job: &Job, line: &RunLine) -> String {
    let digest = RunDigest::of(job, line).map(|digest| format!(" --digest {digest}"));
    replay_command(job, line.seed.0) + &digest.unwrap_or_default()
}

impl fmt::Display for RunDigest {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "{}-{}", self.trace, self.circumstances)
    }
}

impl FromStr for RunDigest {
    type Err = &'static str;

    fn from_str(text: &str) -> Result<RunDigest, Self::Err> {
        let text = text.to_ascii_lowercase();
        let (trace, rest) = text.split_once('-').unwrap_or((&text, ""));
        let is_hex = trace.bytes().chain(rest.bytes()).all(|it| it.is_ascii_hexdigit());
        (is_hex && trace.len() == 16 && rest.len().is_multiple_of(DIGITS))
            .then(|| RunDigest { trace: trace.to_owned(), circumstances: rest.to_owned() })
            .ok_or("expected the whole value that `run` has printed, or a `trace_hash` of runs.jsonl")
    }
}

/// A digest that does not depend on the order of the texts, which is that of paths on the host.
pub fn sum_of(texts: impl IntoIterator<Item = impl AsRef<[u8]>>) -> String {
    format!(
        "{:016x}",
        texts.into_iter().map(|text| xxhash_rust::xxh3::xxh3_64(text.as_ref())).fold(0, u64::wrapping_add)
    )
}
