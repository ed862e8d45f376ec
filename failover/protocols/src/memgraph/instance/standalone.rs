//! This module implements replication without coordinators, as in the free edition. Operators set roles and register
//! replicas with queries.
//!
//! Three things differ from a cluster with coordinators. A MAIN accepts writes as soon as it runs, a replica keeps
//! following its MAIN after a restart, and nothing resets a replica that has diverged. The sources are
//! `replication_handler.cpp` and `replication/state.cpp` of Memgraph 3.12.

use super::super::Record;
use super::super::message::Answer;
use super::super::rows::Rows;
use super::super::state::Mode;
use super::main_side::Purpose;
use super::*;
use alloc::format;
use alloc::string::String;

/// The file with MAIN's registered replicas.
const REPLICAS: &str = "replicas";

/// The uuid of the first MAIN, which all replicas follow after the setup.
const FIRST: Uuid = Uuid { number: 1, random: 1 };

/// Why MAIN does not replicate to an instance whose history has branched.
pub(in crate::memgraph) const DIVERGED: &str =
    "it has data that MAIN lacks, and must be emptied before it is registered";

/// The reply while a commit holds the lock of the replication state.
const BUSY: &str = "a transaction is being committed: try again";

/// A query about replication.
#[derive(Clone, Debug, PartialEq, Eq)]
pub(super) enum Order {
    BecomeMain,
    BecomeReplica,
    /// The name and the address are in lower case.
    Register {
        name: String,
        mode: Mode,
        address: String,
    },
    Drop {
        name: String,
    },
}

/// Parses a query about replication. Every replica listens on the model's one replication port, whichever the query names.
pub(super) fn order_of(words: &str) -> Option<Order> {
    let lower = words.to_ascii_lowercase();
    Some(match lower.split_whitespace().collect::<Vec<_>>()[..] {
        ["set", "replication", "role", "to", "main"] => Order::BecomeMain,
        ["set", "replication", "role", "to", "replica", "with", "port", _] => Order::BecomeReplica,
        ["register", "replica", name, mode, "to", address] => {
            let mode = match mode {
                "sync" => Mode::Sync,
                "async" => Mode::Async,
                "strict_sync" => Mode::StrictSync,
                _ => return None,
            };
            Order::Register { name: name.into(), mode, address: address.trim_matches(['"', '\'']).into() }
        }
        ["drop", "replica", name] => Order::Drop { name: name.into() },
        _ => return None,
    })
}

fn name_of(replica: &ReplicaConfig) -> String {
    format!("instance_{}", replica.id.0)
}

impl Instance {
    pub(super) fn is_standalone(&self) -> bool {
        self.config.standalone.is_some()
    }

    /// Takes the role that the setup gave, or the one that survived. Without either, an instance is a MAIN without replicas.
    pub(super) fn start_standalone(
        &mut self,
        cx: &mut Cx<'_, Memgraph>,
        identity: Option<Identity>,
        disk: &DiskImage<Memgraph>,
    ) {
        let Some((me, all)) = self.config.standalone.clone() else { return };
        if identity.is_none() {
            let epoch = EpochId(cx.random().between(1, u64::MAX));
            self.databases.iter_mut().for_each(|storage| storage.begin_epoch(epoch));
        }
        let (is_replica, uuid, replicas) = match identity {
            None if disk.wipes() == 0 => {
                (all.first().is_some_and(|first| first.id != me), FIRST, all.into_iter().skip(1).collect())
            }
            Some(identity) if self.config.options.restores_role != Some(false) => match disk.last(REPLICAS) {
                Some(Record::Replicas(replicas)) => (identity.is_replica, identity.uuid, replicas.clone()),
                _ => (identity.is_replica, identity.uuid, Vec::new()),
            },
            forgotten => {
                let why = if forgotten.is_some() {
                    "`--replication-restore-state-on-startup=false`"
                } else {
                    "its volume was lost"
                };
                cx.observe(Observation::Note(format!(
                    "an instance started as a MAIN without replicas ({why})"
                )));
                (false, Self::random_uuid(cx), Vec::new())
            }
        };
        self.uuid = uuid;
        if is_replica { self.save(cx) } else { self.lead(cx, replicas) }
    }

    /// Becomes a MAIN that accepts writes at once.
    fn lead(&mut self, cx: &mut Cx<'_, Memgraph>, replicas: Vec<ReplicaConfig>) {
        let databases = self.databases.len();
        let replicas = replicas.into_iter().map(|config| ReplicaClient::new(config, databases)).collect();
        self.state = State::Main(Box::new(Main {
            writing: true,
            confirmed: true,
            replicas,
            ..Main::new(&self.databases, 1)
        }));
        self.save(cx);
        self.save_replicas(cx);
        self.on_heartbeat_timer(cx);
    }

