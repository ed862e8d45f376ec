//! Describes the store, etcd or Consul, that holds Patroni's leader key.

use super::options::{Options, listed};
use crate::translation::deployment::Deployment;
use crate::translation::formats::yaml::Cursor;
use firedrill_protocols::redis::access::is_loopback;
use firedrill_reports::text::plural;
use serde_json::{Value, json};
use std::fmt;

/// The sections that name a store.
const SECTIONS: [&str; 7] = ["consul", "etcd", "etcd3", "exhibitor", "kubernetes", "raft", "zookeeper"];

const ASSUMED_MEMBERS: usize = 3;
const MEMBERS_MAX: usize = 7;

enum Product {
    /// etcd, by the name of the section, which says which API Patroni uses.
    Etcd(&'static str),
    /// With `has_agents`, each node talks to an agent on its own machine, and Consul ends its session when that agent is dead.
    Consul { has_agents: bool, options: Options },
}

pub(super) struct Store {
    product: Product,
    members: usize,
}

impl Store {
    /// Reads the store of the first file that names one.
    pub fn of(files: &[Cursor<'_>], found: &mut Deployment) -> Store {
        let named = |file: &Cursor<'_>| SECTIONS.into_iter().find(|name| file.get(name).exists());
        let (name, file) = files.iter().find_map(|file| Some((named(file)?, *file))).unwrap_or_default();
        let hosts = file.get(name).get("hosts");
        let count = hosts.peek().map_or_else(|| hosts.items().count(), |text| text.split(',').count());
        let members = if count > 1 { count.min(MEMBERS_MAX) } else { ASSUMED_MEMBERS };
        let product = match name {
            "etcd" | "etcd3" => Product::Etcd(name),
            "consul" => consul(file, files, found),
            "" => {
                found.assumed.push("the store is etcd, because the files name none".to_owned());
                Product::Etcd("etcd3")
            }
            _ => {
                files.iter().for_each(|file| file.get(name).ignore("etcd runs in the place of this store"));
                found.breaks_unseen(format!("the store {name}: etcd runs in its place"));
                Product::Etcd("etcd3")
            }
        };
        for other in SECTIONS.into_iter().filter(|other| *other != name) {
            files.iter().for_each(|file| {
                file.get(other).reject("the files name another store too, and only that one runs")
            });
        }
        found.assumed.push(format!(
            "the store has {}, on machines of their own and with default settings",
            plural(members as u64, "member")
        ));
        Store { product, members }
    }

    /// Returns the target of a fault that strikes all its members.
    pub fn target(&self) -> String {
        (1..=self.members).map(|number| format!("store-{number}")).collect::<Vec<_>>().join("+")
    }

    /// Returns its section of a `patroni.yml`.
    pub fn section(&self) -> (&'static str, Value) {
        match &self.product {
            Product::Etcd(api) => {
                let hosts = "{% for member in store %}{{ member.name }}:2379{{ '' if loop.last else ',' }}{% endfor %}";
                (api, json!({ "hosts": hosts }))
            }
            Product::Consul { has_agents, options } => {
                let mut section = json!(options);
                section["host"] = json!(if *has_agents { "127.0.0.1:8500" } else { "store-1:8500" });
                ("consul", section)
            }
        }
    }

    /// Adds its programs to a description that has the machines `db`.
    pub fn add_to(&self, programs: &mut Value) {
        let process = match self.product {
            Product::Etcd(api) => {
                programs["needs"]["etcd"] = json!("etcd-server");
                let member = "etcd --name={{ name }} --listen-client-urls=http://0.0.0.0:2379 --advertise-client-urls=http://{{ name }}:2379 \
                    --listen-peer-urls=http://0.0.0.0:2380 --initial-advertise-peer-urls=http://{{ name }}:2380 --initial-cluster=\
                    {% for member in store %}{{ member.name }}=http://{{ member.name }}:2380{{ '' if loop.last else ',' }}{% endfor %}";
                let command = format!("{member}{}", if api == "etcd" { " --enable-v2" } else { "" });
                let log = json!({ "leader": "became leader at term", "follower": "became follower at term" });
                json!({ "role": "arbiter", "port": 2379, "command": command, "log": log })
            }
            Product::Consul { has_agents, .. } => {
                programs["needs"]["consul"] = json!("consul");
                let agent = "consul agent -node={{ name }} -bind={{ ip }} -data-dir=/data/consul -dns-port=-1 -retry-interval=1s\
                    {% for member in store %} -retry-join={{ member.name }}{% endfor %} -hcl=disable_update_check=true";
                if has_agents {
                    programs["machines"]["db"]["processes"]["agent"] =
                        json!({ "role": "service", "command": agent });
                }
                let command =
                    format!("{agent} -server -client=0.0.0.0 -bootstrap-expect={{{{ store | length }}}}");
                let log =
                    json!({ "leader": "cluster leadership acquired", "follower": "cluster leadership lost" });
                json!({ "role": "arbiter", "port": 8500, "command": command, "log": log })
            }
        };
        programs["machines"]["store"] = json!({ "count": self.members, "processes": { "store": process } });
    }
}

fn consul(file: Cursor<'_>, files: &[Cursor<'_>], found: &mut Deployment) -> Product {
    const KEPT: &str = "checks consistency register_service service_check_interval";
    let host = |address: &str| {
        address.rsplit("//").next().unwrap_or_default().split(':').next().unwrap_or_default().to_owned()
    };
    let given = ["consul/host", "consul/url"].iter().find_map(|path| file.at(path).peek()).map(host);
    let own = ["restapi/listen", "restapi/connect_address"].map(|path| file.at(path).peek().map(host));
    let has_agents = given.as_deref().is_none_or(is_loopback) || own.contains(&given);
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
