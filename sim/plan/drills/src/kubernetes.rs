//! Drafts the deployment that runs manifests as they are. It applies them once to find their pods and roles.

use crate::Request;
use crate::compose::without_links;
use crate::containers::failed_discovery;
use crate::draft::Draft;
use crate::folder::COPIES;
use crate::folder::helm::PRIVATE_VALUES;
use crate::folder::record::seen_from;
use crate::read_profile::checked_catalog;
use crate::request::is_pipe;
use firedrill_deployments::kubernetes::{Config, split_off_secrets};
use firedrill_input::Error;
use firedrill_input::text::with_line_feeds;
use firedrill_input::{Ledger, Place};
use firedrill_servers::OWN_FOLDERS;
use std::collections::BTreeMap;
use std::path::{Path, PathBuf};

#[doc(hidden)]
pub use {crate::folder::helm::HelmOptions, firedrill_deployments::installed::Installed};

/// The files below the folder of the copies that keep rendered manifests, and those that came through a pipe.
const STORED: [&str; 2] = ["manifests.yaml", "secrets.yaml"];
/// The files that keep the manifests and the Secrets of `--upgrade-to`.
const STORED_UPGRADE: [&str; 2] = ["upgrade.yaml", "secrets.yaml.upgrade"];
/// A password could be guessed from the digest of a Secret, so git ignores this file together with the Secrets.
const SECRET_DIGESTS: &str = "secrets.yaml.digests";

/// The inputs whose manifests differ from their files, as those of a chart or an export do. The drills keep those
/// manifests, as they keep what came through a pipe.
#[derive(Default)]
#[doc(hidden)]
#[non_exhaustive]
pub struct Derived {
    pub inputs: Vec<PathBuf>,
    /// The comments with which the stored manifests begin.
    pub header: String,
    /// One line for each kustomization or export that has Secrets.
    pub secret_digests: String,
    /// The namespace that applies unless the user has named one.
    pub namespace: Option<String>,
    /// The manifests for `--upgrade-to`, unless that names an image or a file of plain manifests.
    pub upgrade: Option<String>,
    pub notes: Vec<String>,
    pub warnings: Vec<String>,
}

impl Derived {
    pub fn is_stored(&self, path: &Path) -> bool {
        is_pipe(path) || self.inputs.iter().any(|it| it == path)
    }
}

/// Returns the manifests that a folder of drills keeps, with their Secrets.
#[doc(hidden)]
pub fn stored_manifests(drills: &Path) -> String {
    stored_text(drills, STORED)
}

/// Does the same as [`stored_manifests`] for the release of `--upgrade-to`.
#[doc(hidden)]
pub fn stored_upgrade(drills: &Path) -> String {
    stored_text(drills, STORED_UPGRADE)
}

fn stored_text(drills: &Path, names: [&str; 2]) -> String {
    let texts = names.iter().filter_map(|name| std::fs::read_to_string(drills.join(COPIES).join(name)).ok());
    with_line_feeds(&String::from_iter(texts))
}

/// Returns the stored [`Derived::secret_digests`], which a fresh clone of a repository lacks.
#[doc(hidden)]
pub fn stored_secret_digests(drills: &Path) -> Option<String> {
    std::fs::read_to_string(drills.join(COPIES).join(SECRET_DIGESTS)).ok()
}

#[doc(hidden)]
pub fn digest_of(bytes: &[u8]) -> String {
    format!("{:016x}", xxhash_rust::xxh3::xxh3_64(bytes))
}

/// Applies the manifests once. `files` are the inputs with Kubernetes objects, each with its text.
///
/// # Errors
/// A program, a file or an image is missing or invalid, or the pods form no cluster that takes writes.
pub fn draft(ledger: &Ledger, files: &[(PathBuf, String)], inputs: &Request) -> Result<Draft, Error> {
    draft_with(ledger, files, &Derived::default(), inputs)
}

/// Does the same as [`draft`] for files of which some are derived.
#[doc(hidden)]
pub fn draft_with(
    ledger: &Ledger,
    files: &[(PathBuf, String)],
    derived: &Derived,
    inputs: &Request,
) -> Result<Draft, Error> {
    check_inputs(files, derived, inputs)?;
    let (kept, own): (Vec<_>, Vec<_>) = files.iter().partition(|(path, _)| derived.is_stored(path));
    let own = Vec::from_iter(own.into_iter().map(|(path, _)| path));
    let stored =
        Stored::of(&String::from_iter(kept.iter().flat_map(|(_, text)| [text, "\n---\n"])), derived)?;
    // The folder of the drills stays unchanged unless the import succeeds.
    let unwritable = |source| Error::Unwritable { path: std::env::temp_dir(), source };
    let staging = tempfile::tempdir().map_err(unwritable)?;
    stored.write_to(staging.path()).map_err(unwritable)?;
    let folders = match own.first() {
        Some(first) => checked_catalog(first).map(|_| BTreeMap::new())?,
        None => profiles_to_store(derived, staging.path())?,
    };
    let set_paths = |config: &mut Config, folder: &Path, change: &dyn Fn(&Path) -> PathBuf| {
        config.files = (own.iter().map(|path| change(path)))
            .chain(stored.files.iter().map(|(name, _)| folder.join(name)))
            .chain(inputs.settings_file().map(|path| change(path)))
            .map(|path| path.display().to_string())
            .collect();
        config.upgrade_files = match derived.upgrade {
            Some(_) => {
                stored.upgrade.iter().map(|(name, _)| folder.join(name).display().to_string()).collect()
            }
            None => new_manifests(inputs).map(|path| change(path).display().to_string()).collect(),
        };
        config.images = inputs.images.iter().map(|path| change(path).display().to_string()).collect();
    };
    let mut config = Config::default();
    config.namespace = inputs.namespace.clone().or_else(|| derived.namespace.clone());
    config.tested_application = match derived.inputs.is_empty() {
        true => inputs.application()?,
        false => inputs.application_beside(own.first().copied())?,
    };
    config.size = Some(inputs.size());
    set_paths(&mut config, staging.path(), &Path::to_owned);
    let mut discovered = config.discover().map_err(|why| failed_discovery(&why, why.to_string()))?;
    let out = without_links(&inputs.out);
    set_paths(&mut discovered.config, Path::new(COPIES), &|path| seen_from(&out, path));
    let settings = inputs.settings().map(|settings| &settings.file);
    let mut deployment = Draft::of_containers(ledger, discovered.into(), "firedrill/hints", settings)?;
    deployment.notes.extend_from_slice(&derived.notes);
    deployment.warnings.extend_from_slice(&derived.warnings);
    deployment.piped.extend(folders.into_iter().map(|(name, text)| (format!("{COPIES}/{name}"), text)));
    stored.add_to(&mut deployment, &inputs.helm, &derived.secret_digests);
    Ok(deployment)
}

