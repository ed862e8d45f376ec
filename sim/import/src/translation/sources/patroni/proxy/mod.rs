//! Puts the user's HAProxy and keepalived in front of a cluster of Patroni. The real programs run copies of the user's files, in which
//! only what belongs to the real machines is changed. Each change is reported with its line.

mod haproxy;
mod keepalived;
mod nodes;

use crate::Error;
use crate::translation::deployment::Deployment;
use crate::translation::deployment::copies::{COPIES, HEADING};
use crate::translation::input::{Entry, Ledger, Place};
use firedrill_drills::Server;
use firedrill_reports::text::plural;
use firedrill_scenario::Span;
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
}

/// The changes in the copies: for each kind of change, the lines that it concerns.
#[derive(Default)]
struct Changes(BTreeMap<&'static str, Vec<String>>);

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
        found
            .assumed
            .extend(changes.0.iter().map(|(change, lines)| format!("{change}: {}", lines.join(", "))));
        Ok(Some(Proxy { haproxy, keepalived }))
    }

    /// Adds the machines of the proxies to a described cluster, and leads the clients through them.
    pub fn add_to(self, found: &mut Deployment) -> Result<(), Error> {
        let described = &Server::find(DESCRIBED)?.system["programs"];
        let (mut machines, programs) =
            (described["machines"]["proxy"].clone(), &mut found.system["programs"]);
        let mut add = |process: &str, program: &str, name: &str, text: &str| {
            let path = format!("{COPIES}/{name}");
            machines["processes"][process]["files"][name] = json!({ "from": path });
            programs["needs"][program] = described["needs"][program].clone();
            found.copies.push((path, format!("{HEADING}{text}")));
        };
        add("proxy", "haproxy", "haproxy.cfg", &self.haproxy.text);
        found.summary += ", behind HAProxy";
        let (count, host) = match &self.keepalived {
            Some(keepalived) => {
                add("vrrp", "keepalived", "keepalived.conf", &keepalived.text);
                found.summary +=
                    &format!(" and keepalived on {}", plural(keepalived.machines as u64, "machine"));
                (keepalived.machines, keepalived.address.as_str())
            }
            None => {
                machines["processes"].as_object_mut().and_then(|processes| processes.remove("vrrp"));
                found
                    .assumed
                    .push("one HAProxy, which never fails (give its keepalived.conf too)".to_owned());
                (1, "proxy-1")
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
            profile.proxy = (count > 1).then(|| "proxy-1".to_owned());
        }
        Ok(())
    }
}

impl Changes {
    /// Records that a line was changed. `what` must not hold a secret.
    fn add(&mut self, entry: &Entry, what: &str, change: &'static str) {
        entry.mark_used();
        self.0.entry(change).or_default().push(format!("{} {what}", short(&entry.place())));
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
