//! Recognises the files of software that `new` does not read, so that the error names it and gives the right next step.

use crate::Error;
use crate::translation::AS_PROGRAMS;
use firedrill_files::input::Place;
use firedrill_files::input::rules::is_listed;
use firedrill_files::input::yaml::Cursor;
use firedrill_gallery as gallery;
use firedrill_gallery::profiles::Catalog;
use std::path::Path;
use std::sync::LazyLock;

/// A server or a tool. The fields are those of [`firedrill_gallery::profiles::Files`], and its lists hold patterns for [`is_listed`].
#[derive(Clone, Debug, PartialEq, Eq)]
pub(crate) struct Software {
    pub name: &'static str,
    words: &'static str,
    files: &'static str,
    keys: &'static str,
    help: &'static str,
    is_imported: bool,
}

/// The part of a `help` that stands for the advice to describe the programs.
const DESCRIBE: &str = "{describe}";

const fn tool(name: &'static str, files: &'static str, keys: &'static str, help: &'static str) -> Software {
    Software { name, words: "", files, keys, help, is_imported: false }
}

/// The first match counts, so the ranks put a server before the stores and proxies that run beside it.
static ALL: LazyLock<Vec<Software>> = LazyLock::new(|| {
    let files = Catalog::built_in().products().iter().filter_map(|product| product.files.as_ref());
    let servers = files.map(|it| Software {
        name: &it.of,
        words: &it.words,
        files: &it.names,
        keys: &it.keys,
        help: &it.help,
        is_imported: it.is_imported,
    });
    servers.chain(TOOLS).collect()
});

/// The tools that deploy servers.
const TOOLS: [Software; 4] = [
    tool(
        "Terraform",
        "*.tf *.tfvars *.tf.json *.tfstate terragrunt.hcl",
        "terraform terraform_version resource provider module variable",
        "give what it deploys: the output of `helm get manifest`, the servers' configuration files, or what `redis-cli info` and \
             `redis-cli config get '*'` print. The failover of a managed service cannot be simulated",
    ),
    tool(
        "systemd",
        "*.service",
        "[Unit] [Service]",
        "give the folders of its machines as `hosts` in firedrill.yaml (`firedrill manual hosts`)",
    ),
    tool("Helmfile", "helmfile.y*", "releases helmDefaults", "give the output of `helmfile template`"),
    tool(
        "Kustomize",
        "kustomization.y*",
        "bases patchesStrategicMerge configMapGenerator",
        "give the output of `kubectl kustomize`",
    ),
];

/// Words that show that a file may be about a server that we read, whatever else it mentions.
const OURS: [&str; 5] = ["redis", "valkey", "sentinel", "pika", "memgraph"];

/// Keys that tell the software in a text, but that the values of any chart may have too.
const ONLY_IN_TEXT: &str =
    "resource provider module variable upstream http events location routes datacenter";

/// The words in the name of a file of values that say nothing about its software.
const IN_NAMES_OF_VALUES: &str =
    "values helm chart bitnami my custom override* ha cluster prod production staging dev test";

impl Software {
    /// Returns the error for a configuration file of this software.
    pub(crate) fn refusal_of_file(&self, place: &Place) -> Error {
        place.error(&format!("this is a file of {}, which `new` does not read", self.name), &self.help())
    }

    fn refusal_of_deployment(&self, place: &Place) -> Error {
        let what = match self.is_imported {
            true => format!("this deploys {}, of which `new` reads only the configuration", self.name),
            false => format!("this deploys {}, for which `new` writes no drills", self.name),
        };
        place.error(&what, &self.help())
    }

    fn help(&self) -> String {
        let described: Vec<String> = gallery::profiles::described_servers()
            .into_iter()
            .filter(|name| !self.is_imported && self.is_named_in(name))
            .map(|name| format!("`firedrill new --system {name} --out drills`"))
            .collect();
        match described.join(" or ") {
            none if none.is_empty() => self.step_in_words(),
            commands => format!(
                "{commands} writes a description that you can adapt\n  help: {}",
                self.step_in_words()
            ),
        }
    }

    fn step_in_words(&self) -> String {
        self.help.replace(DESCRIBE, AS_PROGRAMS)
    }

    fn is_named_in(&self, text: &str) -> bool {
        text.to_lowercase().split(|c: char| !c.is_ascii_alphabetic()).any(|word| is_listed(self.words, word))
    }
}

