//! Tests what depends on acknowledgements. Figures of Linux were measured between two network namespaces.

use super::*;

fn without_nagle() -> (Net, SocketId, SocketId) {
    let (mut net, client, accepted) = connected();
    [client, accepted].into_iter().for_each(|id| set(&mut net, id, |options| options.no_delay = true));
    (net, client, accepted)
}

fn lose(net: &mut Net, percent: u32) {
    net.degrade(
        CUT,
        vec![(A, B), (B, A)],
        Degradation { loss_ppm: percent * 10_000, ..Degradation::default() },
    );
}

/// Sends these parts of a request, answers when all have arrived, and returns the milliseconds until the answer is there.
fn exchange(net: &mut Net, client: SocketId, accepted: SocketId, parts: &[&[u8]]) -> u64 {
    let began = net.now() / 1_000;
    parts.iter().for_each(|part| _ = net.send(client, part).unwrap());
    let mut missing = parts.concat().len();
    while missing > 0 {
        readable_at(net, accepted);
        missing -= net.receive(accepted).map(<[u8]>::len).unwrap();
        read(net, accepted);
    }
    net.send(accepted, b"!").unwrap();
    let took = readable_at(net, client) - began;
    read(net, client);
    took
}

/// Sends bytes to a reader that takes them at once, and returns the milliseconds that it took.
fn transfer(net: &mut Net, client: SocketId, accepted: SocketId, total: usize) -> u64 {
    let began = net.now();
    let bytes = vec![0; total];
    let mut written = 0;
    let mut arrived = 0;
    while arrived < total {
        written += net.send(client, &bytes[written..]).unwrap_or(0);
        net.advance(net.next_event().expect("the transfer goes on"));
        arrived += read(net, accepted).len();
    }
    (net.now() - began) / 1_000
}

#[test]
fn a_sender_that_receives_nothing_soon_delivers_nothing_new() {
    // Linux delivered for 0.4 s at the slower rate, and filled its congestion window at the faster one.
    for (interval, expected) in [(100, 3..=4), (10, 10..=11)] {
        let (mut net, client, accepted) = without_nagle();
        net.cut(CUT, vec![(B, A)]);
        for _ in 0..50 {
            net.send(client, b"x").unwrap();
            wait(&mut net, interval);
        }
        let arrived = net.unread(accepted).len();
        assert!(expected.contains(&arrived), "{arrived} heartbeats at {interval} ms");
        net.heal(CUT);
        wait(&mut net, 10_000);
        assert_eq!(net.unread(accepted).len(), 50);
    }
}

#[test]
fn retransmissions_follow_a_probe_and_double_their_interval() {
    let (mut net, client, _) = connected();
    cut(&mut net);
    net.send(client, b"x").unwrap();
    for linux in [212, 421, 838, 1_674, 3_337] {
        let stopped = net.effects(CUT);
        net.advance(net.next_event().unwrap());
        let at = (net.now() - SECOND) / 1_000;
        assert!(at.abs_diff(linux) <= linux / 20, "{at} ms instead of {linux} ms");
        assert_eq!(net.effects(CUT), stopped + 1);
    }
}

#[test]
fn a_later_packet_reveals_a_loss_without_a_timeout() {
    let (mut net, client, accepted) = without_nagle();
    cut(&mut net);
    net.send(client, b"one ").unwrap();
    net.heal(CUT);
    net.send(client, b"two").unwrap();
    assert_eq!(readable_at(&mut net, accepted), 1_003);
    assert_eq!(net.unread(accepted), b"one two");
}

#[test]
fn a_probe_repairs_the_loss_of_the_last_packets_without_a_timeout() {
    let (mut net, client, accepted) = connected();
    cut(&mut net);
    net.send(client, &[0; 5_000]).unwrap();
    net.heal(CUT);
    wait(&mut net, 20);
    assert_eq!(net.unread(accepted).len(), 5_000);
}

#[test]
fn loss_slows_requests_about_as_much_as_on_linux() {
    // In 20 s Linux gave 407 answers at 10 %, and one at 90 %.
    for (percent, expected) in [(10, 250..550), (90, 0..4)] {
        let (mut net, client, accepted) = without_nagle();
        lose(&mut net, percent);
        let mut answers = 0;
        net.send(client, b"?").unwrap();
        while let Some(at) = net.next_event().filter(|at| *at < 21 * SECOND) {
            net.advance(at);
            for id in [client, accepted] {
                if !read(&mut net, id).is_empty() {
                    answers += usize::from(id == client);
                    net.send(id, b"x").unwrap();
                }
            }
        }
        assert!(expected.contains(&answers), "{answers} answers at {percent} %");
    }
}

#[test]
fn light_loss_hardly_needs_timeouts_in_a_large_transfer() {
    let (mut net, client, accepted) = connected();
    lose(&mut net, 1);
    // About 14 packets are lost, and a timeout for each would take 2.8 s.
    let took = transfer(&mut net, client, accepted, 2_000_000);
    assert!((50..700).contains(&took), "{took} ms");
}

#[test]
fn a_lost_connection_request_is_repeated_after_a_second() {
    let (mut net, listener) = listening(1);
    lose(&mut net, 100);
    dial(&mut net, server());
    net.heal(CUT);
    assert!((1_000..1_040).contains(&readable_at(&mut net, listener)));
}

