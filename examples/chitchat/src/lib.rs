//! chitchat as a store: each server owns some of the keys, and gossip brings them to the others.

use anyhow::Result;
use async_trait::async_trait;
use chitchat::transport::{Socket, Transport};
use chitchat::{Chitchat, ChitchatConfig, ChitchatId, ChitchatMessage};
use chitchat::{Deserializable, Serializable, spawn_chitchat};
use firedrill::own::{Client, Env, Failure, Key, Op, Outcome, Value, net::UdpSocket};
use std::{cell::RefCell, collections::BTreeMap, io, net::SocketAddr, time::Duration};

struct Simulated(Option<UdpSocket>);

#[async_trait]
impl Transport for Simulated {
    async fn open(&self, address: SocketAddr) -> Result<Box<dyn Socket>> {
        Ok(Box::new(Simulated(Some(UdpSocket::bind(address).await?))))
    }
}

#[async_trait]
impl Socket for Simulated {
    async fn send(&mut self, to: SocketAddr, message: ChitchatMessage) -> Result<()> {
        self.0.as_ref().expect("it is open").send_to(&message.serialize_to_vec(), to).await?;
        Ok(())
    }
    async fn recv(&mut self) -> Result<(SocketAddr, ChitchatMessage)> {
        let mut buffer = vec![0; 65_507];
        let (length, from) = self.0.as_ref().expect("it is open").recv_from(&mut buffer).await?;
        Ok((from, ChitchatMessage::deserialize(&mut &buffer[..length])?))
    }
}

/// A server. Its own keys survive a crash, as on a disk on which all is synced.
pub async fn serve(env: Env) -> io::Result<()> {
    let own = env.keep(RefCell::<BTreeMap<Key, Value>>::default);
    let address = SocketAddr::from(env.address());
    let config = ChitchatConfig {
        chitchat_id: ChitchatId::new(env.name().to_owned(), env.incarnation().into(), address),
        cluster_id: "drill".into(),
        gossip_interval: Duration::from_millis(200),
        listen_addr: address,
        seed_nodes: env.servers().iter().map(|(_, address)| address.to_string()).collect(),
        failure_detector_config: Default::default(),
        // After this time a removal is forgotten.
        marked_for_deletion_grace_period: Duration::from_secs(10),
        catchup_callback: None,
        extra_liveness_predicate: None,
    };
    let values = own.borrow().iter().map(|(key, value)| (key.0.to_string(), value.to_string())).collect();
    // It stops when its handle is dropped.
    let handle = spawn_chitchat(config, values, &Simulated(None)).await.map_err(io::Error::other)?;
    env.serve(move |(owner, op): (String, Op)| {
        let node = handle.chitchat();
        let own = own.clone();
        async move {
            let mut node = node.lock().await;
            match op {
                Op::Write { key, value, .. } => {
                    own.borrow_mut().insert(key, value);
                    node.self_node_state().set(key.0, value);
                }
                Op::Remove { key } => {
                    own.borrow_mut().remove(&key);
                    node.self_node_state().delete(&key.0.to_string());
                }
                Op::Read { key } | Op::ReadAt { key, .. } => return Outcome::Value(read(&node, &owner, key)),
                _ => return Outcome::Fail(Failure::Rejected),
            }
            Outcome::Done
        }
    })
    .await
}

/// What this server knows of a key: the newest start of its owner counts.
fn read(node: &Chitchat, owner: &str, key: Key) -> Option<Value> {
    let mut of_owner = node.node_states().iter().filter(|(id, _)| *id.node_id == *owner);
    of_owner.next_back()?.1.get(&key.0.to_string())?.parse().ok()
}

/// Writes to the owner of a key, and reads there.
pub struct Store(pub Env);

impl Client for Store {
    async fn call(&mut self, op: Op) -> Outcome {
        let servers = self.0.servers();
        let (Op::Write { key, .. } | Op::Remove { key } | Op::Read { key } | Op::ReadAt { key, .. }) = &op
        else {
            return Outcome::Fail(Failure::Rejected);
        };
        let (owner, address) = &servers[key.0 as usize % servers.len()];
        let to = if let Op::ReadAt { node, .. } = &op { node } else { address };
        self.0.ask_outcome(*to, &(owner, &op)).await
    }
}
