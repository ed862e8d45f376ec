//! Models the latency, loss and cuts of the links between hosts. It handles only delivery and knows no
//! protocol.

use crate::world::{Degradation, FaultId, HostIndex, Pair};
use firedrill_contract::{Random, stream};
use firedrill_driver::driver::RETRANSMIT_MICROS;
use rand_chacha::ChaCha8Rng;
use std::time::Duration;

/// The purpose number that identifies the network's random streams.
const PURPOSE_LATENCY: u16 = 2;

/// A one-way latency with a log-normal distribution, given by its median and 99th percentile. It is stored as
/// a table of quantiles, so that every platform draws the same values.
#[derive(Clone, Debug)]
pub struct Latency {
    /// If this is `None`, the latency is always `constant`.
    quantiles: Option<Box<[u32; QUANTILES]>>,
    constant: u32,
    /// The bytes per second that all links with this latency can carry together.
    bandwidth: Option<u64>,
}

const QUANTILES: usize = 1_024;
/// 99th percentile of the standard normal distribution.
const Z99: f64 = 2.326_347_874;

impl Latency {
    /// The distribution with this median and 99th percentile.
    pub fn new(p50: Duration, p99: Duration) -> Self {
        let median = p50.as_micros().max(1) as f64;
        let ratio = (p99.as_micros() as f64 / median).max(1.0);
        let sigma = libm::log(ratio) / Z99;
        let quantile = |i: usize| {
            let p = (i as f64 + 0.5) / QUANTILES as f64;
            (median * libm::exp(sigma * inverse_normal(p))).min(f64::from(u32::MAX)) as u32
        };
        Latency { quantiles: Some(Box::new(std::array::from_fn(quantile))), constant: 0, bandwidth: None }
    }

    pub fn constant(span: Duration) -> Self {
        Latency { quantiles: None, constant: span.as_micros() as u32, bandwidth: None }
    }

    /// Makes all links that use this latency share one line, which carries so many bytes per second.
    #[must_use]
    pub fn with_bandwidth(self, bandwidth: Option<u64>) -> Self {
        Latency { bandwidth, ..self }
    }

    #[inline(always)]
    pub fn draw(&self, random: &mut ChaCha8Rng) -> u64 {
        use rand_core::Rng;
        u64::from(match &self.quantiles {
            Some(quantiles) => quantiles[random.next_u32() as usize % QUANTILES],
            None => self.constant,
        })
    }
}

/// Inverse of the standard normal distribution function (Acklam's rational approximation, relative error 1.2e-9).
pub(crate) fn inverse_normal(p: f64) -> f64 {
    const A: [f64; 6] = [
        -3.969_683_028_665_376e1,
        2.209_460_984_245_205e2,
        -2.759_285_104_469_687e2,
        1.383_577_518_672_69e2,
        -3.066_479_806_614_716e1,
        2.506_628_277_459_239,
    ];
    const B: [f64; 5] = [
        -5.447_609_879_822_406e1,
        1.615_858_368_580_409e2,
        -1.556_989_798_598_866e2,
        6.680_131_188_771_972e1,
        -1.328_068_155_288_572e1,
    ];
    const C: [f64; 6] = [
        -7.784_894_002_430_293e-3,
        -3.223_964_580_411_365e-1,
        -2.400_758_277_161_838,
        -2.549_732_539_343_734,
        4.374_664_141_464_968,
        2.938_163_982_698_783,
    ];
    const D: [f64; 4] =
        [7.784_695_709_041_462e-3, 3.224_671_290_700_398e-1, 2.445_134_137_142_996, 3.754_408_661_907_416];
    let tail = |q: f64| {
        (((((C[0] * q + C[1]) * q + C[2]) * q + C[3]) * q + C[4]) * q + C[5])
            / ((((D[0] * q + D[1]) * q + D[2]) * q + D[3]) * q + 1.0)
    };
    if p < 0.024_25 {
        tail(libm::sqrt(-2.0 * libm::log(p)))
    } else if p > 1.0 - 0.024_25 {
        -tail(libm::sqrt(-2.0 * libm::log(1.0 - p)))
    } else {
        let q = p - 0.5;
        let r = q * q;
        (((((A[0] * r + A[1]) * r + A[2]) * r + A[3]) * r + A[4]) * r + A[5]) * q
            / (((((B[0] * r + B[1]) * r + B[2]) * r + B[3]) * r + B[4]) * r + 1.0)
    }
}

/// The current state of one directed link.
#[derive(Clone, Debug, Default)]
struct Link {
    latency: u16,
    worse: Degradation,
    blocked_by: Vec<FaultId>,
    worse_by: Vec<FaultId>,
    free_at: u64,
}