#[test]
fn a_connection_starts_slowly_and_again_after_a_rest() {
    let (mut net, client, accepted) = connected();
    for _ in 0..2 {
        net.send(client, &[0; 40_000]).unwrap();
        wait(&mut net, 1);
        assert_eq!(read(&mut net, accepted).len(), 10 * 1_448);
        wait(&mut net, 2);
        assert_eq!(read(&mut net, accepted).len(), 40_000 - 10 * 1_448);
        wait(&mut net, 5_000);
    }
}

#[test]
fn a_quiet_connection_has_a_small_buffer_behind_a_cut() {
    let (mut net, client, _) = connected();
    cut(&mut net);
    assert_eq!(fill(&mut net, client), 46_080);
}

#[test]
fn buffers_grow_with_a_transfer_over_a_long_link_unless_the_program_has_set_them() {
    let run = |change: fn(&mut Options)| {
        let (mut net, client, accepted) = connected();
        [client, accepted].into_iter().for_each(|id| set(&mut net, id, change));
        // The sudden delay causes a timeout, which must not leave the congestion window small.
        net.degrade(
            CUT,
            vec![(A, B)],
            Degradation { delay: Duration::from_millis(300), ..Degradation::default() },
        );
        let seconds = transfer(&mut net, client, accepted, 30 << 20) / 1_000;
        (seconds, net.options(client).send_buffer, net.options(accepted).receive_buffer)
    };
    let (seconds, send, receive) = run(|_| ());
    assert!(seconds < 8 && send == 4 << 20 && receive > 2 << 20, "{seconds} s, {send} and {receive} bytes");
    let (seconds, send, receive) = run(|it| {
        it.fixed_send_buffer = true;
        it.fixed_receive_buffer = true;
    });
    assert!(
        seconds > 200 && (send, receive) == (46_080, 128 << 10),
        "{seconds} s, {send} and {receive} bytes"
    );
}

#[test]
fn a_narrow_link_is_used_fully() {
    let (mut net, client, accepted) = connected();
    net.degrade(CUT, vec![(A, B)], Degradation { bandwidth: Some(100_000), ..Degradation::default() });
    let took = transfer(&mut net, client, accepted, 1_000_000);
    assert!((10_000..10_500).contains(&took), "{took} ms");
}

#[test]
fn a_closed_window_keeps_a_connection_unless_it_has_a_user_timeout_or_the_peer_is_gone() {
    let (mut net, client, _) = connected();
    fill(&mut net, client);
    wait(&mut net, 3_600_000);
    assert_eq!(net.receive(client), Err(ErrorKind::WouldBlock));
    net.lose_power(B);
    // Fifteen probes go unanswered, two minutes apart.
    assert!((5_400_000..5_600_000).contains(&readable_at(&mut net, client)));
    assert_eq!(net.receive(client), Err(ErrorKind::TimedOut));

    let (mut net, client, _) = connected();
    set(&mut net, client, |options| options.user_timeout = Some(Duration::from_secs(3)));
    fill(&mut net, client);
    assert!((4_200..4_400).contains(&readable_at(&mut net, client)));
    assert_eq!(net.receive(client), Err(ErrorKind::TimedOut));
}

#[test]
fn a_probe_finds_a_window_whose_opening_was_lost() {
    let (mut net, client, accepted) = connected();
    fill(&mut net, client);
    net.advance(5 * SECOND);
    cut(&mut net);
    read(&mut net, accepted);
    net.heal(CUT);
    assert!((7_000..8_500).contains(&readable_at(&mut net, accepted)));
}

#[test]
fn a_request_in_two_writes_waits_for_a_delayed_acknowledgement() {
    let times = |prepare: fn(&mut Net, SocketId, SocketId)| {
        let (mut net, client, accepted) = connected();
        [(); 3].map(|()| {
            prepare(&mut net, client, accepted);
            exchange(&mut net, client, accepted, &[b"head", b"body"]) / 10 * 10
        })
    };
    // A new connection acknowledges at once, until its program has answered.
    assert_eq!(times(|_, _, _| ()), [0, 40, 40]);
    assert_eq!(times(|net, client, _| set(net, client, |options| options.no_delay = true)), [0; 3]);
    assert_eq!(times(|net, _, accepted| net.acknowledge_quickly(accepted, true)), [0; 3]);
}

#[test]
fn a_cork_holds_a_small_write_until_it_is_removed_or_200_ms_have_passed() {
    let (mut net, client, accepted) = without_nagle();
    set(&mut net, client, |options| options.cork = true);
    assert!((200..220).contains(&exchange(&mut net, client, accepted, &[b"x"])));
    net.send(client, &[0; 1_500]).unwrap();
    wait(&mut net, 100);
    assert_eq!(read(&mut net, accepted).len(), 1_448);
    set(&mut net, client, |options| options.cork = false);
    net.send_more(client, b"more").unwrap();
    wait(&mut net, 1);
    assert_eq!(read(&mut net, accepted).len(), 52);
}

#[test]
fn a_busy_healthy_connection_needs_one_event_for_each_message() {
    let (mut net, client, accepted) = connected();
    net.send(client, b"?").unwrap();
    let mut events = 0;
    let mut messages = 0;
    while messages < 1_000 {
        net.advance(net.next_event().unwrap());
        events += 1;
        for id in [client, accepted] {
            if !read(&mut net, id).is_empty() {
                messages += 1;
                net.send(id, b"x").unwrap();
            }
        }
    }
    assert!(events < 1_010, "{events}");
}

#[test]
fn unix_sockets_hold_nothing_back() {
    let (mut net, _) = listening(1);
    let [one, other] = net.socket_pair(A, 0);
    assert_eq!([(); 3].map(|()| exchange(&mut net, one, other, &[&b"x"[..]; 30])), [0; 3]);
}
