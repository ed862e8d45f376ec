//! Translates the destination of new TCP connections, as kube-proxy and Docker do. An established connection keeps its backend.

use super::{Event, Net, SocketId};
use crate::world::{HostIndex, Pair};
use firedrill_contract::Random;
use std::collections::BTreeMap;
use std::net::{Ipv4Addr, SocketAddr};
use std::sync::Arc;

/// The backends of each virtual address. An address without backends refuses connections.
pub type Translations = Arc<BTreeMap<SocketAddr, Vec<SocketAddr>>>;

impl Net {
    /// Replaces the translations that apply to the connections which a machine opens from now on.
    pub fn set_translations(&mut self, host: HostIndex, translations: Translations) {
        self.host_mut(host).translations = translations;
    }

    /// Lets a machine see this address as the peer of the translated connections that it accepts.
    pub fn set_proxy_address(&mut self, host: HostIndex, address: Option<Ipv4Addr>) {
        self.host_mut(host).proxy_address = address;
    }

    /// The address that a machine sees for a socket which dials it from `source`.
    pub(super) fn apparent_source(&self, host: HostIndex, from: SocketId, source: SocketAddr) -> SocketAddr {
        let is_translated = |_: &_| self.stream(from).is_some_and(|stream| stream.backend.is_some());
        let proxy = self.host(host).proxy_address.filter(is_translated).map(Into::into);
        self.entrance_of(from).or(proxy).map_or(source, |ip| (ip, source.port()).into())
    }

    /// Whether a fault cuts the link between two machines in either direction. Asking is no effect of that fault.
    pub fn is_cut(&self, (a, b): Pair) -> bool {
        [(a, b), (b, a)].iter().any(|pair| !self.links.cut_by(*pair).is_empty())
    }

    /// Chooses the backend of a socket that begins to dial. Returns false if the connection is refused instead.
    pub(super) fn translate(&mut self, id: SocketId, to: SocketAddr) -> bool {
        let host = self.sockets[id].host;
        let Some(backends) = self.hosts[usize::from(host.0)].translations.get(&to) else { return true };
        let Some(last) = backends.len().checked_sub(1) else {
            self.schedule(self.now + 1, Event::Reset { from: None, to: id });
            return false;
        };
        let backend = backends[self.links.random(host).between(0, last as u64) as usize];
        self.stream_mut(id).expect("the socket is dialling").backend = Some(backend);
        true
    }
}
