//! Tests the workloads, faults and checks that real servers need.

use crate::user::Folder;
use firedrill_checkers::measure::Linearizability;
use firedrill_checkers::record::{AddressEvent, Instant, NodeIndex, Purpose, Records, SimTime};
use firedrill_engine::backends::Backend;
use firedrill_engine::campaign::{Job, judge, line_from};
use firedrill_engine::run::{Detail, measure, run};
use firedrill_engine::scenario::load_text;
use firedrill_reports::Report;
use firedrill_reports::html::Html;
use firedrill_reports::result::Campaign;
use firedrill_reports::timeline::timeline;
use serde_json::{Value, json};

/// A queue on Sentinel's model. Its primary is cut off with one client, whose messages are lost.
fn queue_on_a_model() -> Value {
    json!({
        "name": "queue", "system": {"sentinel": {"down-after-milliseconds": 1000}},
        "workload": {"queue": {"clients": 2, "rate": "20/s"}}, "duration": "40s",
        "faults": [{"cut": {"target": "primary", "at": "9s", "for": "8s", "with_clients": 1}}],
    })
}

#[test]
fn a_queue_gets_only_appends_to_one_key_and_one_final_read() {
    let scenario = load_text(&queue_on_a_model().to_string(), "queue.json").unwrap().scenario;
    assert_eq!(load_text(&scenario.to_json(), "again.json").unwrap().scenario, scenario);
    let records = run(&scenario, 1, &Detail::default()).records;
    let (read, writes) = records.history.operations.split_last().unwrap();
    assert_eq!(records.history.keys.len(), 1);
    assert!(matches!(read.purpose, Purpose::FinalRead { .. }) && writes.iter().all(|it| it.is_write()));
    let measured = measure(&scenario, &records);
    assert!(measured.rpo.writes > Some(0) && measured.rto.first.is_some_and(|rto| !rto.censored));
    assert_eq!(measured.truth_agrees, Some(true));
    assert_eq!((measured.linearizable, measured.converged), (Linearizability::NotChecked, None));
}

#[test]
fn what_a_queue_cannot_do_or_show_is_refused() {
    for (patch, words) in [
        (json!({"expect": ["linearizable"]}), "cannot show `linearizable`"),
        (json!({"expect": ["converged"]}), "cannot show `converged`"),
        (json!({"expect": ["stale_reads == 0"]}), "cannot show `reads.stale`"),
        (json!({"workload": {"queue": {"reads": "10%"}}}), "reads"),
        (
            json!({"workload": {"queue": null, "append": {}}, "expect": ["rpo.unexpected == 0"]}),
            "only the workload",
        ),
    ] {
        let mut scenario = queue_on_a_model();
        firedrill_engine::scenario::merge(&mut scenario, &patch);
        let error = load_text(&scenario.to_string(), "queue.json").unwrap_err().to_string();
        assert!(error.contains(words), "{error}");
    }
}

#[test]
fn two_holders_of_an_address_break_an_expectation_and_are_named_in_the_results() {
    let mut scenario = queue_on_a_model();
    firedrill_engine::scenario::merge(
        &mut scenario,
        &json!({"faults": [], "expect": ["split_brain.runs == 0"]}),
    );
    let loaded = load_text(&scenario.to_string(), "queue.json").unwrap();
    let mut outcome = run(&loaded.scenario, 1, &Detail::default());
    for (seconds, node, is_held) in [(0, 0, true), (10, 1, true), (22, 0, false)] {
        let instant = Instant { at: SimTime(seconds * 1_000_000), seq: 0 };
        let event = AddressEvent::new(instant, NodeIndex(node), [10, 1, 0, 100].into(), is_held);
        outcome.records.journal.addresses.push(event);
    }
    let records = &outcome.records;
    assert_eq!(&serde_json::from_value::<Records>(json!(records)).unwrap(), records);
    let measured = measure(&loaded.scenario, records);
    let [first, second] = [0, 1].map(|node| &records.topology.nodes[node].host);
    let told = timeline(records, Some(&measured), &[], false).to_text();
    assert!(
        told.contains(&format!("{first} and {second} both hold the address 10.1.0.100 for 12.0 s")),
        "{told}"
    );
    let job = Job { loaded, seeds: vec![1], own_seeds: false, backend: Backend::Kernel };
    let result = judge(&job, vec![line_from(&job, 1, &outcome, measured)]);
    let campaign = Campaign { scenarios: vec![result], ..Campaign::default() };
    let mut page = Vec::new();
    assert_eq!(campaign.exit(), 1);
    Html.write(&campaign, &mut page).unwrap();
    let page = String::from_utf8(page).unwrap();
    assert!(page.contains(&format!("{first} and {second} both held the address 10.1.0.100 for 12.0 s")));
    assert!(
        page.contains("Two machines held one address (split-brain)")
            && !page.contains("no client wrote to the second")
    );
}