/// Returns the value of `--upgrade-to`, unless that names an image.
fn new_manifests(inputs: &Request) -> impl Iterator<Item = &Path> {
    let is_file = |path: &&Path| {
        path.is_file()
            || path.extension().is_some_and(|it| ["yaml", "yml", "json"].iter().any(|end| it == *end))
    };
    inputs.upgrade_to.iter().map(Path::new).filter(is_file)
}

/// The manifests that the drills keep.
struct Stored {
    /// The name and the text of each file, for the present release and for that of an upgrade.
    files: Vec<(&'static str, String)>,
    upgrade: Vec<(&'static str, String)>,
    betrays_password: bool,
}

impl Stored {
    fn of(text: &str, derived: &Derived) -> Result<Stored, Error> {
        let ledger = Ledger::default();
        let split = |text| split_off_secrets(&ledger, text).map_err(|why| Error::BadInput(why.to_string()));
        let [public, secret] = split(text)?;
        let upgrade = split(derived.upgrade.as_deref().unwrap_or_default())?;
        let passwords = ledger.secrets().passwords();
        let betrays = |text: &String| {
            text.contains("checksum/secret")
                || passwords.iter().any(|it| !it.starts_with('/') && text.contains(it))
        };
        let named = |names: [&'static str; 2], texts: [String; 2]| {
            Vec::from_iter(names.into_iter().zip(texts).filter(|(_, text)| !text.is_empty()))
        };
        Ok(Stored {
            betrays_password: betrays(&public) || betrays(&upgrade[0]),
            files: named(STORED, [derived.header.clone() + &public, secret]),
            upgrade: named(STORED_UPGRADE, upgrade),
        })
    }

    fn write_to(&self, folder: &Path) -> std::io::Result<()> {
        let mut all = self.files.iter().chain(&self.upgrade);
        all.try_for_each(|(name, text)| crate::folder::write_privately(&folder.join(name), text))
    }

    fn add_to(mut self, deployment: &mut Draft, helm: &HelmOptions, secret_digests: &str) {
        self.files.append(&mut self.upgrade);
        self.files.extend((!secret_digests.is_empty()).then(|| (SECRET_DIGESTS, secret_digests.to_owned())));
        self.files.extend(helm.private_text().map(|text| (PRIVATE_VALUES, text)));
        if self.files.iter().any(|(name, _)| name.starts_with(STORED[1])) {
            deployment.piped.push((format!("{COPIES}/.gitignore"), format!("{}*\n", STORED[1])));
            deployment.notes.push(format!("git ignores {COPIES}/{}, which has the Secrets. Every run needs it, and `--update` writes it again", STORED[1]));
        }
        deployment.notes.extend(self.betrays_password.then(|| format!("{COPIES}/{} may have a password outside a Secret, or the checksum of one. Read it before you commit it", STORED[0])));
        deployment
            .piped
            .extend(self.files.into_iter().map(|(name, text)| (format!("{COPIES}/{name}"), text)));
    }
}

/// Checks and returns the user's server profiles, which must be stored beside the manifests. They lie beside the first
/// derived input, or else in the working folder.
fn profiles_to_store(derived: &Derived, staging: &Path) -> Result<BTreeMap<String, String>, Error> {
    let first = derived.inputs.iter().find(|path| path.with_file_name(OWN_FOLDERS).is_dir());
    let folders = checked_catalog(first.map_or(Path::new(STORED[0]), |it| it))?.own_files().clone();
    for (name, text) in &folders {
        let path = staging.join(name);
        let written = std::fs::create_dir_all(path.parent().unwrap_or(staging))
            .and_then(|()| std::fs::write(&path, text));
        written.map_err(|source| Error::Unwritable { path, source })?;
    }
    Ok(folders)
}

fn check_inputs(files: &[(PathBuf, String)], derived: &Derived, inputs: &Request) -> Result<(), Error> {
    let is_read = |path: &PathBuf| derived.inputs.contains(path) || files.iter().any(|(own, _)| own == path);
    if let Some(other) = inputs.deployment_files().find(|path| !is_read(path)) {
        return Err(Error::Usage(format!(
            "{}: with --real, the pods get only what the manifests give them\n  help: give only manifests",
            Place::of(other)
        )));
    }
    if inputs.version.is_some()
        || inputs.chart.is_some()
        || !inputs.profiles.is_empty()
        || !inputs.env_files.is_empty()
    {
        return Err(Error::Usage("with --real, manifests run as they are\n  help: leave out --version, --chart, --profile and --env-file".to_owned()));
    }
    Ok(())
}
