//! Finds the containers that differ in nothing but their own names, so that a drill on one of them stands for all.

use super::Plan;
use crate::compose::Node;
use crate::discovery::summary::groups_by;
use firedrill_containers::compose::Source;
use firedrill_engine::topology::NodeRole;

/// A mounted folder with more files is taken for data, and a larger file too.
const FILES_MAX: usize = 32;
const FILE_MAX: u64 = 1 << 20;

fn text_of(path: &std::path::Path) -> String {
    let entries = std::fs::read_dir(path).into_iter().flatten().flatten().map(|entry| entry.path());
    let files: std::collections::BTreeSet<_> = entries.chain([path.to_owned()]).collect();
    let is_small =
        |file: &&std::path::PathBuf| file.metadata().is_ok_and(|it| it.is_file() && it.len() <= FILE_MAX);
    files
        .iter()
        .filter(is_small)
        .take(FILES_MAX)
        .filter_map(|file| std::fs::read_to_string(file).ok())
        .collect()
}

impl Plan {
    /// Groups the names of the data nodes, arbiters and proxies whose settings and neighbours on their machines are the
    /// same, apart from names and addresses.
    pub(in crate::compose) fn alike(&self, nodes: &[Node]) -> Vec<Vec<String>> {
        groups_by(nodes, &|at| {
            // A list of all members names each of them, so the names and addresses of all count as the same word.
            let peers = (0..nodes.len()).filter(|other| nodes[*other].role == nodes[at].role);
            let mut words: Vec<String> = peers
                .flat_map(|node| {
                    self.names_of(node).into_values().flatten().chain([nodes[node].address.to_string()])
                })
                .collect();
            firedrill_contract::terms::CompactSort::compact_sort_by_key(&mut words[..], |word| {
                std::cmp::Reverse(word.len())
            });
            let settings = words.iter().fold(self.settings_of(at), |text, word| text.replace(word, "\0"));
            let is_beside = |other: &&Node| nodes[at].machine.is_some() && other.machine == nodes[at].machine;
            let beside: Vec<_> =
                nodes.iter().filter(is_beside).filter(|it| it.role < NodeRole::Service).collect();
            let beside: Vec<_> = beside.iter().map(|it| (it.role, it.shard == nodes[at].shard)).collect();
            format!("{settings} {beside:?}")
        })
    }

    /// Returns a text for comparing containers: the image, command, variables, user, networks and mounts, with the
    /// content of small mounted files.
    fn settings_of(&self, node: usize) -> String {
        let it = &self.instances[node].service;
        let mounts = it.mounts.iter().map(|mount| match &mount.source {
            Source::Bind { path } => format!("{} {}", mount.target, text_of(path)),
            Source::Volume { .. } => mount.target.clone(),
            other => format!("{} {other:?}", mount.target),
        });
        let networks: Vec<_> = it.networks.iter().map(|attachment| &attachment.network).collect();
        format!(
            "{:?}",
            (
                &it.image,
                &it.entrypoint,
                &it.command,
                &it.environment,
                &it.user,
                networks,
                Vec::from_iter(mounts),
                self.instances[node]
                    .on_host
                    .as_ref()
                    .and_then(|(it, _)| it.service.as_ref())
                    .map(|it| it.is_enabled)
            )
        )
    }
}
