//! Compares the result of a command with the expectations of its step.

use crate::case::Step;
use crate::{files, process};
use anyhow::{Context, Result, ensure};
use std::collections::BTreeMap;
use std::io::{Seek, Write};
use std::path::Path;
use std::process::Command;

/// Prints a line for each drill of a summary, with the expectations that are not met.
const VERDICTS: &str = r#".scenarios | sort_by(.name)[] | [.expectations[] | select(.verdict != "ok") | .expect] as $unmet
    | "\(.name) \(.verdict)" + if $unmet == [] then "" else ": " + ($unmet | join("; ")) end"#;

/// Prints a line for each run, in an order that does not depend on the threads.
const DIGESTS: &str =
    r#"[., inputs] | map("\(.scenario) \(.seed) \(.trace_hash // error("a run has no digest"))") | sort[]"#;

/// Other exit codes mean an error or an inconclusive run, which a renewal must not store.
const CODES_OF_VERDICTS: [i32; 4] = [0, 1, 3, 4];

pub struct Output {
    pub exit: i32,
    pub stdout: String,
    pub stderr: String,
}

pub struct Check<'a> {
    pub step: &'a Step,
    pub output: Output,
    pub work: &'a Path,
    /// The case's folder in the repository.
    pub stored: &'a Path,
    pub renew: bool,
}

impl Check<'_> {
    pub fn all(&self) -> Result<()> {
        let step = self.step;
        let Output { exit, stdout, stderr } = &self.output;
        match step.exit {
            Some(expected) => ensure!(*exit == expected, "the exit code is {exit} instead of {expected}"),
            None => ensure!(CODES_OF_VERDICTS.contains(exit), "the exit code {exit} is not a verdict"),
        }
        check_text(&format!("{stdout}\n{stderr}"), &step.says, &step.never_says).context("the output")?;
        check_json(stdout, &step.json).context("the output")?;
        for (path, texts) in &step.contains {
            check_text(&files::read_all(&self.work.join(path))?, texts, &[])
                .context(path.display().to_string())?;
        }
        for (path, texts) in &step.lacks {
            check_text(&files::read_all(&self.work.join(path))?, &[], texts)
                .context(path.display().to_string())?;
        }
        step.out().map_or(Ok(()), |out| self.results(&self.work.join(out)))
    }

    fn results(&self, out: &Path) -> Result<()> {
        let step = self.step;
        let summary = || files::read(&out.join("summary.json"));
        if let Some(expected) = &step.verdicts {
            let found: BTreeMap<String, String> =
                serde_json::from_str(&jq(".scenarios | map({(.name): .verdict}) | add", &summary()?)?)?;
            ensure!(found == *expected, "the verdicts are {found:?} instead of {expected:?}");
        }
        if let Some(cause) = &step.cause {
            let found: Vec<String> =
                serde_json::from_str(&jq("[.scenarios[].cause.clues[]?.kind]", &summary()?)?)?;
            ensure!(found.contains(cause), "the causes are {found:?}, without {cause}");
        }
        for (file, conditions) in [("summary.json", &step.summary), ("runs.jsonl", &step.runs)] {
            if !conditions.is_empty() {
                check_json(&files::read(&out.join(file))?, conditions).context(file)?;
            }
        }
        if let Some(other) = &step.same_runs_as {
            check_equal(&digests(&self.work.join(other))?, &digests(out)?).context("the runs differ")?;
        }
        if let Some(file) = &step.stored_verdicts {
            self.check_stored(file, &format!("{}exit {}\n", jq(VERDICTS, &summary()?)?, self.output.exit))?;
        }
        if let Some(file) = &step.stored_digests {
            self.check_stored(file, &digests(out)?)?;
        }
        Ok(())
    }

    fn check_stored(&self, file: &Path, found: &str) -> Result<()> {
        let path = self.stored.join(file);
        if self.renew {
            return Ok(std::fs::write(path, found)?);
        }
        let result = files::read(&path).and_then(|expected| check_equal(&expected, found));
        result.with_context(|| format!("the result differs from {}, which --renew rewrites", file.display()))
    }
}

/// Treats all white space as one blank, because the program wraps its lines.
fn check_text(text: &str, required: &[String], forbidden: &[String]) -> Result<()> {
    let unwrapped = |text: &str| Vec::from_iter(text.split_whitespace()).join(" ");
    let text = unwrapped(text);
    for part in required {
        ensure!(text.contains(&unwrapped(part)), "this text is missing: {part}");
    }
    for part in forbidden {
        ensure!(!text.contains(&unwrapped(part)), "this text must not appear: {part}");
    }
    Ok(())
}

/// There must be a value, and each value must give exactly one `true`. So a condition that selects nothing fails.
fn check_json(values: &str, conditions: &[String]) -> Result<()> {
    for condition in conditions {
        let answers = jq(&format!("[{condition}] == [true]"), values)?;
        let is_met = !answers.is_empty() && answers.lines().all(|answer| answer == "true");
        ensure!(is_met, "this condition is not met: {condition}");
    }
    Ok(())
}

fn check_equal(expected: &str, found: &str) -> Result<()> {
    let only = |word: &str, own: &str, other: &str| {
        let lines = own.lines().filter(|line| !other.lines().any(|other| other == *line));
        String::from_iter(lines.flat_map(|line| ["\n", word, line]))
    };
    ensure!(
        expected == found,
        "{}{}",
        only("expected ", expected, found),
        only("found    ", found, expected)
    );
    Ok(())
}

fn digests(out: &Path) -> Result<String> {
    let digests = jq(DIGESTS, &files::read(&out.join("runs.jsonl"))?)?;
    ensure!(!digests.is_empty(), "{} has no runs", out.display());
    Ok(digests)
}

fn jq(filter: &str, values: &str) -> Result<String> {
    let mut input = tempfile::tempfile()?;
    input.write_all(values.as_bytes())?;
    input.rewind()?;
    // When jq reads the values itself, only an error in the last one changes its exit code.
    let filter = format!("inputs | ({filter})");
    process::output(Command::new("jq").args(["--null-input", "--raw-output", &filter]).stdin(input))
}
