//! Compares the values of projects with those of `docker-compose config`. The case `compose/values` installs Compose and runs this test.
//!
//! Compose prints a project with its variables, files and short forms resolved. That output must give the same services as the
//! original files do. Commands and variables are also compared with the output itself, so that no fault of ours can cancel out.

use firedrill_containers::compose::{Place, Project, Request, Service, Source, load};
use serde_json::{Value, json};
use std::collections::BTreeMap;
use std::path::{Path, PathBuf};
use std::process::Command;

const AGREE: &str = "have the same values";
const DIFFER: &str = "have different values";
const BOTH_REFUSE: &str = "are refused by both";
const WE_REFUSE: &str = "are refused only by Firedrill";
const COMPOSE_REFUSES: &str = "are refused only by Compose";

/// Returns the output of Compose, or its error. The engine's socket does not exist, because `config` needs none.
fn resolved(file: &Path, home: &Path) -> Result<String, String> {
    let program =
        std::env::var_os("FIREDRILL_COMPOSE").expect("the case compose/values sets FIREDRILL_COMPOSE");
    let mut command = Command::new(program);
    let folder = file.parent().expect("the path is absolute");
    command.current_dir(folder).env_clear().env("HOME", home).env("PWD", folder);
    command.env("DOCKER_HOST", format!("unix://{}/absent.sock", home.display())).arg("-f").arg(file);
    // Compose looks for an override file only if no file is named.
    if file.file_stem().is_some_and(|stem| stem == "compose" || stem == "docker-compose") {
        let overrides = ["override.yml", "override.yaml"].map(|ending| file.with_extension(ending));
        overrides.iter().filter(|path| path.is_file()).for_each(|path| _ = command.arg("-f").arg(path));
    }
    let output = command.args(["config", "--format", "json"]).output().expect("Compose starts");
    match output.status.success() {
        true => Ok(String::from_utf8_lossy(&output.stdout).into_owned()),
        false => Err(String::from_utf8_lossy(&output.stderr).lines().last().unwrap_or_default().to_owned()),
    }
}

/// Lists the values of a project, without the places in its files and without orders that have no meaning.
fn values(mut project: Project) -> Vec<String> {
    let prefix = format!("{}_", project.name);
    for service in &mut project.services {
        (service.place, service.places, service.hints) = Default::default();
        service.depends_on.sort_by(|a, b| a.service.cmp(&b.service));
        service.extra_hosts.sort();
        for mount in &mut service.mounts {
            mount.place = Place::default();
            if let Source::Volume { name, .. } = &mut mount.source {
                *name = name.trim_start_matches(&prefix).to_owned();
            }
        }
    }
    project.networks.values_mut().for_each(|network| network.place = Place::default());
    format!("{:#?}", (project.name, project.services, project.networks)).lines().map(str::to_owned).collect()
}

fn direct_difference(service: &Service, theirs: &Value) -> Option<String> {
    let unset = service.unset_environment.iter().map(|name| (name.clone(), Value::Null));
    let set = service.environment.iter().map(|(name, value)| (name.clone(), json!(value)));
    let ours = json!([service.entrypoint, service.command, set.chain(unset).collect::<Value>()]);
    let environment = theirs.get("environment").cloned().unwrap_or(json!({}));
    let theirs = json!([theirs["entrypoint"], theirs["command"], environment]);
    (ours != theirs).then(|| format!("{}: we have {ours}, and Compose has {theirs}", service.name))
}

/// Compose prints an optional dependency even if a profile has removed its service, and then refuses its own output.
fn without_absent_dependencies(output: &str) -> String {
    let mut project: Value = serde_json::from_str(output).expect("Compose prints JSON");
    let all = project["services"].clone();
    let services = project["services"].as_object_mut().into_iter().flat_map(|all| all.values_mut());
    for dependencies in services.filter_map(|service| service.get_mut("depends_on")?.as_object_mut()) {
        dependencies.retain(|name, _| all.get(name).is_some());
    }
    format!("{project:#}")
}

/// Returns the outcome for one file, with an explanation.
fn compare(file: &Path, home: &Path) -> (&'static str, String) {
    let mut request = Request { files: vec![file.to_owned()], ..Request::default() };
    request.variables.insert("HOME".to_owned(), home.display().to_string());
    let (ours, output) = match (load(&request), resolved(file, home)) {
        (Ok(ours), Ok(output)) => (ours, output),
        (Err(_), Err(_)) => return (BOTH_REFUSE, String::new()),
        (Err(error), Ok(_)) => return (WE_REFUSE, error.to_string()),
        (Ok(_), Err(error)) => return (COMPOSE_REFUSES, error),
    };
    let printed: Value = serde_json::from_str(&output.replace("$$", "$")).expect("Compose prints JSON");
    if let Some(why) =
        ours.services.iter().find_map(|it| direct_difference(it, &printed["services"][&it.name]))
    {
        return (DIFFER, why);
    }
    request.files = vec![home.join("resolved.json")];
    // The output still refers to the variables of secrets and configs.
    request.env_files.extend(Some(file.with_file_name(".env")).filter(|path| path.is_file()));
    request.profiles = vec!["*".to_owned()];
    std::fs::write(&request.files[0], without_absent_dependencies(&output)).expect("there is room");
    let (ours, theirs) = match load(&request) {
        Ok(theirs) => (values(ours), values(theirs)),
        Err(error) => return (DIFFER, format!("the output of Compose is refused: {error}")),
    };
    let around = |lines: &[String], at: usize| {
        lines.iter().skip(at.saturating_sub(3)).take(7).map(|line| line.trim()).collect::<String>()
    };
    match ours.iter().zip(&theirs).position(|(a, b)| a != b) {
        Some(at) => {
            (DIFFER, format!("we have {} and Compose has {}", around(&ours, at), around(&theirs, at)))
        }
        None => (AGREE, String::new()),
    }
}

#[test]
#[ignore = "needs Compose"]
fn projects_have_the_values_that_compose_gives_them() {
    let list = std::env::var("FIREDRILL_COMPOSE_FILES").expect("the case compose/values lists the files");
    let home = tempfile::tempdir().expect("there is room");
    let mut counts = BTreeMap::<&str, usize>::new();
    for file in list.lines().map(PathBuf::from) {
        let (outcome, why) = compare(&file, home.path());
        *counts.entry(outcome).or_default() += 1;
        if outcome != AGREE {
            println!("{} (files that {outcome})\n  {why}", file.display());
        }
    }
    counts.iter().for_each(|(outcome, count)| println!("{count} files {outcome}"));
    assert!(counts.keys().eq([&AGREE]), "Compose and Firedrill must accept each file, with the same values");
}