#[test]
fn models_refuse_to_miss_their_own_names() {
    let folder = Folder::new("own-name-model");
    let names = json!({"sentinel": {"resolve-hostnames": true, "announce-hostnames": true}});
    let fault = json!({"dns": {"target": "primary", "at": "9s", "harm": "own_name_missing"}});
    folder.scenario("a", &json!({"system": names, "faults": [fault]}));
    folder.says("run a.json", 9, &["`own_name_missing` needs real programs"]);
}

#[test]
fn models_refuse_to_fill_one_mount() {
    let folder = Folder::new("full-mount-model");
    let fault = json!({"disk": {"target": "primary", "at": "9s", "harm": "full", "path": "/data"}});
    folder.scenario("a", &json!({"system": {"sentinel": {}}, "faults": [fault]}));
    folder.says("run a.json", 9, &["`path` and `free` of the fault `disk` need real programs"]);
}

#[test]
fn the_name_of_a_server_without_scenarios_leads_to_its_drills() {
    let folder = Folder::new("only-described");
    for name in ["mongodb", "mongodb/primary-killed"] {
        folder.says(&format!("run {name} --real"), 9, &["firedrill new --system mongodb --out drills"]);
    }
    folder.says("run etcd/leader-kiled --real", 9, &["did you mean"]);
}

#[cfg(all(target_os = "linux", any(target_arch = "x86_64", target_arch = "aarch64")))]
mod programs {
    use super::*;
    use firedrill_checkers::record::Fact;

    /// A folder with `a.json`, whose server and client are scripts for bash. The patch is merged into that scenario.
    fn folder(name: &str, server: &str, client: &str, patch: &Value) -> Folder {
        let script = |text: &str| json!(["bash", "-c", format!("{{% raw %}}{text}{{% endraw %}}")]);
        let process = json!({"port": 1, "command": script(server), "log": {"primary": "leads"}});
        let mut scenario = json!({
            "name": "a", "workload": {"queue": {"clients": 1, "rate": "2/s"}}, "probe": {"every": "500ms"},
            "duration": "12s", "seeds": "1", "expect": ["rpo.writes_max == 0"],
            "system": {"programs": {
                "machines": {"db": {"processes": {"db": process}}}, "client": {"command": script(client)},
            }},
        });
        firedrill_engine::scenario::merge(&mut scenario, patch);
        let folder = Folder::new(name);
        folder.write("a.json", &scenario.to_string());
        folder
    }

