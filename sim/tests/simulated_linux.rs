//! Checks what users see of the simulated Linux: its differences from Linux in results, and runs that repeat elsewhere.

#![cfg(all(target_os = "linux", any(target_arch = "x86_64", target_arch = "aarch64")))]

use crate::user::Folder;
use serde_json::{Value, json};

/// Installs a copy of the shell as `PLACE/bin/server`, and returns its path.
fn install(folder: &Folder, place: &str) -> String {
    folder.write(&format!("{place}/greeting"), "hello\n");
    let path = folder.0.join(place).join("bin/server");
    std::fs::create_dir_all(path.parent().expect("it is in a folder")).expect("it can be made");
    std::os::unix::fs::symlink("shell", &path).expect("it can be made");
    // Another test's child could inherit a file that this process has open for writing, and could then not run it.
    let copied = std::process::Command::new("cp").arg("/bin/sh").arg(path.with_file_name("shell")).status();
    assert!(copied.expect("cp is installed").success());
    path.to_string_lossy().into_owned()
}

/// Writes `a.json`, whose one server runs a shell command, with `patch` merged in.
fn describe(folder: &Folder, command: &str, patch: &Value) {
    let mut scenario = json!({
        "name": "a", "duration": "6s", "seeds": "1", "probe": {"every": "1s"},
        "workload": {"append": {"clients": 1, "rate": "1/s"}},
        "faults": [{"crash": {"target": "db-1", "at": "2s", "restart_after": "1s"}}],
        "system": {"programs": {
            "client": {"command": "while read line; do echo fail; done"},
            "machines": {"db": {"processes": {"db": {"port": 1, "command": format!("{command}; exec sleep 999")}}}},
        }},
    });
    firedrill_engine::scenario::merge(&mut scenario, patch);
    folder.write("a.json", &scenario.to_string());
}

/// The exit code of a campaign in which no request succeeded, as with this client.
const NEVER_SERVED: i32 = 6;

#[test]
fn an_installation_gives_the_same_run_from_any_folder_and_replay_names_a_file_that_has_changed() {
    let folder = Folder::new("linux-travel");
    let command = "server -c 'readlink /proc/$$/exe; cat /opt/installed/server/greeting'";
    describe(&folder, command, &json!({"system": {"programs": {"needs": {"server": "this test"}}}}));
    let [here, there] = ["here", "some/other/place"].map(|place| install(&folder, place));
    let digest = |program: &str| {
        folder.json(&format!("run a.json --run {program} --format jsonl"))["trace_hash"].clone()
    };
    assert!(digest(&here).is_string());
    assert_eq!(digest(&here), digest(&there));
    folder.says(
        &format!("exec -- {there} -c readlink__/proc/$$/exe;:"),
        0,
        &["/opt/installed/server/bin/shell"],
    );

    let replay = |line: &str| {
        let output = folder.command(&format!("replay {line} --run {here}")).output().expect("it is built");
        String::from_utf8_lossy(&output.stderr).into_owned()
    };
    replay("a.json --seed 1 --capsule a.capsule");
    assert!(folder.read("a.capsule").contains("here/greeting"));
    assert!(!replay("a.capsule").contains("since the reproducer was made"));
    folder.write("here/greeting", "good morning\n");
    assert!(replay("a.capsule").contains("here/greeting has changed"));
    folder.write(
        "a.capsule",
        &folder.read("a.capsule").replace(&format!("\"{}\"", std::env::consts::ARCH), "\"riscv64\""),
    );
    assert!(replay("a.capsule").contains("help: replay it on riscv64 Linux"));
}

#[test]
fn the_size_of_the_loaders_cache_moves_no_library() {
    let folder = Folder::new("linux-cache");
    let show = "LD_TRACE_LOADED_OBJECTS=1 /bin/sh | grep libc.so";
    // The cache grows in the simulation only.
    let script = format!("{show} && truncate -s +20K /etc/ld.so.cache && {show}").replace(' ', "__");
    let printed = folder.says(&format!("exec -- sh -c {script}"), 0, &["(0x"]);
    let addresses: Vec<&str> = printed.split_whitespace().filter(|word| word.starts_with("(0x")).collect();
    assert_eq!(addresses, [addresses[0]; 2]);
}

