//! Seeded sequences of calls must print the same in the simulation as on the host's kernel. `programs/generate.h` has the rules
//! that keep them equal on all hosts.

use crate::stage::{Stage, compiled, program};
use firedrill_binary::Deployment;
use std::ops::RangeInclusive;
use std::path::Path;
use std::process::{Command, Stdio};

const GENERATORS: [&str; 5] = ["files", "pipes", "unix", "inet", "signals"];
/// One world runs this many sequences.
const BATCH: u64 = 50;

fn natively(file: &Path, arguments: &[&str]) -> Vec<String> {
    let folder = tempfile::tempdir().unwrap();
    let output =
        Command::new(file).args(arguments).current_dir(&folder).stdin(Stdio::null()).output().unwrap();
    assert!(output.status.success(), "{}", output.status);
    String::from_utf8_lossy(&output.stdout).lines().map(|line| line.trim().to_owned()).collect()
}

fn sequences(lines: &[String]) -> Vec<&[String]> {
    lines.chunk_by(|_, next| !next.starts_with("sequence ")).collect()
}

/// Describes where a sequence first differs. Later lines usually only follow from that one.
fn first_difference(native: &[String], simulated: &[String]) -> Option<String> {
    let at = (0..native.len().max(simulated.len())).find(|at| native.get(*at) != simulated.get(*at))?;
    let line = |lines: &[String]| lines.get(at).map_or("nothing", String::as_str).to_owned();
    Some(format!(
        "{}, line {}, after\n    {}\n  native:    {}\n  simulated: {}",
        native[0],
        at + 1,
        native[at.saturating_sub(3)..at].join("\n    "),
        line(native),
        line(simulated)
    ))
}

fn differences(generator: &str, seeds: RangeInclusive<u64>) -> Vec<String> {
    let file = compiled(&format!("generated_{generator}"), &[]);
    let bounds = [seeds.start(), seeds.end()].map(u64::to_string);
    let arguments = bounds.each_ref().map(String::as_str);
    let native = natively(&file, &arguments);
    let [(simulated, digest), (_, slow_digest)] = [false, true].map(|without_fast_path| {
        let deployment = Deployment { without_fast_path, ..Deployment::default() };
        let mut stage = Stage::with(vec![program(&file, &arguments)], *seeds.start(), deployment);
        let lines: Vec<String> = stage.finish().lines().iter().map(|line| line.trim().to_owned()).collect();
        assert_eq!(stage.problems(), "", "{generator} {seeds:?}");
        (lines, stage.digest())
    });
    assert_eq!(digest, slow_digest, "the fast path changes {generator} {seeds:?}");
    let native = sequences(&native);
    let simulated = sequences(&simulated);
    assert_eq!([native.len(), simulated.len()], [seeds.count(); 2], "{generator}");
    // Only the generator of signals ends sequences early, and only by a signal that it has sent.
    let has_ended_well = |lines: &&[String]| {
        let status = lines.iter().rev().find_map(|line| line.strip_prefix("status ")?.parse::<i32>().ok());
        status == Some(0) || generator == "signals" && matches!(status, Some(1 | 10 | 12 | 15 | 40 | 41 | 64))
    };
    assert!(native.iter().all(has_ended_well), "a native sequence of {generator} has failed");
    let found =
        native.iter().zip(simulated).filter_map(|(native, simulated)| first_difference(native, simulated));
    found.map(|difference| format!("{generator}, {difference}")).collect()
}

fn assert_none(differences: &[String]) {
    assert!(
        differences.is_empty(),
        "{} sequences differ. To see all of sequence N, run `{}/guest-generated_NAME N N` in an empty folder.\n{}",
        differences.len(),
        env!("CARGO_TARGET_TMPDIR"),
        differences[..differences.len().min(40)].join("\n")
    );
}

macro_rules! generators {
    ($($test:ident: $name:literal,)*) => {$(
        #[test]
        fn $test() {
            assert_none(&differences($name, 1..=10));
        }
    )*};
}

generators! {
    generated_calls_on_files_behave_as_on_linux: "files",
    generated_calls_on_pipes_and_epoll_behave_as_on_linux: "pipes",
    generated_calls_on_unix_sockets_behave_as_on_linux: "unix",
    generated_calls_on_tcp_and_udp_behave_as_on_linux: "inet",
    generated_signals_behave_as_on_linux: "signals",
}

/// The first and the last seed of a long test. `FIREDRILL_SEQUENCES=FIRST-LAST` chooses others.
pub fn many_seeds(default: (u64, u64)) -> (u64, u64) {
    let Ok(range) = std::env::var("FIREDRILL_SEQUENCES") else { return default };
    let seeds = range.split_once('-').and_then(|(first, last)| first.parse().ok().zip(last.parse().ok()));
    seeds.expect("FIREDRILL_SEQUENCES has the form FIRST-LAST")
}

#[test]
#[ignore = "it takes minutes"]
fn many_generated_sequences_behave_as_on_linux() {
    let (first, last) = many_seeds((11, 1_000));
    let of_batch =
        |start: u64| GENERATORS.map(|name| differences(name, start..=last.min(start + BATCH - 1))).concat();
    assert_none(&(first..=last).step_by(BATCH as usize).flat_map(of_batch).collect::<Vec<_>>());
}
