//! Recognises the kind of an input file or a YAML document, which decides the reader that gets it.

use crate::Error;
use crate::translation::formats::yaml::Cursor;
use crate::translation::input::AS_PROGRAMS;
use crate::translation::input::Place;
use crate::translation::input::rules::is_listed;
use crate::translation::redis::options::is_option;
use crate::translation::redis::{foreign, pika, printed};
use crate::translation::sources::files::TextKind;
use crate::translation::sources::other_software::{self, Software};
use crate::translation::sources::{chaos_mesh, cluster_nodes, haproxy, patroni, session};
use std::path::Path;

const SUPPORTED: &str = "give a redis.conf, sentinel.conf, pika.conf or patroni.yml, what `redis-cli` prints, a Compose file, the values of a Helm chart, \
    or Kubernetes manifests (`firedrill manual importing`)";

/// The keys at the top of a Compose file.
const OF_COMPOSE: &str = "version name services include networks volumes configs secrets models x-*";

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum DocumentKind {
    Compose,
    /// A Kubernetes object, or a list of them.
    Resource,
    /// An object of Chaos Mesh, or a list with one.
    Experiment,
    /// A `patroni.yml`, or what `patronictl show-config` prints.
    Patroni,
    /// The values of a Helm chart. They have no mark of their own, so every other mapping counts as values.
    Values,
}

/// Recognises a file by its content.
///
/// # Errors
/// It is of a kind that cannot be imported.
pub(crate) fn of_text(path: &Path, text: &str, place: &Place) -> Result<TextKind, Error> {
    let lines = || text.lines().map(str::trim).filter(|line| !line.is_empty() && !line.starts_with('#'));
    let Some(first) = lines().next() else { return Ok(TextKind::Empty) };
    let first_word = |line: &str| line.split_whitespace().next().unwrap_or_default().to_lowercase();
    let is_output = |text: &str| printed::is_output(text) || cluster_nodes::is_output(text);
    // No option of the servers ends with a colon.
    let begins_as_yaml = first.starts_with(['{', '[', '%'])
        || first.starts_with("---")
        || first.starts_with("- ")
        || first == "null"
        || first.split_once(':').is_some_and(|(key, rest)| {
            !key.trim_end().contains(' ') && (rest.is_empty() || rest.starts_with([' ', '\t']))
        });
    let is_indented = text.lines().any(|line| line.starts_with([' ', '-']) && line.contains(": "));
    if pika::is_conf(text) && !is_indented {
        return Ok(TextKind::PikaConf);
    }
    if begins_as_yaml
        && !first.starts_with("M: ")
        && (is_indented && !first.starts_with(['{', '[']) || !is_output(text))
    {
        return Ok(TextKind::Yaml);
    }
    foreign::check_file(path, text)?;
    let is_assignment = |line: &str| {
        line.split_once('=').is_some_and(|(name, _)| {
            name.trim_start_matches("export ").chars().all(|c| c.is_ascii_alphanumeric() || c == '_')
                && !is_option(&name.to_lowercase())
        })
    };
    let options = lines().filter(|line| is_option(&first_word(line))).count();
    // The options of other servers often have the same names, but an equals sign or a semicolon.
    let is_of_redis =
        |line: &&str| is_option(&first_word(line)) && !line.contains(" = ") && !line.ends_with(';');
    // The variables of a Compose file may be about any software.
    let name = first.trim_start_matches("export ").split('=').next().unwrap_or_default();
    let is_environment = is_assignment(first) && name == name.to_uppercase();
    let may_be_other =
        !is_environment && !is_of_ours(text) && lines().filter(is_of_redis).count() * 2 <= lines().count();
    let other = may_be_other.then(|| other_software::of_text(path, text)).flatten();
    let is_dockerfile = lines().map(first_word).find(|word| word != "arg").is_some_and(|word| word == "from");
    let refused = match other {
        _ if haproxy::is_config(text) => return Ok(TextKind::HaProxy),
        _ if session::outputs(text).iter().any(|(_, output)| is_output(output)) => {
            return Ok(TextKind::ClientOutput);
        }
        _ if text.starts_with("#!") => {
            "this is a script; give the Compose file or manifest that runs it, or the files that it writes"
        }
        _ if is_dockerfile => {
            let help = "give the Compose file that builds it, or the manifests that run its image";
            let of_other = other_software::of_dockerfile(text, place);
            return Err(of_other.unwrap_or_else(|| {
                place.error("this is a Dockerfile, which describes no deployment", help)
            }));
        }
        Some(software) => return Ok(TextKind::Other(software)),
        _ if first.starts_with("spring.") => {
            "this configures a client in Spring; set `client.library` in deployment.json instead"
        }
        _ if first.starts_with("--") => {
            "these are flags of one process; give the Compose file, chart values or manifests of all servers"
        }
        // The servers that we read have no blocks in their files.
        _ if lines().any(|line| line.ends_with('{'))
            && lines().any(|line| line == "}")
            && !is_indented
            && !is_assignment(first) =>
        {
            return Err(unknown_file(place));
        }
        _ if options > 0 && options * 3 >= lines().count() => return Ok(TextKind::RedisConf),
        _ if is_assignment(first) => return Ok(TextKind::Variables),
        // Lines of text before the first key make a parser's error that names them.
        _ if is_indented => return Ok(TextKind::Yaml),
        _ => return Err(unknown_file(place)),
    };
    Err(place.error(refused, SUPPORTED))
}

