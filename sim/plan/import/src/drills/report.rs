//! The report of an import, as text and as JSON.

use crate::drills::folder::Changes;
use crate::drills::{COPIES, Draft, Request};
use firedrill_checkers::text::{plural, printable, shell_word};
use firedrill_engine::drills::catalog::Omission;
use firedrill_engine::drills::expect::Objectives;
use firedrill_engine::drills::model::NodeConfig;
use firedrill_engine::scenario::NOT_SIMULATED;
use firedrill_files::input::secrets::Secrets;
use firedrill_files::input::{Account, NotUnderstood};
use firedrill_gallery::DEPLOYMENT;
use serde::{Deserialize, Serialize};
use std::collections::{BTreeMap, BTreeSet};
use std::path::{Path, PathBuf};

/// Begins each warning about input that is not understood, and its entry in `not_simulated`.
const NOT_UNDERSTOOD: &str = "not understood";

/// Begins the note about the entries that keep the scenarios from passing.
const BLOCKING: &str = "no scenario passes while";

/// Shows all ignored keys to the user of a command that runs the drills.
const FOR_RUNS: &str = "new --format json";

/// The text names at most this many ignored options before it only counts the least interesting ones.
const NAMED_MAX: usize = 5;

/// What an import read, assumed and wrote.
#[derive(Debug)]
pub struct Report {
    folder: PathBuf,
    /// The scenarios have no model.
    needs_programs: bool,
    is_minor: fn(&str) -> bool,
    with_given_seeds: Vec<String>,
    content: Content,
}

/// The fields of the JSON report. Scripts rely on their names.
#[derive(Debug, Default, Serialize, Deserialize)]
struct Content {
    read: Vec<String>,
    chart: Option<String>,
    summary: String,
    /// The roles and the client that were chosen for containers.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    choices: Vec<String>,
    #[serde(default)]
    gaps: Vec<String>,
    warnings: Vec<String>,
    assumed: Vec<String>,
    used: Vec<String>,
    ignored: Vec<String>,
    cannot: Vec<String>,
    notes: Vec<String>,
    /// The standard drills of real programs that the deployment does not get.
    omitted: Vec<Omission>,
    not_simulated: Vec<String>,
    not_understood: Vec<NotUnderstood>,
    /// Every key and variable that a reviewed list declares harmless, by the reason.
    without_effect: BTreeMap<String, BTreeSet<String>>,
    nodes: Vec<NodeConfig>,
    rto_ms: Option<u64>,
    rpo_ms: Option<u64>,
    /// The deployment and the scenarios that are in the folder now.
    wrote: Vec<String>,
    /// The copies of the configuration files, for real servers.
    copies: Vec<String>,
    /// The files that an update changed, or `None` after a first import.
    updated: Option<Vec<String>>,
}

/// Turns what may matter among the input that is not understood into warnings, and into entries that keep the scenarios from passing.
/// Returns those warnings.
pub(crate) fn add_not_understood(account: &Account, deployment: &mut Draft) -> Vec<String> {
    let mut warnings = Vec::new();
    for item in account.not_understood.iter().filter(|item| item.may_matter) {
        warnings.push(format!("{NOT_UNDERSTOOD}: {}", describe(item)));
        deployment.not_simulated.push(entry_for(item));
    }
    deployment.not_simulated.dedup();
    deployment.warnings.extend_from_slice(&warnings);
    warnings
}

/// Returns the entry of `not_simulated` for input that is not understood. It does not depend on the working folder.
pub fn entry_for(item: &NotUnderstood) -> String {
    let short = NotUnderstood { file: file_name(Path::new(&item.file)), why: None, ..item.clone() };
    format!("{} ({NOT_UNDERSTOOD})", describe(&short))
}

fn describe(NotUnderstood { file, line, name, why, .. }: &NotUnderstood) -> String {
    let line = if *line > 0 { format!(":{line}") } else { String::new() };
    format!("{file}{line}: {name}{}", why.as_ref().map(|why| format!(": {why}")).unwrap_or_default())
}

fn file_name(path: &Path) -> String {
    path.file_name().unwrap_or(path.as_os_str()).to_string_lossy().into_owned()
}