#[test]
fn results_name_every_difference_from_linux_and_the_summary_those_that_can_affect_the_verdict() {
    let folder = Folder::new("linux-differences");
    describe(&folder, "ulimit -t 5000", &json!({}));
    let limit = "a limit on memory, processes or CPU time";
    folder.says(
        "run a.json --real --out results",
        NEVER_SERVED,
        &[&format!("unlike Linux {limit}"), "disk mode ext4"],
    );
    let line: Value = serde_json::from_str(&folder.read("results/runs.jsonl")).expect("there is one run");
    let programs = &line["measurement"]["programs"];
    let names =
        |field: &str, name: &str| programs[field].as_array().is_some_and(|all| all.contains(&name.into()));
    assert!(names("approximated", "openat") && names("refused", "rseq"), "{programs}");
    assert!(programs["fingerprints"]["read"].is_null(), "{programs}");
    for name in ["report.html", "report.md"] {
        let report = folder.read(&format!("results/{name}"));
        let summary = report.split_once("Details for engineers").expect("the details follow").0;
        assert!(
            summary.contains(limit) && summary.contains("on ext4") && !summary.contains("openat"),
            "{summary}"
        );
    }
}

#[test]
fn a_feature_of_the_cpu_reaches_set_up_and_server_and_an_unknown_one_is_named() {
    let folder = Folder::new("linux-cpu");
    let has_it = "grep -q rdrand /proc/cpuinfo || exit 3";
    let with = |features: &[&str]| {
        let machines = json!({"db": {"processes": {"db": {"set_up": [has_it]}}}});
        describe(
            &folder,
            has_it,
            &json!({"system": {"programs": {"cpu_features": features, "machines": machines}}}),
        );
    };
    with(&["rdrand"]);
    folder.says("run a.json --real", NEVER_SERVED, &["no write ever succeeded"]);
    with(&[]);
    folder.says("run a.json --real", 6, &["exited with code 3"]);
    with(&["avx1024"]);
    folder.says("run a.json --real", 6, &["unknown feature `avx1024`", "avx512f"]);
}

#[test]
fn a_small_write_arrives_in_parts_only_if_the_scenario_allows_that() {
    let folder = Folder::new("linux-split");
    let exchange = "perl -MIO::Socket -e '$l = IO::Socket::INET->new(Listen => 1, LocalAddr => q(127.0.0.1)); \
        $w = IO::Socket::INET->new(q(127.0.0.1:) . $l->sockport); $r = $l->accept; \
        for (1..200) { syswrite($w, q(x) x 50); $n = 0; $n += sysread($r, $b, 50), $reads++ while $n < 50 } \
        print $reads > 200 ? q(parts) : q(whole)' > seen";
    // This seed is among the quarter that splits segments.
    let replay = "replay a.json --real --seed 1 --at 1s --on db-1 --exec cat__seen";
    describe(&folder, exchange, &json!({}));
    folder.says(replay, 0, &["whole"]);
    describe(&folder, exchange, &json!({"network": {"split_segments": true}}));
    folder.says(replay, 0, &["parts"]);
}

#[test]
fn the_mtu_of_a_scenario_reaches_its_connections_and_a_model_refuses_it() {
    let folder = Folder::new("linux-mtu");
    let size = "perl -MSocket=:all -e 'socket(S, AF_INET, SOCK_STREAM, 0); print unpack(q(i), getsockopt(S, 6, TCP_MAXSEG))'";
    describe(&folder, &format!("{size} > size"), &json!({"network": {"mtu": 9001}}));
    folder.says("replay a.json --real --seed 1 --at 1s --on db-1 --exec cat__size", 0, &["8949"]);
    folder.scenario("model", &json!({"network": {"mtu": 9001}}));
    folder.says("run model.json", 9, &["`network.mtu` needs real programs"]);
    folder.scenario("small", &json!({"network": {"mtu": 100}}));
    folder.says("run small.json", 65, &["at least 576"]);
}

#[test]
fn the_report_of_a_model_says_that_linux_would_stall_under_a_one_way_cut() {
    let folder = Folder::new("linux-one-way");
    for (direction, says_so) in [("inbound", true), ("both", false)] {
        let cut = json!({"cut": {"target": "primary", "at": "9s", "for": "8s", "direction": direction}});
        folder.scenario("a", &json!({"faults": [cut], "expect": ["failovers <= 5"]}));
        folder.run(&format!("run a.json --out {direction}"), 0);
        let report = folder.read(&format!("{direction}/report.md"));
        let (first_page, _) = report.split_once("Results against the objectives").expect("it has them");
        assert_eq!(first_page.contains("Linux stalls connections"), says_so);
    }
}
