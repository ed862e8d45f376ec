//! Carries out the orders for one container, in turn and on a thread of its own, because the engine takes its time for each.

use crate::Command;
use crate::docker::agent::{self, Agent, Place, Replies, Reply};
use crate::docker::api::{Api, frame, text};
use crate::docker::project::Project;
use crate::docker::{Result, locked};
use crate::real_time::EngineEvent;
use serde_json::{Value, json};
use std::collections::BTreeSet;
use std::net::Ipv4Addr;
use std::sync::Arc;
use std::sync::mpsc::{Receiver, RecvTimeoutError, Sender};
use std::time::{Duration, Instant};

/// A cut should not wait for its agent to start, and that start should not slow down a container that is just recovering.
const AGENT_AFTER: Duration = Duration::from_secs(5);
const OWNER_WITHIN: Duration = Duration::from_secs(15);
/// The exit code with which `docker exec` reports that it could not run a command.
const CANNOT_RUN: u8 = 126;

pub(crate) enum Job {
    Start,
    Replace,
    Stop,
    /// The container first loses its way to these addresses.
    Kill(BTreeSet<Ipv4Addr>),
    Pause,
    Resume,
    Block(BTreeSet<Ipv4Addr>),
    ListPorts(Sender<BTreeSet<u16>>),
    /// The container has started with a new network namespace.
    ForgetAgent,
}

pub(crate) struct Member {
    project: Arc<Project>,
    node: usize,
    agent: Option<(Agent, Replies)>,
}

impl Member {
    pub(crate) fn serve(
        project: Arc<Project>,
        node: usize,
        jobs: &Receiver<Job>,
        sender: &Sender<EngineEvent>,
    ) {
        let mut member = Member { project, node, agent: None };
        loop {
            match jobs.recv_timeout(AGENT_AFTER) {
                Ok(job) => {
                    let name = member.project.containers[node].node.clone();
                    let failure = member
                        .perform(job)
                        .err()
                        .map(|why| format!("a fault of {name} could not be carried out. {why}"));
                    if let Some(why) = failure {
                        _ = sender.send(EngineEvent::Failed(why));
                    }
                }
                Err(RecvTimeoutError::Timeout) if member.agent.is_none() && member.is_running() => {
                    _ = member.ask(&agent::Order::ListPorts)
                }
                Err(RecvTimeoutError::Timeout) => {}
                Err(RecvTimeoutError::Disconnected) => return,
            }
        }
    }

    fn id(&self) -> String {
        locked(&self.project.known).ids[self.node].clone()
    }

    fn is_running(&self) -> bool {
        let state = self.project.api.inspect(&self.id()).unwrap_or_default()["State"].take();
        state["Running"] == true && state["Restarting"] != true
    }

    fn is_paused(&self) -> Result<bool> {
        Ok(self.project.api.inspect(&self.id())?["State"]["Paused"] == true)
    }

    /// A container that shares another one's network cannot start before that one, which may be starting at the same time.
    fn start(&self) -> Result<()> {
        let limit = Instant::now() + OWNER_WITHIN;
        loop {
            match self.post("start") {
                Err(why) if why.contains("cannot join") && Instant::now() < limit => {
                    std::thread::sleep(Duration::from_millis(200))
                }
                result => return result,
            }
        }
    }

    fn post(&self, action: &str) -> Result<()> {
        self.project.api.post(&format!("/containers/{}/{action}", self.id())).map(drop)
    }

    /// A container may end by itself at any moment, and an order for it then fails without harm.
    fn if_running(&self, result: Result<()>) -> Result<()> {
        result.or_else(|why| if self.is_running() { Err(why) } else { Ok(()) })
    }

    fn perform(&mut self, job: Job) -> Result<()> {
        match job {
            Job::Start => self.start(),
            Job::Replace => {
                self.agent = None;
                self.project.replace(self.node)
            }
            Job::Stop => {
                // The drill kills the container when its grace period is over. The reply comes only when it has ended.
                let api = self.project.api.clone();
                let id = self.id();
                std::thread::spawn(move || api.post(&format!("/containers/{id}/stop?t=86400")));
                Ok(())
            }
            Job::Kill(peers) => {
                let silenced = if peers.is_empty() { Ok(()) } else { self.block(peers) };
                self.if_running(silenced)?;
                // Only `stop` ends the wait of a container that is about to restart.
                let killed = self.post("kill").or_else(|_| self.post("stop?t=0"));
                self.agent = None;
                killed.and_then(|()| self.post("stop?t=0"))
            }
            Job::Pause if self.is_paused()? => Ok(()),
            Job::Pause => self.if_running(self.post("pause")),
            Job::Resume if self.is_paused()? => self.post("unpause"),
            Job::Resume => Ok(()),
            Job::Block(peers) => {
                let blocked = self.block(peers);
                self.if_running(blocked)
            }
            Job::ListPorts(answer) => {
                if let Ok(Reply::Ports(ports)) = self.ask(&agent::Order::ListPorts) {
                    let _ = answer.send(ports);
                }
                Ok(())
            }
            Job::ForgetAgent => {
                self.agent = None;
                Ok(())
            }
        }
    }

    fn block(&mut self, peers: BTreeSet<Ipv4Addr>) -> Result<()> {
        match self.ask(&agent::Order::Block(peers))? {
            Reply::Done(result) => result,
            _ => Err("Firedrill's agent in Docker has not answered".to_owned()),
        }
    }

    fn ask(&mut self, order: &agent::Order) -> Result<Reply> {
        let (agent, mut replies) = match self.agent.take() {
            Some(running) => running,
            None if self.is_running() => self.project.launcher.start(&Place::Beside(&self.id()))?,
            None => return Err("The container is not running".to_owned()),
        };
        agent.send(order);
        let reply = replies.next()?;
        self.agent = Some((agent, replies));
        Ok(reply)
    }
}

/// Runs a command as `docker exec` does, and returns its exit code.
pub(crate) fn exec(
    api: &Api,
    container: &str,
    command: &Command,
    output: &mut dyn FnMut(bool, Vec<u8>),
) -> u8 {
    let variables = Vec::from_iter(command.environment.iter().map(|(name, value)| format!("{name}={value}")));
    let description =
        json!({ "Cmd": command.words, "Env": variables, "AttachStdout": true, "AttachStderr": true });
    let mut run = || -> Result<u8> {
        let created = api.call("POST", &format!("/containers/{container}/exec"), &description)?;
        let path = format!("/exec/{}", text(&created["Id"]));
        let mut stream = api.open("POST", &format!("{path}/start"), &json!({}))?;
        while let Some((is_error, bytes)) = frame(&mut stream) {
            output(is_error, bytes);
        }
        // A command may close its output before it ends.
        loop {
            let state: Value = api.get(&format!("{path}/json"))?;
            if state["Running"] != true {
                return Ok(state["ExitCode"].as_u64().map_or(CANNOT_RUN, |code| code as u8));
            }
            std::thread::sleep(Duration::from_millis(20));
        }
    };
    run().unwrap_or_else(|why| {
        output(true, why.into_bytes());
        CANNOT_RUN
    })
}
