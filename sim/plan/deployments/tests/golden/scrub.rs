//! Removes from an answer what a recording must not hold: other people's programs and texts, facts about the host, and counters
//! that would make every round differ from the one before.

use crate::answers::{ClientAnswer, Process};
use firedrill_clients::Reply;
use regex_lite::Regex;
use std::sync::LazyLock;

/// The other sections of Redis' `INFO` describe the build, the machine and the load.
const INFO_SECTIONS: [&str; 3] = ["Persistence", "Replication", "Cluster"];

/// In a sentinel's reply, the values of these fields change all the time.
const SENTINEL_COUNTERS: [&str; 8] = [
    "info-refresh",
    "last-ok-ping-reply",
    "last-ping-reply",
    "last-ping-sent",
    "link-pending-commands",
    "master-link-down-time",
    "role-reported-time",
    "slave-repl-offset",
];

/// Each match of a pattern is replaced by the text beside it.
static REPLACEMENTS: LazyLock<[(Regex, &str); 5]> = LazyLock::new(|| {
    [
        ("x86_64|amd64|aarch64|arm64", "ARCHITECTURE"),
        // These headers are of HTTP.
        (r"(?m)^(?:Date|Server): .*\n", ""),
        // These lines of `INFO` show the progress of a snapshot or of a full copy.
        (r"(?m)^(?:rdb|current|master_sync|aof_last|aof_current|aof_rewrite)\w*:.*\n", ""),
        // These counters are of `INFO` and `CLUSTER INFO`.
        (r"((?:offset|histlen|_ago|lag|_seconds|_sent|_received|calls|usec|per_call)[:=])[-0-9.]+", "${1}0"),
        // `CLUSTER NODES` has times in milliseconds since 1970.
        (r" [0-9]{13}\b", " 0"),
    ]
    .map(|(pattern, replacement)| (Regex::new(pattern).expect("it is valid"), replacement))
});

fn text(text: &str) -> String {
    REPLACEMENTS
        .iter()
        .fold(text.to_owned(), |text, (pattern, new)| pattern.replace_all(&text, *new).into_owned())
}

/// Scrubs the output of a command, or a reply in HTTP or in the protocol of Redis.
pub fn reply(reply: &str) -> String {
    if !reply.starts_with(['+', '*', '$']) {
        return text(reply);
    }
    let mut scrubbed = String::new();
    let mut rest = reply;
    let mut previous = "";
    while let Some((line, after)) = rest.split_once("\r\n") {
        let Some(length) = line.strip_prefix('$').and_then(|length| length.parse().ok()) else {
            scrubbed += &format!("{line}\r\n");
            rest = after;
            continue;
        };
        let (value, after) = after.split_at(length);
        let new =
            if SENTINEL_COUNTERS.contains(&previous) { "0".to_owned() } else { text(&info_sections(value)) };
        scrubbed += &format!("${}\r\n{new}\r\n", new.len());
        previous = value;
        rest = after.strip_prefix("\r\n").unwrap_or(after);
    }
    scrubbed + rest
}

fn info_sections(value: &str) -> String {
    if !value.starts_with("# ") {
        return value.to_owned();
    }
    let is_kept = |section: &&str| INFO_SECTIONS.iter().any(|name| section[2..].starts_with(name));
    value.split_inclusive("\r\n\r\n").filter(is_kept).collect()
}

/// Keeps the settings of a configuration file. Its comments are often a server's manual, and a program is never stored.
pub fn file(bytes: &[u8]) -> String {
    match str::from_utf8(bytes) {
        Ok(content) if !content.starts_with("#!") => {
            let lines = content.lines().map(|line| line.split("\t#").next().unwrap_or_default().trim_end());
            let settings = lines.filter(|line| !line.is_empty() && !line.trim_start().starts_with('#'));
            settings.map(|line| format!("{line}\n")).collect()
        }
        _ => "(a program)".to_owned(),
    }
}

/// Keeps the servers whole. Of a process that does not listen, it keeps only the words before the first option, and nothing if
/// the same program is listed already, as with the workers of PostgreSQL.
pub fn processes(all: Vec<Process>) -> Vec<Process> {
    let mut kept = Vec::<Process>::new();
    for mut process in all {
        if process.listens.is_empty() {
            if kept.iter().any(|earlier| earlier.program == process.program) {
                continue;
            }
            process.arguments =
                process.arguments.into_iter().take_while(|word| !word.starts_with('-')).collect();
            process.environment.clear();
            process.working_directory.clear();
        }
        kept.push(process);
    }
    kept
}

pub fn paths(all: Vec<String>) -> Vec<String> {
    all.iter().map(|path| text(path)).collect()
}

pub fn client_answer(answer: ClientAnswer) -> ClientAnswer {
    match answer {
        ClientAnswer::Reply(Reply::List(rows)) => {
            ClientAnswer::Reply(Reply::List(rows.iter().map(|row| text(row)).collect()))
        }
        other => other,
    }
}
