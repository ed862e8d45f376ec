//! Renders a Helm chart with its values.

use super::objects::{parse, text_at};
use super::schema;
use super::tool::Tool;
use super::tree::{Changes, Copies, absolute, files_below};
use crate::drills::kubernetes::{HelmOptions, digest_of};
use firedrill_files::input::secrets::Passwords;
use firedrill_files::input::{Error, Ledger, text};
use std::ffi::OsString;
use std::path::{Path, PathBuf};

/// Helm learns the kinds only from a cluster, and a chart that asks for one of these would fall back to a removed version.
/// Firedrill stands in for cert-manager, so its kinds are present too.
const KINDS: &str = "apps/v1/Deployment,apps/v1/StatefulSet,autoscaling/v2/HorizontalPodAutoscaler,batch/v1/CronJob,\
    networking.k8s.io/v1/Ingress,networking.k8s.io/v1/NetworkPolicy,policy/v1/PodDisruptionBudget,\
    cert-manager.io/v1,cert-manager.io/v1/Certificate,cert-manager.io/v1/ClusterIssuer,cert-manager.io/v1/Issuer";

#[derive(Clone)]
pub(super) struct ValuesFile {
    /// The path as the user wrote it, and the absolute one.
    pub given: PathBuf,
    pub path: PathBuf,
    pub text: String,
}

impl ValuesFile {
    pub fn read(ledger: &Ledger, given: &Path) -> Result<ValuesFile, Error> {
        let text = text::read(ledger, given)?;
        ledger.secrets().learn_text(&text);
        // A pipe has no path that could be resolved.
        let path = absolute(given).unwrap_or_else(|_| Path::new("/").join(given));
        Ok(ValuesFile { given: given.to_owned(), path, text })
    }
}

#[derive(Clone)]
pub(crate) struct Chart {
    /// The path as the user wrote it.
    pub(super) given: PathBuf,
    /// The absolute path of its folder or its archive.
    pub(super) path: PathBuf,
    pub(super) files: Vec<PathBuf>,
    /// A later file overrides an earlier one.
    pub(super) values: Vec<ValuesFile>,
    pub(super) set: Vec<String>,
    pub(super) release: String,
    pub(super) namespace: String,
    pub(super) kubernetes_version: Option<String>,
    /// The versions and kinds that the inputs before it define.
    pub(super) api_versions: Vec<String>,
}

/// Returns a test for the entries of a `.helmignore`. Helm applies that file itself, so this only saves copying.
fn ignored_in(folder: &Path) -> impl Fn(&Path) -> bool + use<> {
    let rules = std::fs::read_to_string(folder.join(".helmignore")).unwrap_or_default();
    let has_exceptions = rules.lines().any(|line| line.starts_with('!'));
    let patterns = Vec::from_iter(rules.lines().filter_map(|line| glob::Pattern::new(line.trim()).ok()));
    move |path| {
        let name = path.file_name().unwrap_or_default().to_string_lossy();
        !has_exceptions
            && patterns.iter().any(|it| it.matches(&name) || path.is_dir() && it.matches(&format!("{name}/")))
    }
}

impl Chart {
    /// The release has the name of the chart, which gives its objects their shortest names.
    pub(super) fn at(given: &Path, namespace: &str) -> Result<Chart, Error> {
        let full = absolute(given)?;
        let path = if full.ends_with("Chart.yaml") { absolute(&given.with_file_name("."))? } else { full };
        let files = if path.is_dir() { files_below(&path, &ignored_in(&path)) } else { vec![path.clone()] };
        let description = parse(&show("chart", &path)?, &given.join("Chart.yaml"))?;
        let name = description.first().map(|it| text_at(&it.value, "/name")).unwrap_or_default();
        Ok(Chart {
            release: name.to_lowercase().replace('_', "-"),
            given: given.to_owned(),
            namespace: namespace.to_owned(),
            values: Vec::new(),
            set: Vec::new(),
            kubernetes_version: None,
            api_versions: Vec::new(),
            path,
            files,
        })
    }

    /// Returns the manifests that the chart gives if some of its files and values have other texts.
    pub(super) fn render(&self, changes: &Changes, is_upgrade: bool) -> Result<String, Error> {
        let mut texts = Changes::from_iter(self.values.iter().map(|it| (it.path.clone(), it.text.clone())));
        texts.extend(changes.clone());
        let copies = Copies::of(&self.files, &texts)?;
        let mut arguments =
            vec![OsString::from("template"), (&self.release).into(), copies.path_of(&self.path).into()];
        let mut add = |word: String| arguments.push(word.into());
        add(format!("--namespace={}", self.namespace));
        add(format!("--api-versions={KINDS}"));
        self.api_versions.iter().for_each(|version| add(format!("--api-versions={version}")));
        add("--include-crds".to_owned());
        self.kubernetes_version.iter().for_each(|version| add(format!("--kube-version={version}")));
        self.values.iter().for_each(|it| add(format!("--values={}", copies.path_of(&it.path).display())));
        self.set.iter().for_each(|value| add(format!("--set={value}")));
        arguments.extend(is_upgrade.then(|| "--is-upgrade".into()));
        arguments.extend(self.has_remote_schema().then(|| "--skip-schema-validation".into()));
        Tool::Helm.output(&arguments, &self.given, copies.root()).map_err(|error| match error {
            Error::BadInput(message) => {
                Error::BadInput(format!("{message}\n  help: {}", self.help_for(&message)))
            }
            other => other,
        })
    }

