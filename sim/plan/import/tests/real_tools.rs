//! Compares the readers with Compose, Helm and the servers themselves. The case `importer/real-tools` installs them and runs these tests.

use crate::project::Project;
use crate::samples::{SAMPLES, Sample};
use serde_json::{Value, json};
use std::io::Write;
use std::path::{Path, PathBuf};
use std::process::{Command, Output, Stdio};

/// Returns a program from one of the tools of `system-tests/needs.toml`.
fn tool(environment: &str, name: &str) -> PathBuf {
    let tools = std::env::var_os("FIREDRILL_IMPORT_TOOLS")
        .expect("the case importer/real-tools sets FIREDRILL_IMPORT_TOOLS");
    let path = Path::new(&tools).join(environment).join("bin").join(name);
    assert!(path.is_file(), "{} is missing", path.display());
    path
}

fn run(program: &Path, arguments: &[&str], project: &Project, input: &str) -> Output {
    let mut command = Command::new(program);
    command.args(arguments).current_dir(&project.folder).env_clear().env("HOME", &project.folder);
    let streams = command.stdin(Stdio::piped()).stdout(Stdio::piped()).stderr(Stdio::piped());
    let mut child = streams.spawn().expect("it starts");
    child.stdin.take().expect("it is a pipe").write_all(input.as_bytes()).expect("it reads its input");
    child.wait_with_output().expect("it ends")
}

/// Returns what an import found: the options of each node, the system, and whether its scenarios can pass.
fn found(project: &Project, from: &[&str]) -> Result<(Value, bool), String> {
    let report = project.import(from)?;
    let mut system = project.output("deployment.json");
    // The entries of both lists name the files, which differ.
    system["reservations"].take();
    let can_pass = system.as_object_mut().and_then(|fields| fields.remove("not_simulated")).is_none();
    Ok((json!([report["summary"], report["nodes"], system]), can_pass))
}

/// Imports the files and what the tool makes of them, and describes the difference. What the tool refuses must never pass.
fn difference(project: &Project, from: &[&str], resolved: &Output) -> Option<String> {
    let ours = found(project, from);
    if !resolved.status.success() {
        let errors = String::from_utf8_lossy(&resolved.stderr);
        return ours
            .is_ok_and(|(_, can_pass)| can_pass)
            .then(|| format!("only the tool refuses it: {errors}"));
    }
    project.write("resolved.yaml", &resolved.stdout);
    let theirs = found(project, &["resolved.yaml"]);
    (ours != theirs || theirs.is_err()).then(|| format!("ours: {}\ntheirs: {}", json!(ours), json!(theirs)))
}

fn compose_difference(project: &Project) -> Option<String> {
    difference(
        project,
        &["compose.yaml"],
        &run(&tool("compose", "docker-compose"), &["-p", "p", "config"], project, ""),
    )
}

#[test]
#[ignore = "needs Compose"]
fn the_samples_give_what_compose_makes_of_them() {
    for sample in SAMPLES.iter().filter(|sample| sample.name.starts_with("compose")) {
        assert_eq!(compose_difference(&sample.project()), None, "{}", sample.name);
    }
}

