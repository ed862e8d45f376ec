//! Writes and reads machine-readable results. The summary is one JSON object, and each run is one JSON line.

use crate::Report;
use crate::result::cover::Cover;
use crate::result::{Campaign, RunLine, Seed, StoredRun, Summary, ViolationAt};
use firedrill_checkers::measure::Measurement;
use firedrill_checkers::record::Records;
use serde::{Deserialize, Serialize};
use std::fmt;
use std::io::{self, BufRead};

/// The summary: what `--format json` prints, and nothing else.
pub struct Json;

#[derive(Serialize)]
struct Document<'a> {
    #[serde(flatten)]
    summary: Summary,
    #[serde(skip_serializing_if = "Option::is_none")]
    conditions: Option<Conditions<'a>>,
}

/// The sentences that say what the results of a deployment's drills rest on, and what they leave out.
#[derive(Serialize)]
struct Conditions<'a> {
    warnings: &'a [String],
    assumptions: &'a [String],
    discovery: &'a [String],
    left_out: &'a [String],
    waived: &'a [String],
    untested: &'a [String],
}

impl Conditions<'_> {
    fn of(cover: &Cover) -> Conditions<'_> {
        let Cover { warnings, assumptions, discovery, left_out, waived, untested, .. } = cover;
        Conditions { warnings, assumptions, discovery, left_out, waived, untested }
    }
}

impl Report for Json {
    fn write(&self, campaign: &Campaign, out: &mut dyn io::Write) -> io::Result<()> {
        let cover = &campaign.cover;
        let conditions = cover.are_drills.then(|| Conditions::of(cover));
        serde_json::to_writer_pretty(&mut *out, &Document { summary: campaign.summary(), conditions })?;
        out.write_all(b"\n")
    }
}

/// One line per run, in the order of the campaign: for SQL tools, `jq`, and this program's own `report`.
pub struct JsonLines;

impl Report for JsonLines {
    fn write(&self, campaign: &Campaign, out: &mut dyn io::Write) -> io::Result<()> {
        campaign.scenarios.iter().flat_map(|s| &s.lines).try_for_each(|line| write_line(line, out))
    }
}

/// Version of the lines, which each of them names: they can be joined, split and sorted.
pub const LINE_VERSION: u32 = 1;

/// Writes one run as one line, `{"run":1,"scenario":..}`.
///
/// # Errors
/// Those of `out`.
pub fn write_line(line: &RunLine, out: &mut dyn io::Write) -> io::Result<()> {
    let text = serde_json::to_vec(line)?;
    write!(out, "{{\"run\":{LINE_VERSION},")?;
    out.write_all(&text[1..])?;
    out.write_all(b"\n")
}

/// Why a line of `runs.jsonl` could not be read.
#[derive(Debug, thiserror::Error)]
pub enum LineError {
    #[error("a run of version {0}, and this program reads up to {LINE_VERSION}: use a newer firedrill")]
    NewerVersion(u32),
    #[error(transparent)]
    NoRun(#[from] serde_json::Error),
}

/// Reads one run. Lines of the first release name no version.
///
/// # Errors
/// It is none, or one of a newer version.
fn read_line(text: &[u8]) -> Result<RunLine, LineError> {
    check_version(text)?;
    Ok(run(text)?)
}

/// The run in a line that was checked. This and the functions below are compiled here: `serde_json` in the place of a call would
/// compile the same once more in the caller's crate.
///
/// # Errors
/// It is none.
pub fn run(text: &[u8]) -> serde_json::Result<RunLine> {
    serde_json::from_slice(text)
}

/// A run with its records.
///
/// # Errors
/// It is none.
pub fn stored_run(text: &[u8]) -> serde_json::Result<StoredRun> {
    serde_json::from_slice(text)
}

/// The same without the records, which are many times larger than all else.
///
/// # Errors
/// It is none.
pub fn outline(text: &[u8]) -> serde_json::Result<StoredRun> {
    #[derive(Deserialize)]
    struct Outline {
        seed: Seed,
        why: String,
        measurement: Measurement,
        #[serde(default)]
        violations: Vec<ViolationAt>,
        replay: String,
    }
    let Outline { seed, why, measurement, violations, replay } = serde_json::from_slice(text)?;
    Ok(StoredRun { seed, why, measurement, violations, replay, records: Records::default() })
}

/// The records alone.
///
/// # Errors
/// They are none.
pub fn records(text: &[u8]) -> serde_json::Result<Records> {
    serde_json::from_slice(text)
}

/// Whether a line is of a version that can be read.
///
/// # Errors
/// It is of a newer one.
pub fn check_version(text: &[u8]) -> Result<(), LineError> {
    let named = text.trim_ascii_start().strip_prefix(b"{\"run\":");
    let digits = named.map(|named| named.split(|byte| !byte.is_ascii_digit()).next().unwrap_or_default());
    let version = digits.and_then(|digits| std::str::from_utf8(digits).ok()?.parse::<u32>().ok());
    match version {
        Some(newer) if newer > LINE_VERSION => Err(LineError::NewerVersion(newer)),
        _ => Ok(()),
    }
}

/// Why stored runs could not be read.
#[derive(Debug)]
pub struct ReadError {
    /// Line of the file, from 1.
    pub line: usize,
    /// What is wrong with it.
    pub why: String,
}

impl fmt::Display for ReadError {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "line {}: {}", self.line, self.why)
    }
}

