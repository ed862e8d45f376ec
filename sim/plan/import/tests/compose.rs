//! Compose files. `real_tools` compares the same features with Compose itself.

use crate::project::{assert_says, not_understood, read, refusal, tried};
use crate::samples::Sample;
use serde_json::json;

const PRIMARY: &str = "services:\n  primary: {image: 'redis:7.2', restart: always}\n";

#[test]
fn the_shell_comes_before_the_env_file_and_profiles_add_services() {
    let sample = Sample::named("compose-project");
    let project = sample.project();
    let mut options = project.options(sample.from);
    options.environment =
        [("SENTINELS".to_owned(), "7".to_owned()), ("QUORUM".to_owned(), "4".to_owned())].into();
    options.profiles = vec!["large".to_owned()];
    let report = project.import_with(&options).expect("it is valid");
    assert_eq!(report["summary"], "1 primary, 4 replicas, 7 sentinels, quorum 4, down-after 7.00 s");
    assert_says(&report, "used", "variables of this shell: QUORUM, SENTINELS");
}

#[test]
fn an_override_file_counts_by_itself_only_when_no_other_file_is_named() {
    let project = Sample::named("compose-project").project();
    project.write("more.yaml", "services:\n  replica: {scale: 2}\n");
    let report = project.import(&["compose.yaml", "more.yaml"]).expect("it is valid");
    assert_says(&report, "summary", "2 replicas");
}

#[test]
fn a_variable_that_is_not_set_is_reported_where_its_value_matters() {
    let report = Sample::named("compose-sentinel").read_with("DOWN_AFTER=", "OTHER=");
    assert_eq!(not_understood(&report), ["40: sentinel down-after-milliseconds"]);
    assert_says(&report, "warnings", "DOWN_AFTER");
    let report = Sample::named("compose-sentinel").read_with("\nPASSWORD=", "\nOTHER=");
    assert_eq!((&report["warnings"], &report["not_simulated"]), (&json!([]), &json!([])));
}

#[test]
fn a_required_variable_that_is_not_set_is_an_error() {
    let sample = Sample::named("compose-project");
    let message = sample.edited("SENTINELS=5", "").import(sample.from).expect_err("Compose refuses it");
    assert!(message.contains("compose.yaml:4") && message.contains("SENTINELS"), "{message}");
}

#[test]
fn files_that_are_not_here_keep_the_scenarios_from_passing() {
    for more in [
        "  replica: {image: redis, command: redis-server /r.conf --replicaof primary 6379, volumes: ['./gone.conf:/r.conf']}",
        "  replica: {image: redis, command: --replicaof primary 6379, env_file: gone.env}",
        "  replica: {image: redis, command: --replicaof primary 6379, extends: {file: gone.yaml, service: a}}",
        "  redis-replica: {build: gone}",
        "include: [gone.yaml]",
    ] {
        let report = read(&format!("{PRIMARY}{more}\n"));
        assert_eq!(not_understood(&report).len(), 1, "{report:#}");
        assert_says(&report, "warnings", "gone");
    }
}

#[test]
fn services_that_may_change_the_deployment_are_reported_and_applications_are_not() {
    for (service, expected) in [
        ("shop: {image: example/shop}", vec![]),
        ("metrics: {image: oliver006/redis_exporter}", vec![]),
        ("proxy: {image: example/predixy}", vec!["3: services.proxy"]),
        (
            "tune: {image: redis, command: redis-cli -h primary config set repl-timeout 5}",
            vec!["3: redis-cli config set"],
        ),
    ] {
        assert_eq!(not_understood(&read(&format!("{PRIMARY}  {service}\n"))), expected);
    }
}

