//! chitchat 0.11 brings every key to all servers after a crash, a cut, a pause and a power loss.
//!
//! With version 0.10.0 a server can crash when a cut heals. The owner of a key answers with a state that looks older than what the
//! server has heard from a third one meanwhile, and an assertion fails:
//! <https://github.com/quickwit-oss/chitchat/pull/179>.

// The module below is compiled with it.
extern crate chitchat_0_10 as chitchat;
#[path = "../src/lib.rs"]
mod with_0_10;

use drill_chitchat::{Store, serve};
use firedrill::own::Drill;

/// The servers forget removals after 10 s. Nothing changes for as long, so that all they know is that old.
fn scenario(fault: &str) -> String {
    let text = r#"{
      "version": 1, "name": "chitchat", "story": "Three servers; each owns some of the keys.",
      "system": { "own": { "servers": ["one", "two", "three"] } },
      "workload": { "register": {
        "clients": 2, "rate": "8/s", "op_timeout": "500ms", "reads": "0%", "removes": "50%", "keys": 6,
        "phases": [{ "from": "10s", "rate": "0.001/s" }, { "from": "21s", "rate": "8/s" }]
      } },
      "probe": { "every": "1min" },
      "duration": "23s", "heal_at": "18s",
      "faults": [FAULT],
      "expect": ["converged"],
      "seeds": "1..20"
    }"#;
    text.replace("FAULT", fault)
}

fn drill(fault: &str) -> Drill {
    Drill::text(&scenario(fault), "chitchat", serve, Store)
}

#[test]
fn cut() {
    drill(r#"{"cut": {"target": "one", "at": "5s..6s"}}"#).hold("1..6");
}

/// The faults put the messages in the order that the crash needs, with a margin of a second or more:
///
/// 1. The clients stop at 6 s, so `two` has forgotten all its removals at 16 s.
/// 2. `three` learns of the last removals only at 12 s, and remembers them until 22 s.
/// 3. From 17 s, `two` hears that `one` is behind. It answers with its remaining keys, and that answer takes 3 s.
/// 4. From 18.5 s, `one` gets the removals from `three`, and with them the newest version.
/// 5. The answer of `two` arrives, and resets `one` to the lower version of the remaining keys.
///
/// The last change of `two` must be a removal, and one of its keys must remain. That is so in about two of three seeds.
///
/// The clients start after the cuts, so that no server holds an outdated key. Otherwise another bug can show, even in 0.11.2: a server
/// that was just reset takes a removed key from a server that missed the removal, and keeps it.
const LATE_ANSWER: &str = r#"{
  "version": 1, "name": "chitchat", "story": "The owner's answer arrives after that of a third server.",
  "system": { "own": { "servers": ["one", "two", "three"] } },
  "workload": { "register": {
    "clients": 2, "start": "3500ms", "rate": "100/s", "op_timeout": "500ms", "reads": "0%", "removes": "80%", "keys": 30,
    "phases": [{ "from": "6s", "rate": "0.001/s" }, { "from": "23s", "rate": "8/s" }]
  } },
  "probe": { "every": "1min" },
  "duration": "27s", "heal_at": "22s",
  "faults": [
    { "cut": { "target": "two", "from": "three", "at": "3s", "for": "9s" } },
    { "cut": { "target": "one", "from": "two", "at": "3s", "for": "14s" } },
    { "cut": { "target": "one", "from": "three", "at": "3s", "for": "15500ms" } },
    { "slow": { "target": "two", "from": "one", "direction": "outbound", "delay": "3s", "at": "16s" } }
  ],
  "expect": ["converged"]
}"#;

#[test]
fn version_0_11_survives_a_late_answer() {
    Drill::text(LATE_ANSWER, "chitchat", serve, Store).hold("1..20");
}

#[test]
fn version_0_10_can_crash_after_a_cut() {
    let drill = Drill::text(LATE_ANSWER, "chitchat", with_0_10::serve, with_0_10::Store);
    let mut crashes = 0;
    for line in &drill.run("1..20").scenarios[0].lines {
        let Some(crash) = line.measurement.programs.as_ref().and_then(|programs| programs.crashes.first())
        else {
            continue;
        };
        let message = crash.last_lines.join("\n");
        assert!(message.contains("monotonic_property_after >= monotonic_property_before"), "{message}");
        crashes += 1;
    }
    assert!(crashes >= 7, "only {crashes} of 20 seeds crash");
}

#[test]
fn crash() {
    drill(r#"{"crash": {"target": "one", "at": "5s..6s", "restart_after": "3s"}}"#).hold("1..2");
}

#[test]
fn pause() {
    drill(r#"{"pause": {"target": "one", "at": "5s..6s", "for": "4s"}}"#).hold("1..2");
}

#[test]
fn power_loss() {
    let fault = r#"{"host_crash": {"target": "TARGET", "at": "5s", "restart_after": "3s"}}"#;
    drill(&["one", "two", "three"].map(|name| fault.replace("TARGET", name)).join(",")).hold("1..2");
}