/// All links of a world.
#[derive(Clone)]
pub struct Network {
    hosts: usize,
    links: Vec<Link>,
    latencies: Vec<Latency>,
    /// For each latency with a bandwidth, the time at which its line has sent all that waits.
    lines_free_at: Vec<u64>,
    streams: Vec<ChaCha8Rng>,
    faults: Vec<(FaultId, Vec<Pair>, Harm)>,
}

#[derive(Clone, Copy, Debug)]
enum Harm {
    Cut,
    Worse(Degradation),
}

fn streams(seed: u64, hosts: usize) -> Vec<ChaCha8Rng> {
    (0..hosts as u32).map(|host| stream(seed, PURPOSE_LATENCY, host, 0)).collect()
}

impl Network {
    /// Creates the links between `hosts` machines. All use the first of `latencies`, and their random streams
    /// derive from `seed`.
    pub fn new(seed: u64, hosts: usize, latencies: Vec<Latency>) -> Self {
        Network {
            hosts,
            links: vec![Link::default(); hosts * hosts],
            lines_free_at: vec![0; latencies.len()],
            latencies,
            streams: streams(seed, hosts),
            faults: Vec::new(),
        }
    }

    /// Adds machines. Their links use the first latency, and their random streams derive from `seed`.
    pub(crate) fn grow(&mut self, seed: u64, added: usize) {
        let old = self.hosts;
        let hosts = self.hosts + added;
        let mut links = vec![Link::default(); hosts * hosts];
        for (at, link) in self.links.drain(..).enumerate() {
            links[at / old * hosts + at % old] = link;
        }
        self.streams.extend(streams(seed, hosts).drain(old..));
        self.hosts = hosts;
        self.links = links;
    }

    pub(crate) fn reseed(&mut self, seed: u64) {
        self.streams = streams(seed, self.hosts);
    }

    /// Makes a directed link use the latency with this index.
    pub fn set_latency(&mut self, pair: Pair, latency: u16) {
        let at = self.index(pair);
        self.links[at].latency = latency;
    }

    /// Gives a host the latencies of the machine on which it runs, as a pod has those of its node.
    pub(crate) fn place_on(&mut self, host: HostIndex, machine: HostIndex) {
        for other in (0..self.hosts as u16).map(HostIndex) {
            for (own, of_machine) in [((host, other), (machine, other)), ((other, host), (other, machine))] {
                self.set_latency(own, self.links[self.index(of_machine)].latency);
            }
        }
    }

    fn index(&self, (from, to): Pair) -> usize {
        usize::from(from.0) * self.hosts + usize::from(to.0)
    }

    /// Whether only its latency delays any message.
    pub(crate) fn is_unhindered(&self) -> bool {
        self.faults.is_empty() && self.latencies.iter().all(|it| it.bandwidth.is_none())
    }

    /// The faults that cut this link; empty if it is open.
    pub fn cut_by(&self, pair: Pair) -> &[FaultId] {
        &self.links[self.index(pair)].blocked_by
    }

    /// Returns the faults that degrade this link.
    pub fn worse_by(&self, pair: Pair) -> &[FaultId] {
        &self.links[self.index(pair)].worse_by
    }

    /// Draws the one-way time over a link that has no fault.
    #[inline(always)]
    pub(crate) fn pass_unharmed(&mut self, pair: Pair) -> u64 {
        let latency = self.links[self.index(pair)].latency;
        self.latencies[usize::from(latency)].draw(&mut self.streams[usize::from(pair.0.0)])
    }

    /// Draws the one-way time of a stream segment of `bytes` bytes that is sent at `now` over an open link.
    pub fn pass(&mut self, pair: Pair, now: u64, bytes: usize) -> u64 {
        let at = self.index(pair);
        let link = &mut self.links[at];
        let random = &mut self.streams[usize::from(pair.0.0)];
        let mut span = self.latencies[usize::from(link.latency)].draw(random);
        if !link.worse_by.is_empty() {
            span += link.delay(random);
            if random.chance(u64::from(link.worse.loss_ppm), 1_000_000) {
                span += RETRANSMIT_MICROS;
            }
        }
        span + self.queue(at, now, bytes)
    }

    /// Returns the queueing and transmission time of `bytes` on a link, and then on the line that it shares with others.
    fn queue(&mut self, link: usize, now: u64, bytes: usize) -> u64 {
        let link = &mut self.links[link];
        let line = usize::from(link.latency);
        let own = transmit(&mut link.free_at, link.worse.bandwidth, now, bytes);
        own + transmit(&mut self.lines_free_at[line], self.latencies[line].bandwidth, now + own, bytes)
    }

