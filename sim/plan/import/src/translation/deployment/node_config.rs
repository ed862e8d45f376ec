//! The effective configuration of each node, with its secrets replaced.

use super::{Deployment, Kind};
use crate::translation::redis::conf::quote;
use crate::translation::redis::line::{Line, Origin, last};
use crate::translation::redis::options::{MODULES, SECRETS, is_option};
use crate::translation::redis::{directives, pika, printed, sides};
use firedrill_contract::terms::CompactSort;
use firedrill_engine::drills::model::NodeConfig;
use firedrill_files::input::Place;
use firedrill_files::input::rules::is_listed;
use std::collections::{BTreeMap, BTreeSet};

/// Returns the configuration of the data nodes, the primary's first, and then that of the sentinels.
pub(crate) fn of(deployment: &Deployment) -> Vec<NodeConfig> {
    configs(deployment, false)
}

/// Returns the same in the form that real servers read.
pub(crate) fn for_copies(deployment: &Deployment) -> Vec<NodeConfig> {
    configs(deployment, is_pika(deployment))
}

fn is_pika(deployment: &Deployment) -> bool {
    deployment.version().is_some_and(|version| version.is_pika())
}

fn configs(deployment: &Deployment, as_pika: bool) -> Vec<NodeConfig> {
    let users = deployment.files.iter().filter(|file| sides::is_acl(file)).flatten();
    let are_users_of_sentinels = sides::acl_is_of_sentinels(&deployment.files);
    let (mut configs, mut secrets) = (Vec::<NodeConfig>::new(), BTreeMap::new());
    for (name, count, files) in by_kind(deployment) {
        for (at, file) in files.iter().take(count).enumerate() {
            let users = users.clone().filter(|_| are_users_of_sentinels == (name == "sentinel"));
            let required = last(file, &["requirepass"]).map(|line| line.word(1));
            let lines = file.iter().chain(users).filter(|line| is_directive(line));
            let lines = match as_pika && name == "data" {
                true => file.iter().filter_map(pika::for_copy).collect(),
                false => lines.map(|line| text(line, required, &mut secrets)).collect(),
            };
            let end = if at + 1 == files.len() { count } else { at + 1 };
            let nodes = (at + 1..=end).map(|number| format!("{name}-{number}"));
            match configs.last_mut().filter(|last| at > 0 && last.lines == lines) {
                Some(last) => last.nodes.extend(nodes),
                None => configs.push(NodeConfig::new(nodes.collect(), lines)),
            }
        }
    }
    configs
}

/// Returns the name, the number and the files of each kind of node.
fn by_kind(deployment: &Deployment) -> [(&'static str, usize, Vec<&Vec<Line>>); 2] {
    let mut servers = sides::servers(&deployment.files);
    servers.compact_sort_by_key(|file| super::per_node::order(file));
    let sentinels = sides::sentinels(&deployment.files);
    let data = if deployment.kind == Kind::Cluster { "node" } else { "data" };
    [(data, deployment.nodes as usize, servers), ("sentinel", deployment.sentinels() as usize, sentinels)]
}

/// Returns the place and the name of each option that we do not know, but that a node's configuration has.
pub(crate) fn new_options(deployment: &Deployment) -> BTreeSet<(Place, String)> {
    let files = by_kind(deployment).into_iter().flat_map(|(_, count, files)| files.into_iter().take(count));
    let is_pika = is_pika(deployment);
    let lines = files.flatten().filter(|line| match is_pika {
        true => pika::is_left_to_real_servers(line),
        false => is_directive(line) && is_new_option(line),
    });
    lines.filter_map(|line| Some((line.entry.as_ref()?.place(), line.name()))).collect()
}

/// Whether a line may be an option of a newer release. It may also be a mistyped `requirepass`, so only switches and small numbers count.
fn is_new_option(line: &Line) -> bool {
    let is_plain = |value: &String| {
        ["yes", "no"].contains(&value.as_str()) || value.len() <= 5 && directives::bytes(value).is_some()
    };
    let is_written = line.entry.is_some() && line.origin == Origin::Written && line.name() == line[0];
    let is_of_module = line[0].contains('.') || is_listed(MODULES, &line[0]);
    is_written
        && !is_option(&line[0])
        && !is_of_module
        && !is_listed("*pas* *auth*", &line[0])
        && line[1..].iter().all(is_plain)
}

/// Whether a line belongs into a configuration file. A line with an unknown name may consist of a password.
fn is_directive(line: &Line) -> bool {
    let is_counted_only = line.entry.is_none() && line.word(1).starts_with("known-");
    (is_option(&line[0]) || is_new_option(line))
        && line.len() > 1
        && !printed::is_field(&line[0])
        && line[0] != printed::LISTED
        && !is_counted_only
}

/// Returns a line with its secrets replaced. `required` is the `requirepass` of its file, and `secrets` has the number of each secret.
fn text(line: &Line, required: Option<&str>, secrets: &mut BTreeMap<String, usize>) -> String {
    let mut replace = |kind: &str, secret: &str| {
        let next = secrets.len() + 1;
        format!("{kind}-{}", secrets.entry(format!("{kind} {secret}")).or_insert(next))
    };
    let option = line.word(usize::from(line[0] == "sentinel")).to_lowercase();
    let first_value = if line[0] != "sentinel" {
        1
    } else if line.len() > 3 {
        3
    } else {
        2
    };
    // CONFIG REWRITE writes `requirepass` a second time, as the hash of the default user.
    let required = required.filter(|_| line.word(1) == "default");
    let word = |(at, word): (usize, &String)| match &*option {
        _ if at < first_value || word.is_empty() => word.clone(),
        "rename-command" if at > first_value => replace("renamed", &word.to_lowercase()),
        "loadmodule" if at > first_value => replace("argument", word),
        "user" if word.starts_with('#') => format!(">{}", replace("password", required.unwrap_or(word))),
        "user" if word.starts_with('!') => format!("<{}", replace("password", &word.replacen('!', "#", 1))),
        "user" if word.starts_with(['>', '<']) => {
            format!("{}{}", &word[..1], replace("password", &word[1..]))
        }
        _ if SECRETS.contains(&&*option) => replace("password", word),
        _ => word.clone(),
    };
    line.iter().enumerate().map(word).map(|word| quote(&word)).collect::<Vec<_>>().join(" ")
}
