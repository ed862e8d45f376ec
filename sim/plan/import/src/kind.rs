//! Recognises the kind of an input file or a YAML document, which decides the reader that gets it.

use crate::Error;
use crate::translation::AS_PROGRAMS;
use crate::translation::redis::options::is_option;
use crate::translation::redis::{foreign, pika, printed};
use crate::translation::sources::files::TextKind;
use crate::translation::sources::other_software::{self, Software};
use crate::translation::sources::{chaos_mesh, cluster_nodes, haproxy, session};
use firedrill_containers::compose::settings::COMPOSE_KEYS;
use firedrill_files::input::Place;
use firedrill_files::input::rules::is_listed;
use firedrill_files::input::yaml::Cursor;
use std::path::Path;

const SUPPORTED: &str = "give a redis.conf, sentinel.conf, pika.conf or patroni.yml, what `redis-cli` prints, a Compose file, the values of a Helm chart, \
    or Kubernetes manifests (`firedrill manual scenarios`)";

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
    let lines =
        Vec::from_iter(text.lines().map(str::trim).filter(|line| !line.is_empty() && !line.starts_with('#')));
    let Some(&first) = lines.first() else { return Ok(TextKind::Empty) };
    let is_indented = text.lines().any(|line| line.starts_with([' ', '-']) && line.contains(": "));
    if pika::is_conf(text) && !is_indented {
        return Ok(TextKind::PikaConf);
    }
    // Some outputs of `redis-cli` begin as YAML does.
    let is_nested_yaml = is_indented && !first.starts_with(['{', '[']);
    if begins_as_yaml(first) && !first.starts_with("M: ") && (is_nested_yaml || !is_client_output(text)) {
        return Ok(TextKind::Yaml);
    }
    foreign::check_file(path, text)?;
    if haproxy::is_config(text) {
        return Ok(TextKind::HaProxy);
    }
    if session::outputs(text).iter().any(|(_, output)| is_client_output(output)) {
        return Ok(TextKind::ClientOutput);
    }
    refuse_program(text, &lines, place)?;
    if may_be_of_other_software(text, &lines)
        && let Some(software) = other_software::of_text(path, text)
    {
        return Ok(TextKind::Other(software));
    }
    refuse_settings_of_one_process(first, place)?;

    // The servers that we read have no blocks in their files.
    let has_blocks = lines.iter().any(|line| line.ends_with('{')) && lines.contains(&"}");
    let options = lines.iter().filter(|line| is_option(&first_word(line))).count();
    if has_blocks && !is_indented && !is_assignment(first) {
        Err(unknown_file(place))
    } else if options * 3 >= lines.len() {
        Ok(TextKind::RedisConf)
    } else if is_assignment(first) {
        Ok(TextKind::Variables)
    } else if is_indented {
        // Lines of text before the first key make a parser's error that names them.
        Ok(TextKind::Yaml)
    } else {
        Err(unknown_file(place))
    }
}

fn first_word(line: &str) -> String {
    line.split_whitespace().next().unwrap_or_default().to_lowercase()
}

fn is_client_output(text: &str) -> bool {
    printed::is_output(text) || cluster_nodes::is_output(text)
}

fn begins_as_yaml(first: &str) -> bool {
    // No option of the servers ends with a colon.
    let is_key = first.split_once(':').is_some_and(|(key, rest)| {
        !key.trim_end().contains(' ') && (rest.is_empty() || rest.starts_with([' ', '\t']))
    });
    is_key
        || first.starts_with(['{', '[', '%'])
        || first.starts_with("---")
        || first.starts_with("- ")
        || first == "null"
}

/// Whether a line sets a variable, as in a `.env` file.
fn is_assignment(line: &str) -> bool {
    line.split_once('=').is_some_and(|(name, _)| {
        name.trim_start_matches("export ").chars().all(|c| c.is_ascii_alphanumeric() || c == '_')
            && !is_option(&name.to_lowercase())
    })
}

