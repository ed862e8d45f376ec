//! Finds the deployment in a folder, for a command that names no files.

use crate::drills::settings::{KUSTOMIZATIONS, files_in};
use firedrill_checkers::text::shell_word;
use firedrill_containers::compose::default_files::{DEFAULT_NAMES, named_by_variable};
use firedrill_containers::compose::settings::RESULTS;
use firedrill_contract::terms::CompactSort;
use firedrill_files::input::{Error, Ledger, text};
use regex_lite::Regex;
use std::collections::BTreeMap;
use std::path::{Path, PathBuf};

/// Projects keep their deployment in a subfolder with one of these names.
const USUAL_FOLDERS: [&str; 5] = ["k8s", "kubernetes", "manifests", "deploy", "docker"];
/// These folders hold the files of other projects, or results.
const FOREIGN_FOLDERS: [&str; 4] = ["node_modules", "target", "vendor", RESULTS];
/// Firedrill has written a folder that has one of these files.
const MARKS_OF_OUTPUT: [&str; 2] = ["campaign.json", "import.lock"];
const SERVER_FILES: [&str; 5] = ["sentinel.conf", "redis.conf", "valkey.conf", "pika.conf", "patroni.yml"];

/// The search for a deployment to suggest goes this many levels down, and into this many folders.
const DEPTH_MAX: usize = 3;
const FOLDERS_MAX: usize = 300;
const SUGGESTIONS_MAX: usize = 6;

/// A deployment that a folder holds.
#[derive(Debug, PartialEq, Eq)]
enum Candidate {
    Compose(PathBuf),
    Manifests {
        folder: PathBuf,
        files: Vec<PathBuf>,
    },
    /// The main file of a chart or a kustomization.
    Rendered(PathBuf),
    /// The configuration files of servers, which run without containers.
    Servers(Vec<PathBuf>),
}

impl Candidate {
    /// Returns the command that tests it.
    fn command(&self) -> String {
        let word = |path: &PathBuf| shell_word(&shown(path));
        let words = |paths: &[PathBuf]| Vec::from_iter(paths.iter().map(word)).join(" ");
        match self {
            Candidate::Compose(file) => format!("firedrill test {}", word(file)),
            Candidate::Manifests { folder, files } if candidates_in(folder).len() > 1 => {
                format!("firedrill test {}", words(files))
            }
            Candidate::Manifests { folder, .. } => format!("firedrill test {}", word(folder)),
            Candidate::Rendered(file) => {
                let folder = file.parent().unwrap_or(file).to_owned();
                format!(
                    "firedrill test {}",
                    word(if candidates_in(&folder).len() > 1 { file } else { &folder })
                )
            }
            Candidate::Servers(files) => format!("firedrill test {}", words(files)),
        }
    }
}

fn shown(path: &Path) -> String {
    if path.as_os_str().is_empty() { ".".to_owned() } else { path.display().to_string() }
}

/// Returns the files of the one deployment in a folder, or else in its usual subfolder. The empty path is the working
/// folder. The override file of a Compose project is left to its loader.
///
/// # Errors
/// There are several deployments or none. The message has the commands to choose from.
pub fn find_deployment(folder: &Path, shell: &BTreeMap<String, String>) -> Result<Vec<PathBuf>, Error> {
    let named = named_by_variable(folder, shell)?;
    if let Some(missing) = named.iter().find(|path| !path.is_file()) {
        return Err(Error::Missing(format!(
            "COMPOSE_FILE names {}, which does not exist\n  help: correct that variable in your shell or in .env, or name the files in the command",
            missing.display()
        )));
    }
    if !named.is_empty() {
        return Ok(named);
    }
    let mut found = candidates_in(folder);
    if found.is_empty() {
        found = USUAL_FOLDERS.iter().flat_map(|name| candidates_in(&folder.join(name))).collect();
    }
    let place = if folder.as_os_str().is_empty() { "this folder".to_owned() } else { shown(folder) };
    let what = match &found[..] {
        [Candidate::Compose(file) | Candidate::Rendered(file)] => return Ok(vec![file.clone()]),
        [Candidate::Manifests { files, .. }] => return Ok(files.clone()),
        [] => return Err(nothing_found(folder, &place)),
        [Candidate::Servers(_)] => format!("{place} has configuration files of servers, but no containers"),
        _ => {
            let help = "or name the files once in firedrill.yaml, as in `files: [compose.yaml]`";
            let commands = commands(&found);
            return Err(Error::Usage(format!("{place} has several deployments{commands}\n  help: {help}")));
        }
    };
    Err(Error::Usage(what + &commands(&found)))
}

