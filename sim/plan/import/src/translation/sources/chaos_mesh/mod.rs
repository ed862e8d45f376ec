//! Experiments, schedules and workflows of Chaos Mesh 2.8. Each object becomes one scenario.
//!
//! `steps` finds out what runs when, `selector` which nodes it hits, and `faults` what it does to them. `running` selects
//! among real pods.

mod faults;
mod running;
mod selector;
mod steps;
mod units;

use super::memgraph::Servers;
use crate::Error;
use crate::translation::deployment::Deployment;
use crate::translation::redis::line::Line;
use crate::translation::redis::release::Release;
use faults::Translator;
use firedrill_checkers::text::plural;
use firedrill_files::input::Ledger;
use firedrill_files::input::yaml::{Cursor, Node};

const RULES: [&str; 1] = [include_str!("../../../../rules/chaos-mesh.txt")];

/// Whether a document is an object of Chaos Mesh.
pub(crate) fn is_one(document: Cursor<'_>) -> bool {
    document.get("apiVersion").peek().is_some_and(|version| version.starts_with("chaos-mesh.org/"))
}

/// Returns the objects of these documents, which may be lists. Other objects in a list stay unmarked.
fn objects(documents: &[Node]) -> Vec<Cursor<'_>> {
    let mut all = Vec::new();
    for document in documents.iter().map(Node::cursor) {
        match document.get("items") {
            items if items.is_list() => all.extend(items.items().filter(|item| is_one(*item))),
            _ => all.push(document),
        }
    }
    all
}

/// Returns a deployment with the servers' defaults, for experiments that come without one.
pub(super) fn assumed_deployment(documents: &[Node], release: Release) -> Result<Deployment, Error> {
    let objects = objects(documents);
    let exported =
        objects.iter().find_map(|object| object.at("metadata/annotations").get("firedrill/system").peek());
    let specs: String =
        objects.iter().map(|object| object.get("spec").peek_json().to_string().to_lowercase()).collect();
    let is_cluster = ["redis-cluster", "valkey-cluster"].iter().any(|name| specs.contains(name));
    let guessed = match () {
        () if release.memgraph.is_some() || specs.contains("memgraph") => "memgraph",
        () if is_cluster => "cluster",
        () => "sentinel",
    };
    let of_line = |line: &str| Deployment::of(vec![Line::of(line)], release, None);
    let mut found = match exported.unwrap_or(guessed) {
        "memgraph" => Servers::usual().deployment(release)?,
        "cluster" => of_line("cluster-enabled yes")?,
        "sentinel" => of_line("sentinel monitor mymaster 192.0.2.1 6379 2")?,
        other => {
            let what = format!("this workflow is for the system `{other}`, which `new` does not write");
            return Err(objects[0].place().error(&what, "run the scenario from which it was exported"));
        }
    };
    found.is_assumed = true;
    found.used.clear();
    found.warnings = vec![
        "no file describes the servers, so they have their defaults: give the deployment's files together with the experiments".to_owned(),
    ];
    Ok(found)
}

/// Adds a scenario for each object.
///
/// # Errors
/// An object is invalid, or has a fault without a counterpart.
pub(super) fn add_experiments(
    ledger: &Ledger,
    documents: &[Node],
    deployment: &mut Deployment,
) -> Result<(), Error> {
    for object in objects(documents) {
        if deployment.running.is_some() && running::is_left_out(object) {
            object.ignore("a Firedrill setting or a Helm hook excludes it");
            continue;
        }
        let kind = object.get("kind").peek().unwrap_or_default();
        let given =
            ["metadata/name", "metadata/generateName"].into_iter().find_map(|path| object.at(path).peek());
        let name = scenario_name(given.unwrap_or(kind), deployment);
        let mut translator = Translator::new(&name, object, deployment);
        let steps = steps::of(ledger, object, translator.endless_ms())?;
        steps.iter().try_for_each(|step| translator.add(step))?;
        let (mut experiment, assumed) = translator.finish();
        if experiment.faults.is_empty() {
            return Err(object.place().error("this object injects no fault", "leave it out"));
        }
        experiment.story = format!("The {kind} {} of Chaos Mesh.", given.unwrap_or("without a name"));
        deployment.assumed.extend(assumed);
        deployment.warnings.extend(
            experiment
                .not_simulated
                .iter()
                .map(|what| format!("{name} cannot pass, because this is not simulated: {what}")),
        );
        deployment.experiments.push(experiment);
        object.apply_rules(&RULES);
    }
    documents
        .iter()
        .map(Node::cursor)
        .filter(|document| document.get("items").is_list())
        .for_each(|list| list.apply_rules(&RULES));
    if !deployment.experiments.is_empty() {
        deployment.summary +=
            &format!("; {} of Chaos Mesh", plural(deployment.experiments.len() as u64, "experiment"));
    }
    Ok(())
}

/// Returns a name that is safe for a file, and that no other scenario has.
fn scenario_name(given: &str, deployment: &Deployment) -> String {
    let given = given.strip_prefix("firedrill-").unwrap_or(given);
    let words = given.split(|c: char| !c.is_ascii_alphanumeric()).filter(|word| !word.is_empty());
    let mut name = ["chaos"].into_iter().chain(words).collect::<Vec<_>>().join("-").to_lowercase();
    name.truncate(100);
    let is_free = |name: &String| deployment.experiments.iter().all(|other| other.name != *name);
    [name.clone()]
        .into_iter()
        .chain((2..).map(|number| format!("{name}-{number}")))
        .find(is_free)
        .unwrap_or(name)
}
