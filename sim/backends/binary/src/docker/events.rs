//! Follows the engine's events and the containers' logs, and reports them to the world.

use crate::docker::api::{Api, frame, labelled, text};
use crate::docker::leftovers::RUN_LABEL;
use crate::docker::{Request, Result, locked};
use crate::real_time::EngineEvent;
use serde_json::Value;
use std::collections::BTreeMap;
use std::io::{BufRead, Read};
use std::net::Ipv4Addr;
use std::os::unix::net::UnixStream;
use std::sync::mpsc::{self, Receiver, Sender};
use std::sync::{Arc, Mutex};
use std::time::{Duration, Instant};

/// The last lines of a container explain its end, so the event of its exit waits this long for them.
const LAST_LINES_WITHIN: Duration = Duration::from_millis(200);

/// The present state of the containers and the clients, by their nodes.
pub(crate) struct Known {
    /// The id is empty while a node has no container.
    pub(crate) ids: Vec<String>,
    /// The name by which Docker's DNS server knows each container, or the one whose network it shares.
    pub(crate) names: Vec<String>,
    /// The addresses of each node's last start, by network.
    pub(crate) addresses: BTreeMap<usize, BTreeMap<String, Ipv4Addr>>,
    pub(crate) holders: BTreeMap<Ipv4Addr, usize>,
    pub(crate) changed_at: Instant,
}

impl Known {
    pub(crate) fn new(containers: usize) -> Known {
        let empty = vec![String::new(); containers];
        let changed_at = Instant::now();
        Known {
            ids: empty.clone(),
            names: empty,
            addresses: BTreeMap::new(),
            holders: BTreeMap::new(),
            changed_at,
        }
    }

    /// A container that has ended already, or that shares another one's network, shows no address.
    pub(crate) fn see_addresses(&mut self, node: usize, inspected: &Value) {
        let networks = inspected["NetworkSettings"]["Networks"].as_object().into_iter().flatten();
        let own = BTreeMap::from_iter(
            networks.filter_map(|(name, it)| Some((name.clone(), text(&it["IPAddress"]).parse().ok()?))),
        );
        self.holders.extend(own.values().map(|address| (*address, node)));
        let owner = text(&inspected["HostConfig"]["NetworkMode"]).strip_prefix("container:");
        let owner = owner.and_then(|id| self.ids.iter().position(|it| it == id));
        if let Some(owner) = owner {
            self.names[node] = self.names[owner].clone();
        }
        let shared = owner.and_then(|owner| self.addresses.get(&owner)).cloned();
        self.addresses.extend(shared.or(Some(own)).filter(|all| !all.is_empty()).map(|all| (node, all)));
    }

    pub(crate) fn address(&self, node: usize) -> Option<Ipv4Addr> {
        self.addresses.get(&node)?.values().next().copied()
    }
}

struct Follower {
    api: Api,
    services: Vec<String>,
    known: Arc<Mutex<Known>>,
    sender: Sender<EngineEvent>,
    /// The time of each node's last end, at which the log of its next start begins.
    ended_at: BTreeMap<usize, u64>,
    /// The timestamp of the last line that the reader of each node's start has got. Its fixed width lets it be compared as text.
    last_lines: BTreeMap<usize, Arc<Mutex<Vec<u8>>>>,
    /// Each channel is closed when the log of a node's start has been read.
    logs: BTreeMap<usize, Receiver<()>>,
}

/// Follows the containers of a run until the returned socket is shut down.
pub(crate) fn follow(
    api: &Api,
    run: &str,
    request: &Request,
    known: Arc<Mutex<Known>>,
    sender: Sender<EngineEvent>,
) -> Result<UnixStream> {
    let stream =
        api.open("GET", &format!("/events?{}", labelled(&format!("{RUN_LABEL}={run}"))), &Value::Null)?;
    let socket = stream.get_ref().try_clone().map_err(|error| error.to_string())?;
    let services = request.containers.iter().map(|it| it.service.clone()).collect();
    let mut follower = Follower {
        api: api.clone(),
        services,
        known,
        sender,
        ended_at: BTreeMap::new(),
        last_lines: BTreeMap::new(),
        logs: BTreeMap::new(),
    };
    std::thread::spawn(move || {
        let events = stream.lines().map_while(|line| serde_json::from_str::<Value>(&line.ok()?).ok());
        events.filter(|event| event["Type"] == "container").for_each(|event| follower.see(&event));
        let _ = follower
            .sender
            .send(EngineEvent::Failed("the Docker engine has stopped reporting its events".to_owned()));
    });
    Ok(socket)
}

