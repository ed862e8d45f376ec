//! Finds the charts and kustomizations among the files of a request, and gives each chart its values.

use super::chart::{Chart, ValuesFile};
use super::kustomization::Kustomization;
use super::objects::{Digest, Object, items, kind, parse, text_at};
use super::tool::kubernetes_version;
use super::tree::Changes;
use crate::drills::Request;
use crate::drills::settings::Renderer;
use firedrill_checkers::text::listed;
use firedrill_files::input::{Error, Ledger, text};
use std::path::Path;

pub(super) const NEEDS_CHART: &str = "--values, --set and --release need exactly one chart, and --real\n  \
    help: name the chart's folder or archive. With several charts, put the files of values after each one";

pub(crate) enum Source {
    Chart(Chart),
    Kustomization(Kustomization),
}

/// Values have no mark of their own, so they are the YAML files without a Kubernetes object.
pub(super) fn has_values(path: &Path) -> bool {
    let text = if path.is_file() { text::read(&Ledger::default(), path).ok() } else { None };
    let is_object = |it: &Object| it.value["apiVersion"].is_string() && it.value["kind"].is_string();
    text.is_some_and(|text| parse(&text, path).is_ok_and(|all| !all.iter().any(is_object)))
}

/// Returns what an object adds to Helm's `.Capabilities.APIVersions`: each served version, alone and with its kind.
fn api_versions_of(object: &Object) -> Vec<String> {
    if kind(&object.value) != "CustomResourceDefinition" {
        return Vec::new();
    }
    let spec = &object.value["spec"];
    let served = items(&spec["versions"]).iter().filter(|it| it["served"] != false);
    let versions = served.map(|it| format!("{}/{}", text_at(spec, "/group"), text_at(it, "/name")));
    versions.flat_map(|it| [format!("{it}/{}", text_at(spec, "/names/kind")), it]).collect()
}

impl Source {
    /// Returns the sources ready for rendering. Each chart knows the definitions of the inputs before it.
    pub(super) fn all(ledger: &Ledger, request: &Request) -> Result<Vec<Source>, Error> {
        let mut sources = Source::named_in(ledger, request)?;
        let paths = Vec::from_iter(request.deployment_files());
        let last_chart = paths.iter().rposition(|it| Renderer::of(it) == Some(Renderer::Helm));
        let mut defined = Vec::new();
        for (at, path) in paths.iter().enumerate() {
            let mut source = sources.iter_mut().find(|it| it.path() == *path);
            if let Some(Source::Chart(chart)) = &mut source {
                chart.api_versions.clone_from(&defined);
            }
            if last_chart.is_none_or(|last| at >= last) {
                break;
            }
            let text = match source {
                Some(source) => source.render()?,
                None if path.is_file() => text::read(&Ledger::default(), path)?,
                // A pipe can be read only once.
                None => continue,
            };
            // The import reports an invalid file when it reads that.
            defined.extend(parse(&text, path).unwrap_or_default().iter().flat_map(api_versions_of));
        }
        Ok(sources)
    }

    /// A file of values belongs to the chart before it, or else to the first chart.
    pub(super) fn named_in(ledger: &Ledger, request: &Request) -> Result<Vec<Source>, Error> {
        let mut charts = Vec::new();
        let mut others = Vec::new();
        let mut values = Vec::new();
        let has_chart = request.deployment_files().any(|it| Renderer::of(it) == Some(Renderer::Helm));
        for path in request.deployment_files() {
            match Renderer::of(path) {
                Some(Renderer::Helm) => {
                    charts.push(Chart::at(path, request.namespace.as_deref().unwrap_or("default"))?)
                }
                Some(Renderer::Kustomize) => others.push(Source::Kustomization(Kustomization::at(path)?)),
                None if has_chart && has_values(path) => values.push((charts.len().saturating_sub(1), path)),
                None => {}
            }
        }
        if !request.helm.is_empty() && charts.len() != 1 {
            return Err(Error::Usage(NEEDS_CHART.to_owned()));
        }
        for (chart, path) in values.into_iter().chain(request.helm.values.iter().map(|path| (0, path))) {
            charts[chart].values.push(ValuesFile::read(ledger, path)?);
        }
        let version = if has_chart { version_for(request) } else { None };
        request.helm.learn_secrets(ledger.secrets());
        for chart in &mut charts {
            chart.set.clone_from(&request.helm.set);
            chart.release = request.helm.release.clone().unwrap_or_else(|| chart.release.clone());
            chart.kubernetes_version.clone_from(&version);
        }
        Ok(charts.into_iter().map(Source::Chart).chain(others).collect())
    }

    /// Returns its path as the user wrote it.
    pub(super) fn path(&self) -> &Path {
        match self {
            Source::Chart(chart) => &chart.given,
            Source::Kustomization(kustomization) => &kustomization.given,
        }
    }

    pub(super) fn further_inputs(&self) -> impl Iterator<Item = &Path> {
        let values = if let Source::Chart(chart) = self { &chart.values[..] } else { &[] };
        values.iter().map(|it| it.given.as_path())
    }

    pub(super) fn description(&self) -> String {
        match self {
            Source::Chart(chart) => format!("the chart {} or its values", chart.given.display()),
            Source::Kustomization(it) => format!("the kustomization {}", it.given.display()),
        }
    }

    pub(super) fn render(&self) -> Result<String, Error> {
        self.render_with(&Changes::new())
    }

    pub(super) fn render_with(&self, changes: &Changes) -> Result<String, Error> {
        match self {
            Source::Chart(chart) => chart.render(changes, false),
            Source::Kustomization(kustomization) => kustomization.render(changes),
        }
    }

    /// A kustomization always gives the same manifests, so these make its digest. `rendered` saves rendering them again.
    pub(super) fn digest(&self, rendered: Option<&str>) -> Result<Digest, Error> {
        match (self, rendered) {
            (Source::Chart(chart), _) => Ok(Digest::without_secrets(chart.digest())),
            (_, Some(text)) => Ok(Digest::of(&parse(text, self.path())?)),
            (_, None) => self.digest(Some(&self.render()?)),
        }
    }

    pub(super) fn notes(&self) -> Vec<String> {
        let Source::Chart(chart) = self else { return Vec::new() };
        let names = chart.values.iter().map(|it| it.given.display().to_string());
        let names = Vec::from_iter(names.chain((!chart.set.is_empty()).then(|| "--set".to_owned())));
        let values = if names.is_empty() {
            "its default values".to_owned()
        } else {
            format!("the values of {}", listed(&names))
        };
        let Chart { release, namespace, .. } = chart;
        let mut notes = vec![format!(
            "Helm has rendered the release {release} in the namespace {namespace}, with {values}"
        )];
        if chart.has_remote_schema() {
            notes.push(
                "Helm has not checked the values, because it would have to download their schema".to_owned(),
            );
        }
        notes
    }
}

/// Any of the other files can have the setting `control_plane`.
fn version_for(request: &Request) -> Option<String> {
    let files = request.from.iter().filter(|path| path.is_file());
    kubernetes_version(&Vec::from_iter(files.filter_map(|path| std::fs::read_to_string(path).ok())))
}
