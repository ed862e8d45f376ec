//! Drafts the deployment that runs the containers of a Compose project as they are. It starts them once to find their roles.

use crate::drills::Request;
use crate::drills::containers::failed_discovery;
use crate::drills::draft::Draft;
use crate::drills::folder::record::seen_from;
use crate::drills::products::checked_catalog;
use firedrill_containers::compose::{Omission, Project};
use firedrill_deployments::compose::{Config, DiscoveredProject};
use firedrill_deployments::error::DiscoveryError;
use firedrill_files::input::Error;
use firedrill_files::input::{Ledger, Place};
use std::path::{Path, PathBuf};

/// Reads the project of these files, and boots it once to discover its servers and their roles. The paths in the draft
/// lead from the folder of the drills, and the ledger learns the project's passwords.
///
/// # Errors
/// A file or an image is missing or invalid, or the containers form no cluster that takes writes.
pub fn draft(
    ledger: &Ledger,
    files: Vec<PathBuf>,
    env_files: Vec<PathBuf>,
    inputs: &Request,
) -> Result<Draft, Error> {
    check_inputs(&files, &env_files, inputs)?;
    let request = firedrill_containers::compose::Request {
        files: files.into_iter().chain(inputs.settings_file().cloned()).collect(),
        env_files,
        profiles: inputs.profiles.clone(),
        variables: inputs.environment.clone(),
    };
    let project = firedrill_containers::compose::load(&request)?;
    start(ledger, &request, &project, Config::default(), inputs)
}

/// Does the same for the hosts of `firedrill.yaml`, or for those that are generated around these files of Patroni.
///
/// # Errors
/// A file or a program is missing or invalid, or the services form no cluster that takes writes.
pub fn draft_hosts(ledger: &Ledger, files: Vec<PathBuf>, inputs: &Request) -> Result<Draft, Error> {
    let refusal = |what: String, help: &str| Err(Error::Usage(format!("{what}\n  help: {help}")));
    if let Some(other) = inputs.deployment_files().find(|path| !files.contains(path)) {
        return refusal(
            format!("{}: the settings have `hosts`, which are the whole deployment", Place::of(other)),
            "leave this file out",
        );
    } else if inputs.upgrade_to.is_some() {
        return refusal("--upgrade-to cannot replace the programs of hosts".to_owned(), "leave it out");
    }
    check_inputs(&files, &[], inputs)?;
    let files = Vec::from_iter(files.into_iter().chain(inputs.settings_file().cloned()));
    let project = firedrill_containers::compose::without_services(&files)?;
    let config = Config { hosts: Some(Default::default()), ..Config::default() };
    start(
        ledger,
        &firedrill_containers::compose::Request { files, ..Default::default() },
        &project,
        config,
        inputs,
    )
}

fn start(
    ledger: &Ledger,
    request: &firedrill_containers::compose::Request,
    project: &Project,
    mut config: Config,
    inputs: &Request,
) -> Result<Draft, Error> {
    project.passwords.iter().for_each(|password| ledger.secrets().learn(password));
    project
        .services
        .iter()
        .flat_map(|it| [&it.name, &it.image])
        .for_each(|it| ledger.secrets().keep_name(it));
    check_commands(project)?;
    if let Some(first) = request.files.first() {
        // Only the error matters here, which must come before the slow discovery.
        checked_catalog(first)?;
    }
    let set_paths = |config: &mut Config, change: &dyn Fn(&Path) -> PathBuf| {
        let changed =
            |paths: &[PathBuf]| paths.iter().map(|path| change(path).display().to_string()).collect();
        config.files = changed(&request.files);
        config.env_files = changed(&request.env_files);
        config.images = changed(&inputs.images);
    };
    config.profiles.clone_from(&request.profiles);
    config.tested_application = inputs.application()?;
    config.size = Some(inputs.size());
    set_paths(&mut config, &Path::to_owned);
    // A managed database cannot be upgraded.
    let may_choose_check = config.tested_application.is_none() && inputs.upgrade_to.is_none();
    let discovered =
        if inputs.is_for_test { config.discover_for_test(may_choose_check) } else { config.discover() };
    let discovered = discovered.map_err(|why| not_started(&why, project))?;
    let out = without_links(&inputs.out);
    let hints = format!("{}: x-firedrill", project.hints_place);
    let draft_of = |mut discovered: DiscoveredProject| {
        set_paths(&mut discovered.config, &|path| seen_from(&out, path));
        Draft::of_containers(ledger, discovered.into(), &hints, project.settings.as_ref())
    };
    let first = discovered.config.clone();
    let mut deployment = draft_of(discovered)?;
    deployment.add_further_stores(|store| config.discover_store(&first, store).map(draft_of))?;
    add_findings_of_parser(project, request, &mut deployment);
    Ok(deployment)
}

