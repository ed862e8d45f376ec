//! openraft with the store of its own tests, as servers of a drill.

use firedrill::own::{Env, Failure, Key, Op, Outcome};
use openraft::error::{InstallSnapshotError, RPCError, RaftError, Unreachable};
use openraft::network::{RPCOption, RaftNetwork, RaftNetworkFactory};
use openraft::raft::*;
use openraft::{Config, EntryPayload, Raft, RaftLogReader, ServerState, SnapshotPolicy, storage::Adaptor};
use openraft_memstore::{ClientRequest, MemStore, TypeConfig as C};
use std::{collections::BTreeSet, io, net::SocketAddrV4, sync::Arc};

struct Peer(Env, SocketAddrV4);

impl RaftNetworkFactory<C> for Peer {
    type Network = Peer;
    async fn new_client(&mut self, target: u64, _: &()) -> Peer {
        Peer(self.0.clone(), self.0.servers()[target as usize].1)
    }
}

type Reply<T, E = openraft::error::Infallible> = Result<T, RPCError<u64, (), RaftError<u64, E>>>;

impl RaftNetwork<C> for Peer {
    async fn append_entries(
        &mut self,
        message: AppendEntriesRequest<C>,
        _: RPCOption,
    ) -> Reply<AppendEntriesResponse<u64>> {
        self.0.call(self.1, message).await.map_err(|error| Unreachable::new(&error).into())
    }
    async fn install_snapshot(
        &mut self,
        _: InstallSnapshotRequest<C>,
        _: RPCOption,
    ) -> Reply<InstallSnapshotResponse<u64>, InstallSnapshotError> {
        unreachable!("the log is never cut")
    }
    async fn vote(&mut self, message: VoteRequest<u64>, _: RPCOption) -> Reply<VoteResponse<u64>> {
        self.0.call(self.1, message).await.map_err(|error| Unreachable::new(&error).into())
    }
}

/// A server. Its store survives a crash, as on a disk on which all is synced. Reads need the whole log, so there are no snapshots.
pub async fn serve(config: Config, env: Env) -> io::Result<()> {
    let config = Config { snapshot_policy: SnapshotPolicy::Never, ..config };
    let store = env.keep(MemStore::default);
    let (log, machine) = Adaptor::new(store.clone());
    let me = env.number() as u64;
    let peer = Peer(env.clone(), env.address());
    let raft = Raft::<C>::new(me, Arc::new(config), peer, log, machine).await.map_err(io::Error::other)?;
    if me == 0 && env.incarnation() == 1 {
        let all: BTreeSet<u64> = (0..env.servers().len() as u64).collect();
        raft.initialize(all).await.map_err(io::Error::other)?;
    }
    let metrics = raft.server_metrics();
    env.announce_leader_when(move || metrics.borrow().state == ServerState::Leader);
    env.handle(&raft, Raft::append_entries);
    env.handle(&raft, Raft::vote);
    env.serve(move |op| answer(op, raft.clone(), store.clone())).await
}

async fn answer(op: Op, raft: Raft<C>, store: Arc<MemStore>) -> Outcome {
    match op {
        Op::Append { key, value, .. } => {
            let write = ClientRequest { client: key.0.to_string(), serial: value, status: String::new() };
            match raft.client_write(write).await {
                Ok(_) => Outcome::Done,
                Err(error) if error.forward_to_leader().is_some() => Outcome::Fail(Failure::NotPrimary),
                Err(_) => Outcome::Unknown(Failure::Disconnected),
            }
        }
        Op::Read { key } if raft.ensure_linearizable().await.is_ok() => list(store, key).await,
        Op::ReadAt { key, .. } => list(store, key).await,
        _ => Outcome::Fail(Failure::NotPrimary),
    }
}

/// The applied writes to a key, in the order of the log.
async fn list(mut store: Arc<MemStore>, Key(key): Key) -> Outcome {
    let applied = store.get_state_machine().await.last_applied_log.map_or(0, |id| id.index);
    let log = store.try_get_log_entries(0..=applied).await.expect("it is in memory");
    let writes = log.into_iter().filter_map(|entry| match entry.payload {
        EntryPayload::Normal(write) if write.client == key.to_string() => Some(write.serial),
        _ => None,
    });
    Outcome::List(writes.collect())
}
