//! Tests the system `programs`. The server is this project's own `firedrill node` and the client is a shell script, so
//! nothing needs to be installed.

use crate::user::Folder;
use serde_json::{Value, json};

const CLIENT: &str = r#"{% raw %}
field() { [[ $line =~ \"$1\":\"([^\"]*)\" ]] && REPLY=${BASH_REMATCH[1]}; }
while read -r line; do
  field key; key=$REPLY
  if ! exec 3<> /dev/tcp/db-1/6379; then echo fail refused; continue; fi
  if field value; then
    printf 'RPUSH %s %s\r\n' "$key" "$REPLY" >&3
    read -r -u 3 && echo ok || echo unknown closed
  else
    printf 'LRANGE %s 0 -1\r\n' "$key" >&3
    read -r -u 3 count; list=
    for ((left = ${count//[!0-9]/}; left > 0; left--)); do read -r -u 3; read -r -u 3; list+=",\"${REPLY%$'\r'}\""; done
    echo "ok [${list#,}]"
  fi
done{% endraw %}"#;

/// A folder with `a.json`, whose one server is killed and restarted. The patch is merged into the description of its programs.
pub(super) fn folder(name: &str, patch: &Value) -> Folder {
    let folder = Folder::new(name);
    let server = env!("CARGO_BIN_EXE_firedrill");
    let process = json!({
        "port": 6379, "command": "exec firedrill node --role data --listen {{ ip }}:{{ port }} --data /data --keep {{ keep }}",
        "ready": {"send": ""}, "log": {"primary": "is primary now"},
    });
    let mut programs = json!({
        "needs": {server: "firedrill"}, "settings": {"keep": "log-always"}, "machines": {"db": {"processes": {"db": process}}},
        "client": {"command": ["bash", "client.sh"], "files": {"client.sh": {"from": "client.sh"}}},
    });
    firedrill_engine::scenario::merge(&mut programs, patch);
    folder.write("client.sh", CLIENT);
    folder.write("system.json", &json!({"programs": programs}).to_string());
    let scenario = json!({
        "name": "a", "system": "system.json", "workload": {"append": {"clients": 1, "rate": "5/s"}},
        "probe": {"every": "500ms", "deadline": "1s"}, "duration": "25s", "seeds": "1",
        "faults": [{"crash": {"target": "primary", "at": "3s", "restart_after": "2s"}}],
        "expect": ["rto.max <= 4s", "rpo.writes_max == 0", "linearizable"],
    });
    folder.write("a.json", &scenario.to_string());
    folder
}

pub(super) fn process(fields: &Value) -> Value {
    json!({"machines": {"db": {"processes": {"db": fields}}}})
}

#[test]
#[cfg_attr(not(debug_assertions), ignore = "long")]
fn a_server_with_a_log_passes_and_one_without_loses_writes() {
    folder("programs-log", &json!({})).says("run a.json --backend binary", 0, &["PASS"]);
    let forgetful = folder("programs-no-log", &json!({"settings": {"keep": "nothing"}}));
    forgetful.says("run a.json --backend binary --out results", 1, &["rpo.writes_max", "--real"]);
    let capsule =
        std::fs::read_dir(forgetful.0.join("results/capsules")).unwrap().next().unwrap().unwrap().path();
    let capsule = capsule.to_str().unwrap();
    forgetful.says(&format!("replay {capsule}"), 2, &["only if the command line asks"]);
    forgetful.says(&format!("replay {capsule} --backend binary"), 1, &["db-1"]);
}

#[test]
fn no_program_starts_unless_the_command_line_asks_for_it() {
    folder("programs-unasked", &json!({})).says("run a.json", 9, &["--real"]);
}

#[test]
#[cfg_attr(not(debug_assertions), ignore = "long")]
fn a_seed_gives_the_same_run_with_any_number_of_jobs() {
    let folder = folder("programs-jobs", &json!({}));
    let hashes = |jobs: u8| {
        let printed =
            folder.run(&format!("run a.json --backend binary --seeds 1..2 --format jsonl --jobs {jobs}"), 0);
        let runs = printed.lines().filter_map(|line| serde_json::from_str::<Value>(line).ok());
        runs.map(|run| run["trace_hash"].to_string()).collect::<std::collections::BTreeSet<_>>()
    };
    assert_eq!(hashes(1).len(), 2);
    assert_eq!(hashes(1), hashes(2));
}

#[test]
#[cfg_attr(not(debug_assertions), ignore = "long")]
fn a_command_runs_inside_the_world_at_its_moment() {
    let folder = folder("programs-exec", &process(&json!({"environment": {"OWN": "of {{ name }}"}})));
    folder.says(
        "replay a.json --backend binary --seed 1 --at 2s --on db-1 --exec printenv__OWN",
        0,
        &["of db-1"],
    );
    let connects = "--exec bash__-c__'</dev/tcp/db-1/6379'__&&__echo__connected";
    folder.says(&format!("replay a.json --backend binary --seed 1 --at 2s {connects}"), 0, &["connected"]);
    folder.says(&format!("replay a.json --backend binary --seed 1 --at 4s {connects}"), 6, &["refused"]);
}

#[test]
#[cfg_attr(not(debug_assertions), ignore = "long")]
fn a_client_that_dies_hangs_or_prints_something_else_never_passes() {
    for (name, ending, exit, words) in [
        ("dies", "exit 3", 6, "exited with code 3"),
        ("hangs", "sleep 1000", 4, "a client hung"),
        ("chats", "echo hello", 6, "hello"),
    ] {
        let folder = folder(&format!("programs-client-{name}"), &json!({}));
        folder.write(
            "client.sh",
            &CLIENT.replace("  field key;", &format!("  ((SECONDS == 8)) && {ending}\n  field key;")),
        );
        folder.says("run a.json --backend binary", exit, &[words]);
    }
}

#[test]
fn a_server_that_refuses_to_start_shows_its_last_lines() {
    let refusing = process(&json!({"command": "echo unknown option in line 3; exit 1"}));
    folder("programs-refuses", &refusing).says(
        "run a.json --backend binary",
        6,
        &["unknown option in line 3"],
    );
}

#[test]
fn mistakes_in_a_description_are_explained() {
    for (patch, words) in [
        (process(&json!({"command": "db --name {{ nmae }}"})), "`nmae`"),
        (process(&json!({"log": {"primary": "("}})), "processes.db.log"),
        (process(&json!({"port": null})), "needs the `port`"),
        (process(&json!({"comand": "db"})), "command"),
        (json!({"client": null}), "needs a `client`"),
    ] {
        folder("programs-mistakes", &patch).says("validate a.json", 65, &[words]);
    }
    let missing = folder("programs-missing", &json!({"needs": {"no-such-server": "its-package"}}));
    missing.says("run a.json --backend binary", 2, &["no-such-server", "its-package"]);
    missing.says("validate a.json", 0, &["no-such-server", "its-package"]);
}

#[test]
#[cfg_attr(not(debug_assertions), ignore = "long")]
fn a_crash_of_a_child_process_is_shown_and_is_no_pass() {
    let service = json!({"role": "service", "command": "sleep 9; sh -c 'kill -SEGV $$'; sleep 99"});
    let folder = folder("programs-crash", &json!({"machines": {"side": {"processes": {"side": service}}}}));
    folder.says("run a.json --backend binary", 6, &["sh on side-1", "signal 11"]);
}

#[test]
#[cfg_attr(not(debug_assertions), ignore = "long")]
fn merging_starts_no_program_unless_the_command_line_asks_for_it() {
    let folder = folder("programs-merge", &json!({}));
    folder.run("run a.json --backend binary --partition slice:1/1 --out part", 0);
    folder.says("merge part --out whole --backend kernel", 2, &["only if the command line asks"]);
}

#[test]
#[cfg_attr(not(debug_assertions), ignore = "long")]
fn a_disk_fault_excuses_the_exit_of_its_node_and_no_other_crash() {
    for (name, ending, target, exit, words) in [
        ("exits", "exit 1", "side-1", 0, "a fault made a process exit"),
        ("elsewhere", "exit 1", "db-1", 6, "a program crashed"),
        ("segfault", "kill -SEGV $$", "side-1", 6, "a program crashed"),
    ] {
        let service =
            json!({"role": "service", "command": format!("sleep 4; echo a > f; sync f; sleep 5; {ending}")});
        let machines = json!({"machines": {"side": {"processes": {"side": service}}}});
        let folder = folder(&format!("programs-disk-{name}"), &machines);
        let mut scenario: Value = serde_json::from_str(&folder.read("a.json")).unwrap();
        scenario["faults"] =
            json!([{"disk": {"target": target, "at": "2s", "for": "5s", "harm": {"slow": "10ms"}}}]);
        folder.write("a.json", &scenario.to_string());
        folder.says("run a.json --backend binary --format json", exit, &[words]);
        folder.run("replay a.json --backend binary --seed 1", exit);
    }
}

#[test]
fn a_failed_set_up_command_is_quoted_without_its_passwords() {
    let mut patch = process(&json!({"set_up": ["true", "echo {{ word }} > f; ls /nope"]}));
    patch["settings"] = json!({"word": "hunter2"});
    let quoted = "`echo {{ word }} > f; ls /nope` of db-1 exited with code 2";
    let said = folder("programs-set-up", &patch).says("run a.json --backend binary", 6, &[quoted]);
    assert!(!said.contains("hunter2"), "{said}");
    let literal =
        folder("programs-set-up-password", &process(&json!({"set_up": ["true", "PASSWORD=hunter2 false"]})));
    let said = literal.says("run a.json --backend binary", 6, &["`set_up[1]` of db-1"]);
    assert!(!said.contains("hunter2"), "{said}");
}

#[test]
#[cfg_attr(not(debug_assertions), ignore = "long")]
fn a_client_that_cannot_start_is_called_a_client() {
    let folder = folder("programs-client-import", &json!({}));
    folder.write("client.sh", "echo no such module >&2; exit 1");
    let said = folder.says("run a.json --backend binary", 6, &["the client program", "no such module"]);
    assert!(!said.contains("operator"), "{said}");
}

#[test]
#[cfg_attr(not(debug_assertions), ignore = "long")]
fn a_result_without_a_final_state_gives_the_reason_of_the_client() {
    let folder = folder("programs-final-state", &json!({}));
    let refusal = "  field node && { echo fail only the proxy is known; continue; }\n  field key;";
    folder.write("client.sh", &CLIENT.replace("  field key;", refusal));
    let words = ["no final state", "from db-1 failed with `only the proxy is known`"];
    folder.says("run a.json --backend binary", 6, &words);
    folder.write("a.json", &folder.read("a.json").replace("\"rpo.writes_max == 0\",", ""));
    folder.says("run a.json --backend binary", 0, &words);
}

#[test]
#[cfg_attr(not(debug_assertions), ignore = "long")]
fn a_status_that_never_reports_a_role_makes_the_run_inconclusive() {
    let with = |name: &str, command: &str| {
        let status = json!({"command": command, "every": "2s", "events": {"primary": "leader"}});
        folder(name, &process(&json!({"log": null, "status": status})))
    };
    with("status-works", "echo leader").says("run a.json --real", 0, &["PASS"]);
    with("status-typo", "ehco leader").says("run a.json --real", 6, &["never succeeded", "ehco"]);
    with("status-other", "echo chief").says(
        "run a.json --real",
        6,
        &["no node ever announced a role", "chief"],
    );
}
