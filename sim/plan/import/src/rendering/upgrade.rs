//! Renders the release that `--upgrade-to` names.

use super::chart::{Chart, ValuesFile, without_passwords};
use super::export::{self, clean_exports};
use super::generated::as_upgraded_before;
use super::kustomization::Kustomization;
use super::objects::{Digest, Object, joined, kind, name, namespace, parse};
use super::source::{Source, has_values};
use super::tree::Changes;
use crate::drills::Request;
use crate::drills::kubernetes::{Derived, digest_of, stored_manifests, stored_upgrade};
use crate::drills::settings::Renderer;
use base64::Engine;
use base64::engine::general_purpose::STANDARD;
use firedrill_files::input::{Error, Ledger, Place, text, yaml};
use regex_lite::Regex;
use std::path::{Path, PathBuf};

/// Sets the manifests of the next release, unless `--upgrade-to` names an image or a file that each run reads itself.
/// `files` have the manifests of the present release.
pub(crate) fn next_release(
    ledger: &Ledger,
    request: &Request,
    sources: &[Source],
    files: &[(PathBuf, String)],
    derived: &mut Derived,
) -> Result<(), Error> {
    let Some(path) = request.upgrade_to.as_deref().map(Path::new).filter(|it| it.exists()) else {
        return Ok(());
    };
    let installed = String::from_iter(files.iter().flat_map(|(_, text)| [text, "\n---\n"]));
    if let Some(digest) = digest(path)? {
        digest.add_to(derived);
    }
    let charts = Vec::from_iter(
        sources.iter().filter_map(|it| if let Source::Chart(it) = it { Some(it) } else { None }),
    );
    let (old, new) = match Renderer::of(path) {
        Some(Renderer::Helm) => successor(path, &charts, request)?,
        Some(Renderer::Kustomize) => {
            let new = Kustomization::at(path)?.render(&Changes::new())?;
            derived.upgrade = Some(with_other_inputs(&new, None, files, derived)?);
            return Ok(());
        }
        None if has_values(path) => {
            let [chart] = charts[..] else {
                return Err(Error::Usage(format!(
                    "--upgrade-to: {} has no Kubernetes objects, and as values it needs exactly one chart\n  help: name the chart \
                     among the files, or give the rendered manifests of the new release",
                    path.display()
                )));
            };
            let values = [chart.values.clone(), vec![ValuesFile::read(ledger, path)?]].concat();
            (chart, Chart { values, ..chart.clone() })
        }
        None => {
            let new = match cleaned_export(path, &installed, derived)? {
                None => manifests_to_store(path, files, derived)?,
                export => export,
            };
            derived.upgrade = new.map(|new| with_other_inputs(&new, None, files, derived)).transpose()?;
            return Ok(());
        }
    };
    let is_unchanged = stored_manifests(&request.out).starts_with(&derived.header);
    let earlier = if is_unchanged { stored_upgrade(&request.out) } else { String::new() };
    let new = upgraded(new, &installed, &earlier, derived)?;
    derived.upgrade = Some(with_other_inputs(&new, Some(&old.given), files, derived)?);
    Ok(())
}

/// Returns the text of plain manifests if the drills keep several inputs, because those that stay must be appended.
fn manifests_to_store(
    path: &Path,
    files: &[(PathBuf, String)],
    derived: &mut Derived,
) -> Result<Option<String>, Error> {
    let stored = files.iter().filter(|(path, text)| derived.is_stored(path) && !text.is_empty());
    if stored.count() < 2 || !path.is_file() {
        return Ok(None);
    }
    digest_of_manifests(path)?.add_to(derived);
    text::read(&Ledger::default(), path).map(Some)
}

pub(super) fn digest_of_manifests(path: &Path) -> Result<Digest, Error> {
    Ok(Digest::of(&parse(&text::read(&Ledger::default(), path)?, path)?))
}

/// Appends the stored inputs that a new release does not replace. The drills keep all of them in one file, and an upgrade
/// deletes what the new release lacks of that file. Unless `replaced` names the input, a shared object shows it.
fn with_other_inputs(
    new: &str,
    replaced: Option<&Path>,
    files: &[(PathBuf, String)],
    derived: &Derived,
) -> Result<String, Error> {
    let objects = parse(new, Path::new("the new release"))?;
    let mut all = new.to_owned();
    for (path, text) in files.iter().filter(|(path, _)| derived.is_stored(path)) {
        let own = parse(text, path)?;
        let (shared, others): (Vec<&Object>, Vec<&Object>) =
            own.iter().partition(|old| objects.iter().any(|new| replaces(new, old)));
        // Unrelated inputs often declare the same namespace.
        let is_shared = shared.iter().any(|it| kind(&it.value) != "Namespace");
        if !replaced.map_or(is_shared, |it| it == path) {
            all.extend(["\n", &joined(others)]);
        }
    }
    Ok(all)
}

