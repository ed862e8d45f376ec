//! openraft 0.10 with the store of its own tests, as servers of a drill. `examples/openraft` does the same with 0.9.

use firedrill::own::{Env, Failure, Key, Op, Outcome};
use openraft::async_runtime::WatchReceiver;
use openraft::errors::{RPCError, ReplicationClosed, StreamingError, Unreachable};
use openraft::network::{RPCOption, RaftNetworkFactory, v2::RaftNetworkV2};
use openraft::raft::*;
use openraft::type_config::alias::{SnapshotOf, VoteOf};
use openraft::{Config, EntryPayload, RaftLogReader, ReadPolicy, ServerState, SnapshotPolicy};
use openraft_memstore::{ClientRequest, MemLogStore, MemStateMachine, TypeConfig as C, new_mem_store};
use std::{collections::BTreeSet, io, io::Cursor, net::SocketAddrV4, sync::Arc};

type Raft = openraft::Raft<C, Arc<MemStateMachine>>;
type Store = (Arc<MemLogStore>, Arc<MemStateMachine>);

struct Peer(Env, SocketAddrV4);

impl RaftNetworkFactory<C> for Peer {
    type Network = Peer;
    async fn new_client(&mut self, target: u64, _: &()) -> Peer {
        Peer(self.0.clone(), self.0.servers()[target as usize].1)
    }
}

impl RaftNetworkV2<C> for Peer {
    type SnapshotData = Cursor<Vec<u8>>;
    async fn append_entries(
        &mut self,
        message: AppendEntriesRequest<C>,
        _: RPCOption,
    ) -> Result<AppendEntriesResponse<C>, RPCError<C>> {
        self.0.call(self.1, message).await.map_err(|error| Unreachable::new(&error).into())
    }
    async fn vote(&mut self, message: VoteRequest<C>, _: RPCOption) -> Result<VoteResponse<C>, RPCError<C>> {
        self.0.call(self.1, message).await.map_err(|error| Unreachable::new(&error).into())
    }
    async fn full_snapshot(
        &mut self,
        _: VoteOf<C>,
        _: SnapshotOf<C, Cursor<Vec<u8>>>,
        _: impl Future<Output = ReplicationClosed> + 'static,
        _: RPCOption,
    ) -> Result<SnapshotResponse<C>, StreamingError<C>> {
        unreachable!("the log is never cut")
    }
}

/// A server. Its store survives a crash, as on a disk on which all is synced. Reads need the whole log, so there are no snapshots.
pub async fn serve(env: Env) -> io::Result<()> {
    let config = Config { snapshot_policy: SnapshotPolicy::Never, ..Config::default() };
    let store = env.keep(new_mem_store);
    let (log, machine) = (*store).clone();
    let me = env.number() as u64;
    let peer = Peer(env.clone(), env.address());
    let raft = Raft::new(me, Arc::new(config), peer, log, machine).await.map_err(io::Error::other)?;
    if me == 0 && env.incarnation() == 1 {
        let all: BTreeSet<u64> = (0..env.servers().len() as u64).collect();
        raft.initialize(all).await.map_err(io::Error::other)?;
    }
    let metrics = raft.server_metrics();
    env.announce_leader_when(move || metrics.borrow_watched().state == ServerState::Leader);
    env.handle(&raft, Raft::append_entries);
    env.handle(&raft, Raft::vote);
    env.serve(move |op| answer(op, raft.clone(), store.clone())).await
}

async fn answer(op: Op, raft: Raft, store: Arc<Store>) -> Outcome {
    match op {
        Op::Append { key, value, .. } => {
            let write = ClientRequest { client: key.0.to_string(), serial: value, status: String::new() };
            match raft.client_write(write).await {
                Ok(_) => Outcome::Done,
                Err(error) if error.forward_to_leader().is_some() => Outcome::Fail(Failure::NotPrimary),
                Err(_) => Outcome::Unknown(Failure::Disconnected),
            }
        }
        Op::Read { key } if raft.ensure_linearizable(ReadPolicy::ReadIndex).await.is_ok() => {
            list(&store, key).await
        }
        Op::ReadAt { key, .. } => list(&store, key).await,
        _ => Outcome::Fail(Failure::NotPrimary),
    }
}

/// The applied writes to a key, in the order of the log.
async fn list((log, machine): &Store, Key(key): Key) -> Outcome {
    let applied = machine.get_state_machine().await.last_applied_log.map_or(0, |id| id.index);
    let log = log.clone().try_get_log_entries(0..=applied).await.expect("it is in memory");
    let writes = log.into_iter().filter_map(|entry| match entry.payload {
        EntryPayload::Normal(write) if write.client == key.to_string() => Some(write.serial),
        _ => None,
    });
    Outcome::List(writes.collect())
}
