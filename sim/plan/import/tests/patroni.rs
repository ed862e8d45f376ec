//! Patroni's configuration files.

use crate::project::{Project, assert_says, not_understood, read, refusal};
use crate::samples::Sample;
use firedrill_engine::scenario::load;
use firedrill_search::explore::{find, set_text};
use serde_json::json;

const NODE: &str = "scope: shop\nrestapi: {listen: '10.0.0.1:8008'}\n";

#[test]
fn the_copy_keeps_what_decides_a_failover_and_nothing_of_the_machine() {
    let sample = Sample::named("patroni");
    let project = Sample::named("patroni").project();
    let report = project.import(sample.from).expect("it is valid");
    assert_says(&report, "warnings", "nothing is archived");
    let copy = project.copy("patroni.yml");
    for kept in ["ttl: {{ ttl }}", "use_pg_rewind: true", "wal_keep_size: \"64MB\"", "etcd3:"] {
        assert!(copy.contains(kept), "{kept}: {copy}");
    }
    for gone in ["192.0.2", "/srv", "8GB", "upload", "admin"] {
        assert!(!copy.contains(gone), "{gone}: {copy}");
    }
    let settings = json!({ "ttl": 20, "loop_wait": 5, "retry_timeout": 5, "synchronous_mode": true,
        "synchronous_mode_strict": false, "check_timeline": false, "maximum_lag_on_failover": 1_048_576 });
    assert_eq!(project.output("deployment.json")["programs"]["settings"], settings);
    assert_eq!(project.output("machine-lost.json")["expect"][0], "rto.longest.max <= 60s");
}

#[test]
fn an_archive_gets_restores_whose_cycle_is_the_archive_timeout() {
    let parameters = "{archive_mode: on, archive_timeout: 2min, archive_command: upload %p}";
    let project = Project::new(&[("a.yml", &format!("{NODE}postgresql: {{parameters: {parameters}}}\n"))]);
    project.import(&["a.yml"]).expect("it is valid");
    assert_eq!(project.output("restore.json")["faults"][0]["restore"]["cycle"], "2m");
    assert!(project.copy("patroni.yml").contains("archive.py put"));
    for drill in ["restore-to-point", "restore-after-outage", "machine-lost"] {
        load(&project.folder.join(format!("out/{drill}.json"))).expect("it is valid");
    }
}

#[test]
fn a_standby_cluster_gets_a_primary_in_another_site() {
    let dcs = "bootstrap: {dcs: {standby_cluster: {host: 192.0.2.7, port: 6432}}}";
    let project = Project::new(&[("a.yml", &format!("{NODE}{dcs}\n"))]);
    let report = project.import(&["a.yml"]).expect("it is valid");
    assert_eq!([&report["not_simulated"], &report["not_understood"]], [&json!([]); 2]);
    assert_eq!(project.output("site-lost.json")["faults"][0]["host_crash"]["target"], "upstream-1");
    load(&project.folder.join("out/site-cut-standby.json")).expect("it is valid");
    assert!(!project.copy("patroni.yml").contains("192.0.2"));
}

#[test]
fn the_running_configuration_replaces_the_initial_one() {
    let report = read(&format!("{NODE}bootstrap: {{dcs: {{ttl: 30}}}}\n---\nttl: 90\nloop_wait: 10\n"));
    assert_eq!(
        (&report["summary"], &report["not_understood"]),
        (&json!("Patroni with 3 nodes and etcd, ttl 90 s"), &json!([]))
    );
}

#[test]
fn nodes_keep_their_own_tags_and_one_that_can_lead_comes_first() {
    let project = Project::new(&[("a.yml", &format!("{NODE}tags: {{nofailover: true}}\n")), ("b.yml", NODE)]);
    assert_says(&project.import(&["a.yml", "b.yml"]).expect("it is valid"), "summary", "2 nodes");
    assert!(!project.copy("patroni.yml").contains("nofailover"));
    assert!(project.copy("patroni-2.yml").contains("nofailover: true"));
}

