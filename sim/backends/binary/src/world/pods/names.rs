//! Passes lookups on to the orchestrator, unless a fault keeps them from its DNS server.

use crate::orchestration::{NAME_SERVER_POD, Protocol, Record};
use crate::world::Shared;
use crate::world::dns::{self, NO_ERROR, NO_SUCH_NAME, SERVER_FAILURE, TYPE_A, TYPE_PTR};
use firedrill_contract::Random;
use firedrill_simulator::trace::StableHasher;
use firedrill_simulator::world::HostIndex;
use std::net::Ipv4Addr;
use std::time::Duration;

const TYPE_SRV: u16 = 33;
/// glibc gives up after two attempts of five seconds.
const SILENCE: Duration = Duration::from_secs(10);
/// CoreDNS logs 0.1 to 0.3 ms for a name of the cluster, whether it exists or not. The rest is the way to its pod and back.
const ANSWER_TIME: Duration = Duration::from_micros(500);

/// The code of a reply, its records, and the time until it is sent.
type Reply<T> = (u8, Vec<T>, Duration);

impl Shared {
    /// Whether a lookup goes to a pod of the DNS server whose machine is lost, suspended or cut off.
    fn meets_lost_dns_server(&self, asker: HostIndex) -> bool {
        let Some(pods) = &self.pods else { return false };
        let now = Duration::from_nanos(self.linux.now());
        // A resolver sends its questions for A and AAAA together from one socket, so both reach the same pod.
        let choice = StableHasher::digest(&(pods.seed, asker.0, now.as_millis() as u64));
        let placement = StableHasher::digest(&("name servers", pods.seed));
        let agent = pods.orchestrator.as_ref().and_then(|it| it.name_server(placement, choice, now));
        agent.map(|agent| self.members[agent].host).is_some_and(|host| {
            !self.linux.has_power(host)
                || self.linux.is_suspended(host)
                || self.linux.net.is_cut((asker, host))
        })
    }

    /// Returns `None` if no answer comes.
    fn ask_orchestrator(&mut self, asker: HostIndex, name: &str) -> Option<Reply<Record>> {
        let member = self.members.iter().position(|member| member.name == name).map(|node| self.ip_of(node));
        let mut is_silent = self.meets_lost_dns_server(asker);
        let pods = self.pods.as_mut()?;
        let machine = pods.machine_of(asker);
        let server = &self.members[pods.name_server];
        // The final reads must find each container, whatever the state of its Services.
        if let Some(ip) = member
            && machine == asker
        {
            return Some((NO_ERROR, vec![Record::Address(ip)], Duration::ZERO));
        }
        let mut took = ANSWER_TIME;
        let mut fails = false;
        for host in [machine].into_iter().chain(pods.has_own_dns_fault(asker).then_some(asker)) {
            let time = self.names.look_up(host, "", &server.name).1;
            let outage = self.names.outage_of(host);
            took = took.max(ANSWER_TIME + time);
            is_silent = is_silent || outage.0;
            fails = fails || outage.1;
        }
        let is_let_out = self.linux.net.lets_out(asker, Protocol::Udp, (NAME_SERVER_POD, 53).into());
        if is_silent || !is_let_out || self.linux.net.is_cut((asker, server.host)) {
            return None;
        } else if fails {
            return Some((SERVER_FAILURE, Vec::new(), took));
        }
        let now = Duration::from_nanos(self.linux.now());
        let is_within =
            |own: &str| name.strip_suffix(own).is_some_and(|pod| pod.is_empty() || pod.ends_with('.'));
        let name = pods.moved_names.iter().find(|(own, _)| is_within(own)).map_or(name, |(_, new)| new);
        let Some(mut records) = pods.orchestrator.as_mut()?.look_up(name, now, machine != asker) else {
            return Some((NO_SUCH_NAME, Vec::new(), took));
        };
        // CoreDNS shuffles the addresses with its plug-in `loadbalance`.
        for last in 1..records.len() {
            records.swap(last, pods.random.between(0, last as u64) as usize);
        }
        Some((NO_ERROR, records, took))
    }

    /// Answers a program's question for the records of one type.
    pub(in crate::world) fn cluster_records(
        &mut self,
        asker: HostIndex,
        name: &str,
        kind: u16,
    ) -> Option<Reply<Vec<u8>>> {
        let (code, records, took) = self.ask_orchestrator(asker, name)?;
        let data = |record| match (record, kind) {
            (Record::Address(ip), TYPE_A) => Some(ip.octets().to_vec()),
            (Record::Pointer(name), TYPE_PTR) => Some(dns::encoded(&name)),
            // All targets have the same priority and weight.
            (Record::Service { target, port }, TYPE_SRV) => {
                Some([&[0, 0, 0, 1][..], &port.to_be_bytes(), &dns::encoded(&target)].concat())
            }
            _ => None,
        };
        Some((code, records.into_iter().filter_map(data).collect(), took))
    }

    /// Looks a name up for a built-in client, and also returns the time that this takes.
    pub(in crate::world) fn cluster_address(
        &mut self,
        asker: HostIndex,
        name: &str,
    ) -> (Option<Ipv4Addr>, Duration) {
        let Some((_, records, took)) = self.ask_orchestrator(asker, &name.to_ascii_lowercase()) else {
            return (None, SILENCE);
        };
        (
            records
                .into_iter()
                .find_map(|record| if let Record::Address(ip) = record { Some(ip) } else { None }),
            took,
        )
    }
}
