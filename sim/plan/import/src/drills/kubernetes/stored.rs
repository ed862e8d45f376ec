//! Stores rendered manifests, exports and what came through a pipe with the drills.
//!
//! The drills of `new` keep the Secrets in a file that git ignores. The drills of a run lie in its results, which users
//! publish, so they only refer to all of these files.

use super::{Derived, digest_of};
use crate::drills::Request;
use crate::drills::compose::without_links;
use crate::drills::draft::Draft;
use crate::drills::folder::COPIES;
use crate::drills::folder::helm::PRIVATE_VALUES;
use crate::drills::folder::record::WrittenBy;
use crate::drills::request::is_pipe;
use firedrill_deployments::kubernetes::split_off_secrets;
use firedrill_files::input::secrets::{Passwords, Secrets, as_comments, remember};
use firedrill_files::input::text::with_line_feeds;
use firedrill_files::input::{Error, Ledger, withheld};
use std::path::{Path, PathBuf};

/// These files lie below the folder of the copies. Git ignores those whose names begin with that of the Secrets.
pub(super) const MANIFESTS: &str = "manifests.yaml";
const SECRETS: &str = "secrets.yaml";
const UPGRADE: &str = "upgrade.yaml";
const UPGRADE_SECRETS: &str = "secrets.yaml.upgrade";
/// A password could be guessed from the digest of a Secret.
const SECRET_DIGESTS: &str = "secrets.yaml.digests";

/// Returns the manifests that a folder of drills keeps, with their Secrets. Of those that must be rendered again, it
/// returns only the comments.
pub fn stored_manifests(drills: &Path) -> String {
    stored_text(drills, [MANIFESTS, SECRETS])
}

/// Does the same as [`stored_manifests`] for the release of `--upgrade-to`.
pub fn stored_upgrade(drills: &Path) -> String {
    stored_text(drills, [UPGRADE, UPGRADE_SECRETS])
}

fn stored_text(drills: &Path, names: [&str; 2]) -> String {
    let paths = names.map(|name| drills.join(COPIES).join(name));
    let texts =
        paths.iter().filter_map(|path| withheld::read(path).or_else(|| std::fs::read_to_string(path).ok()));
    with_line_feeds(&String::from_iter(texts))
}

/// Returns the stored [`Derived::secret_digests`], which a fresh clone of a repository lacks.
pub fn stored_secret_digests(drills: &Path) -> Option<String> {
    withheld::read(&drills.join(COPIES).join(SECRET_DIGESTS))
}

/// Lets this process read the files to which the drills of a request refer. `files` are its inputs, rendered again.
///
/// # Errors
/// The drills were written for other inputs.
pub fn restore(
    ledger: &Ledger,
    files: &[(PathBuf, String)],
    derived: &Derived,
    request: &Request,
) -> Result<(), Error> {
    let written =
        |name: &str| std::fs::read_to_string(request.out.join(COPIES).join(name)).unwrap_or_default();
    if !written(MANIFESTS).starts_with(&derived.header) {
        return Err(Error::BadInput("their sources have changed".to_owned()));
    }
    let stored = Stored::of(ledger, files, derived, request)?;
    for (name, text) in stored.files.iter().chain(&stored.upgrade) {
        if let Some(reference) = withheld::reference_in(&written(name)) {
            withheld::keep(reference, text);
        }
    }
    Ok(())
}

/// Whether drills lie in the private folder of a run without results. That is removed with all its Secrets.
fn is_temporary(drills: &Path) -> bool {
    drills.parent().is_some_and(firedrill_files::TemporaryFolder::is_at)
}