fn unknown_file(place: &Place) -> Error {
    place.error(
        "this is no kind of file that `new` reads",
        &format!("{SUPPORTED}. To test another server, {AS_PROGRAMS}"),
    )
}

/// Whether a text has a key of a manifest, a Compose file or a `patroni.yml`. These often contain the configuration of other software,
/// and a mistake in them must be reported as one of YAML.
fn is_of_ours(text: &str) -> bool {
    let keys = ["apiVersion:", "services:", "scope:", "bootstrap:"];
    text.lines().any(|line| keys.iter().any(|key| line.starts_with(key)))
}

/// Returns the software of a file that looks like YAML but is none, such as an INI file.
pub(crate) fn of_broken_yaml(path: &Path, text: &str) -> Option<&'static Software> {
    let is_yaml = path.extension().is_some_and(|extension| extension == "yaml" || extension == "yml");
    if is_yaml || is_of_ours(text) {
        return None;
    }
    other_software::of_text(path, text)
        .filter(|software| software.name == "systemd" || !other_software::mentions_ours(text))
}

/// Recognises a YAML document. `follows_compose` says that an earlier one is a Compose file, which this one may add to.
///
/// # Errors
/// It is of a kind that cannot be imported.
pub(crate) fn of_document(document: Cursor<'_>, follows_compose: bool) -> Result<DocumentKind, Error> {
    let has = |path: &str| document.at(path).exists();
    let is_service = |(_, service): (&str, Cursor<'_>)| {
        service.get("image").peek().is_some()
            || service.get("build").exists()
            || service.get("extends").exists()
    };
    let mut services = document.get("services").fields();
    let has_compose_keys = document.fields().all(|(key, _)| is_listed(OF_COMPOSE, key));
    let is_play = |item: Cursor<'_>| item.get("hosts").exists();
    let (what, help) = match () {
        () if document.items().any(is_play) => {
            ("this is a playbook of Ansible", "give the configuration files that it writes to the servers")
        }
        () if !document.is_map() => ("this document is no mapping of keys to values", SUPPORTED),
        () if chaos_mesh::is_one(document) || document.get("items").items().any(chaos_mesh::is_one) => {
            return Ok(DocumentKind::Experiment);
        }
        () if document.get("kind").peek() == Some("Kustomization")
            || !has("kind") && document.get("resources").items().any(|item| item.peek().is_some()) =>
        {
            ("this is a kustomization", "give the output of `kubectl kustomize`")
        }
        () if document.get("kind").peek().is_some()
            && (has("apiVersion") || has("spec") || has("metadata") || has("items")) =>
        {
            return Ok(DocumentKind::Resource);
        }
        () if has_compose_keys && (follows_compose || has("services") || has("include")) => {
            return Ok(DocumentKind::Compose);
        }
        () if services.any(is_service) || follows_compose && has("services") => {
            return Ok(DocumentKind::Compose);
        }
        () if patroni::is_one(document) => return Ok(DocumentKind::Patroni),
        () if has("apiVersion") && has("name") && has("version") => {
            ("this is the Chart.yaml of a chart", "give the output of `helm template`")
        }
        () if has("system") && has("faults") => {
            ("this is a scenario of Firedrill", "run it with `firedrill run`")
        }
        () if has("spring") => {
            ("this configures a client in Spring", "set `client.library` in deployment.json instead")
        }
        () if document.fields().next().is_some() && document.fields().all(is_service) => (
            "this is a Compose file of format 1, which Compose no longer reads",
            "put the services below `services:`",
        ),
        () => return Ok(DocumentKind::Values),
    };
    Err(document.place().error(what, help))
}
