//! The report of an import, as text and as JSON.

use crate::deployment::Deployment;
use crate::redis::options::is_bookkeeping;
use crate::{Options, scenarios};
use firedrill_engine::gallery::DEPLOYMENT;
use firedrill_engine::scenario::NOT_SIMULATED;
use firedrill_reports::text::{plural, printable, shell_word};
use serde_json::json;
use std::collections::BTreeSet;
use std::path::PathBuf;

/// Of more options than this the least interesting ones are only counted.
const NAMED_MAX: usize = 5;

fn names(args: &Options) -> Vec<String> {
    let name = |path: &PathBuf| path.file_name().unwrap_or(path.as_os_str()).to_string_lossy().into_owned();
    args.from.iter().map(name).collect()
}

pub(crate) fn text(args: &Options, deployment: &Deployment, wrote: &[String]) -> String {
    let mut out = String::new();
    let mut line = |word: &str, text: &str| out.push_str(&format!("{word:<8} {}\n", printable(text)));
    if !deployment.chart.is_empty() {
        line("chart", &deployment.chart);
    }
    line("read", &format!("{}: {}", names(args).join(", "), deployment.summary));
    deployment.warnings.iter().for_each(|text| line("warning", text));
    deployment.assumed.iter().for_each(|text| line("assumed", text));
    if !deployment.used.is_empty() {
        line("used", &deployment.used.join("; "));
    }
    // Of some lines a part is used.
    let is_used = |name: &str| {
        let begins =
            |used: &String| name.strip_prefix("haproxy: ").is_some_and(|name| used.starts_with(name));
        deployment.used.iter().any(begins)
    };
    let ignored: BTreeSet<String> =
        deployment.ignored.iter().filter(|name| !is_used(name)).cloned().collect();
    if !ignored.is_empty() {
        line("ignored", &format!("{}: without effect on failovers", listed(ignored)));
    }
    deployment.cannot.iter().for_each(|text| line("cannot", text));
    notes(deployment).iter().for_each(|text| line("note", text));
    let folder = args.out.display();
    line("wrote", &format!("{folder}/{DEPLOYMENT} and {} scenarios", wrote.len() - 1));
    line("next", &format!("firedrill run {}", shell_word(&folder.to_string())));
    out
}

fn notes(deployment: &Deployment) -> Vec<String> {
    let unseen = deployment.not_simulated.join("; ");
    let unseen = (!unseen.is_empty())
        .then(|| format!("no scenario passes while `{NOT_SIMULATED}` in {DEPLOYMENT} lists: {unseen}"));
    scenarios::note(deployment).into_iter().chain(unseen).collect()
}

/// These options, as far as their names say more than their number.
fn listed(ignored: BTreeSet<String>) -> String {
    let is_counted = |name: &String| ignored.len() > NAMED_MAX && is_bookkeeping(name);
    let (counted, named): (Vec<&String>, Vec<&String>) = ignored.iter().partition(|name| is_counted(name));
    let mut all: Vec<String> = named.into_iter().cloned().collect();
    if !counted.is_empty() {
        all.push(plural(counted.len() as u64, "other option"));
    }
    all.join(", ")
}

pub(crate) fn document(args: &Options, deployment: &Deployment, wrote: &[String]) -> serde_json::Value {
    json!({
        "read": names(args),
        "chart": Some(&deployment.chart).filter(|chart| !chart.is_empty()),
        "summary": deployment.summary,
        "warnings": deployment.warnings,
        "assumed": deployment.assumed,
        "used": deployment.used,
        "ignored": deployment.ignored,
        "cannot": deployment.cannot,
        "notes": notes(deployment),
        "not_simulated": deployment.not_simulated,
        "wrote": wrote,
    })
}