impl Report {
    /// Collects the report of an import from the draft and the changes to the folder. Input that is not understood but
    /// cannot matter becomes a note. Passwords are not masked yet.
    pub(crate) fn new(
        options: &Request,
        deployment: Draft,
        account: Account,
        objectives: Objectives,
        changes: Changes,
    ) -> Report {
        let harmless = account.not_understood.iter().filter(|item| !item.may_matter);
        let harmless =
            harmless.map(|item| format!("{NOT_UNDERSTOOD}, but without effect: {}", describe(item)));
        let needs_programs = deployment.model.is_none() || options.real;
        let (nodes, chart, closing_notes, is_minor) = match deployment.model {
            Some(model) => (model.nodes, model.chart, model.closing_notes, Some(model.is_minor)),
            None => Default::default(),
        };
        let notes = harmless.chain(deployment.notes).chain(omissions_in_words(&deployment.omitted));
        let blocking = blocking_note(&changes.not_simulated, &account);
        let notes = notes.chain(blocking).chain(closing_notes);
        let mut content = Content {
            read: options.from.iter().map(|path| file_name(path)).chain(options.system.clone()).collect(),
            notes: notes.chain(changes.notes.iter().cloned()).collect(),
            nodes,
            chart,
            summary: deployment.summary,
            choices: deployment.choices,
            omitted: deployment.omitted,
            gaps: deployment.gaps,
            warnings: deployment.warnings,
            assumed: deployment.assumed,
            used: deployment.used,
            ignored: deployment.ignored,
            cannot: deployment.cannot,
            not_understood: account.not_understood,
            without_effect: account
                .without_effect
                .into_iter()
                .map(|(reason, names)| (reason.to_owned(), names.into_keys().collect()))
                .collect(),
            rto_ms: objectives.rto_ms,
            rpo_ms: objectives.rpo_ms,
            updated: options.update.then(|| changes.changed()),
            not_simulated: changes.not_simulated,
            wrote: changes.names,
            copies: changes.copies,
        };
        for (reason, name) in deployment.without_effect {
            content.without_effect.entry(reason).or_default().insert(name);
        }
        let with_given_seeds = deployment.with_given_seeds;
        Report {
            folder: options.out.clone(),
            needs_programs,
            is_minor: is_minor.unwrap_or(|_| false),
            with_given_seeds,
            content,
        }
    }

    /// Returns the report with the secrets removed from every text. It goes through JSON, so a new field cannot be forgotten.
    pub(crate) fn without_secrets(self, secrets: &Secrets) -> Report {
        let mut document = self.to_json();
        secrets.hide_in_report(&mut document);
        // These lines have their passwords replaced already, and a short password that equals a port must not garble them.
        document["nodes"] = serde_json::json!(self.content.nodes);
        secrets.hide_in_file(&mut document["nodes"]);
        Report { content: serde_json::from_value(document).expect("only texts have changed"), ..self }
    }

    /// Returns the reason why the deployment does not get a standard drill.
    pub fn reason_to_omit(&self, drill: &str) -> Option<&str> {
        self.content.omitted.iter().find(|omission| omission.drill == drill).map(|omission| &*omission.reason)
    }

    /// Returns the names of the drills' files whose seeds a hint or a server profile has set.
    pub fn files_with_given_seeds(&self) -> &[String] {
        &self.with_given_seeds
    }

    /// Returns the report as one JSON document.
    pub fn to_json(&self) -> serde_json::Value {
        serde_json::json!(self.content)
    }

    /// Returns the report as lines of text for a terminal.
    pub fn to_text(&self) -> String {
        self.content.findings("--format json", self.is_minor) + &self.outcome()
    }

    /// Returns the lines with the written files and the next step.
    pub fn outcome(&self) -> String {
        self.content.outcome(&self.folder, if self.needs_programs { " --real" } else { "" })
    }

    /// Returns the same text without the written files and the next step, for a command that goes on to run the drills.
    pub fn findings(&self) -> String {
        self.content.findings(FOR_RUNS, self.is_minor)
    }

    /// Returns the labelled findings that every run shows: what was read, the gaps, the warnings, and the parts that are not simulated.
    pub fn essentials(&self) -> Vec<(&'static str, String)> {
        self.content.lines(FOR_RUNS, self.is_minor).into_iter().filter(is_essential).collect()
    }

    /// Returns the other labelled findings, such as the roles, the assumptions and the drills that do not apply.
    pub fn details(&self) -> Vec<(&'static str, String)> {
        self.content.lines(FOR_RUNS, self.is_minor).into_iter().filter(|line| !is_essential(line)).collect()
    }
}

fn is_essential((label, text): &(&str, String)) -> bool {
    ["read", "gap", "warning", "cannot"].contains(label) || text.starts_with(BLOCKING)
}

fn labelled(word: &str, text: &str) -> String {
    format!("{word:<8} {}\n", printable(text))
}

impl Content {
    fn findings(&self, as_json: &str, is_minor: fn(&str) -> bool) -> String {
        self.lines(as_json, is_minor).iter().map(|(word, text)| labelled(word, text)).collect()
    }