/// Whether a text mentions a server that we read.
pub(crate) fn mentions_ours(text: &str) -> bool {
    let text = text.to_lowercase();
    OURS.iter().any(|word| text.contains(word))
}

fn by_file_name(path: &Path) -> Option<&'static Software> {
    let name = path.file_name()?.to_string_lossy().to_lowercase();
    ALL.iter().find(|software| is_listed(software.files, &name))
}

/// Recognises an image by the last part of its name, because a registry or a team may have any name.
pub(crate) fn by_image(image: &str) -> Option<&'static Software> {
    let name = image.rsplit('/').next()?;
    ALL.iter().find(|software| software.is_named_in(name))
}

/// Recognises a name such as `mysql-values.yaml`. With a further word, as in `mysql-cache.yaml`, the software may only be the client.
fn by_name_of_values(path: &Path) -> Option<&'static Software> {
    let name = path.file_stem()?.to_string_lossy().to_lowercase();
    let words = name.split(|c: char| !c.is_ascii_alphabetic());
    let words: Vec<&str> =
        words.filter(|word| !word.is_empty() && !is_listed(IN_NAMES_OF_VALUES, word)).collect();
    ALL.iter().find(|software| !words.is_empty() && words.iter().all(|word| is_listed(software.words, word)))
}

/// Returns the software that has the most of these keys.
fn by_keys(keys: &[&str]) -> Option<&'static Software> {
    let hits = |software: &Software| keys.iter().filter(|key| is_listed(software.keys, key)).count();
    ALL.iter()
        .rev()
        .map(|software| (hits(software), software))
        .filter(|(hits, _)| *hits > 0)
        .max_by_key(|(hits, _)| *hits)
        .map(|(_, software)| software)
}

/// The number of lines or keys that are compared. A file shows its kind long before that.
const KEYS_MAX: usize = 2_000;

/// Recognises a configuration file by its name, or by the keys with which its lines begin.
pub(crate) fn of_text(path: &Path, text: &str) -> Option<&'static Software> {
    let lines = text.lines().map(str::trim).filter(|line| !line.is_empty() && !line.starts_with(['#', ';']));
    let keys =
        lines.filter_map(|line| line.trim_start_matches("export ").split([' ', '\t', '=', ':', '{']).next());
    let keys: Vec<&str> = keys.map(|key| key.trim_matches('"')).take(KEYS_MAX).collect();
    by_file_name(path).or_else(|| by_keys(&keys))
}

/// Recognises the software that a Dockerfile builds on.
pub(crate) fn of_dockerfile(text: &str, place: &Place) -> Option<Error> {
    let software = ALL.iter().find(|software| software.is_named_in(text)).filter(|_| !mentions_ours(text))?;
    Some(place.error(
        &format!("this is a Dockerfile of {}, which `new` does not read", software.name),
        &software.help(),
    ))
}

/// Fails if a document that might be the values of a chart belongs to other software. Charts of one maker share many values, so those of
/// PostgreSQL would otherwise pass for those of Redis.
pub(crate) fn check_values(root: Cursor<'_>) -> Result<(), Error> {
    let (values, place) = (root.peek_json(), root.place().at(0));
    let mut paths = Vec::new();
    for (key, value) in values.as_object().into_iter().flatten() {
        paths.push(key.clone());
        paths.extend(value.as_object().into_iter().flatten().map(|(inner, _)| format!("{key}.{inner}")));
    }
    let image = values["image"].as_str().or(values["image"]["repository"].as_str()).unwrap_or_default();
    if mentions_ours(image) || paths.iter().any(|path| mentions_ours(path)) {
        return Ok(());
    }
    paths.extend(values["architecture"].as_str().map(|value| format!("architecture={value}")));
    let paths = paths.iter().map(String::as_str).filter(|path| !is_listed(ONLY_IN_TEXT, path));
    let paths: Vec<&str> = paths.take(KEYS_MAX).collect();
    let (software, file) = (by_image(image), Path::new(&*place.file));
    match software
        .or_else(|| by_file_name(file))
        .or_else(|| by_keys(&paths))
        .or_else(|| by_name_of_values(file))
    {
        Some(software) if software.is_imported => Err(software.refusal_of_deployment(&place)),
        Some(software) => Err(software.refusal_of_file(&place)),
        None => Ok(()),
    }
}