/// Resolves the links in the path of a folder that may not exist yet, because a run follows `..` from the real folder.
pub(crate) fn without_links(folder: &Path) -> PathBuf {
    // `join` would add a final slash only for a folder that exists, and so change the digest of the path.
    let resolved = |start: &Path| {
        Some(PathBuf::from_iter(start.canonicalize().ok()?.iter().chain(folder.strip_prefix(start).ok()?)))
    };
    folder.ancestors().find_map(resolved).unwrap_or_else(|| folder.to_owned())
}

/// Refuses the input that a Compose project cannot use: a pipe, a file that is neither a Compose file nor
/// a file of variables, `--version` and `--chart`.
fn check_inputs(files: &[PathBuf], env_files: &[PathBuf], inputs: &Request) -> Result<(), Error> {
    let refusal = |what: String, help: &str| Err(Error::Usage(format!("{what}\n  help: {help}")));
    if let Some(pipe) = files.iter().chain(env_files).find(|path| crate::drills::request::is_pipe(path)) {
        let what = format!("{}: every run reads the Compose file again", Place::of(pipe));
        return refusal(what, "save it in a file, and give that");
    }
    if let Some(other) =
        inputs.deployment_files().find(|path| !files.contains(path) && !env_files.contains(path))
    {
        let what = format!("{}: the containers get only the files that they mount", Place::of(other));
        return refusal(what, "give only Compose files");
    }
    if inputs.version.is_some() || inputs.chart.is_some() {
        return refusal("the images decide the release".to_owned(), "leave out --version and --chart");
    }
    Ok(())
}

/// Refuses a command that Compose would shorten. No drill could pass with it, and the start would fail late and for another reason.
fn check_commands(project: &Project) -> Result<(), Error> {
    let services = project.services.iter().filter(|it| it.hints["ignore"] != true);
    let keys = Vec::from_iter(
        services.flat_map(|it| ["command", "entrypoint"].map(|key| format!("services.{}.{key}", it.name))),
    );
    match project.not_honoured.iter().find(|item| keys.contains(&item.name)) {
        Some(item) => Err(Error::BadInput(format!(
            "{item}\n  help: if the sign belongs to an argument, such as a URL, put that argument in quotes"
        ))),
        None => Ok(()),
    }
}

/// Returns the error of a discovery, with the parts of the input that may be its cause.
fn not_started(error: &DiscoveryError, project: &Project) -> Error {
    let omitted = project.not_honoured.iter().take(5).map(|item| format!("not simulated: {item}"));
    let notes = unset_variables(project).into_iter().chain(omitted).map(|text| format!("note: {text}"));
    let why = error.to_string();
    let lines = why.lines().map(|line| line.strip_prefix("  ").unwrap_or(line).to_owned());
    failed_discovery(error, lines.chain(notes).collect::<Vec<_>>().join("\n  "))
}

fn unset_variables(project: &Project) -> Option<String> {
    let names = Vec::from_iter(project.unset_variables.iter().cloned()).join(", ");
    (!names.is_empty()).then(|| format!("these variables are not set, so they are empty: {names}"))
}

/// Adds to the draft what the parser left out, and what it took from outside the named files. A key that the parser
/// could not honour keeps every drill from passing.
fn add_findings_of_parser(
    project: &Project,
    request: &firedrill_containers::compose::Request,
    deployment: &mut Draft,
) {
    let name = |path: &Path| path.file_name().unwrap_or_default().display().to_string();
    for item in &project.not_honoured {
        // The deployment's file must not depend on the folder in which the import ran.
        let mut item = item.clone();
        item.place.file = name(Path::new(&item.place.file));
        deployment.add_not_simulated(item.to_string());
    }
    let pair = |item: &Omission| (item.reason.clone(), item.name.clone());
    deployment.without_effect = project.without_effect.iter().map(pair).collect();
    deployment.warnings.extend(unset_variables(project));
    deployment
        .used
        .extend(project.files.iter().filter(|path| !request.files.contains(path)).map(|path| name(path)));
    let mut of_shell = project.shell_variables.clone();
    if of_shell.remove("PWD") {
        deployment.assumed.push("`$PWD` is the folder of the Compose file".to_owned());
    }
    if !of_shell.is_empty() {
        let names = Vec::from_iter(of_shell).join(", ");
        deployment.notes.push(format!("every run needs these variables of your shell: {names}"));
    }
}

#[test]
fn a_folder_has_the_same_path_before_and_after_it_exists() {
    let root = tempfile::tempdir().unwrap();
    let folder = root.path().join("drills");
    let before = without_links(&folder);
    std::fs::create_dir(&folder).unwrap();
    assert_eq!(before.as_os_str(), without_links(&folder).as_os_str());
}