    /// Returns the lines that say what was read, chosen, assumed and ignored. `as_json` is the option that shows all
    /// ignored keys.
    fn lines(&self, as_json: &str, is_minor: fn(&str) -> bool) -> Vec<(&'static str, String)> {
        let mut out = Vec::new();
        let mut line = |word: &'static str, text: &str| out.push((word, text.to_owned()));
        self.chart.iter().for_each(|chart| line("chart", chart));
        line("read", &format!("{}: {}", self.read.join(", "), self.summary));
        self.choices.iter().for_each(|text| line("chose", text));
        self.gaps.iter().for_each(|text| line("gap", text));
        self.warnings.iter().for_each(|text| line("warning", text));
        self.assumed.iter().for_each(|text| line("assumed", text));
        if !self.used.is_empty() {
            line("used", &self.used.join("; "));
        }
        let ignored = self.ignored_in_short(as_json, is_minor);
        if !ignored.is_empty() {
            line("ignored", &format!("{}: without effect on failovers", ignored.join(", ")));
        }
        self.cannot.iter().for_each(|text| line("cannot", text));
        self.notes.iter().for_each(|text| line("note", text));
        out
    }

    /// Returns the lines that say which files were written, and which command runs them. `flags` is appended to that
    /// command.
    fn outcome(&self, folder: &Path, flags: &str) -> String {
        let folder = folder.display();
        let scenarios = plural(self.wrote.len() as u64 - 1, "scenario");
        let copies = if self.copies.is_empty() {
            String::new()
        } else {
            format!("; {folder}/{COPIES} has the files for real servers")
        };
        let wrote = match self.updated.as_deref() {
            None => format!("{folder}/{DEPLOYMENT} and {scenarios}{copies}"),
            Some([]) => format!("nothing: {folder} is up to date"),
            Some(names) => format!("{} in {folder}", names.join(", ")),
        };
        labelled("wrote", &wrote)
            + &labelled("next", &format!("firedrill run {}{flags}", shell_word(&folder.to_string())))
    }

    /// Names the ignored options that a reader might expect to matter, and counts the others.
    fn ignored_in_short(&self, as_json: &str, is_minor: fn(&str) -> bool) -> Vec<String> {
        // Some lines of HAProxy are used in part.
        let is_used = |name: &str| {
            name.strip_prefix("haproxy: ")
                .is_some_and(|name| self.used.iter().any(|used| used.starts_with(name)))
        };
        let ignored: BTreeSet<&String> = self.ignored.iter().filter(|name| !is_used(name)).collect();
        let is_counted = |name: &&String| ignored.len() > NAMED_MAX && is_minor(name);
        let (counted, named): (Vec<&String>, Vec<&String>) = ignored.iter().copied().partition(is_counted);
        let others = (!counted.is_empty()).then(|| plural(counted.len() as u64, "other option"));
        let keys = self.without_effect.values().map(BTreeSet::len).sum::<usize>() as u64;
        let keys = (keys > 0).then(|| format!("{} that `{as_json}` lists with reasons", plural(keys, "key")));
        named.into_iter().cloned().chain(others).chain(keys).collect()
    }
}

/// Returns one note for all drills that are omitted for the same reason.
fn omissions_in_words(omitted: &[Omission]) -> Vec<String> {
    let mut said = BTreeSet::new();
    let note = |first: &Omission| {
        let same = omitted.iter().filter(|other| other.reason == first.reason);
        let mut names: Vec<&str> = same.map(|omission| &*omission.drill).collect();
        let last = names.pop().unwrap_or_default();
        let or = if names.is_empty() { "" } else { " or " };
        format!("no {}{or}{last} drill: {}", names.join(", "), first.reason)
    };
    omitted.iter().filter(|omission| said.insert(&omission.reason)).map(note).collect()
}

/// Explains why no scenario will pass, if the deployment has something that is not simulated.
fn blocking_note(not_simulated: &[String], account: &Account) -> Option<String> {
    let not_understood: BTreeSet<String> = account.not_understood.iter().map(entry_for).collect();
    let (unread, known): (Vec<&String>, Vec<&String>) =
        not_simulated.iter().partition(|entry| not_understood.contains(*entry));
    let unread = (!unread.is_empty()).then(|| {
        format!("what is {NOT_UNDERSTOOD} above. Review each entry, and delete it if it is harmless")
    });
    let all: Vec<String> = known.into_iter().cloned().chain(unread).collect();
    (!all.is_empty())
        .then(|| format!("{BLOCKING} `{NOT_SIMULATED}` in {DEPLOYMENT} lists: {}", all.join("; ")))
}