    /// Draws the one-way time of a packet over an open link, or `None` if the link loses it. Unlike with [`Network::pass`],
    /// the caller has to send a lost packet again.
    pub(crate) fn pass_packet(&mut self, pair: Pair, now: u64, bytes: usize) -> Option<u64> {
        let at = self.index(pair);
        let link = &mut self.links[at];
        let random = &mut self.streams[usize::from(pair.0.0)];
        let mut span = self.latencies[usize::from(link.latency)].draw(random);
        if !link.worse_by.is_empty() {
            if random.chance(u64::from(link.worse.loss_ppm), 1_000_000) {
                return None;
            }
            span += link.delay(random);
        }
        Some(span + self.queue(at, now, bytes))
    }

    /// Whether packets that are sent together can have different fates, because the link loses or queues them.
    pub(crate) fn treats_packets_singly(&self, pair: Pair) -> bool {
        let Link { worse, latency, .. } = &self.links[self.index(pair)];
        worse.loss_ppm > 0 || worse.bandwidth.or(self.latencies[usize::from(*latency)].bandwidth).is_some()
    }

    /// Draws the delay of each copy of a datagram. A lost datagram has no copy, and a duplicated one has two.
    pub fn pass_datagram(&mut self, pair: Pair, now: u64, bytes: usize) -> Vec<u64> {
        let at = self.index(pair);
        let link = &mut self.links[at];
        let random = &mut self.streams[usize::from(pair.0.0)];
        let latency = &self.latencies[usize::from(link.latency)];
        if link.worse_by.is_empty() {
            return vec![latency.draw(random) + self.queue(at, now, bytes)];
        }
        if random.chance(u64::from(link.worse.loss_ppm), 1_000_000) {
            return Vec::new();
        }
        let copies = 1 + usize::from(random.chance(u64::from(link.worse.duplicate_ppm), 1_000_000));
        let spans: Vec<u64> = (0..copies)
            .map(|_| {
                let mut span = latency.draw(random) + link.delay(random);
                if random.chance(u64::from(link.worse.reorder_ppm), 1_000_000) {
                    // Delay the datagram enough for the next few to overtake it.
                    span += 4 * latency.draw(random) + 1_000;
                }
                span
            })
            .collect();
        spans.into_iter().map(|span| span + self.queue(at, now, bytes)).collect()
    }

    pub fn cut(&mut self, fault: FaultId, pairs: Vec<Pair>) {
        self.faults.push((fault, pairs.clone(), Harm::Cut));
        self.recompute(&pairs);
    }

    pub fn degrade(&mut self, fault: FaultId, pairs: Vec<Pair>, worse: Degradation) {
        self.faults.push((fault, pairs.clone(), Harm::Worse(worse)));
        self.recompute(&pairs);
    }

    /// Removes a fault and returns the links that it affected.
    pub fn heal(&mut self, fault: FaultId) -> Vec<Pair> {
        let mut pairs = Vec::new();
        self.faults.retain(|(id, concerned, _)| {
            if *id == fault {
                pairs.extend_from_slice(concerned);
            }
            *id != fault
        });
        self.recompute(&pairs);
        pairs
    }

    /// Combines the active faults of these links. A cut overrides everything else. Delays and jitters add up,
    /// the smallest bandwidth applies, and probabilities combine as independent events.
    fn recompute(&mut self, pairs: &[Pair]) {
        for pair in pairs {
            let at = self.index(*pair);
            let mut worse = Degradation::default();
            let mut blocked_by = Vec::new();
            let mut worse_by = Vec::new();
            for (id, concerned, harm) in &self.faults {
                if !concerned.contains(pair) {
                    continue;
                }
                match harm {
                    Harm::Cut => blocked_by.push(*id),
                    Harm::Worse(more) => {
                        worse_by.push(*id);
                        worse = combine(worse, *more);
                    }
                }
            }
            let link = &mut self.links[at];
            link.worse = worse;
            link.blocked_by = blocked_by;
            link.worse_by = worse_by;
        }
    }

    /// Returns a host's random stream, for draws such as its loopback and disk latencies.
    pub(crate) fn random(&mut self, host: HostIndex) -> &mut ChaCha8Rng {
        &mut self.streams[usize::from(host.0)]
    }
}

impl Link {
    fn delay(&self, random: &mut ChaCha8Rng) -> u64 {
        self.worse.delay.as_micros() as u64 + random.between(0, self.worse.jitter.as_micros() as u64)
    }
}

