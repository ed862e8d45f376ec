//! Kube-proxy forwards each new connection to a random ready pod.
//!
//! It routes only the first packet of a connection, so existing connections stay with their pod whatever happens to it.

use super::relay::Relays;
use super::settings::Service;
use super::{Proxied, Timer};
use crate::contract::*;
use crate::flat::FlatMap;
use alloc::vec::Vec;
use firedrill_contract::terms::CompactSort;

/// How often silent machines are looked for (`--node-monitor-period`).
const MONITOR: Duration = Duration::from_secs(5);

/// Kube-proxy, with what the API server would tell it.
#[derive(Clone)]
pub struct KubeProxy<S: Proxied> {
    settings: Service,
    /// The pods' port.
    port: u16,
    /// Connections of kubelets, with the machine and when it began.
    reports: FlatMap<SessionId, (Ipv4Addr, LocalTime)>,
    /// Where new connections go.
    endpoints: Vec<SocketAddrV4>,
    /// Changes wait to be applied.
    is_due: bool,
    relays: Relays<S>,
}

impl<S: Proxied> KubeProxy<S> {
    /// A proxy of pods that serve clients at this port.
    pub fn new(settings: Service, port: u16) -> KubeProxy<S> {
        KubeProxy {
            settings,
            port,
            reports: FlatMap::new(),
            endpoints: Vec::new(),
            is_due: false,
            relays: Relays::new(),
        }
    }

    /// Something has changed: it is applied a little later, with what changes meanwhile.
    fn sync_soon(&mut self, cx: &mut Cx<'_, S>) {
        if !core::mem::replace(&mut self.is_due, true) {
            cx.set_timer(Timer::Sync.into(), self.settings.min_sync.0);
        }
    }

    fn sync(&mut self, cx: &mut Cx<'_, S>) {
        self.is_due = false;
        let mut ready: Vec<SocketAddrV4> =
            self.reports.values().map(|(ip, _)| SocketAddrV4::new(*ip, self.port)).collect();
        ready.compact_sort();
        ready.dedup();
        if ready != self.endpoints {
            cx.note(|| {
                let endpoints: Vec<_> = ready.iter().map(|endpoint| alloc::format!("{endpoint}")).collect();
                alloc::format!("kube-proxy: endpoints [{}]", endpoints.join(", "))
            });
            self.endpoints = ready;
        }
    }

    /// Forgets the reports of machines that were silent for too long.
    fn monitor(&mut self, cx: &mut Cx<'_, S>) {
        let (now, grace) = (cx.now(), self.settings.grace.0);
        let silent = |since: &LocalTime| now.since(*since) >= grace;
        let late: Vec<SessionId> = self
            .reports
            .iter()
            .filter(|(_, (_, since))| silent(since))
            .map(|(session, _)| *session)
            .collect();
        for session in late {
            self.reports.remove(&session);
            cx.close(session);
            self.sync_soon(cx);
        }
    }
}

impl<S: Proxied> Node<S> for KubeProxy<S> {
    fn start(&mut self, cx: &mut Cx<'_, S>, _: &DiskImage<S>) {
        cx.set_timer(Timer::Monitor.into(), MONITOR);
    }

    fn on_open(&mut self, cx: &mut Cx<'_, S>, session: SessionId, opened: Opened<S::Kind>) {
        match opened {
            Opened::Accepted { kind, from } if kind == S::KUBELETS => {
                self.reports.insert(session, (*from.ip(), cx.now()));
                self.sync_soon(cx);
            }
            Opened::Accepted { .. } => match self.endpoints.len().checked_sub(1) {
                Some(last) => {
                    let at = cx.random().between(0, last as u64) as usize;
                    self.relays.lead(cx, session, self.endpoints[at]);
                }
                None => cx.close(session),
            },
            Opened::Dialled => {
                self.relays.on_open(cx, session);
            }
        }
    }

    fn on_message(&mut self, cx: &mut Cx<'_, S>, session: SessionId, message: S::Message) {
        self.relays.pass(cx, session, message);
    }

    fn on_close(&mut self, cx: &mut Cx<'_, S>, session: SessionId, _: Closed) {
        if self.reports.remove(&session).is_some() {
            self.sync_soon(cx);
        } else if let Some(unreached) = self.relays.on_close(cx, session) {
            self.relays.end(cx, unreached.client);
        }
    }

    fn on_timer(&mut self, cx: &mut Cx<'_, S>, timer: S::Timer) {
        match S::proxy_timer(timer) {
            Some(Timer::Sync) => self.sync(cx),
            Some(Timer::Monitor) => {
                cx.set_timer(Timer::Monitor.into(), MONITOR);
                self.monitor(cx);
            }
            _ => {}
        }
    }
}
