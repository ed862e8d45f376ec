//! Reads a Docker Compose project into plain data, without knowing anything about the programs in it.
//!
//! [`load`] is the entry point. The importer, which translates a project for the models, shares [`Loader`] and [`words()`].
//!
//! A [`Ledger`] records for each value whether it was used, ignored or not understood. It is exact for a project that will be run, and
//! otherwise tolerates missing files and unset variables, as the importer needs.
//!
//! This crate is a part of `firedrill-engine` and `firedrill-import`, and has no stable interface of its own.

pub mod default_files;
mod dependencies;
mod loader;
mod mounts;
mod names;
mod networks;
mod project;
mod scalars;
mod service;
pub mod settings;
mod values;
mod words;

pub use firedrill_files::input::Error;
pub use firedrill_files::input::secrets::Passwords;
pub use loader::{Loader, is_active};
pub use project::*;
pub use words::words;

use firedrill_files::input::Ledger;
use firedrill_files::input::yaml::Cursor;
use settings::SettingsDocument;
use std::path::{Path, PathBuf};
use values::HINTS;

const RULES: &str = include_str!("rules.txt");

/// Reads a project as `docker compose up` does. From then on, the output of this process has none of its secrets.
///
/// # Errors
/// A file is missing, exceeds a limit, or is one that Compose refuses. The message contains no password.
pub fn load(request: &Request) -> Result<Project, Error> {
    let ledger = Ledger::default();
    let project =
        read(&ledger, request).map_err(|error| error.cleaned(|message| ledger.secrets().hide(message)))?;
    firedrill_files::input::secrets::remember(&project.passwords);
    Ok(project)
}

/// Returns a project whose services do not come from Compose files. It has only its files and its settings.
///
/// # Errors
/// The settings cannot be read.
pub fn without_services(files: &[impl AsRef<Path>]) -> Result<Project, Error> {
    let (files, settings) = settings::separate(files)?;
    let first = files.first().map(|path| firedrill_files::input::Place::of(path));
    let place = settings.as_ref().map(|it| it.place_of(&[])).or(first);
    let passwords = settings.as_ref().map(|it| it.passwords.clone()).unwrap_or_default();
    firedrill_files::input::secrets::remember(&passwords);
    let hints_place = place.map(Into::into).unwrap_or_default();
    Ok(Project {
        name: settings::HOSTS.to_owned(),
        hints_place,
        files,
        passwords,
        settings,
        ..Project::default()
    })
}

/// Merges the files and reads the active services and their networks. A key that nothing has read is no error, but is
/// listed as not honoured or as without effect. It fails if no service has a container.
fn read(ledger: &Ledger, request: &Request) -> Result<Project, Error> {
    let (files, settings) = settings::separate(&request.files)?;
    let first = files.first().ok_or_else(|| Error::Usage("name at least one Compose file".to_owned()))?;
    let file = firedrill_files::input::Place::of(first);
    let mut shell = request.variables.clone();
    let folder = loader::absolute(first.parent().unwrap_or(Path::new("")));
    shell.insert("PWD".to_owned(), folder.to_string_lossy().into_owned());
    let mut loader = Loader::new(ledger, &shell);
    let document = merged_document(&mut loader, &files, &request.env_files, &file)?;
    let root = document.cursor();
    ledger.secrets().keep_public(&folder.to_string_lossy());
    let profiles = if request.profiles.is_empty() { &loader.profiles } else { &request.profiles };
    let mut services = active_services(ledger, &loader, root, profiles)?;
    dependencies::resolve(root, &mut services)?;
    if services.is_empty() {
        return Err(file.error(
            "no service has a container to run",
            "if the services have `profiles`, choose one with --profile",
        ));
    }
    services.iter().flat_map(|it| [&it.name, &it.image]).for_each(|name| ledger.secrets().keep_name(name));
    check_spelling(root)?;
    if let Some(settings) = &settings {
        settings.passwords.iter().for_each(|password| ledger.secrets().learn(password));
        add_hints_of_services(settings, root, &mut services)?;
    }
    let hints = root.get(HINTS);
    let file = settings.as_ref().map_or(file, |settings| settings.place_of(&[]));
    let mut project = Project {
        networks: networks::definitions(root, &loader.name, &services)?,
        name: loader.name.clone(),
        uses_underscores: loader.uses_underscores,
        services,
        hints: values::json(hints),
        hints_place: if hints.exists() { hints.place() } else { file }.into(),
        files: ledger.files(),
        shell_variables: loader.from_shell.take(),
        used_variables: loader.used.take(),
        unset_variables: ledger.unset_variables(),
        passwords: ledger.secrets().passwords(),
        settings,
        ..Project::default()
    };
    root.apply_rules(&[RULES]);
    add_omissions(ledger, &mut project);
    Ok(project)
}