/// The manifests that the drills keep.
pub(super) struct Stored {
    /// The name and the text of each file, for the present release and for that of an upgrade.
    pub(super) files: Vec<(&'static str, String)>,
    pub(super) upgrade: Vec<(&'static str, String)>,
    secrets: Passwords,
    /// The secrets that came from `--set`, and so are in none of the user's files.
    given: Passwords,
    is_from_pipe: bool,
}

impl Stored {
    /// `ledger` has read the sources of the manifests. From now on, the output of this process has none of their secrets.
    pub(super) fn of(
        ledger: &Ledger,
        files: &[(PathBuf, String)],
        derived: &Derived,
        request: &Request,
    ) -> Result<Stored, Error> {
        let kept = files.iter().filter(|(path, _)| derived.is_stored(path));
        let text = String::from_iter(kept.flat_map(|(_, text)| [text, "\n---\n"]));
        let of_manifests = Ledger::default();
        let split =
            |text| split_off_secrets(&of_manifests, text).map_err(|why| Error::BadInput(why.to_string()));
        let [mut public, mut secret] = split(&text)?;
        let upgrade = split(derived.upgrade.as_deref().unwrap_or_default())?;

        // A run reads only the manifests, in which a value no longer shows that it came from a private source.
        let shown_by_manifests = of_manifests.secrets().passwords();
        let mut secrets = shown_by_manifests.clone();
        secrets.add_all(&ledger.secrets().passwords());
        remember(&secrets);
        let of_set = Secrets::default();
        request.helm.learn_secrets(&of_set);
        let mut given = Passwords::default();
        of_set.passwords().iter().filter(|it| secrets.contains(it)).for_each(|it| given.insert(it));
        let is_needed =
            |it: &&str| !shown_by_manifests.contains(it) && (given.contains(it) || text.contains(it));
        let comments = as_comments(secrets.iter().filter(is_needed));
        if secret.is_empty() { &mut public } else { &mut secret }.insert_str(0, &comments);

        let named = |names: [&'static str; 2], texts: [String; 2]| {
            Vec::from_iter(names.into_iter().zip(texts).filter(|(_, text)| !text.is_empty()))
        };
        Ok(Stored {
            files: named([MANIFESTS, SECRETS], [derived.header.clone() + &public, secret]),
            upgrade: named([UPGRADE, UPGRADE_SECRETS], upgrade),
            is_from_pipe: files.iter().any(|(path, _)| is_pipe(path)),
            secrets,
            given,
        })
    }

    pub(super) fn write_to(&self, folder: &Path) -> std::io::Result<()> {
        let mut all = self.files.iter().chain(&self.upgrade);
        all.try_for_each(|(name, text)| crate::drills::folder::write_privately(&folder.join(name), text))
    }

    pub(super) fn add_to(mut self, deployment: &mut Draft, derived: &Derived, request: &Request) {
        self.files.append(&mut self.upgrade);
        let digests = &derived.secret_digests;
        self.files.extend((!digests.is_empty()).then(|| (SECRET_DIGESTS, digests.clone())));
        self.files.extend(request.helm.private_text().map(|text| (PRIVATE_VALUES, text)));
        if request.written_by() == WrittenBy::Run && !is_temporary(&request.out) {
            self.withhold(derived, &request.out);
        } else {
            self.keep_from_git(deployment);
        }
        deployment
            .piped
            .extend(self.files.into_iter().map(|(name, text)| (format!("{COPIES}/{name}"), text)));
    }

    /// Replaces the text of each file with a reference.
    fn withhold(&mut self, derived: &Derived, drills: &Path) {
        let drills = without_links(drills);
        let folder = digest_of(drills.as_os_str().as_encoded_bytes());
        // A copy of earlier results must not get the manifests of a later command.
        let public = self.files.iter().filter(|(name, _)| !name.starts_with(SECRETS));
        let version =
            digest_of(String::from_iter(public.map(|(_, text)| self.secrets.hide(text))).as_bytes());
        let can_render_again = !self.is_from_pipe
            && !derived.has_generated_values
            && self.files.iter().all(|(name, _)| *name != PRIVATE_VALUES);
        let mut to_save = Vec::new();
        for (name, text) in &mut self.files {
            let reference = format!("{folder}-{version}-{name}");
            let header = if *name == MANIFESTS { derived.header.as_str() } else { "" };
            let replacement = header.to_owned() + &withheld::keep(&reference, text);
            let text = std::mem::replace(text, replacement);
            to_save.extend((!can_render_again).then_some((reference, text)));
        }
        withheld::save_later(&drills, &folder, to_save);
    }

    fn keep_from_git(&self, deployment: &mut Draft) {
        let mut ignored = Vec::new();
        if self.files.iter().any(|(name, _)| name.starts_with(SECRETS)) {
            ignored.push(SECRETS);
            deployment.notes.push(format!(
                "git ignores {COPIES}/{SECRETS}, which has the Secrets. Every run needs it, and `--update` writes it again"
            ));
        }
        for (name, text) in self.files.iter().filter(|(name, _)| !name.starts_with(SECRETS)) {
            if !self.given.ranges_in(text).is_empty() {
                ignored.push(name);
                deployment
                    .notes
                    .push(format!("git ignores {COPIES}/{name}, which has a secret value of --set"));
            } else if text.contains("checksum/secret") || self.secrets.hide_long(text) != *text {
                deployment.notes.push(format!(
                    "{COPIES}/{name} may have a password outside a Secret, or the checksum of one. Read it before you commit it"
                ));
            }
        }
        if !ignored.is_empty() {
            let patterns = ignored.iter().map(|name| format!("{name}*\n")).collect();
            deployment.piped.push((format!("{COPIES}/.gitignore"), patterns));
        }
    }
}