/// Returns the command that tests the deployment in the working folder, if it has one.
pub fn command_for_working_folder(shell: &BTreeMap<String, String>) -> Option<String> {
    let here = Path::new("");
    match &candidates_in(here)[..] {
        _ if find_deployment(here, shell).is_ok() => Some("firedrill test".to_owned()),
        [] => None,
        [Candidate::Servers(files)] => {
            Some(format!("firedrill run {}", Vec::from_iter(files.iter().map(|it| shown(it))).join(" ")))
        }
        [first, ..] => Some(first.command()),
    }
}

fn commands(candidates: &[Candidate]) -> String {
    let line = |candidate: &Candidate| format!("\n  help: run `{}`", candidate.command());
    candidates.iter().take(SUGGESTIONS_MAX).map(line).collect()
}

fn nothing_found(folder: &Path, place: &str) -> Error {
    let mut suggestions = Vec::new();
    let mut level = vec![folder.to_owned()];
    for _ in 0..=DEPTH_MAX {
        let mut next = Vec::new();
        for folder in level.iter().take(FOLDERS_MAX) {
            let own = candidates_in(folder);
            if own.is_empty() {
                suggestions.extend(other_compose_files(folder));
                next.extend(subfolders(folder));
            }
            suggestions.extend(own);
        }
        level = next;
    }
    let help = if suggestions.is_empty() {
        "\n  help: run this command in the folder of your deployment, or name its files, as in `firedrill test deploy/db.yaml`".to_owned()
    } else {
        commands(&suggestions)
    };
    Error::Usage(format!(
        "{place} has no compose.yaml or docker-compose.yml, and no Kubernetes manifests with a workload{help}"
    ))
}

pub(crate) fn is_output(folder: &Path) -> bool {
    MARKS_OF_OUTPUT.iter().any(|name| folder.join(name).exists())
}

fn subfolders(folder: &Path) -> Vec<PathBuf> {
    let entries = Path::new(".").join(folder).read_dir().into_iter().flatten().flatten();
    let is_own = |name: &String| !name.starts_with('.') && !FOREIGN_FOLDERS.contains(&name.as_str());
    let names = entries.filter_map(|entry| entry.file_name().into_string().ok()).filter(is_own);
    let mut all =
        Vec::from_iter(names.map(|name| folder.join(name)).filter(|it| it.is_dir() && !is_output(it)));
    all.compact_sort();
    all
}

/// Returns the Compose files that Docker would not find by itself, such as `compose.prod.yaml`.
fn other_compose_files(folder: &Path) -> impl Iterator<Item = Candidate> + use<> {
    let has_services = |path: &PathBuf| content(path).lines().any(|line| line.starts_with("services:"));
    files_in(folder).into_iter().filter(has_services).map(Candidate::Compose)
}

/// The command that opens a file later reports why it cannot be read.
fn content(path: &Path) -> String {
    text::read(&Ledger::default(), path).unwrap_or_default()
}

/// Returns the deployments whose files lie directly in a folder.
fn candidates_in(folder: &Path) -> Vec<Candidate> {
    let existing = |names: &[&str]| {
        Vec::from_iter(names.iter().map(|name| folder.join(name)).filter(|path| path.is_file()))
    };
    let mut found = Vec::from_iter(existing(&DEFAULT_NAMES).into_iter().map(Candidate::Compose));
    // The other YAML files of a chart or a kustomization are its parts.
    let rendered = existing(&["Chart.yaml"]).into_iter().chain(existing(&KUSTOMIZATIONS)).next();
    found.extend(rendered.map(Candidate::Rendered).or_else(|| manifests_in(folder)));
    let servers = existing(&SERVER_FILES);
    if found.is_empty() && !servers.is_empty() {
        found.push(Candidate::Servers(servers));
    }
    found
}

