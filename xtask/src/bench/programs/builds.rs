//! Compares this build with another one. Each runs as a user would start it, so that nothing escapes the measurement.

use crate::bench::Error;
use crate::bench::figure::{Bar, Table};
use firedrill_engine::files::TemporaryFolder;
use std::io::Write;
use std::path::Path;
use std::process::Command;

const GALLERY: [&str; 3] = ["etcd", "patroni", "zookeeper"];
const TICKS_PER_SECOND: f64 = 100.0;

/// The sum of some fields of `/proc/self/stat`, which are counted from behind the name.
fn seconds_in(fields: std::ops::Range<usize>) -> Result<f64, Error> {
    let stat = std::fs::read_to_string("/proc/self/stat")?;
    let ticks = stat.rsplit(") ").next().unwrap_or_default().split(' ').take(fields.end).skip(fields.start);
    Ok(ticks.filter_map(|ticks| ticks.parse::<f64>().ok()).sum::<f64>() / TICKS_PER_SECOND)
}

/// The CPU time of this process in its own code.
pub(super) fn user_seconds() -> Result<f64, Error> {
    seconds_in(11..12)
}

/// The CPU time of the children that have ended, with all their descendants.
pub(crate) fn children_seconds() -> Result<f64, Error> {
    seconds_in(13..15)
}

/// The CPU seconds of `run`, in an empty folder so that each build takes its own gallery.
pub(super) fn seconds_of(program: &Path, scenario: &str, seeds: &str) -> Result<f64, Error> {
    let folder = TemporaryFolder::new("bench")?;
    let before = children_seconds()?;
    let arguments = ["run", scenario, "--backend", "binary", "--seeds", seeds];
    let failed = |why: String| {
        Error::BadInput(format!("`{} {}` failed: {why}", program.display(), arguments.join(" ")))
    };
    let found =
        if program.components().count() > 1 { std::path::absolute(program)? } else { program.to_owned() };
    let output = Command::new(found)
        .args(arguments)
        .current_dir(folder.path())
        .output()
        .map_err(|it| failed(it.to_string()))?;
    // A drill that misses a target has still made all its runs. One that is inconclusive may not have.
    if !matches!(output.status.code(), Some(0 | 1 | 3 | 4)) {
        let printed =
            String::from_utf8_lossy(if output.stdout.is_empty() { &output.stderr } else { &output.stdout });
        return Err(failed(printed.lines().take(40).collect::<Vec<_>>().join("\n")));
    }
    Ok(children_seconds()? - before)
}

pub(crate) fn measure_drills<W: Write>(against: Option<&Path>, table: &mut Table<W>) -> Result<(), Error> {
    table.heading("the built-in drills of real programs, with five seeds each")?;
    let mut all_own = 0.0;
    let mut all_other = 0.0;
    for name in GALLERY {
        let other = against.map(|program| seconds_of(program, name, "1..5")).transpose()?;
        let own = seconds_of(&std::env::current_exe()?, name, "1..5")?;
        table.figure(name, own, "CPU s", Bar::None)?;
        other.iter().try_for_each(|other| table.figure("  the other build", *other, "CPU s", Bar::None))?;
        all_own += own;
        all_other += other.unwrap_or(0.0);
    }
    if against.is_some() {
        table.figure("speed, against the other build", all_other / all_own, "times", Bar::None)?;
    }
    Ok(())
}