impl std::error::Error for ReadError {}

/// What stored runs gave.
#[derive(Debug, Default)]
pub struct ReadLines {
    /// The runs in the order of the file.
    pub lines: Vec<RunLine>,
    /// The last line was cut short, as a process that is killed while writing leaves it; it was left out.
    pub torn: bool,
}

/// Reads stored runs. A last line without an end and without sense is what a kill leaves behind: it is reported, not
/// an error.
///
/// # Errors
/// The first line that is no run, or that could not be read.
pub fn read_lines(mut input: impl BufRead) -> Result<ReadLines, ReadError> {
    let mut read = ReadLines::default();
    let mut text = Vec::new();
    for number in 1.. {
        text.clear();
        let size =
            input.read_until(b'\n', &mut text).map_err(|e| ReadError { line: number, why: e.to_string() })?;
        if size == 0 {
            break;
        }
        if text.trim_ascii().is_empty() {
            continue;
        }
        match read_line(&text) {
            Ok(line) => read.lines.push(line),
            Err(_) if text.last() != Some(&b'\n') => read.torn = true,
            Err(error) => return Err(ReadError { line: number, why: error.to_string() }),
        }
    }
    Ok(read)
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::sample;

    #[test]
    fn runs_survive_the_way_out_and_back() {
        let campaign = sample::campaign();
        let mut stored = Vec::new();
        JsonLines.write(&campaign, &mut stored).unwrap();
        let back = read_lines(stored.as_slice()).unwrap();
        let original: Vec<RunLine> = campaign.scenarios.iter().flat_map(|s| s.lines.clone()).collect();
        assert_eq!(back.lines, original);
        assert!(!back.torn);
    }

    #[test]
    fn a_line_torn_by_a_kill_is_left_out_and_told() {
        let campaign = sample::campaign();
        let mut stored = Vec::new();
        JsonLines.write(&campaign, &mut stored).unwrap();
        let lines = stored.iter().filter(|b| **b == b'\n').count();
        stored.truncate(stored.len() - 40);
        let back = read_lines(stored.as_slice()).unwrap();
        assert_eq!((back.lines.len(), back.torn), (lines - 1, true));
    }

    #[test]
    fn nonsense_in_the_middle_is_an_error_with_its_line() {
        let campaign = sample::campaign();
        let mut stored = Vec::new();
        write_line(&campaign.scenarios[0].lines[0], &mut stored).unwrap();
        stored.extend_from_slice(b"{\"scenario\": 7}\n{}\n");
        assert_eq!(read_lines(stored.as_slice()).unwrap_err().line, 2);
    }

    #[test]
    fn runs_of_a_newer_version_are_refused_by_their_number() {
        let mut stored = Vec::new();
        write_line(&RunLine::default(), &mut stored).unwrap();
        let newer = String::from_utf8(stored).unwrap().replacen("{\"run\":1,", "{\"run\":2,\"new\":[],", 1);
        let refused = read_lines(newer.as_bytes()).unwrap_err().to_string();
        assert!(
            refused.contains("line 1: a run of version 2") && refused.contains("use a newer"),
            "{refused}"
        );
    }

    #[test]
    fn seeds_are_strings_and_keep_all_64_bits() {
        let line = RunLine { seed: crate::result::Seed(u64::MAX), ..RunLine::default() };
        let text = serde_json::to_string(&line).unwrap();
        assert!(text.contains("\"seed\":\"18446744073709551615\""), "{text}");
        assert_eq!(serde_json::from_str::<RunLine>(&text).unwrap(), line);
        assert!(serde_json::from_str::<crate::result::Seed>("\"-1\"").is_err());
    }
}