/// Returns the manifests of a folder if one of them has a workload. They are not parsed here, so that a file with a
/// mistake is reported later and not left out.
fn manifests_in(folder: &Path) -> Option<Candidate> {
    let pattern = |text: &str| Regex::new(text).expect("the pattern is valid");
    let object = pattern(r#"(?m)^(apiVersion|kind)\s*:|"apiVersion"\s*:"#);
    // The settings of these tools look like manifests.
    let of_tool = pattern(r#"(?m)^apiVersion\s*:\s*["']?(skaffold|kind\.x-k8s\.io|k3d\.io)/"#);
    let workload = pattern(r#"\bkind"?\s*:\s*["']?(StatefulSet|Deployment|DaemonSet|Pod)\b"#);
    let mut files = Vec::new();
    let mut has_workload = false;
    for path in files_in(folder) {
        let text = content(&path);
        if object.is_match(&text) && text.contains("apiVersion") && !of_tool.is_match(&text) {
            has_workload |= workload.is_match(&text);
            files.push(path);
        }
    }
    has_workload.then(|| Candidate::Manifests { folder: folder.to_owned(), files })
}

#[cfg(test)]
mod tests {
    use super::*;

    const WORKLOAD: &str = "apiVersion: apps/v1\nkind: StatefulSet\n";

    /// Returns the files that are found among these, or the error, without the path of their folder.
    fn found(files: &[(&str, &str)], shell: &[(&str, &str)]) -> String {
        let folder = tempfile::tempdir().unwrap();
        for (name, text) in files {
            let path = folder.path().join(name);
            std::fs::create_dir_all(path.parent().unwrap()).unwrap();
            std::fs::write(path, text).unwrap();
        }
        let shell = shell.iter().map(|(name, value)| ((*name).to_owned(), (*value).to_owned())).collect();
        let text = match find_deployment(folder.path(), &shell) {
            Ok(files) => Vec::from_iter(files.iter().map(|it| shown(it))).join(" "),
            Err(error) => format!("error: {error}"),
        };
        text.replace(&format!("{}/", folder.path().display()), "")
    }

    #[test]
    fn a_compose_project_is_found_as_docker_finds_it() {
        assert_eq!(
            found(&[("docker-compose.yml", ""), ("k8s/db.yaml", WORKLOAD)], &[]),
            "docker-compose.yml"
        );
        let files =
            [("compose.yaml", ""), ("a.yaml", ""), ("b.yaml", ""), (".env", "COMPOSE_FILE=b.yaml:a.yaml")];
        assert_eq!(found(&files, &[]), "b.yaml a.yaml");
        let shell = [("COMPOSE_FILE", "a.yaml,compose.yaml"), ("COMPOSE_PATH_SEPARATOR", ",")];
        assert_eq!(found(&files, &shell), "a.yaml compose.yaml");
        assert!(found(&files, &[("COMPOSE_FILE", "c.yaml")]).contains("c.yaml, which does not exist"));
    }

    #[test]
    fn manifests_are_found_without_the_files_of_other_tools() {
        let files = [
            ("k8s/db.yaml", "\u{feff}apiVersion: apps/v1\r\nkind: StatefulSet\r\n"),
            ("k8s/broken.yml", "apiVersion: v1\nkind: [Service\n"),
            ("k8s/cluster.yaml", "kind: Cluster\napiVersion: kind.x-k8s.io/v1alpha4\n"),
            ("k8s/values.yaml", "replicas: 3\n"),
        ];
        assert_eq!(found(&files, &[]), "k8s/broken.yml k8s/db.yaml");
    }

    #[test]
    fn a_chart_or_a_kustomization_is_found_as_a_whole() {
        assert_eq!(found(&[("deploy/Chart.yaml", "")], &[]), "deploy/Chart.yaml");
        assert_eq!(
            found(&[("k8s/kustomization.yaml", ""), ("k8s/db.yaml", WORKLOAD)], &[]),
            "k8s/kustomization.yaml"
        );
    }

    #[test]
    fn each_refusal_names_the_next_command() {
        let several = found(&[("compose.yaml", ""), ("db.yaml", WORKLOAD)], &[]);
        assert!(
            several.contains("`firedrill test compose.yaml`") && several.contains("`firedrill test db.yaml`")
        );
        assert!(
            found(&[("compose.yaml", ""), ("Chart.yaml", "")], &[]).contains("`firedrill test Chart.yaml`")
        );
        assert!(found(&[("charts/db/Chart.yaml", "")], &[]).contains("`firedrill test charts/db`"));
        assert!(found(&[("ops/prod.yaml", "services:\n")], &[]).contains("`firedrill test ops/prod.yaml`"));
    }

    #[test]
    fn results_are_never_suggested() {
        let files = [
            ("firedrill-results/db.yaml", WORKLOAD),
            ("out/drills/import.lock", ""),
            ("out/drills/real/manifests.yaml", WORKLOAD),
        ];
        assert!(found(&files, &[]).contains("help: run this command in the folder of your deployment"));
    }
}