/// `lines` are those of the text that are neither empty nor comments. There is at least one.
fn may_be_of_other_software(text: &str, lines: &[&str]) -> bool {
    // The variables of a Compose file may be about any software.
    let name = lines[0].trim_start_matches("export ").split('=').next().unwrap_or_default();
    let is_environment = is_assignment(lines[0]) && name == name.to_uppercase();
    // The options of other servers often have the same names, but an equals sign or a semicolon.
    let is_of_redis =
        |line: &str| is_option(&first_word(line)) && !line.contains(" = ") && !line.ends_with(';');
    let of_redis = lines.iter().filter(|line| is_of_redis(line)).count();
    !is_environment && !is_of_ours(text) && of_redis * 2 <= lines.len()
}

/// Fails for a script or a Dockerfile.
fn refuse_program(text: &str, lines: &[&str], place: &Place) -> Result<(), Error> {
    if text.starts_with("#!") {
        let what =
            "this is a script; give the Compose file or manifest that runs it, or the files that it writes";
        return Err(place.error(what, SUPPORTED));
    }
    let instruction = lines.iter().map(|line| first_word(line)).find(|word| word != "arg");
    if instruction.is_some_and(|word| word == "from") {
        let help = "give the Compose file that builds it, or the manifests that run its image";
        let of_other = other_software::of_dockerfile(text, place);
        return Err(of_other
            .unwrap_or_else(|| place.error("this is a Dockerfile, which describes no deployment", help)));
    }
    Ok(())
}

/// Fails for the properties of a client, or for the flags of a server.
fn refuse_settings_of_one_process(first: &str, place: &Place) -> Result<(), Error> {
    let what = if first.starts_with("spring.") {
        "this configures a client in Spring; set `client.library` in deployment.json instead"
    } else if first.starts_with("--") {
        "these are flags of one process; give the Compose file, chart values or manifests of all servers"
    } else {
        return Ok(());
    };
    Err(place.error(what, SUPPORTED))
}

fn unknown_file(place: &Place) -> Error {
    place.error(
        "`new` does not read this kind of file",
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
    let refusal = |what: &str, help: &str| Err(document.place().error(what, help));
    if document.items().any(|item| item.get("hosts").exists()) {
        return refusal(
            "this is a playbook of Ansible",
            "give the configuration files that it writes to the servers",
        );
    }
    if !document.is_map() {
        return refusal("this document is not a mapping of keys to values", SUPPORTED);
    }
    if chaos_mesh::is_one(document) || document.get("items").items().any(chaos_mesh::is_one) {
        return Ok(DocumentKind::Experiment);
    }
    let kind = document.get("kind").peek();
    let lists_files = || document.get("resources").items().any(|item| item.peek().is_some());
    if kind == Some("Kustomization") || !has("kind") && lists_files() {
        return refusal("this is a kustomization", "give the output of `kubectl kustomize`");
    }
    if kind.is_some() && (has("apiVersion") || has("spec") || has("metadata") || has("items")) {
        return Ok(DocumentKind::Resource);
    }
    let has_only_compose_keys = document.fields().all(|(key, _)| is_listed(COMPOSE_KEYS, key));
    if has_only_compose_keys && (follows_compose || has("services") || has("include"))
        || services.any(is_service)
        || follows_compose && has("services")
    {
        return Ok(DocumentKind::Compose);
    }
    let is_dynamic = has("ttl") && has("loop_wait");
    if has("bootstrap/dcs") || has("scope") && (has("postgresql") || has("restapi")) || is_dynamic {
        return Ok(DocumentKind::Patroni);
    }

    // Any other mapping counts as values, so the files that users often give by mistake must be recognised first.
    if has("apiVersion") && has("name") && has("version") {
        refusal("this is the Chart.yaml of a chart", "give the output of `helm template`")
    } else if has("system") && has("faults") {
        refusal("this is a scenario of Firedrill", "run it with `firedrill run`")
    } else if has("spring") {
        refusal("this configures a client in Spring", "set `client.library` in deployment.json instead")
    } else if document.fields().next().is_some() && document.fields().all(is_service) {
        refusal(
            "this is a Compose file of format 1, which Compose no longer reads",
            "put the services below `services:`",
        )
    } else {
        Ok(DocumentKind::Values)
    }
}
