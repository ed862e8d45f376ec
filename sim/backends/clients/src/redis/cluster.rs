//! Reads the slot map and the redirects of Redis Cluster.

use super::{Frame, Session, garbled, text_of};
use crate::Address;
use crate::failure::{Redirect, Result};
use std::ops::RangeInclusive;

/// Returns the slot of a key in Redis Cluster.
pub fn slot_of(key: &str) -> u16 {
    redis_protocol::redis_keyslot(key.as_bytes())
}

/// The primary of each range of slots.
#[derive(Default)]
pub(crate) struct Slots(Vec<(RangeInclusive<i64>, Address)>);

impl Slots {
    pub(crate) fn owner_of(&self, key: &str) -> Option<Address> {
        let slot = slot_of(key).into();
        self.0.iter().find(|(slots, _)| slots.contains(&slot)).map(|(_, owner)| owner.clone())
    }
}

impl Session {
    pub(crate) async fn slots(&self) -> Result<Slots> {
        let Frame::Array(ranges) = self.set_up(&["CLUSTER", "SLOTS"]).await? else { return Err(garbled()) };
        let read = |range: &Frame| {
            let Frame::Array(range) = range else { return None };
            let [Frame::Integer(first), Frame::Integer(last), Frame::Array(primary), ..] = &range[..] else {
                return None;
            };
            let [host, Frame::Integer(port), ..] = &primary[..] else { return None };
            let owner = address(&text_of(host).unwrap_or_default(), u16::try_from(*port).ok()?, &self.server);
            Some((*first..=*last, owner))
        };
        ranges.iter().map(read).collect::<Option<_>>().map(Slots).ok_or_else(garbled)
    }
}

/// Reads an error such as `MOVED 3999 10.0.0.2:6379`.
pub(super) fn redirect(message: &str, sender: &Address) -> Option<Redirect> {
    let [code @ ("MOVED" | "ASK"), _slot, to] = message.split(' ').collect::<Vec<_>>()[..] else {
        return None;
    };
    let (host, port) = to.rsplit_once(':')?;
    Some(Redirect { to: address(host, port.parse().ok()?, sender), path: None, is_migrating: code == "ASK" })
}

/// An empty host means the host of the node that has answered.
fn address(host: &str, port: u16, sender: &Address) -> Address {
    Address { host: if host.is_empty() { &sender.host } else { host }.to_owned(), port }
}