#[test]
fn a_script_that_edits_a_mounted_template_is_followed() {
    let compose = format!(
        "{PRIMARY}  sentinel:\n    image: redis:7.2\n    scale: 3\n    entrypoint: /in/start.sh\n    volumes: ['./in:/in']\n    environment: [QUORUM=3]\n"
    );
    let script = "#!/bin/sh\nset -e\n: ${DOWN:=2500}\nuntil redis-cli -h primary ping; do sleep 1; done\n\
        IP=$(getent hosts primary | awk '{print $1}')\nsed \"s/@IP@/$IP/; s/@QUORUM@/$QUORUM/\" /in/template > /s.conf\n\
        echo sentinel down-after-milliseconds m $DOWN >> /s.conf\nexec redis-sentinel /s.conf\n";
    let template = "sentinel monitor m @IP@ 6379 @QUORUM@\n";
    let report = tried(&[("compose.yaml", &compose), ("in/start.sh", script), ("in/template", template)])
        .expect("it is valid");
    assert_eq!(report["summary"], "1 primary, 0 replicas, 3 sentinels, quorum 3, down-after 2.50 s");
    assert_eq!(report["not_understood"], json!([]));
}

#[test]
fn a_quorum_that_a_script_computes_is_either_found_or_reported() {
    let with = |script: &str| {
        let script = format!("{script}; echo sentinel monitor m $TARGET > /s.conf; redis-sentinel /s.conf")
            .replace('$', "$$");
        read(&format!(
            "{PRIMARY}  sentinel: {{image: 'redis:7.2', scale: 5, command: {}}}\n",
            json!(["bash", "-c", script])
        ))
    };
    for script in [
        "IFS=: read -ra A <<< primary:1; A[1]=6379; TARGET=\"${A[*]} 4\"",
        "T='primary 6379 ?'; T=${T//\\?/??}; TARGET=${T//\\?\\?/4}",
        "echo primary 6379 4 > /t; TARGET=$(< /t)",
        "TARGET=$(env -u HOME echo primary 6379 4)",
    ] {
        let report = with(script);
        assert_says(&report, "summary", "quorum 4");
        assert_eq!(report["not_understood"], json!([]), "{script}");
    }
    assert_says(&with("TARGET=$(hostname | rev)"), "not_simulated", "sentinel monitor");
    // The line is invalid only as far as we can tell.
    assert_says(&with("TARGET=primary; fix-it /s.conf"), "not_simulated", "fix-it");
}

#[test]
fn variables_and_files_that_the_image_does_not_read_are_warned_of() {
    let report = read("services:\n  a: {image: redis, environment: [REDIS_REPLICATION_MODE=master]}\n");
    assert_says(&report, "warnings", "REDIS_REPLICATION_MODE of `a` without effect");
    let report =
        read("services:\n  a: {image: redis, volumes: ['./r.conf:/usr/local/etc/redis/redis.conf']}\n");
    assert_says(&report, "warnings", "but does not load it");
    let report = read("services:\n  a: {image: redis, command: sh -c redis-server --appendonly yes}\n");
    assert_says(&report, "warnings", "which never reads them");
}

#[test]
fn a_primary_that_keeps_less_than_its_replicas_gets_no_all_clear() {
    let report = read(&format!(
        "{PRIMARY}  replica: {{image: 'redis:7.2', command: --replicaof primary 6379 --appendonly yes}}\n"
    ));
    assert_says(&report, "not_simulated", "different values of appendonly");
}

#[test]
fn a_project_without_servers_is_refused_with_the_reason() {
    let message = refusal("services:\n  cache: {image: redis, profiles: [full]}\n  web: {image: nginx}\n");
    assert!(message.contains("--profile") && message.contains("`cache` (full)"), "{message}");
}

#[test]
fn each_node_has_its_effective_configuration_without_passwords() {
    let sample = Sample::named("compose-sentinel");
    let report = sample.project().import(sample.from).expect("it is valid");
    let lines = |role: &[&str]| {
        let parts = [
            &["appendonly yes", "min-replicas-to-write 1"],
            role,
            &["requirepass password-1", "masterauth password-1"],
        ];
        json!(parts.concat())
    };
    assert_eq!(report["nodes"][0], json!({"nodes": ["data-1"], "lines": lines(&[])}));
    assert_eq!(
        report["nodes"][1],
        json!({"nodes": ["data-2", "data-3"], "lines": lines(&["replicaof primary 6379"])})
    );
    assert_says(&report["nodes"][2], "lines", "sentinel auth-pass shop password-1");
}