fn transmit(free_at: &mut u64, bandwidth: Option<u64>, now: u64, bytes: usize) -> u64 {
    let Some(rate) = bandwidth else { return 0 };
    *free_at = now.max(*free_at) + bytes as u64 * 1_000_000 / rate.max(1);
    *free_at - now
}

fn combine(a: Degradation, b: Degradation) -> Degradation {
    let either = |a: u32, b: u32| {
        let a = u64::from(a);
        let b = u64::from(b);
        (a + b - a * b / 1_000_000) as u32
    };
    Degradation {
        delay: a.delay + b.delay,
        jitter: a.jitter + b.jitter,
        loss_ppm: either(a.loss_ppm, b.loss_ppm),
        duplicate_ppm: either(a.duplicate_ppm, b.duplicate_ppm),
        reorder_ppm: either(a.reorder_ppm, b.reorder_ppm),
        bandwidth: match (a.bandwidth, b.bandwidth) {
            (Some(a), Some(b)) => Some(a.min(b)),
            (a, b) => a.or(b),
        },
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    const AB: Pair = (HostIndex(0), HostIndex(1));

    fn network() -> Network {
        Network::new(1, 2, vec![Latency::new(Duration::from_millis(1), Duration::from_millis(4))])
    }

    #[test]
    fn links_of_one_line_share_its_bandwidth_and_a_pod_gets_the_line_of_its_node() {
        let instant = Latency::constant(Duration::ZERO);
        let mut network = Network::new(1, 3, vec![instant.clone(), instant.with_bandwidth(Some(1_000))]);
        let of_pod = (HostIndex(2), AB.1);
        network.set_latency(AB, 1);
        assert_eq!(network.pass(of_pod, 0, 500), 0);
        network.place_on(of_pod.0, AB.0);
        assert_eq!(
            [AB, of_pod, (AB.1, AB.0)].map(|pair| network.pass(pair, 0, 500)),
            [500_000, 1_000_000, 0]
        );
    }

    #[test]
    fn latency_has_the_median_and_the_p99_it_was_given() {
        let mut net = network();
        let mut spans: Vec<u64> = (0..20_000).map(|_| net.pass(AB, 0, 64)).collect();
        spans.sort_unstable();
        assert!((950..1_050).contains(&spans[10_000]), "{}", spans[10_000]);
        assert!((3_500..4_500).contains(&spans[19_800]), "{}", spans[19_800]);
    }

    #[test]
    fn a_cut_is_one_way_and_heals_under_its_own_name() {
        let mut net = network();
        net.cut(FaultId(1), vec![AB]);
        net.cut(FaultId(2), vec![AB]);
        assert_eq!(net.cut_by(AB), [FaultId(1), FaultId(2)]);
        assert!(net.cut_by((AB.1, AB.0)).is_empty());
        net.heal(FaultId(1));
        assert_eq!(net.cut_by(AB), [FaultId(2)]);
    }

    #[test]
    fn delays_add_bandwidth_is_the_smallest_and_chances_combine() {
        let slow = |ms, ppm, bandwidth| Degradation {
            delay: Duration::from_millis(ms),
            loss_ppm: ppm,
            bandwidth,
            ..Degradation::default()
        };
        let both = combine(slow(10, 500_000, Some(100)), slow(5, 500_000, Some(50)));
        assert_eq!(both.delay, Duration::from_millis(15));
        assert_eq!(both.loss_ppm, 750_000);
        assert_eq!(both.bandwidth, Some(50));
    }

    #[test]
    fn datagrams_are_lost_doubled_and_overtaken() {
        let mut net = network();
        let worse = Degradation { loss_ppm: 300_000, duplicate_ppm: 300_000, ..Degradation::default() };
        net.degrade(FaultId(1), vec![AB], worse);
        let copies: Vec<usize> = (0..2_000).map(|_| net.pass_datagram(AB, 0, 64).len()).collect();
        let count = |n| copies.iter().filter(|copies| **copies == n).count();
        assert!((500..700).contains(&count(0)), "{}", count(0));
        assert!((350..500).contains(&count(2)), "{}", count(2));
    }

    #[test]
    fn a_narrow_link_makes_bytes_wait_for_each_other() {
        let mut net = network();
        net.degrade(
            FaultId(1),
            vec![AB],
            Degradation { bandwidth: Some(1_000_000), ..Degradation::default() },
        );
        let first = net.pass(AB, 0, 100_000);
        let second = net.pass(AB, 0, 100_000);
        assert!(first >= 100_000 && second >= 200_000, "{first} {second}");
    }
}