/// An export names the namespace of each object, whereas a chart may leave it out.
fn replaces(new: &Object, old: &Object) -> bool {
    let namespaces = [namespace(&new.value), namespace(&old.value)];
    kind(&new.value) == kind(&old.value)
        && name(&new.value) == name(&old.value)
        && (namespaces[0] == namespaces[1] || namespaces.contains(&""))
}

/// Returns the digest of what `--upgrade-to` names, unless each run reads that itself.
pub(super) fn digest(path: &Path) -> Result<Option<Digest>, Error> {
    Ok(match Renderer::of(path) {
        Some(Renderer::Helm) => Some(Digest::without_secrets(Chart::at(path, "")?.digest())),
        Some(Renderer::Kustomize) => Some(Source::Kustomization(Kustomization::at(path)?).digest(None)?),
        None if has_values(path) => {
            let values = without_passwords(&text::read(&Ledger::default(), path)?);
            Some(Digest::without_secrets(digest_of(values.as_bytes())))
        }
        None if path.is_file() => export::digest(path)?,
        None => None,
    })
}

/// Returns the chart that another one replaces, and that one with the same release and values.
fn successor<'a>(path: &Path, charts: &[&'a Chart], request: &Request) -> Result<(&'a Chart, Chart), Error> {
    let new = Chart::at(path, request.namespace.as_deref().unwrap_or("default"))?;
    let only = if let [only] = charts { Some(only) } else { None };
    let old = charts.iter().find(|old| old.release == new.release).or(only).ok_or_else(|| {
        Error::Usage(format!(
            "--upgrade-to: {} is a chart, but the release that it replaces is unknown\n  help: name the present chart among the \
             files, or give the output of `helm template --is-upgrade` for the new one",
            path.display()
        ))
    })?;
    Ok((old, Chart { given: new.given, path: new.path, files: new.files, ..(*old).clone() }))
}

fn cleaned_export(path: &Path, installed: &str, derived: &mut Derived) -> Result<Option<String>, Error> {
    if !path.is_file() || export::digest(path)?.is_none() {
        return Ok(None);
    }
    let text = text::read(&Ledger::default(), path)?;
    let documents = yaml::documents(&Ledger::default(), &text, &Place::of(path))?;
    // The new release may use the Secrets of the present one.
    let mut files = [(path.to_owned(), text), (Default::default(), installed.to_owned())];
    let mut own = Derived::default();
    clean_exports(documents.iter().map(yaml::Node::cursor), &mut files, &mut own)?;
    derived.warnings.extend(own.warnings);
    derived.notes.extend(own.notes.iter().map(|note| format!("in the upgrade, {note}")));
    Ok(Some(std::mem::take(&mut files[0].1)))
}

/// Without a cluster, `lookup` finds nothing. Some charts then refuse an upgrade and ask for their passwords.
fn upgraded(
    mut chart: Chart,
    installed: &str,
    earlier: &str,
    derived: &mut Derived,
) -> Result<String, Error> {
    let render = |chart: &Chart, is_upgrade| chart.render(&Changes::new(), is_upgrade);
    let mut first = render(&chart, true);
    while let Err(error) = &first
        && let Some(value) =
            requested_passwords(&error.to_string(), installed).into_iter().find(|it| !chart.set.contains(it))
    {
        chart.set.push(value);
        first = render(&chart, true);
    }
    let is_upgrade = first.is_ok();
    let first = first.or_else(|error| render(&chart, false).map_err(|_| error))?;
    if !is_upgrade {
        derived.warnings.push(format!(
            "{} refuses an upgrade without a cluster, so the new release is rendered as an installation",
            chart.given.display()
        ));
    }
    let second = render(&chart, is_upgrade)?;
    derived.has_generated_values |= second != first;
    as_upgraded_before(&first, &second, installed, earlier)
}

/// Returns a value for `--set` for each password that an error asks for, with a command that reads it from a Secret.
pub(super) fn requested_passwords(message: &str, installed: &str) -> Vec<String> {
    let request = r#"--set ([\w.-]+)=\$[\s\S]*?kubectl get secret (?:--namespace \S+ )?"?([\w.-]+)"? -o jsonpath="\{\.data\.([\w.-]+)\}""#;
    let request = Regex::new(request).expect("the pattern is a constant");
    let objects = parse(installed, Path::new("")).unwrap_or_default();
    let value = |found: regex_lite::Captures<'_>| {
        let secret = objects.iter().find(|it| kind(&it.value) == "Secret" && name(&it.value) == &found[2])?;
        let bytes = STANDARD.decode(secret.value["data"][&found[3]].as_str()?).ok()?;
        Some(format!(
            "{}={}",
            &found[1],
            String::from_utf8(bytes).ok()?.replace('\\', r"\\").replace(',', r"\,")
        ))
    };
    request.captures_iter(message).filter_map(value).collect()
}
