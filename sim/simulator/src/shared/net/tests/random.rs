//! Sends random bytes both ways through random faults. Each seed is one case.

use super::*;
use firedrill_contract::{Random, stream};
use rand_chacha::ChaCha8Rng;

struct End {
    id: SocketId,
    bytes: Vec<u8>,
    written: usize,
    read: Vec<u8>,
    has_ended: bool,
}

impl End {
    fn new(net: &mut Net, id: SocketId, random: &mut ChaCha8Rng) -> End {
        let mut options =
            Options { no_delay: random.chance(1, 2), cork: random.chance(1, 8), ..net.options(id) };
        if random.chance(1, 3) {
            options.send_buffer = size(random, 16).max(500);
            options.fixed_send_buffer = true;
        }
        if random.chance(1, 3) {
            options.receive_buffer = size(random, 16).max(500);
            options.fixed_receive_buffer = true;
        }
        net.set_options(id, options);
        let bytes = (0..size(random, 19)).map(|_| random.between(0, 255) as u8).collect();
        End { id, bytes, written: 0, read: Vec::new(), has_ended: false }
    }

    fn write(&mut self, net: &mut Net, limit: usize) {
        let rest = &self.bytes[self.written..];
        let room = net.room(self.id);
        let length = rest.len().min(limit).min(room);
        if length > 0 {
            assert_eq!(net.send(self.id, &rest[..length]), Ok(length));
            // The fast path of real programs relies on this.
            assert_eq!(net.room(self.id), room - length);
            self.written += length;
        }
        if self.written == self.bytes.len() {
            net.shutdown(self.id, false, true).unwrap();
        }
    }

    fn read(&mut self, net: &mut Net, limit: usize) {
        match net.receive(self.id) {
            Ok([]) => self.has_ended = true,
            Ok(bytes) => {
                self.read.extend_from_slice(&bytes[..bytes.len().min(limit)]);
                net.consume(self.id, limit);
            }
            Err(error) => assert_eq!(error, ErrorKind::WouldBlock),
        }
    }
}

/// Small and large sizes are equally likely.
fn size(random: &mut ChaCha8Rng, most_bits: u64) -> usize {
    let bits = random.between(0, most_bits);
    random.between(1, 1 << bits) as usize
}

fn heal(net: &mut Net) {
    net.heal(CUT);
    [A, B].into_iter().for_each(|host| net.resume(host));
}

fn change_fault(net: &mut Net, random: &mut ChaCha8Rng) {
    heal(net);
    let pairs = [vec![(A, B)], vec![(B, A)], vec![(A, B), (B, A)]][random.between(0, 2) as usize].clone();
    let worse = Degradation {
        loss_ppm: [0, 10_000, 200_000, 900_000][random.between(0, 3) as usize],
        delay: Duration::from_micros(size(random, 19) as u64),
        jitter: Duration::from_micros(size(random, 17) as u64),
        bandwidth: random.chance(1, 4).then_some(200_000),
        ..Degradation::default()
    };
    match random.between(0, 7) {
        0 | 1 => net.cut(CUT, pairs),
        2 => net.suspend(pairs[0].0),
        3 => {}
        _ => net.degrade(CUT, pairs, worse),
    }
}

fn run(seed: u64) {
    let random = &mut stream(seed, 0, 0, 0);
    let (mut net, client, accepted) = connected();
    net.reseed(seed);
    net.split_segments(if random.chance(1, 2) { 300_000 } else { 0 });
    let mut ends = [client, accepted].map(|id| End::new(&mut net, id, random));
    for _ in 0..400 {
        let end = &mut ends[random.between(0, 1) as usize];
        match random.between(0, 19) {
            0 => change_fault(&mut net, random),
            1..8 => end.write(&mut net, size(random, 16)),
            8..13 => end.read(&mut net, size(random, 18)),
            _ => net.advance(net.now() + size(random, 20) as u64),
        }
    }
    heal(&mut net);
    loop {
        for end in &mut ends {
            end.write(&mut net, usize::MAX);
            (0..2).for_each(|_| end.read(&mut net, usize::MAX));
        }
        if ends.iter().all(|end| end.has_ended) {
            break;
        }
        net.advance(net.next_event().unwrap_or_else(|| panic!("seed {seed}: the connection is stuck")));
        assert!(net.now() < 1_000 * SECOND, "seed {seed}: the connection does not recover");
    }
    assert!(ends[0].read == ends[1].bytes && ends[1].read == ends[0].bytes, "seed {seed}");
    ends.iter().for_each(|end| net.close(end.id));
    wait(&mut net, 1_000_000);
    assert_eq!((net.sockets.len(), net.next_event()), (1, None), "seed {seed}: only the listener remains");
}

#[test]
#[cfg_attr(not(debug_assertions), ignore = "long")]
fn streams_deliver_exactly_the_bytes_that_were_sent_under_any_cuts_and_loss() {
    (0..300).for_each(run);
}

#[test]
fn any_calls_and_faults_leave_no_socket_and_no_timer_behind() {
    for seed in 0..300 {
        let random = &mut stream(seed, 0, 0, 0);
        let (mut net, listener) = listening(2);
        let mut ids = vec![listener];
        for _ in 0..300 {
            let id = ids[random.between(0, ids.len() as u64 - 1) as usize];
            let host = [A, B][size(random, 1) - 1];
            let time = random.chance(1, 2).then(|| Duration::from_micros(size(random, 23) as u64));
            match random.between(0, 24) {
                0 | 1 => {
                    ids.push(net.tcp_socket(host, 0));
                    _ = net.connect(ids[ids.len() - 1], server());
                }
                2 => _ = net.connected(id).or_else(|_| net.connect(id, server())),
                3 | 4 => ids.extend(net.accept(listener)),
                5..9 => _ = net.send(id, &vec![0; size(random, 19)]),
                9 => _ = net.send_more(id, b"x"),
                10..13 => net.consume(id, size(random, 19)),
                13 => change_fault(&mut net, random),
                14 => {
                    let mut options = net.options(id);
                    options.no_delay = random.chance(1, 2);
                    options.cork = random.chance(1, 4);
                    options.user_timeout = time;
                    options.linger = time;
                    options.fin_timeout = time;
                    options.defer_accept = time;
                    options.abort_on_close = random.chance(1, 4);
                    options.keepalive.enabled = time.is_some();
                    options.keepalive.idle = Duration::from_secs(1);
                    net.set_options(id, options);
                }
                15 if id != listener => match random.between(0, 3) {
                    0 => _ = net.shutdown(id, random.chance(1, 2), random.chance(1, 2)),
                    1 => net.disconnect(id),
                    2 => _ = net.linger(id),
                    _ => {
                        net.close(id);
                        ids.retain(|other| *other != id);
                    }
                },
                16 if random.chance(1, 8) => {
                    net.lose_power(A);
                    net.power_on(A);
                }
                17 if random.chance(1, 8) => net.readdress(A, [10, 1, 1, size(random, 7) as u8].into()),
                _ => net.advance(net.now() + size(random, 22) as u64),
            }
        }
        heal(&mut net);
        ids.into_iter().for_each(|id| net.close(id));
        wait(&mut net, 3_600_000);
        assert_eq!((net.sockets.len(), net.next_event()), (0, None), "seed {seed}");
        assert!(!net.is_in_time_wait(B, 7), "seed {seed}");
    }
}
