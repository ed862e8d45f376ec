//! Puts the user's HAProxy and keepalived in front of a cluster of Patroni. The real programs run copies of the user's files, in which
//! only what belongs to the real machines is changed. Each change is reported with its line.

mod haproxy;
mod keepalived;
mod nodes;

use super::placement::Placement;
use super::placement::{DB, PROXY};
use crate::Error;
use crate::drills::Server;
use crate::translation::deployment::Deployment;
use crate::translation::deployment::copies::{COPIES, HEADING};
use crate::translation::deployment::machines::{Machines, hosts_of};
use firedrill_checkers::text::plural;
use firedrill_engine::scenario::Span;
use firedrill_files::input::{Entry, Ledger, Place};
pub(super) use nodes::Nodes;
use serde_json::json;
use std::collections::BTreeMap;
use std::path::Path;

/// The server in the gallery whose description has the machines of the proxies.
const DESCRIBED: &str = "patroni-haproxy";

/// The texts of the files beside those of Patroni.
#[derive(Default)]
pub(in crate::translation::sources) struct Files {
    pub haproxy: Vec<(Place, String)>,
    pub keepalived: Vec<(Place, String)>,
}

pub(super) struct Proxy {
    haproxy: haproxy::Copy,
    keepalived: Option<keepalived::Copy>,
    changes: Changes,
}

