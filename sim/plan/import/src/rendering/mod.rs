//! Turns charts, kustomizations and the export of a namespace into plain manifests, which the drills then keep.
//!
//! A [`Source`] is a `chart` or a `kustomization`, which a `tool` renders from a `tree` of files. `generated` keeps the
//! passwords and certificates that each rendering makes anew. `export` removes what a cluster has added, and `references`
//! finds what an export lacks. `upgrade` renders the next release. `origin` carries a fix of the manifests back to the sources.

mod chart;
mod export;
mod generated;
mod kustomization;
mod objects;
mod origin;
mod references;
mod schema;
mod source;
#[cfg(test)]
mod tests;
mod tool;
mod tree;
mod upgrade;

pub(crate) use export::clean_exports;
pub use origin::{Origin, Untraced};
pub(crate) use source::Source;
pub(crate) use upgrade::next_release;

use crate::drills::Request;
use crate::drills::kubernetes::{Derived, stored_manifests, stored_secret_digests};
use crate::drills::settings::Renderer;
use firedrill_checkers::text::{listed, shell_word};
use firedrill_files::input::{Error, Ledger};
use objects::DIGEST_MARK;
use std::collections::BTreeMap;
use std::path::{Path, PathBuf};

/// The manifests of the sources among the files of a request.
#[derive(Default)]
pub(crate) struct Rendering {
    pub sources: Vec<Source>,
    /// The text that stands for each input of a source. It is empty for a file of values.
    pub texts: BTreeMap<PathBuf, String>,
    pub derived: Derived,
}

/// Renders each chart and kustomization. If one is unchanged since the drills in the request's folder were written, it
/// keeps the values that were generated then, so the same seeds give the same runs.
pub(crate) fn render(ledger: &Ledger, request: &Request) -> Result<Rendering, Error> {
    let mut rendering = Rendering { sources: Source::all(ledger, request)?, ..Rendering::default() };
    let stored = if rendering.sources.is_empty() { String::new() } else { stored_manifests(&request.out) };
    for source in &rendering.sources {
        let mut text = source.render()?;
        if text.lines().all(|line| !line.contains("kind")) {
            return Err(Error::BadInput(format!(
                "{} gives no Kubernetes objects\n  help: check that its values or its `resources` enable a workload",
                source.path().display()
            )));
        }
        let digest = source.digest(Some(&text))?;
        rendering.derived.has_generated_values |=
            matches!(source, Source::Chart(_)) && source.render()? != text;
        if digest.is_in(&stored, None) {
            text = generated::as_before(&text, &stored, || source.render())?;
        }
        digest.add_to(&mut rendering.derived);
        rendering.derived.notes.extend(source.notes());
        rendering.texts.extend(source.further_inputs().map(|path| (path.to_owned(), String::new())));
        rendering.texts.insert(source.path().to_owned(), text);
    }
    rendering.derived.inputs.extend(rendering.texts.keys().cloned());
    Ok(rendering)
}

/// Compares the sources of a folder of drills with the manifests that it keeps. It returns a warning if that cannot be
/// told, and if the drills belong to results, which must stay as they are.
///
/// # Errors
/// A source has changed.
pub(crate) fn check(folder: &Path) -> Result<Option<String>, Error> {
    let stored = stored_manifests(folder);
    let Some(request) = stored.starts_with(DIGEST_MARK).then(|| Request::remembered(folder)) else {
        return Ok(None);
    };
    let ledger = Ledger::default();
    let shown = folder.display().to_string();
    let changed = match request.and_then(|request| changed_sources(&ledger, &request, folder, &stored)) {
        Ok(changed) if changed.is_empty() => return Ok(None),
        Ok(changed) => listed(&changed),
        Err(why) => {
            let why = ledger.secrets().hide(why.to_string().lines().next().unwrap_or_default());
            return Ok(Some(crate::drills::may_be_outdated(folder, &why)));
        }
    };
    let what = format!(
        "the drills in {shown} were written before a change of {changed}, so they test the old manifests"
    );
    if crate::drills::detection_of_run(folder).is_some() {
        return Ok(Some(what));
    }
    Err(Error::BadInput(format!(
        "{what}\n  help: run `firedrill new --update --real --out {}`, which keeps your edits",
        shell_word(&shown)
    )))
}

fn changed_sources(
    ledger: &Ledger,
    request: &Request,
    folder: &Path,
    stored: &str,
) -> Result<Vec<String>, Error> {
    let mut digests = Vec::new();
    let sources = Source::named_in(ledger, request)?;
    for source in &sources {
        digests.push((source.description(), source.digest(None)?));
    }
    for path in request.deployment_files().filter(|path| Renderer::of(path).is_none()) {
        digests.extend(export::digest(path)?.map(|digest| (path.display().to_string(), digest)));
    }
    if let Some(path) = &request.upgrade_to {
        // Plain manifests have a digest only if the drills keep them, and that one follows those of the inputs.
        let is_stored = stored.matches(DIGEST_MARK).count() > digests.len();
        let digest = match upgrade::digest(Path::new(path))? {
            None if is_stored => Some(upgrade::digest_of_manifests(Path::new(path))?),
            other => other,
        };
        digests.extend(digest.map(|digest| (path.clone(), digest)));
    }
    let secret_digests = stored_secret_digests(folder);
    digests.retain(|(_, digest)| !digest.is_in(stored, secret_digests.as_deref()));
    Ok(digests.into_iter().map(|(name, _)| name).collect())
}