    fn help_for(&self, message: &str) -> String {
        match message.contains("missing in charts/") {
            true => format!(
                "Firedrill downloads nothing, so run `helm dependency build {}` first",
                self.path.display()
            ),
            false => "correct the chart, or give it values with --values or --set".to_owned(),
        }
    }

    /// Whether Helm would download a schema to check the values.
    pub(super) fn has_remote_schema(&self) -> bool {
        self.files.iter().any(|path| schema::is_remote(path))
    }

    /// Covers the options and the files that decide the manifests. A password could be guessed from it, so those are left out.
    pub(super) fn digest(&self) -> String {
        let set = self.set.iter().map(|it| HelmOptions::without_passwords(it));
        let mut all = Vec::from_iter([self.release.clone(), self.namespace.clone()].into_iter().chain(set));
        all.extend(self.values.iter().map(|it| without_passwords(&it.text)));
        let is_read = self.read_by_templates();
        for path in &self.files {
            let name = path.strip_prefix(&self.path).unwrap_or(path).to_string_lossy();
            // The other files at the top are mostly notes, results and values that this rendering does not use.
            let is_at_top = !name.is_empty() && !name.contains('/');
            let counts =
                !is_at_top || ["Chart.yaml", "values.yaml"].contains(&&*name) || name.ends_with(".conf");
            if counts && !name.starts_with('.') || is_at_top && is_read(&name) {
                let bytes = std::fs::read(path).unwrap_or_default();
                let public = |text| file_without_passwords(&name, text);
                all.push(name.to_string());
                all.push(str::from_utf8(&bytes).map_or_else(|_| digest_of(&bytes), public));
            }
        }
        digest_of(all.join("\0").as_bytes())
    }

    /// Returns a test for the files at the top that a template may read with `.Files`. A value can hold such a name.
    fn read_by_templates(&self) -> impl Fn(&str) -> bool + use<> {
        let is_source = |it: &&PathBuf| {
            it.starts_with(self.path.join("templates")) || **it == self.path.join("values.yaml")
        };
        let own = self.files.iter().filter(is_source).filter_map(|it| std::fs::read_to_string(it).ok());
        let given = self.values.iter().map(|it| it.text.clone()).chain(self.set.iter().cloned());
        let text = Vec::from_iter(own.chain(given)).join("\n");
        let lines =
            Vec::from_iter(text.lines().filter(|it| !it.trim_start().starts_with('#') || it.contains("{{")));
        let text = lines.join("\n");
        // A pattern that is computed, or that has Helm's own syntax, may match any file.
        let pattern = |rest: &str| {
            let (literal, _) = rest.trim_start().strip_prefix('"')?.split_once('"')?;
            glob::Pattern::new(literal).ok().filter(|it| !it.as_str().contains('{'))
        };
        let patterns = Vec::from_iter(text.split(".Files.Glob").skip(1).map(pattern));
        let has_files = text.contains(".Files");
        move |name| {
            let mut words = text.split(|c: char| c.is_whitespace() || "\"'`=,[]{}".contains(c));
            has_files && words.any(|word| word == name)
                || patterns.iter().any(|it| it.as_ref().is_none_or(|it| it.matches(name)))
        }
    }
}

/// Returns the `chart` or the `values` of a chart's folder or archive. A folder without that file gives an empty text.
pub(super) fn show(what: &str, chart: &Path) -> Result<String, Error> {
    if chart.is_dir() {
        let name = if what == "chart" { "Chart.yaml" } else { "values.yaml" };
        return Ok(text::read(&Ledger::default(), &chart.join(name)).unwrap_or_default());
    }
    Tool::Helm.output(&["show".as_ref(), what.as_ref(), chart.as_os_str()], chart, Path::new(""))
}

pub(super) fn without_passwords(text: &str) -> String {
    file_without_passwords("", text)
}

fn file_without_passwords(name: &str, text: &str) -> String {
    let mut passwords = Passwords::default();
    passwords.learn_file(name, text);
    passwords.hide(&text::with_line_feeds(text))
}