#[test]
#[ignore = "needs Compose"]
fn variables_and_commands_give_what_compose_makes_of_them() {
    const VARIABLES: &str = "SET=a\nEMPTY=\nexport EXPORTED=b\nSPACED = c \nCOMMENTED=d # e\nHASH=f#g\nSINGLE='$SET \\t'\nDOUBLE=\"$SET \\\"h\\\"\"\n\
        BARE=${SET}i\nCOLON: j\nTWICE=k\nTWICE=l\nDOLLAR=m$$n\nDEFAULT=${NONE:-o}\n";
    let expressions = "$SET ${SET}x $SET-x $$SET $$$SET ${NONE:-x} ${NONE-x} ${EMPTY:-x} x${EMPTY-y} ${SET:+x} x${EMPTY:+y} ${EMPTY+x} \
        x${NONE+y} ${NONE:-${SET}} ${NONE:-${NONE:-x}y} ${NONE:-{x}} ${SET:?x} ${NONE:?x} ${NONE?x} ${EMPTY:?x} x${EMPTY?y} ${SET ${} ${SET:x} \
        ${SET/a/b} x$ x$1 x$(y) $EXPORTED $SPACED $COMMENTED $HASH $SINGLE $DOUBLE $BARE $COLON $TWICE $DOLLAR $DEFAULT";
    let as_list = expressions.split(' ').map(|value| json!(["redis-server", "--logfile", value]));
    let as_text = [
        "'a b'",
        "\"a 'b'\"",
        "a\\ b",
        "\"a\\\"b\"",
        "'a\\b'",
        "a#b",
        "\"a",
        "''",
        "a\n--port\t7",
        "'a'\"b\"c",
    ]
    .map(|value| json!(format!("redis-server --logfile {value}")));
    let mut differences = Vec::new();
    for command in as_list.chain(as_text) {
        let compose = format!("services:\n  a: {{image: 'redis:7.2', command: {command}}}\n");
        let project = Project::new(&[("compose.yaml", &compose), (".env", VARIABLES)]);
        differences.extend(compose_difference(&project).map(|difference| format!("{command}\n{difference}")));
    }
    assert!(differences.is_empty(), "{}", differences.join("\n\n"));
}

#[test]
#[ignore = "needs Compose"]
fn override_files_give_what_compose_makes_of_them() {
    let mut differences = Vec::new();
    for (name, services) in [
        ("compose-sentinel", "primary: {command: [redis-server, --repl-timeout, '9']}"),
        ("compose-sentinel", "primary: {command: !reset null}"),
        ("compose-sentinel", "primary: {volumes: ['./other.conf:/etc/redis/redis.conf']}"),
        ("compose-sentinel", "primary: {volumes: !override ['./other.conf:/etc/redis/redis.conf']}"),
        ("compose-sentinel", "replica: {deploy: {replicas: 0}}"),
        ("compose-sentinel", "replica: {deploy: !reset {}}"),
        ("compose-sentinel", "replica: {profiles: [large]}"),
        ("compose-sentinel", "sentinel: {environment: [GROUP=other], scale: 5}"),
        ("compose-project", "primary: {environment: {REDIS_EXTRA_FLAGS: --repl-timeout 9}}"),
        ("compose-project", "primary: {environment: !override [REDIS_REPLICATION_MODE=master]}"),
        ("compose-project", "primary: {env_file: [other.env, {path: gone.env, required: false}]}"),
        ("compose-project", "spare: {profiles: !reset []}"),
        ("compose-project", "more: {extends: {file: compose.yaml, service: replica}, scale: 2}"),
        ("compose-project", "more: {extends: nobody}"),
    ] {
        let project = Sample::named(name).project();
        project.write("compose.override.yaml", format!("services:\n  {services}\n"));
        project.write("other.conf", "repl-timeout 8\n");
        project.write("other.env", "REDIS_AOF_ENABLED=no\nREDIS_EXTRA_FLAGS=--repl-timeout 7\n");
        differences
            .extend(compose_difference(&project).map(|difference| format!("{services}\n{difference}")));
    }
    assert!(differences.is_empty(), "{}", differences.join("\n\n"));
}