    #[test]
    fn a_queue_is_read_again_only_after_a_certain_failure_and_must_not_make_up_messages() {
        // No append is acknowledged for certain, except the first, which has the value 1.
        let client = |first: &str, second: &str| {
            format!(
                r#"answer='{first}'; while read -r line; do case $line in
                     *read_list*) echo "$answer"; answer='{second}';;
                     *'"1.'*) echo ok;;
                     *) echo unknown;;
                   esac; done"#
            )
        };
        let patch = json!({"duration": "3s", "expect": ["rpo.runs_with_loss == 0", "stuck <= 1"]});
        for (first, second, exit, words) in [
            ("fail down", "ok [2, 1, 1]", 0, "PASS"),
            ("unknown closed", "ok [1]", 6, "the final read of the queue failed with `closed`"),
            ("ok [2]", "", 1, "were lost"),
            ("ok [1, 777]", "", 1, "rpo.unexpected == 0"),
        ] {
            let folder = folder("queue-drained", "exec sleep 100", &client(first, second), &patch);
            folder.says("run a.json --real", exit, &[words]);
        }
    }

    #[test]
    fn a_member_of_a_queue_is_whole_only_when_it_takes_connections_again() {
        // The clients share no memory, so the final read lists more messages than they can have sent.
        let client = "while read -r line; do case $line in *read_list*) echo ok [$(seq -s, 99)];; *) echo ok;; esac; done";
        let patch = json!({
            "faults": [{"crash": {"target": "db-1", "at": "3s", "restart_after": "1s"}}],
            "expect": ["whole", "rpo.unexpected < 99"],
        });
        for (second_start, exit, words) in
            [("exec sleep 100", 4, "db-1 does not answer"), ("true", 0, "PASS")]
        {
            let server = format!(
                "echo leads; test -e started && {second_start}; touch started
                 exec perl -MIO::Socket -e '$s = IO::Socket::INET->new(LocalPort => 1, Listen => 9, ReuseAddr => 1); 1 while $s->accept'"
            );
            folder("queue-whole", &server, client, &patch).says("run a.json --real", exit, &[words]);
        }
    }

    #[test]
    fn a_machine_misses_its_own_name_during_the_fault_even_after_a_restart() {
        let server = "while :; do getent hosts db-1 > /dev/null && own=found || own=missing
            getent hosts db-2 > /dev/null && echo own name $own; sleep 2; done";
        let faults = json!([
            {"dns": {"target": "db-1", "at": "3s", "for": "6s", "harm": "own_name_missing"}},
            {"crash": {"target": "db-1", "at": "5s", "restart_after": "1s"}},
        ]);
        let two = json!({"programs": {"machines": {"db": {"count": 2}}}});
        let patch =
            json!({"system": two, "faults": faults, "duration": "20s", "expect": ["faults.effective == 2"]});
        let folder = folder(
            "own-name",
            server,
            "while read -r line; do [[ $line = *read* ]] && echo fail || echo ok; done",
            &patch,
        );
        let scenario = load_text(&folder.read("a.json"), "a.json").unwrap().scenario;
        let records = Backend::Binary.run(&scenario, 1, &Detail { notes: true, ..Detail::default() }).records;
        let seconds_without = |node: u16| -> Vec<u64> {
            let missing = Fact::Note("own name missing".to_owned());
            let seen = records.observations.iter().filter(|seen| seen.node.0 == node && seen.fact == missing);
            seen.map(|seen| (seen.instant.at.as_ms() / 1e3).round() as u64).collect()
        };
        assert_eq!((seconds_without(0), seconds_without(1)), (vec![4, 6, 8], vec![]));
        assert!(records.journal.faults.iter().all(|fault| fault.effects > 0));
    }

    #[test]
    fn results_quote_why_no_replica_was_promoted() {
        let server = "[[ $HOSTNAME = db-1 ]] && echo leads && exec sleep 100
            while sleep 2; do echo 12:00:$SECONDS INFO I am too far behind: $SECONDS bytes; done";
        let client = "while read -r line; do ((SECONDS < 3)) && echo ok || echo fail; done";
        let db = json!({"count": 3, "processes": {"db": {"log": {"blocked": "I am too far"}}}});
        let patch = json!({
            "system": {"programs": {"machines": {"db": db}}}, "expect": ["rto.max <= 5s"], "duration": "20s",
            "faults": [{"crash": {"target": "primary", "at": "2500ms", "forever": true}}],
        });
        let folder = folder("logged-reasons", server, client, &patch);
        let quote = "I am too far behind: 4 bytes";
        folder.says(
            "run a.json --real --out results",
            4,
            &["no replica was promoted in 1 of 1 run: db-", quote],
        );
        assert!(folder.read("results/report.html").contains(&format!("logged &quot;{quote}&quot;")));
    }
}
