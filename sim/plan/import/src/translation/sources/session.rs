//! Cleans up output that was saved from a terminal. It removes colours, headers and the messages of tools,
//! and splits a pasted session at its commands.

use crate::Error;
use firedrill_files::input::{Ledger, Place};

const NOISE: &str = "a tool printed it around the actual output";

/// The beginnings of lines that `redis-cli`, `kubectl`, Helm and Compose print beside their output.
const REMARKS: [&str; 12] = [
    "Warning: Using a password",
    "Defaulted container",
    "Defaulting container",
    "Unable to use a TTY",
    "WARNING: Kubernetes configuration",
    "WARN[0",
    "time=\"20",
    "coalesce.go:",
    "Pulled: ",
    "Digest: sha256:",
    "USER-SUPPLIED VALUES:",
    "COMPUTED VALUES:",
];

/// Replaces remarks and headers with empty lines, so that the other lines keep their numbers.
pub(crate) fn without_noise(ledger: &Ledger, text: &str, file: &Place) -> Result<String, Error> {
    let text = without_colours(text);
    let lines: Vec<&str> = text.split('\n').collect();
    // `helm get all` and `helm install --dry-run` print the manifests between two headers.
    let manifest = lines.iter().position(|line| *line == "MANIFEST:").filter(|_| text.contains("\nSTATUS: "));
    let notes = manifest.and_then(|_| lines.iter().rposition(|line| *line == "NOTES:"));
    let is_tool = |word: &str| ["helm", "kubectl", "docker", "docker-compose", "cat"].contains(&word);
    let mut kept = Vec::new();
    for (at, line) in lines.iter().enumerate() {
        let is_outside = manifest.is_some_and(|first| at <= first) || notes.is_some_and(|first| at >= first);
        let is_command = at == 0
            && line
                .split_once("$ ")
                .is_some_and(|(_, command)| command.split(' ').next().is_some_and(is_tool));
        let is_remark = is_command && !line.contains("-cli")
            || line.starts_with("```")
            || REMARKS.iter().any(|start| line.starts_with(start));
        if is_remark || manifest == Some(at) {
            ledger.secrets().learn_text(line);
            ledger.add(file.at(at + 1), "headers and remarks")?.ignore(NOISE);
        }
        kept.push(if is_remark || is_outside { "" } else { line });
    }
    Ok(kept.join("\n"))
}

fn without_colours(text: &str) -> String {
    let mut pieces = text.split("\x1b[");
    let first = pieces.next().unwrap_or_default();
    let rest = pieces.map(|piece| {
        piece
            .trim_start_matches(|c: char| c.is_ascii_digit() || ";?".contains(c))
            .get(1..)
            .unwrap_or_default()
    });
    [first].into_iter().chain(rest).collect()
}

/// Splits a pasted session at its commands. Returns each output with the number of lines before it.
pub(crate) fn outputs(text: &str) -> Vec<(usize, String)> {
    let mut outputs = vec![(0, String::new())];
    for (at, line) in text.lines().enumerate() {
        match outputs.last_mut() {
            Some((_, output)) if !is_command(line) => *output += &format!("{line}\n"),
            _ => outputs.push((at + 1, String::new())),
        }
    }
    outputs
        .retain(|(_, output)| !["", "OK", "(empty array)", "(empty list or set)"].contains(&output.trim()));
    outputs
}

/// Whether a line is a command behind the prompt of a shell or of `redis-cli`.
fn is_command(line: &str) -> bool {
    let first = line.split_whitespace().next().unwrap_or_default();
    let is_prompt = first.ends_with('>') && (first.contains(':') || first == "redis>");
    let is_comment = line.starts_with('#') && !line.starts_with("# redis-cli ");
    is_prompt
        || !is_comment
            && line.split_whitespace().any(|word| word.ends_with("redis-cli") || word.ends_with("valkey-cli"))
}
