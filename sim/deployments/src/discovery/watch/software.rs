//! Asks the servers for their releases and their timeouts.

use super::{Formation, Server, Watch};
use crate::discovery::NodeRole;
use crate::discovery::known::{GROUP_PORTS, PATRONI, Purpose};
use crate::installed::release_in;
use crate::programs::description::Protocol;
use firedrill_binary::{Command, Query};
use firedrill_contract::units::Span;
use firedrill_reports::cover::listed;
use serde_json::Value;
use std::collections::BTreeSet;
use std::time::Duration;

const SECOND: Duration = Duration::from_secs(1);

/// The times that fit the drills to a deployment. `server.yaml` has fields with the same names.
#[derive(Default)]
pub(crate) struct Timing {
    pub(crate) detection: Duration,
    pub(crate) recovery: Duration,
    pub(crate) round: Duration,
    pub(crate) rejoins: Duration,
    pub(crate) is_asynchronous: bool,
    /// The setting from which the times follow, with its value. Without one, they are those of the server's defaults.
    pub(crate) setting: Option<String>,
    /// A cluster has formed when it has been complete for this long.
    pub(super) settles: Duration,
}

impl Timing {
    fn usual(detection_ms: u64, recovery: u32, rejoins: u32, is_asynchronous: bool) -> Timing {
        Timing {
            detection: Duration::from_millis(detection_ms),
            recovery: SECOND * recovery,
            round: SECOND,
            rejoins: SECOND * rejoins,
            is_asynchronous,
            setting: None,
            settles: SECOND * 3,
        }
    }

    /// A failure can be declared up to half a timeout late in a cluster, and the election follows.
    pub(super) fn follow_redis(&mut self, name: &str, timeout: Duration) {
        (self.detection, self.recovery) = (timeout, timeout * 3 / 2 + SECOND * 5);
        self.setting = Some(format!("{name} {}", Span(timeout)));
    }

    /// The leader key lives for `ttl`, and is renewed every `loop_wait`. The choice of a synchronous replica takes a round too.
    fn of_patroni(config: &Value) -> Timing {
        let seconds =
            |name: &str, usual| Duration::from_secs(config[name].as_u64().unwrap_or(usual).min(3_600));
        let (ttl, round) = (seconds("ttl", 30), seconds("loop_wait", 10));
        let mode = &config["synchronous_mode"];
        let is_synchronous =
            *mode == true || mode.as_str().is_some_and(|mode| ["on", "true", "quorum"].contains(&mode));
        Timing {
            detection: ttl.saturating_sub(round).max(SECOND),
            recovery: ttl + round + SECOND * 10,
            round,
            rejoins: round * 3 + SECOND * 10,
            is_asynchronous: !is_synchronous,
            setting: config.is_object().then(|| format!("ttl {}", Span(ttl))),
            settles: round + SECOND * 3,
        }
    }
}

/// Returns the managers that can be asked.
fn managers(servers: &[Server]) -> impl Iterator<Item = &Server> {
    let all = servers.iter().filter(|server| server.kind.purpose == Purpose::Manager);
    let places = Vec::from_iter(all.clone().map(|server| (server.node, server.port)));
    all.filter(move |server| !is_init((server.node, server.port), &places))
}

/// Whether a manager has no port, while another one on its node has. As process 1 of a container, Patroni only reaps children, and
/// a child with the same command line serves the REST API.
fn is_init((node, port): (usize, u16), managers: &[(usize, u16)]) -> bool {
    port == 0 && managers.iter().any(|&(other_node, other_port)| other_node == node && other_port != 0)
}

impl Watch<'_> {
    /// Returns null if the reply is no JSON.
    fn get_json(&mut self, server: &Server, path: &str) -> Value {
        self.world.get_json(server.node, server.port, path)
    }

    pub(super) fn timing(&mut self, servers: &[Server]) -> Timing {
        let store = servers.iter().find(|server| server.role == NodeRole::Data).expect("one holds data");
        let manager = managers(servers).find(|server| server.node == store.node);
        match (store.kind.purpose, manager) {
            (_, Some(patroni)) if *patroni.kind == PATRONI => {
                Timing::of_patroni(&self.get_json(patroni, "/config"))
            }
            (Purpose::Store(Protocol::Etcd), _) => Timing::usual(900, 6, 10, false),
            (Purpose::Store(Protocol::Mysql), _)
                if GROUP_PORTS.iter().any(|port| store.ports.contains(port)) =>
            {
                Timing::usual(4_000, 30, 30, false)
            }
            (Purpose::Store(Protocol::Postgresql), _) => {
                Timing { settles: SECOND * 10, ..Timing::usual(5_000, 60, 40, true) }
            }
            (purpose, _) => Timing::usual(5_000, 30, 30, matches!(purpose, Purpose::Store(_))),
        }
    }

    fn product_and_release(&mut self, server: &Server) -> String {
        let (kind, instance) = (server.kind, &self.subject.instances[server.node]);
        let output = match kind.version_flag {
            _ if *kind == PATRONI => self.get_json(server, "/patroni")["patroni"]["version"].to_string(),
            "" => String::new(),
            flag => {
                // The name with which Redis is started decides what it does.
                let words =
                    server.process.arguments.iter().take(1).cloned().chain([flag.to_owned()]).collect();
                let command =
                    Command { path: Some(server.process.program.clone()), ..instance.command(words) };
                self.world
                    .ask(server.node, Query::Command(command))
                    .filter(|(succeeded, _)| *succeeded)
                    .unwrap_or_default()
                    .1
            }
        };
        // Some servers begin with their path, which may have a number too.
        let output = output.split(' ').filter(|word| !word.starts_with('/')).collect::<Vec<_>>().join(" ");
        let product = if output.contains("MariaDB") { "MariaDB" } else { kind.product };
        match release_in(&output) {
            Some(release) => format!("{product} {release}"),
            None if product.is_empty() => instance.image.clone(),
            None => format!("{product} of {}", instance.image),
        }
    }

    /// Names the servers with their releases, as `PostgreSQL 15.4 with Patroni 3.0.2 and etcd 3.4.23`.
    pub(crate) fn software(&mut self, formation: &Formation) -> String {
        let managers = managers(&formation.servers).cloned().collect();
        let [data, arbiters, proxies] =
            [NodeRole::Data, NodeRole::Arbiter, NodeRole::Proxy].map(|role| formation.with_role(role));
        let (mut asked, mut names) = (BTreeSet::new(), Vec::new());
        for server in [data, managers, arbiters, proxies].concat() {
            if asked.insert((server.kind.product, &self.subject.instances[server.node].image)) {
                let name = self.product_and_release(&server);
                names.extend((!names.contains(&name)).then_some(name));
            }
        }
        match &names[..] {
            [first, others @ ..] if !others.is_empty() => format!("{first} with {}", listed(others)),
            _ => names.concat(),
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn patroni_as_process_1_is_asked_through_its_child() {
        let managers = [(0, 0), (0, 8008), (1, 0)];
        assert_eq!(managers.map(|manager| is_init(manager, &managers)), [true, false, false]);
    }
}
