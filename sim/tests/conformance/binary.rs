//! Runs the conformance table on the backend `binary`. Each puppet is this test program, unmodified, with the
//! production driver on Linux sockets.

use super::*;
use firedrill_binary::Program;
use firedrill_binary::{Command, Deployment, Launch, Monitor, Query, Start};
use firedrill_contract::Shard;
use firedrill_driver::driver::Resolved;
use firedrill_node::process::{Post, serve};
use std::net::UdpSocket;

/// Programs start at moments that the seed chooses, so the second puppet tells the first at this port when the play begins.
const CUE_PORT: u16 = 99;

fn program(row: usize, puppet: u8) -> Program {
    let mut program = Program::new(Command::default());
    program.mounts.push((std::env::current_exe().unwrap(), "/opt/puppet".into()));
    program.launch = Box::new(move |start: &Start| {
        let words = ["/opt/puppet", "--ignored", "--exact", "conformance::binary::puppet", "--nocapture"];
        let part = format!("{row} {puppet} {}", u8::from(start.is_first));
        Launch {
            command: Command { environment: [("PUPPET".into(), part)].into(), ..Command::new(words) },
            files: Vec::new(),
        }
    });
    program.start_delay = Duration::from_millis(100) * puppet.into();
    program.ready = Some(Monitor {
        query: Query::Log,
        every: Duration::ZERO,
        read: Box::new(|_, line| line.ends_with("begins")),
    });
    program.log = Box::new(|| {
        Box::new(|line| {
            let cue = line.split_once("Z ").map(|(_, cue)| cue);
            let cue =
                cue.filter(|cue| !cue.starts_with("listens") && !cue.contains("signal again to exit now"));
            cue.map(|cue| (Shard(0), Observation::Note(cue.to_owned()))).into_iter().collect()
        })
    });
    program
}

/// The row as it applies to a real program, if it does.
fn for_programs(row: &Row) -> Option<Row> {
    match row.promise {
        // The driver sets no `TCP_USER_TIMEOUT` on its sockets. The tests of the network cover that option.
        promise if promise.starts_with("a user timeout ends") => None,
        // A program is stopped at the system call that sends, so it has done the rest of that step already.
        promise if promise.starts_with("a process that is to stop before its sends") => Some(Row {
            a_says: "start []; dialled 0; timer 1..3; <Paused>; <Resumed>; timer 4",
            b_says: "start []; accepted 0; 1..4 on 0",
            ..*row
        }),
        // Linux probes for a loss before its first timeout, and its timeouts are a little longer than the models'.
        promise if promise.starts_with("behind a cut messages wait") => Some(Row {
            play: |stage| {
                stage.until(450);
                stage.act(1, both_ways());
                stage.until(2000);
                stage.undo(1);
                stage.until(10_000);
                // The probe follows the message of 0.6 s, and the timeouts end at about 0.7, 1.1, 2.0 and 3.6 s.
                stage.said_at(B, "5 on 0", 3600..3700);
            },
            ..*row
        }),
        _ => Some(Row { ..*row }),
    }
}

#[test]
#[cfg_attr(not(debug_assertions), ignore = "long")]
fn real_programs_in_virtual_time_keep_every_promise() {
    let played = |(at, row): (usize, &Row)| {
        let row = &for_programs(row)?;
        let deployment = Deployment {
            programs: [(0, program(at, 0)), (1, program(at, 1))].into(),
            ..Deployment::default()
        };
        play(
            row,
            firedrill_binary::start(layout([row.a, row.b]), &settings(), None, deployment).unwrap(),
            false,
        )
    };
    let broken: Vec<String> = ROWS.iter().enumerate().filter_map(played).collect();
    assert!(broken.is_empty(), "{}", broken.join("\n"));
}

#[test]
#[ignore = "started by real_programs_in_virtual_time_keep_every_promise"]
fn puppet() {
    let Ok(part) = std::env::var("PUPPET") else { return };
    let numbers: Vec<u8> = part.split(' ').map(|number| number.parse().unwrap()).collect();
    let row = &ROWS[usize::from(numbers[0])];
    let me = numbers[1];
    let is_first = numbers[2] == 1;
    if is_first {
        let socket = UdpSocket::bind((ip(me), CUE_PORT)).unwrap();
        if me == 0 { socket.recv(&mut [0]) } else { socket.send_to(&[0], (ip(0), CUE_PORT)) }.unwrap();
        println!("begins");
    }
    let post = Post {
        node: Box::new(Puppet([row.a, row.b][usize::from(me)])),
        wire: Rc::new(FRAMES),
        ports: vec![(SocketAddrV4::new(ip(me), 7), 0), (SocketAddrV4::new(ip(me), 8), DATAGRAMS)],
        source: Some(ip(me)),
        data: "/data".into(),
        tls: None,
        resolver: Box::new(|_, _| Resolved::AskNetwork),
    };
    serve(post).unwrap();
}
