//! foca 0.12: a server returns to the others after a crash, a cut, a pause and a power loss, and they agree again.
//!
//! With 0.11 a server that was cut off for longer than it takes to declare it dead never returns, with seed 1 already. Both sides have
//! declared each other dead. Each answers every message of the other with "you are dead", and neither believes a dead member, so they
//! go on until they forget who is dead, after a day. In 0.12 a server that hears it takes a new identity:
//! <https://github.com/caio/foca/issues/25>.

// The module below is compiled with it.
extern crate foca_0_11 as foca;
#[path = "../src/lib.rs"]
mod with_0_11;

use drill_foca::{Ask, serve};
use firedrill::own::{Asker, Cluster, Drill, Search, secs};

fn scenario(fault: &str) -> String {
    let text = r#"{
      "version": 1, "name": "foca", "story": "One of three servers is lost for some time.",
      "system": { "own": { "servers": ["one", "two", "three"] } },
      "workload": { "append": { "clients": 2, "rate": "10/s", "op_timeout": "500ms" } },
      "duration": "27s", "heal_at": "20s",
      "faults": [FAULT],
      "expect": ["converged"],
      "seeds": "1..3"
    }"#;
    text.replace("FAULT", fault)
}

fn drill(fault: &str) -> Drill {
    Drill::text(&scenario(fault), "foca", serve, |env| Asker::new(env, Ask::Client))
}

const CUT: &str = r#"{"cut": {"target": "one", "at": "5s..7s", "for": "12s"}}"#;

#[test]
fn cut() {
    drill(CUT).hold("1..2");
}

/// `run` instead of `hold`, which repeats the run twice: the servers never stop sending each other messages.
#[test]
fn with_0_11_the_server_stays_alone_after_a_cut() {
    use with_0_11::{Ask, serve};
    let drill = Drill::text(&scenario(CUT), "foca", serve, |env| Asker::new(env, Ask::Client));
    assert_eq!(drill.run("1").scenarios[0].lines[0].measurement.converged, Some(false));
}

#[test]
fn crash() {
    drill(r#"{"crash": {"target": "one", "at": "5s..7s", "restart_after": "3s"}}"#).hold("1..2");
}

#[test]
fn pause() {
    drill(r#"{"pause": {"target": "one", "at": "5s..7s", "for": "12s"}}"#).hold("1..2");
}

#[test]
fn power_loss() {
    let fault = r#"{"host_crash": {"target": "TARGET", "at": "5s", "restart_after": "3s"}}"#;
    drill(&["one", "two", "three"].map(|name| fault.replace("TARGET", name)).join(",")).hold("1..2");
}

/// A round of gossip takes up to 5 s.
fn search(cluster: Cluster) -> Search {
    cluster.rto(secs(4)).lag(secs(6)).search().runs(20)
}

/// The others never get the writes of the server that stays alone.
#[test]
#[should_panic(expected = "acknowledged writes are lost")]
fn with_0_11_the_search_finds_it_without_a_scenario() {
    search(Cluster::new(3, with_0_11::serve).client(|env| Asker::new(env, with_0_11::Ask::Client))).hold();
}

#[test]
fn with_0_12_the_search_finds_nothing() {
    search(Cluster::new(3, serve).client(|env| Asker::new(env, Ask::Client))).hold();
}
