//! Describes the store, etcd or Consul, that holds Patroni's leader key.

use super::members;
use super::options::{Options, listed};
use super::placement::Placement;
use super::placement::STORE;
use crate::Error;
use crate::translation::deployment::Deployment;
use crate::translation::deployment::machines::{Machines, hosts_of};
use crate::translation::deployment::redundancy;
use firedrill_files::input::yaml::Cursor;
use serde_json::{Value, json};
use std::fmt;

/// The sections that name a store.
const SECTIONS: [&str; 7] = ["consul", "etcd", "etcd3", "exhibitor", "kubernetes", "raft", "zookeeper"];

enum Product {
    /// etcd, by the name of the section, which says which API Patroni uses.
    Etcd(&'static str),
    /// With `has_agents`, each node talks to an agent on its own machine, and Consul ends its session when that agent is dead.
    Consul { has_agents: bool, options: Options },
}

pub(super) struct Store {
    product: Product,
    /// The name of the store in the files, which may be another one than runs.
    name: &'static str,
    /// The machine of each member.
    pub machines: Vec<usize>,
}

impl Store {
    /// Reads the store of the first file that names one. `nodes` has the machines of Patroni, in the order of the files.
    pub fn of(
        files: &[Cursor<'_>],
        (machines, nodes): (&mut Machines, &[usize]),
        found: &mut Deployment,
    ) -> Result<Store, Error> {
        let named = |file: &Cursor<'_>| SECTIONS.into_iter().find(|name| file.get(name).exists());
        let (name, file) = files.iter().find_map(|file| Some((named(file)?, *file))).unwrap_or_default();
        let remote = remote_consul(files, machines, nodes);
        let product = match name {
            "etcd" | "etcd3" => Product::Etcd(name),
            "consul" => consul(file, files, remote.is_empty(), found),
            "" => {
                found.assumed.push("the store is etcd, because the files name none".to_owned());
                Product::Etcd("etcd3")
            }
            _ => {
                files.iter().for_each(|file| file.get(name).ignore("etcd runs instead of this store"));
                found.breaks_unseen(format!("the store {name}: etcd runs in its place"));
                Product::Etcd("etcd3")
            }
        };
        for other in SECTIONS.into_iter().filter(|other| *other != name) {
            files.iter().for_each(|file| {
                file.get(other).reject("the files name another store too, and only that one runs")
            });
        }
        let machines = match name {
            // A node names only the agent that it talks to.
            "consul" => {
                members::assumed(remote.iter().find_map(|hosts| machines.find(hosts)), machines, found)
            }
            _ => members::of_listed(name, files, (machines, nodes), found)?,
        };
        found.assumed.push("the store has its default settings".to_owned());
        let name = match name {
            "consul" => "Consul",
            "zookeeper" | "exhibitor" => "ZooKeeper",
            "raft" => "Patroni's Raft",
            _ => "etcd",
        };
        Ok(Store { product, name, machines })
    }

    /// Returns a warning if it loses its quorum with one member or one machine.
    pub fn warning(&self, placement: &Placement) -> Option<String> {
        redundancy::of_group(self.name, &placement.names(STORE), 0, &placement.shared())
    }

    /// Returns its section of a `patroni.yml`.
    pub fn section(&self) -> (&'static str, Value) {
        match &self.product {
            Product::Etcd(api) => {
                let hosts = "{% for member in store %}{{ member.name }}:{{ member.port }}{{ '' if loop.last else ',' }}{% endfor %}";
                (api, json!({ "hosts": hosts }))
            }
            Product::Consul { has_agents, options } => {
                let mut section = json!(options);
                section["host"] =
                    json!(if *has_agents { "127.0.0.1:8500" } else { "{{ store[0].name }}:8500" });
                ("consul", section)
            }
        }
    }

    /// Adds its programs to a description that has the machines `db`.
    pub fn add_to(&self, programs: &mut Value, placement: &Placement) {
        let list = placement.set_list(STORE, STORE);
        let process = match self.product {
            Product::Etcd(api) => {
                programs["needs"]["etcd"] = json!("etcd-server");
                let member = "etcd --name={{ name }} --listen-client-urls=http://0.0.0.0:{{ port }} --advertise-client-urls=http://{{ name }}:{{ port }} \
                    --listen-peer-urls=http://0.0.0.0:{{ port + 1 }} --initial-advertise-peer-urls=http://{{ name }}:{{ port + 1 }} --initial-cluster=\
                    {% for member in store %}{{ member.name }}=http://{{ member.name }}:{{ member.port + 1 }}{{ '' if loop.last else ',' }}{% endfor %}";
                let command = format!("{list}{member}{}", if api == "etcd" { " --enable-v2" } else { "" });
                let log = json!({ "leader": "became leader at term", "follower": "became follower at term" });
                json!({ "role": "arbiter", "port": 2379, "command": command, "log": log })
            }
            Product::Consul { has_agents, .. } => {
                programs["needs"]["consul"] = json!("consul");
                let agent = "consul agent -node={{ name }} -bind={{ ip }} -data-dir=/data/consul -dns-port=-1 -retry-interval=1s\
                    {% for member in store %} -retry-join={{ member.name }}{% endfor %} -hcl=disable_update_check=true";
                if has_agents {
                    programs["machines"]["db"]["processes"]["agent"] =
                        json!({ "role": "service", "command": format!("{list}{agent}") });
                }
                let command = format!(
                    "{list}{agent} -server -client=0.0.0.0 -bootstrap-expect={{{{ store | length }}}}"
                );
                let log =
                    json!({ "leader": "cluster leadership acquired", "follower": "cluster leadership lost" });
                json!({ "role": "arbiter", "port": 8500, "command": command, "log": log })
            }
        };
        programs["machines"]["store"] =
            json!({ "count": self.machines.len(), "processes": { "store": process } });
    }
}

/// Returns the hosts at which nodes reach Consul on another machine than their own.
fn remote_consul(files: &[Cursor<'_>], machines: &Machines, nodes: &[usize]) -> Vec<Vec<String>> {
    let remote = |(file, node): (&Cursor<'_>, &usize)| {
        let hosts = hosts_of(["consul/url", "consul/host"].iter().find_map(|path| file.at(path).peek())?);
        (!hosts.is_empty() && machines.find(&hosts) != Some(*node)).then_some(hosts)
    };
    files.iter().zip(nodes).filter_map(remote).collect()
}

fn consul(file: Cursor<'_>, files: &[Cursor<'_>], has_agents: bool, found: &mut Deployment) -> Product {
    const KEPT: &str = "checks consistency register_service service_check_interval";
    found
        .used
        .push(format!("a Consul agent on {} machine", if has_agents { "each node's" } else { "another" }));
    let options = listed(file.get("consul"), KEPT, found);
    for other in files.iter().map(|file| file.get("consul")).filter(|section| section.exists()) {
        if listed(other, KEPT, found) != options {
            other.reject("another file has other options for Consul");
        }
    }
    Product::Consul { has_agents, options }
}

impl fmt::Display for Store {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str(if matches!(self.product, Product::Etcd(_)) { "etcd" } else { "Consul" })
    }
}
