//! A known bug of openraft 0.9: after a crash of the leader, two healthy servers of three may elect no new one.
//!
//! A server draws its election timeout once, when it starts. Two that drew similar ones campaign at the same time, each votes for
//! itself, and so in every later term, until the third server returns. openraft 0.10 draws a timeout for each campaign:
//! <https://github.com/databendlabs/openraft/pull/1838>.

use firedrill::own::{Asker, Cluster, Drill, secs};

const SCENARIO: &str = r#"{
  "version": 1, "name": "openraft/split-vote", "story": "The leader is killed; two of three servers remain.",
  "system": { "own": { "servers": ["one", "two", "three"] } },
  "workload": { "append": { "clients": 1, "rate": "5/s", "op_timeout": "1s" } },
  "duration": "7s",
  "faults": [{ "crash": { "target": "primary", "at": "2s..3s", "restart_after": "4s" } }],
  "expect": ["rto.max <= 3s", "linearizable"],
  "seeds": "1..16"
}"#;

/// Seed 6 is the first of them.
#[test]
#[should_panic(expected = "broken: rto.max <= 3s")]
fn version_0_9_finds_no_leader_in_some_runs() {
    let server = |env| drill_openraft::serve(openraft_0_9::Config::default(), env);
    Drill::text(SCENARIO, "split-vote", server, |env| Asker::new(env, |op| op)).hold("1..16");
}

#[test]
fn version_0_10_finds_a_leader_in_all_runs() {
    let server = drill_openraft_split_vote::serve;
    Drill::text(SCENARIO, "split-vote", server, |env| Asker::new(env, |op| op)).hold("1..16");
}

#[test]
#[should_panic(expected = "a healthy majority does not take over in time")]
fn the_search_finds_it_without_a_scenario() {
    let server = |env| drill_openraft::serve(openraft_0_9::Config::default(), env);
    Cluster::new(3, server).rto(secs(3)).linearizable().search().hold();
}