#[test]
fn a_node_has_its_own_consul_agent_only_if_the_file_says_so() {
    for (host, has_agent) in
        [("127.0.0.1:8500", true), ("10.0.0.1:8500", true), ("consul.example.org", false)]
    {
        let project = Project::new(&[("a.yml", &format!("{NODE}consul: {{host: '{host}', checks: []}}\n"))]);
        project.import(&["a.yml"]).expect("it is valid");
        let processes = &project.output("deployment.json")["programs"]["machines"]["db"]["processes"];
        assert_eq!(processes["agent"].is_object(), has_agent, "{host}");
        assert!(project.copy("patroni.yml").contains("checks: []"));
    }
}

#[test]
fn what_the_drills_do_not_run_keeps_them_from_passing() {
    let report = read(&format!(
        "{NODE}ttl: 5\npostgresql:\n  pre_promote: /fence.sh\n  parameters: {{fsync: '{{{{ x }}}}'}}\n"
    ));
    assert_eq!(
        not_understood(&report),
        ["3: ttl", "5: postgresql.pre_promote", "6: postgresql.parameters.fsync"]
    );
    assert_says(&read(&format!("{NODE}zookeeper: {{hosts: [a]}}\n")), "not_simulated", "the store zookeeper");
}

#[test]
fn files_of_two_clusters_and_impossible_times_are_refused() {
    assert!(refusal(&format!("{NODE}---\n{}", NODE.replace("shop", "mail"))).contains("another cluster"));
    assert!(refusal("bootstrap: {dcs: {ttl: 0}}\n").contains("bootstrap.dcs.ttl"));
}

#[test]
fn the_password_postgres_does_not_garble_the_files() {
    let project = Project::new(&[(
        "a.yml",
        &format!("{NODE}postgresql: {{authentication: {{superuser: {{password: postgres}}}}}}\n"),
    )]);
    project.import(&["a.yml"]).expect("it is valid");
    assert!(!project.all_output().contains("***"));
}

#[test]
fn defaults_that_put_data_at_risk_are_named_until_they_are_changed() {
    let with = |dcs: &str| read(&format!("{NODE}bootstrap: {{dcs: {{{dcs}}}}}\n"));
    for name in
        ["check_timeline", "synchronous_mode ", "maximum_lag_on_failover", "use_pg_rewind", "watchdog"]
    {
        assert_says(&with("ttl: 30"), "warnings", name);
    }
    assert!(!with("check_timeline: true")["warnings"].to_string().contains("check_timeline"));
    assert_says(&with("synchronous_mode: quorum"), "warnings", "synchronous_mode_strict is off by default");
    let safe = "bootstrap: {dcs: {synchronous_mode: on, synchronous_mode_strict: on}}\nwatchdog: {mode: required}\n\
        postgresql: {use_pg_rewind: true}\n";
    assert_eq!(read(&format!("{NODE}{safe}"))["warnings"], json!([]));
}

#[test]
fn the_settings_can_be_varied_by_their_names() {
    let project = Project::new(&[("a.yml", NODE)]);
    project.import(&["a.yml"]).expect("it is valid");
    let drill = load(&project.folder.join("out/machine-lost.json")).expect("it is valid").scenario;
    for (name, value) in [("check_timeline", json!(true)), ("ttl", json!(45))] {
        let field = find(&drill, name).expect("it is a setting");
        let changed = set_text(&drill, &field.path, &value.to_string()).expect("the value fits").scenario;
        assert_eq!(changed.to_value()["system"]["programs"]["settings"][name], value);
    }
}

#[test]
fn quoted_numbers_and_switches_become_settings() {
    let dcs = "maximum_lag_on_failover: '5000', synchronous_mode: 'on', check_timeline: 'true'";
    let project = Project::new(&[("a.yml", &format!("{NODE}bootstrap: {{dcs: {{{dcs}}}}}\n"))]);
    let report = project.import(&["a.yml"]).expect("it is valid");
    let settings = &project.output("deployment.json")["programs"]["settings"];
    assert_eq!(
        (&settings["maximum_lag_on_failover"], &settings["synchronous_mode"]),
        (&json!(5000), &json!(true))
    );
    assert!(project.copy("patroni.yml").contains("check_timeline: {{ check_timeline }}"));
    assert_eq!(not_understood(&report), ["3: bootstrap.dcs.check_timeline"]);
}
