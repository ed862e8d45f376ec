//! Models the TLS handshake of the kernel's streams. A handshake takes one extra round trip, needs both
//! processes to be running, and follows the rules of [`crate::shared::certificates`].
//!
//! A rejected client learns of the rejection with the server's answer. With real TLS 1.3, it may briefly
//! believe that it is connected.

use super::session::ConnId;
use super::*;
use crate::shared::certificates::Credentials;
use crate::world::CertificateChange;
use firedrill_contract::Shard;
use firedrill_driver::tls::Refusal;

/// The CPU time that both sides spend creating and verifying P-256 signatures, as measured by
/// `cargo xtask bench tls`.
const WORK_MICROS: u64 = 400;
/// The size of the client's hello. `ANSWER_BYTES` is the size of the server's answer with its certificate.
const HELLO_BYTES: usize = 64;
const ANSWER_BYTES: usize = 1_024;

/// The certificates of all hosts.
#[derive(Clone)]
pub(super) struct Trust {
    credentials: Vec<Credentials>,
    /// The time at which the certificates expire.
    until: WallTime,
    /// For each process, how often it rejected a peer and how often a peer rejected it.
    refused: Vec<[u64; 2]>,
}

impl Trust {
    pub(super) fn new(hosts: usize, processes: usize, until: WallTime) -> Trust {
        Trust { credentials: vec![Credentials::default(); hosts], until, refused: vec![[0, 0]; processes] }
    }

    pub(super) fn undo(&mut self, fault: FaultId) {
        self.credentials.iter_mut().for_each(|credentials| {
            credentials.undo(fault);
        });
    }
}

impl<S: System> Kernel<S> {
    /// Resets the rejection counts of a starting process and reports a count of 0, if streams are encrypted.
    pub(super) fn begin_refusing(&mut self, node: u16) {
        if let Some(trust) = &mut self.trust {
            trust.refused[usize::from(node)] = [0, 0];
            self.observe(node, Shard(0), Observation::Gauge { name: "tls_refused", value: 0 });
        }
    }

    pub(super) fn change_certificates(&mut self, fault: FaultId, host: HostIndex, change: CertificateChange) {
        if let Some(trust) = &mut self.trust {
            trust.credentials[usize::from(host.0)].change(fault, change);
        }
    }

    /// Sends the client's hello once the TCP connection is established. If the hello is lost, the next retry
    /// of the dial sends it again.
    pub(super) fn greet(&mut self, id: ConnId) {
        let Some((pair, node)) = self.dialled(id) else { return };
        let Some(span) = self.travel(pair, HELLO_BYTES) else { return };
        let incarnation = self.processes[usize::from(node)].incarnation;
        self.queue.push(self.now + span, Event::Input { node, incarnation, input: Input::Greeting(id) });
    }

    /// Handles a hello at the listening process. Each side checks the other's certificate.
    pub(super) fn greeted(&mut self, id: ConnId) {
        let Some((pair, node)) = self.dialled(id) else { return };
        let dialler = self.dialler(id);
        let trusted = match self.mistrust(pair) {
            None => true,
            Some((by_dialler, why)) => {
                let (by, of) = if by_dialler { (dialler, node) } else { (node, dialler) };
                self.report_refusal(by, of, &why);
                false
            }
        };
        if trusted {
            self.accept(id, node);
        }
        if let Some(span) = self.travel((pair.1, pair.0), ANSWER_BYTES) {
            let step = DialStep::Secured { trusted };
            self.queue.push(self.now + WORK_MICROS + span, Event::Dial { conn: id, attempt: 0, step });
        }
    }

    /// Returns why one side rejects the other, if it does. The flag is true if the dialler is the side that
    /// rejects. Also counts the effects of certificate faults.
    fn mistrust(&mut self, pair: Pair) -> Option<(bool, Refusal)> {
        let trust = self.trust.as_ref()?;
        let [dialler, listener] = [pair.0, pair.1].map(|host| &trust.credentials[usize::from(host.0)]);
        for fault in dialler.changed_by().chain(listener.changed_by()) {
            self.effects[fault.0 as usize] += 1;
        }
        let wall = |host: HostIndex| self.hosts[usize::from(host.0)].clock.wall(self.now);
        let by_dialler = dialler.refuses(listener, wall(pair.0), trust.until).map(|why| (true, why));
        by_dialler.or_else(|| listener.refuses(dialler, wall(pair.1), trust.until).map(|why| (false, why)))
    }

    fn report_refusal(&mut self, by: u16, of: u16, why: &Refusal) {
        let ip = self.hosts[usize::from(self.processes[usize::from(of)].host.0)].ip;
        for (node, name, at) in [(by, "tls_refused", 0), (of, "tls_refused_by_peers", 1)] {
            let trust = self.trust.as_mut().expect("only with certificates is anybody refused");
            let count = &mut trust.refused[usize::from(node)][at];
            *count += 1;
            let value = *count;
            let first = *count == 1;
            // Measurements use this note too, if it comes from a client.
            if at == 0 && first {
                self.observe(node, Shard(0), Observation::Note(format!("TLS with {ip}: {why}")));
            }
            self.observe(node, Shard(0), Observation::Gauge { name, value });
        }
    }
}