/// The changes in the copies: for each kind of change, the lines that it concerns.
#[derive(Default)]
struct Changes(BTreeMap<&'static str, Vec<ChangedLine>>);

struct ChangedLine {
    what: String,
    /// The number of the node that the line now names, from 1.
    node: Option<usize>,
}

impl Proxy {
    /// Returns `None` if no section of HAProxy leads to the nodes. The files are then reported as not understood.
    pub fn read(
        ledger: &Ledger,
        files: &Files,
        nodes: &mut Nodes,
        found: &mut Deployment,
    ) -> Result<Option<Proxy>, Error> {
        let mut changes = Changes::default();
        for (place, _) in files.haproxy.iter().skip(1) {
            ledger.add(place.clone(), "")?.reject("every proxy runs the first haproxy.cfg");
        }
        let first = files.haproxy.first();
        let copy =
            first.map(|(place, text)| haproxy::copy(ledger, (place, text), nodes, &mut changes, found));
        let Some(haproxy) = copy.transpose()?.flatten() else {
            for (place, _) in first.into_iter().chain(&files.keepalived) {
                let why = "it is run only with a haproxy.cfg that binds a port and leads to the ports in patroni.yml";
                ledger.add(place.clone(), "")?.reject(why);
            }
            return Ok(None);
        };
        let keepalived = keepalived::copy(ledger, &files.keepalived, &haproxy.host, &mut changes, found)?;
        Ok(Some(Proxy { haproxy, keepalived, changes }))
    }

    /// Returns the machine of each proxy. `nodes` has those of Patroni.
    pub fn machines(&self, machines: &mut Machines, nodes: &[usize], found: &mut Deployment) -> Vec<usize> {
        let alone = [hosts_of(&self.haproxy.host)];
        let hosts = self.keepalived.as_ref().map_or(&alone[..], |keepalived| &keepalived.machines);
        let (mut placed, is_assumed) = machines.beside(nodes, hosts);
        if is_assumed {
            found.assumed.push("the other proxies run beside nodes of Patroni too".to_owned());
        } else if hosts.iter().any(Vec::is_empty) {
            let keys = if self.keepalived.is_some() { "`unicast_src_ip`" } else { "an address in `bind`" };
            found.assumed.push(format!(
                "HAProxy has a machine of its own: the files do not show where it runs ({keys} sets that)"
            ));
        }
        // Two files of keepalived with one address are copies, because a machine cannot be its own backup.
        for at in 1..placed.len() {
            if placed[..at].contains(&placed[at]) {
                placed[at] = machines.add(&[]);
            }
        }
        placed
    }

    /// Adds the machines of the proxies to a described cluster, and leads the clients through them.
    pub fn add_to(mut self, found: &mut Deployment, placement: &Placement) -> Result<(), Error> {
        found.assumed.extend(self.changes.in_words(&placement.names(DB)));
        if placement.shares(PROXY) {
            self.haproxy.avoid_ports(found);
        }
        let first = placement.names(PROXY).swap_remove(0);
        let described = &Server::find(DESCRIBED)?.system["programs"];
        let (mut machines, programs) =
            (described["machines"]["proxy"].clone(), &mut found.system["programs"]);
        let mut add = |process: &str, program: &str, name: &str, text: &str| {
            let path = format!("{COPIES}/{name}");
            machines["processes"][process]["files"][name] = json!({ "from": path });
            programs["needs"][program] = described["needs"][program].clone();
            found.copies.push((path, format!("{HEADING}{text}")));
        };
        add("proxy", "haproxy", "haproxy.cfg", &(placement.set_list(DB, DB) + &self.haproxy.text));
        found.summary += ", behind HAProxy";
        let (count, host) = match &self.keepalived {
            Some(keepalived) => {
                let variables = placement.set_list(PROXY, "vrrp") + &placement.set_number(PROXY, "vrrp");
                add("vrrp", "keepalived", "keepalived.conf", &(variables + &keepalived.text));
                found.summary +=
                    &format!(" and keepalived on {}", plural(keepalived.machines.len() as u64, "machine"));
                (keepalived.machines.len(), keepalived.address.as_str())
            }
            None => {
                machines["processes"].as_object_mut().and_then(|processes| processes.remove("vrrp"));
                let fails = if placement.shares(PROXY) { "fails with its machine" } else { "never fails" };
                found.assumed.push(format!("one HAProxy, which {fails} (give its keepalived.conf too)"));
                (1, first.as_str())
            }
        };
        (machines["count"], machines["processes"]["proxy"]["port"]) =
            (json!(count), json!(self.haproxy.port));
        programs["machines"]["proxy"] = machines;
        programs["client"] = described["client"].clone();
        programs["client"]["servers"] = json!([format!("{host}:{}", self.haproxy.port)]);
        found.assumed.push(
            "clients keep a session while its answer is late, as libpq does (`keeps_sessions` in deployment.json sets yours)".to_owned(),
        );
        let notices = self.haproxy.notices_ms;
        programs["warmup"] = json!(format!("{}s", notices.div_ceil(1_000) + 4));
        if let Some(profile) = &mut found.profile {
            profile.recovery.0 += Span::millis(notices).0;
            profile.pause.0 += Span::millis(notices).0;
            profile.proxy = (count > 1).then_some(first);
            if count == 1 {
                let reason = "no other machine could take the place of the proxy";
                profile.without.extend(
                    ["proxy-lost", "proxy-killed"].map(|drill| (drill.to_owned(), reason.to_owned())),
                );
            }
        }
        Ok(())
    }
}

impl Changes {
    /// Returns a sentence for each kind of change. A line about node 2 gets the name that the second of the `nodes` has now.
    fn in_words(&self, nodes: &[String]) -> Vec<String> {
        let named = |ChangedLine { what, node }: &ChangedLine| match node
            .map(|number| (number, nodes.get(number - 1)))
        {
            Some((_, Some(name))) => format!("{what} is {name}"),
            Some((number, None)) => format!("{what} is db-{number}"),
            None => what.clone(),
        };
        let sentence = |(change, lines): (&&str, &Vec<ChangedLine>)| {
            let lines: Vec<String> = lines.iter().map(named).collect();
            format!("{change}: {}", lines.join(", "))
        };
        self.0.iter().map(sentence).collect()
    }

    /// Records that a line was changed. `what` must not hold a secret.
    fn add(&mut self, entry: &Entry, what: &str, change: &'static str) {
        self.add_for_node(entry, what, None, change);
    }

    fn add_for_node(&mut self, entry: &Entry, what: &str, node: Option<usize>, change: &'static str) {
        entry.mark_used();
        self.0
            .entry(change)
            .or_default()
            .push(ChangedLine { what: format!("{} {what}", short(&entry.place())), node });
    }
}

/// Names a line without its folder, because the deployment's file must not depend on where the import ran.
fn short(place: &Place) -> String {
    let name = Path::new(&*place.file).file_name().unwrap_or_default();
    format!("{}:{}", name.display(), place.line)
}

/// Whether a line needs values that only the real machines have. A copy is a template itself, so it cannot hold such a line.
fn has_variables(text: &str) -> bool {
    ["{{", "{%", "{#", "${"].iter().any(|start| text.contains(start))
}

const VARIABLES: &str = "it has a variable; give the file with the values filled in";
