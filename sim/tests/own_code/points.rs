//! Tests the faults that wait for a point, a log line or a sync of the user's code.

use super::one_run::{OneRun, lines, log_of, sleep_ms};
use firedrill::own::{Env, fs, net, point};
use firedrill_simulator::world::{Point, Syscall};
use std::cell::Cell;
use std::future::pending;
use std::io;
use tokio::io::AsyncWriteExt;

fn fault(kind: &str, trigger: &str) -> String {
    let end = if kind == "pause" { "for" } else { "restart_after" };
    format!(r#"{{"{kind}": {{"target": "cause", "at": {{{trigger}, "by": "one"}}, "{end}": "500ms"}}}}"#)
}

/// Counts twice in each step, with a point between.
async fn count(env: Env) -> io::Result<()> {
    let count = env.keep(Cell::<u32>::default);
    if env.incarnation() > 1 {
        tracing::info!("found {}", count.get());
        return pending().await;
    }
    sleep_ms(1_000).await;
    for _ in 0..3 {
        sleep_ms(100).await;
        count.update(|count| count + 1);
        point("between");
        count.update(|count| count + 1);
        tracing::trace!(target: "point", "after");
        tracing::info!("counted {}", count.get());
    }
    pending().await
}

#[test]
fn a_crash_at_a_point_ends_the_server_exactly_there() {
    let ran =
        OneRun::with(&fault("crash", r#""on": "log", "matches": "^point: between$", "nth": 2"#)).of(count);
    assert_eq!(lines(&ran), ["counted 2", "found 3"]);
}

#[test]
fn a_pause_at_a_point_delays_only_that_server() {
    let ran =
        OneRun::with(&fault("pause", r#""on": "log", "matches": "^point: after$", "nth": 2"#)).of(count);
    let times = |name| log_of(&ran.outcome.records, name).into_iter().map(|(at, _)| at).collect::<Vec<_>>();
    assert_eq!(times("one"), [1_100, 1_700, 1_800]);
    assert_eq!(times("two"), [1_100, 1_200, 1_300]);
    assert!(ran.outcome.records.journal.faults[0].effects > 0);
}

#[test]
fn a_run_lists_the_points_that_it_has_reached() {
    let points = OneRun::default().of(count).points;
    let of_one = points.iter().filter(|reached| reached.node.0 == 0);
    let found: Vec<_> =
        of_one.map(|reached| (&*reached.subject, reached.times, reached.first.0, reached.last.0)).collect();
    assert_eq!(
        found,
        [("point: between", 3, 1_100_000, 1_300_000), ("point: after", 3, 1_100_000, 1_300_000)]
    );
}

#[test]
fn a_server_that_is_killed_at_a_log_line_sends_nothing_after_it() {
    let server = async |env: Env| {
        let socket = net::UdpSocket::bind(env.address()).await?;
        if env.name() == "two" {
            let mut word = [0];
            while socket.recv_from(&mut word).await.is_ok() {
                tracing::info!("heard {}", word[0]);
            }
        } else if env.incarnation() == 1 {
            sleep_ms(1_500).await;
            socket.send_to(&[1], "two:7000").await?;
            tracing::info!("elected");
            socket.send_to(&[2], "two:7000").await?;
        }
        pending().await
    };
    let heard = |faults: &str| log_of(&OneRun::with(faults).of(server).outcome.records, "two").len();
    assert_eq!(heard(""), 2);
    assert_eq!(heard(&fault("crash", r#""on": "log", "matches": "elected""#)), 1);
}

#[test]
fn a_power_loss_can_take_a_write_before_its_sync_but_not_after_it() {
    let server = async |env: Env| {
        if env.incarnation() == 1 {
            sleep_ms(1_500).await;
            let mut log = fs::File::create("/wal").await?;
            log.write_all(b"entry").await?;
            log.sync_all().await?;
            tracing::info!("acknowledged");
        } else {
            tracing::info!("found {}", fs::read_to_string("/wal").await.unwrap_or_default());
        }
        pending().await
    };
    let survivals = |on: &str| {
        let faults = fault("host_crash", &format!(r#""on": "{on}", "matches": "wal""#));
        let logs = (1..=6).map(|seed| lines(&OneRun { seed, ..OneRun::with(&faults) }.of(server)));
        logs.inspect(|log| assert_eq!(log.len(), 1, "{log:?}")).filter(|log| log[0] == "found entry").count()
    };
    assert!(survivals("before_sync") < 6);
    assert_eq!(survivals("after_sync"), 6);
    let points = OneRun::default().of(server).points;
    assert!(
        points
            .iter()
            .any(|reached| reached.point == Point::Before(Syscall::Sync) && reached.subject == "/wal")
    );
}