impl Follower {
    fn see(&mut self, event: &Value) {
        let id = text(&event["Actor"]["ID"]);
        let about = &event["Actor"]["Attributes"];
        let action = text(&event["Action"]);
        if !["start", "die"].contains(&action) && !action.starts_with("health_status") {
            return;
        }
        let Some(node) = self.node_of(id, about, action == "start") else { return };
        let inspected = self.api.inspect(id).unwrap_or_default();
        let state = &inspected["State"];
        let change = match action {
            "start" => return self.see_start(node, id, &inspected),
            "die" => {
                locked(&self.known).changed_at = Instant::now();
                self.ended_at.insert(node, event["timeNano"].as_u64().unwrap_or(0));
                if let Some(log) = self.logs.remove(&node) {
                    _ = log.recv_timeout(LAST_LINES_WITHIN);
                }
                EngineEvent::Ended {
                    node,
                    code: text(&about["exitCode"]).parse().unwrap_or(u8::MAX),
                    restarts: state["Running"] == true,
                }
            }
            "health_status: healthy" => EngineEvent::Health(node, Ok(())),
            _ => {
                let last = state["Health"]["Log"].as_array().and_then(|checks| checks.last());
                EngineEvent::Health(
                    node,
                    Err(last
                        .and_then(|it| text(&it["Output"]).trim().lines().last())
                        .unwrap_or_default()
                        .to_owned()),
                )
            }
        };
        let _ = self.sender.send(change);
    }

    /// A new container takes the node of its number, or else a node of its service whose container was removed.
    fn node_of(&self, id: &str, about: &Value, may_be_new: bool) -> Option<usize> {
        let mut known = locked(&self.known);
        let found = known.ids.iter().position(|own| own == id);
        // An image that Compose has built passes its labels on to the agents, but those have no number.
        let number: usize = text(&about["com.docker.compose.container-number"]).parse().ok()?;
        if found.is_some() || !may_be_new {
            return found;
        }
        let mut own = (0..self.services.len())
            .filter(|node| about["com.docker.compose.service"] == self.services[*node]);
        let is_free = |node: &usize| known.ids[*node].is_empty();
        let node = own.clone().nth(number.saturating_sub(1)).filter(is_free).or_else(|| own.find(is_free))?;
        known.ids[node] = id.to_owned();
        known.names[node] = text(&about["name"]).to_owned();
        Some(node)
    }

    fn see_start(&mut self, node: usize, id: &str, inspected: &Value) {
        let mut known = locked(&self.known);
        known.see_addresses(node, inspected);
        known.changed_at = Instant::now();
        let _ = self.sender.send(EngineEvent::Started(node, known.address(node)));
        let since = self.ended_at.get(&node).copied().unwrap_or(0);
        let since = format!("{}.{:09}", since / 1_000_000_000, since % 1_000_000_000);
        let has_terminal = inspected["Config"]["Tty"] == true;
        let path = format!(
            "/containers/{id}/logs?follow=1&stdout=1&stderr=1&since={since}&timestamps={}",
            !has_terminal
        );
        let api = self.api.clone();
        let sender = self.sender.clone();
        let own = Arc::<Mutex<Vec<u8>>>::default();
        let earlier = self.last_lines.insert(node, own.clone()).unwrap_or_default();
        let (is_reading, log) = mpsc::channel::<()>();
        self.logs.insert(node, log);
        std::thread::spawn(move || {
            // The channel closes when this thread ends, which shows that the log has been read.
            let _is_reading = is_reading;
            let Ok(mut stream) = api.open("GET", &path, &Value::Null) else { return };
            while let Some((is_error, mut bytes)) =
                if has_terminal { unframed(&mut stream) } else { frame(&mut stream) }
            {
                let length = match bytes.iter().position(|byte| *byte == b' ') {
                    Some(at) if !has_terminal => at + 1,
                    _ => 0,
                };
                let time = Vec::from_iter(bytes.drain(..length));
                // After a quick restart, the reader of the previous start has got some of these lines too.
                if has_terminal || time > *locked(&earlier) {
                    let _ = sender.send(EngineEvent::Printed { node, is_error, bytes });
                }
                *locked(&own) = time;
            }
        });
    }
}

fn unframed(stream: &mut impl Read) -> Option<(bool, Vec<u8>)> {
    let mut buffer = [0; 4_096];
    stream
        .read(&mut buffer)
        .ok()
        .filter(|length| *length > 0)
        .map(|length| (false, buffer[..length].to_vec()))
}