    fn save_replicas(&mut self, cx: &mut Cx<'_, Memgraph>) {
        let replicas = self.main().into_iter().flat_map(|main| &main.replicas);
        cx.replace(REPLICAS, Record::Replicas(replicas.map(|replica| replica.config.clone()).collect()));
        cx.sync(REPLICAS);
    }

    pub(super) fn on_replication_order(
        &mut self,
        cx: &mut Cx<'_, Memgraph>,
        client: SessionId,
        order: Order,
    ) {
        let done = match order {
            _ if !self.is_standalone() => {
                Err("coordinators manage this instance: send the query to them".into())
            }
            Order::BecomeMain if self.is_main() => Err("this instance is MAIN already".into()),
            Order::BecomeMain => {
                let epoch = EpochId(cx.random().between(1, u64::MAX));
                self.databases.iter_mut().for_each(|storage| storage.begin_epoch(epoch));
                self.uuid = Uuid { number: self.uuid.number + 1, ..Self::random_uuid(cx) };
                self.lead(cx, Vec::new());
                self.announce(cx);
                Ok(())
            }
            _ if !self.is_main() => Err("this instance is a replica: send the query to MAIN".into()),
            _ if self.is_replication_busy() => Err(BUSY.into()),
            Order::BecomeReplica => {
                let nobody = Self::random_uuid(cx);
                self.become_replica(cx, nobody);
                Ok(())
            }
            Order::Register { name, mode, address } => {
                match self.begin_registration(cx, client, (&name, mode, &address)) {
                    // The answer follows when the replica has been asked.
                    Ok(()) => return,
                    refused => refused,
                }
            }
            Order::Drop { name } => {
                let at = self
                    .main()
                    .and_then(|main| main.replicas.iter().position(|it| name_of(&it.config) == name));
                at.map(|at| self.drop_replica(cx, at))
                    .ok_or_else(|| format!("no replica is registered as {name}"))
            }
        };
        answer(cx, client, done);
    }

    fn begin_registration(
        &mut self,
        cx: &mut Cx<'_, Memgraph>,
        client: SessionId,
        (name, mode, address): (&str, Mode, &str),
    ) -> Result<(), String> {
        let host = address.split(':').next().unwrap_or(address);
        let is_meant =
            |it: &&ReplicaConfig| it.address.host == host || it.address.host.split('.').next() == Some(host);
        let all = self.config.standalone.iter().flat_map(|(_, all)| all);
        let config = all
            .clone()
            .find(is_meant)
            .ok_or_else(|| format!("no instance has the host name {host}; write one such as \"data-2\""))?;
        if name_of(config) != name {
            return Err(format!("the replica on {host} is called {}", name_of(config)));
        }
        let (uuid, mut replica) =
            (self.uuid, ReplicaClient::new(ReplicaConfig { mode, ..config.clone() }, self.databases.len()));
        let Some(main) =
            self.main().filter(|main| main.replicas.iter().all(|it| name_of(&it.config) != name))
        else {
            return Err(format!("{name} is registered already"));
        };
        replica.registrar = Some(client);
        replica.rpc.call(cx, Purpose::Accept, Call::SwapMainUuid { uuid });
        main.replicas.push(replica);
        Ok(())
    }

    /// A new replica has agreed to follow this MAIN, or has not.
    pub(super) fn on_accepted(&mut self, cx: &mut Cx<'_, Memgraph>, at: usize, accepted: bool) {
        if accepted {
            self.introduce(cx, at);
        } else {
            self.refuse_registration(cx, at, "it cannot be reached, or is not a replica");
        }
    }

    /// Ends a registration after the replica's history was compared with ours.
    pub(super) fn answer_registration(&mut self, cx: &mut Cx<'_, Memgraph>, at: usize) {
        let Some(replica) = self.main().map(|main| &mut main.replicas[at]) else { return };
        if replica.has_diverged() {
            return self.refuse_registration(cx, at, DIVERGED);
        }
        replica.registrar.take().into_iter().for_each(|client| answer(cx, client, Ok(())));
        self.save_replicas(cx);
    }

    fn refuse_registration(&mut self, cx: &mut Cx<'_, Memgraph>, at: usize, why: &str) {
        let Some(replica) = self.main().map(|main| &mut main.replicas[at]) else { return };
        let why = format!("{} cannot be registered: {why}", name_of(&replica.config));
        replica.registrar.take().into_iter().for_each(|client| answer(cx, client, Err(why.clone())));
        self.drop_replica(cx, at);
    }

    fn drop_replica(&mut self, cx: &mut Cx<'_, Memgraph>, at: usize) {
        if let Some(main) = self.main() {
            main.replicas.remove(at).rpc.shut(cx);
        }
        self.save_replicas(cx);
    }
}

fn answer(cx: &mut Cx<'_, Memgraph>, client: SessionId, done: Result<(), String>) {
    cx.send(client, Message::Answer(done.map_or_else(Answer::Refused, |()| Answer::Rows(Rows::default()))));
}
