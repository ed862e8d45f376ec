//! Passes lookups on to the orchestrator, unless a fault keeps them from its DNS server.

use super::Pods;
use crate::orchestration::{NAME_SERVER_POD, Protocol, Record};
use crate::world::Shared;
use crate::world::dns::{self, NO_ERROR, NO_SUCH_NAME, SERVER_FAILURE, TYPE_A, TYPE_PTR};
use firedrill_checkers::record::cluster::LookupFailure;
use firedrill_contract::Random;
use firedrill_simulator::trace::StableHasher;
use firedrill_simulator::world::HostIndex;
use std::net::Ipv4Addr;
use std::time::Duration;

const TYPE_AAAA: u16 = 28;
const TYPE_SRV: u16 = 33;
/// glibc gives up after two attempts of five seconds.
const SILENCE: Duration = Duration::from_secs(10);
/// CoreDNS logs 0.1 to 0.3 ms for a name of the cluster, whether it exists or not. The rest is the way to its pod and back.
const ANSWER_TIME: Duration = Duration::from_micros(500);

/// The code of a reply, its records, and the time until it is sent.
type Reply<T> = (u8, Vec<T>, Duration);

impl Shared {
    /// Returns the node of the DNS server's pod that gets a lookup, if that node is lost, suspended or cut off.
    fn lost_dns_server(&self, asker: HostIndex) -> Option<&str> {
        let pods = self.pods.as_ref()?;
        let now = Duration::from_nanos(self.linux.now());
        // A resolver sends its questions for A and AAAA together from one socket, so both reach the same pod.
        let choice = StableHasher::digest(&(pods.seed, asker.0, now.as_millis() as u64));
        let placement = StableHasher::digest(&("name servers", pods.seed));
        let agent = &self.members[pods.orchestrator.as_ref()?.name_server(placement, choice, now)?];
        let is_lost = !self.linux.has_power(agent.host)
            || self.linux.is_suspended(agent.host)
            || self.linux.net.is_cut((asker, agent.host));
        is_lost.then_some(&agent.name)
    }

    /// Returns the time that a lookup takes, and the fault that keeps it from the records, if there is one.
    fn way_to_dns_server(&self, pods: &Pods, asker: HostIndex) -> (Duration, Option<LookupFailure>) {
        let mut took = ANSWER_TIME;
        let mut is_silent = false;
        let mut fails = false;
        for host in [pods.machine_of(asker)].into_iter().chain(pods.has_own_dns_fault(asker).then_some(asker))
        {
            let time = self.names.look_up(host, "", &self.members[pods.name_server].name).1;
            let outage = self.names.outage_of(host);
            took = took.max(ANSWER_TIME + time);
            is_silent = is_silent || outage.0;
            fails = fails || outage.1;
        }
        let failure = if is_silent {
            Some(LookupFailure::Silence)
        } else if self.is_cut_from_control_plane(asker) {
            Some(LookupFailure::CutOff)
        } else if let Some(node) = self.lost_dns_server(asker) {
            Some(LookupFailure::LostServer(node.to_owned()))
        } else {
            fails.then_some(LookupFailure::ServerFailure)
        };
        (took, failure)
    }

    /// Returns `None` if no answer comes. A failure of the run is recorded if the lookup `counts`.
    fn ask_orchestrator(&mut self, asker: HostIndex, name: &str, counts: bool) -> Option<Reply<Record>> {
        let pods = self.pods.as_ref()?;
        let is_for_pod = pods.machine_of(asker) != asker;
        // The final reads must find each container, whatever the state of its Services.
        if !is_for_pod && let Some(node) = self.members.iter().position(|member| member.name == name) {
            return Some((NO_ERROR, vec![Record::Address(self.ip_of(node))], Duration::ZERO));
        }
        let (took, failure) = self.way_to_dns_server(pods, asker);
        // A network policy blocks lookups in the healthy cluster too, and has its own note.
        if !self.linux.net.lets_out(asker, Protocol::Udp, (NAME_SERVER_POD, 53).into()) {
            return None;
        }
        let found = match failure {
            Some(failure) => Err(failure),
            None => self.records_of_name(name, is_for_pod).ok_or(LookupFailure::NoSuchName),
        };
        let failure = match found {
            Ok(records) => return Some((NO_ERROR, records, took)),
            Err(failure) => failure,
        };
        let code = match failure {
            LookupFailure::NoSuchName => Some(NO_SUCH_NAME),
            LookupFailure::ServerFailure => Some(SERVER_FAILURE),
            LookupFailure::LostServer(_) | LookupFailure::CutOff | LookupFailure::Silence => None,
        };
        let now = self.now();
        if counts
            && self.linux.origin > 0
            && let Some(member) = self.members.iter().find(|member| member.host == asker)
        {
            self.pods.as_mut()?.lookups.note_failure(now, &member.name, name, failure);
        }
        Some((code?, Vec::new(), took))
    }

    fn records_of_name(&mut self, name: &str, is_for_pod: bool) -> Option<Vec<Record>> {
        let now = Duration::from_nanos(self.linux.now());
        let pods = self.pods.as_mut()?;
        let is_within =
            |own: &str| name.strip_suffix(own).is_some_and(|pod| pod.is_empty() || pod.ends_with('.'));
        let target = pods.moved_names.iter().find(|(own, _)| is_within(own)).map_or(name, |(_, new)| new);
        let mut records = pods.orchestrator.as_mut()?.look_up(target, now, is_for_pod)?;
        pods.lookups.note_success(name);
        // CoreDNS shuffles the addresses with its plug-in `loadbalance`.
        for last in 1..records.len() {
            records.swap(last, pods.random.between(0, last as u64) as usize);
        }
        Some(records)
    }

    /// Answers a program's question for the records of one type.
    pub(in crate::world) fn cluster_records(
        &mut self,
        asker: HostIndex,
        name: &str,
        kind: u16,
    ) -> Option<Reply<Vec<u8>>> {
        // The questions for A and AAAA belong to one lookup.
        let (code, records, took) = self.ask_orchestrator(asker, name, kind != TYPE_AAAA)?;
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
        let Some((_, records, took)) = self.ask_orchestrator(asker, &name.to_ascii_lowercase(), true) else {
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