#[test]
#[ignore = "needs Helm"]
fn values_merge_as_in_helm() {
    let mut differences = Vec::new();
    for later in [
        "sentinel: {quorum: 3}\nreplica: {replicaCount: 5}",
        "replica: {extraFlags: []}",
        "replica: {extraFlags: [--repl-backlog-size 2mb]}",
        "replica: {}",
        "replica: {persistence: {enabled: no}}",
        "sentinel: {enabled: off}",
        "sentinel: {quorum: 1}\n---\nsentinel: {downAfterMilliseconds: 4000}",
        "sentinel: {quorum: 1, quorum: 3}",
        "sentinel: {downAfterMilliseconds: 0x1000}",
        "sentinel: {downAfterMilliseconds: 010000}",
        "sentinel: {downAfterMilliseconds: 12_000}",
        "sentinel: {downAfterMilliseconds: null}",
        "commonLabels: &both {quorum: 3}\nsentinel: {<<: *both}",
        "commonConfiguration: |\n  repl-timeout 9",
        "# nothing",
        "sentinel: [",
    ] {
        let project = Sample::named("values-bitnami").project();
        project.write("later.yaml", later);
        // This chart has no defaults, and prints the values that it gets.
        project.write("chart/Chart.yaml", "apiVersion: v2\nname: echo\nversion: 1.0.0\n");
        project.write("chart/templates/values.yaml", "{{ toYaml .Values }}\n");
        let merged = run(
            &tool("kubernetes", "helm"),
            &["template", "chart", "-f", "values.yaml", "-f", "later.yaml"],
            &project,
            "",
        );
        differences.extend(
            difference(&project, &["values.yaml", "later.yaml"], &merged)
                .map(|difference| format!("{later}\n{difference}")),
        );
    }
    assert!(differences.is_empty(), "{}", differences.join("\n\n"));
}

/// Whether a server accepts a line. A second line makes it fail after the first, so it never starts and opens no port.
fn server_accepts(server: &Path, project: &Project, line: &str) -> bool {
    let output = run(server, &["-"], project, &format!("{line}\nrename-command nosuch x\n"));
    String::from_utf8_lossy(&[output.stdout, output.stderr].concat())
        .contains("No such command in rename-command")
}

#[test]
#[ignore = "needs the servers"]
fn options_are_accepted_and_refused_as_by_the_servers() {
    // Whether these are accepted depends on the machine, or on the value of another option.
    const OF_MACHINE: [&str; 5] = ["dir", "logfile", "mptcp", "repl-mptcp", "array-sparse-kmax"];
    let rows =
        include_str!("../src/translation/redis/directives.txt").lines().filter(|row| !row.starts_with('#'));
    let mut names: Vec<&str> =
        rows.filter_map(|row| row.split(' ').next()).filter(|name| !OF_MACHINE.contains(name)).collect();
    names.dedup();
    let project = Project::new(&[("redis.conf", "")]);
    let mut differences = Vec::new();
    for version in ["redis-6.2", "redis-7.0", "redis-7.2", "redis-7.4", "redis-8", "valkey-9"] {
        let server =
            tool(version, if version.starts_with("valkey") { "valkey-server" } else { "redis-server" });
        let mut options = project.options(&["redis.conf"]);
        options.version = version.parse().ok();
        for name in &names {
            // Redis 8 leaves options that it does not have to its modules, and refuses them only later.
            let is_deferred = ["yes", "-77x", "1 2 3"]
                .iter()
                .all(|value| server_accepts(&server, &project, &format!("{name} {value}")));
            if is_deferred {
                continue;
            }
            for value in ["yes", "0", "1", "-1", "70000", "100mb", "1 2"] {
                let line = format!("{name} {value}");
                project.write("redis.conf", format!("port 6379\n{line}\n"));
                let answer = project.import_with(&options);
                let is_refused = answer.as_ref().is_err_and(|message| message.contains("does not start"));
                let is_reported = answer.is_ok_and(|report| report["not_understood"] != json!([]));
                match server_accepts(&server, &project, &line) {
                    true if is_refused || is_reported => {
                        differences.push(format!("{version} accepts `{line}`"))
                    }
                    false if !is_refused && !is_reported => {
                        differences.push(format!("{version} refuses `{line}`"))
                    }
                    _ => {}
                }
            }
        }
    }
    assert!(differences.is_empty(), "{}", differences.join("\n"));
}
