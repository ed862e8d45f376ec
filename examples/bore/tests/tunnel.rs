//! bore 0.6: a tunnel to a server behind a firewall. Both ends are started again whenever they end.
//!
//! It serves again after a crash of its relay, a cut and a pause. After a power loss of the relay it never does, with seed 1 already:
//! the other end only waits for messages, and nothing tells it that the relay has forgotten it.

use drill_bore_cli::{client, server};
use firedrill::own::{Client, Drill, Env, Failure, Op, Outcome};
use std::{cell::RefCell, collections::BTreeMap, future::ready, io, net::SocketAddrV4, time::Duration};
use tokio::{task::spawn_local, time::sleep};

/// Where the tunnel begins, on the machine `relay`.
const PORT: u16 = 9_000;

async fn serve(env: Env) -> io::Result<()> {
    if env.name() == "relay" {
        return server::Server::new(PORT..=PORT, None).listen().await.map_err(io::Error::other);
    }
    spawn_local(async {
        loop {
            if let Ok(tunnel) = client::Client::new("localhost", 7_000, "relay", PORT, None).await {
                _ = tunnel.listen().await;
            }
            sleep(Duration::from_millis(500)).await;
        }
    });
    let lists = RefCell::<BTreeMap<_, Vec<_>>>::default();
    env.announce_leader(true);
    env.serve(move |op| {
        ready(match op {
            Op::Append { key, value, .. } => {
                lists.borrow_mut().entry(key).or_default().push(value);
                Outcome::Done
            }
            Op::Read { key } | Op::ReadAt { key, .. } => {
                Outcome::List(lists.borrow_mut().entry(key).or_default().as_slice().into())
            }
            _ => Outcome::Fail(Failure::Rejected),
        })
    })
    .await
}

fn drill(fault: &str) -> Drill {
    let text = r#"{
      "version": 1, "name": "bore", "story": "A server behind a tunnel; its relay fails.",
      "system": { "own": { "servers": ["app", "relay"] } },
      "workload": { "append": { "clients": 2, "rate": "20/s", "op_timeout": "1s" } },
      "duration": "20s",
      "faults": [FAULT],
      "expect": ["rto.max <= 8s", "rpo.writes_max == 0", "linearizable"],
      "seeds": "1..3"
    }"#;
    Drill::text(&text.replace("FAULT", fault), "bore", serve, Visitor)
}

/// Asks through the tunnel, but for the final reads.
struct Visitor(Env);

impl Client for Visitor {
    async fn call(&mut self, op: Op) -> Outcome {
        let relay = SocketAddrV4::new(*self.0.servers()[1].1.ip(), PORT);
        let to = if let Op::ReadAt { node, .. } = op { node } else { relay };
        self.0.ask_outcome(to, &op).await
    }
}

#[test]
fn crash() {
    drill(r#"{"crash": {"target": "relay", "at": "5s..6s", "restart_after": "2s"}}"#).hold("1..2");
}

/// TCP sends a lost segment again after 0.2, 0.6, 1.4, 3 and 6.2 s, so the tunnel stays silent for about 3 s after this cut.
#[test]
fn cut() {
    drill(r#"{"cut": {"target": "relay", "at": "5s..6s", "for": "4s"}}"#).hold("1..2");
}

#[test]
fn pause() {
    drill(r#"{"pause": {"target": "relay", "at": "5s..6s", "for": "4s"}}"#).hold("1..2");
}

#[test]
#[should_panic(expected = "broken: rto.max <= 8s")]
fn a_power_loss_ends_the_tunnel_for_good() {
    drill(r#"{"host_crash": {"target": "relay", "at": "5s..6s", "restart_after": "3s"}}"#).hold("1");
}