/// Merges all files of a request into one document with services. Errors name `file`, which is the first one.
fn merged_document(
    loader: &mut Loader<'_>,
    files: &[PathBuf],
    env_files: &[PathBuf],
    file: &firedrill_files::input::Place,
) -> Result<firedrill_files::input::yaml::Node, Error> {
    let mut documents = Vec::new();
    for path in files {
        documents.extend(loader.documents(path)?);
    }
    if documents.is_empty() {
        return Err(file.error("there is nothing in it", "give a Compose file"));
    }
    let document = loader.load(documents, env_files)?;
    if !document.cursor().get("services").is_map() {
        return Err(file.error(
            "it has no `services`",
            "put the services below a line `services:`, as Compose requires",
        ));
    }
    Ok(document)
}

/// Gives the active services their hints from `firedrill.yaml`. A name that no service has is an error.
fn add_hints_of_services(
    settings: &SettingsDocument,
    root: Cursor<'_>,
    services: &mut [Service],
) -> Result<(), Error> {
    let names = Vec::from_iter(root.get("services").fields().map(|(name, _)| name));
    for (name, hints) in settings.services() {
        if !names.contains(&name.as_str()) {
            let help = match firedrill_files::input::nearest::nearest(name, names.iter().copied()) {
                Some(near) => format!("did you mean `{near}`?"),
                None => format!("choose from {}", names.join(", ")),
            };
            return Err(settings.error(&["services", name], "there is no such service", &help));
        }
        if let Some(service) = services.iter_mut().find(|service| service.name == *name) {
            settings::override_hints(&mut service.hints, hints);
            service.places.insert(HINTS.to_owned(), settings.place_of(&["services", name]).into());
        }
    }
    Ok(())
}

/// Compose ignores every key that begins with `x-`, so misspelt hints would have no effect.
fn check_spelling(node: Cursor<'_>) -> Result<(), Error> {
    match node.fields().find(|(key, _)| firedrill_files::input::nearest::is_misspelling(key, HINTS)) {
        Some((key, at)) => {
            Err(at.place().error(&format!("`{key}` would be ignored"), &format!("write `{HINTS}`")))
        }
        None => Ok(()),
    }
}

/// Reads the services whose profiles are active, and marks the others as ignored.
fn active_services(
    ledger: &Ledger,
    loader: &Loader<'_>,
    root: Cursor<'_>,
    profiles: &[String],
) -> Result<Vec<Service>, Error> {
    let mut services = Vec::new();
    for (name, node) in root.get("services").fields() {
        if !is_active(node, profiles) {
            node.ignore("the service's profile is not active");
            continue;
        }
        check_spelling(node)?;
        values::check_count(node, services.len(), "services")?;
        services.push(service::read(ledger, loader, root, name, node)?);
    }
    Ok(services)
}

/// Lists the keys that were not used: as not honoured if they may matter, and otherwise as without effect.
fn add_omissions(ledger: &Ledger, project: &mut Project) {
    let account = ledger.account();
    let secrets = ledger.secrets();
    let omission = |place, name: &str, reason: &str| Omission {
        place,
        name: secrets.hide(name),
        reason: secrets.hide(reason),
    };
    for (reason, names) in account.without_effect {
        project
            .without_effect
            .extend(names.into_iter().map(|(name, place)| omission(place.into(), &name, reason)));
    }
    for item in account.not_understood {
        let reason = item.why.as_deref().unwrap_or("this key, or this form of its value, is not known");
        let list = if item.may_matter { &mut project.not_honoured } else { &mut project.without_effect };
        list.push(omission(Place { file: item.file, line: item.line }, &item.name, reason));
    }
}
