//! A release of a server or a chart that is not described never passes as if it were another.

use crate::project::{Project, assert_says, not_understood, read, refusal};
use serde_json::{Value, json};

fn compose(primary: &str, replica: &str) -> String {
    format!(
        "services:\n  a: {{image: '{primary}'}}\n  b: {{image: '{replica}', command: redis-server --slaveof a 6379}}\n"
    )
}

/// A server and a sentinel with one more line in its file.
fn watched(server: &str, sentinel: &str, line: &str) -> String {
    let script = format!(
        "echo 'sentinel monitor m 10.0.0.1 6379 1' > /s.conf; echo '{line}' >> /s.conf; redis-sentinel /s.conf"
    );
    format!(
        "services:\n  a: {{image: '{server}'}}\n  s: {{image: '{sentinel}', command: {}}}\n",
        json!(["sh", "-c", script])
    )
}

/// Returns the report and the deployment for a file with `--version` or `--chart`.
fn named(text: &str, version: &str, chart: &str) -> (Value, Value) {
    let project = Project::new(&[("input", text)]);
    let mut options = project.options(&["input"]);
    options.version = version.parse().ok();
    options.chart = chart.parse().ok();
    assert!(options.version.is_some() || options.chart.is_some(), "{version}{chart} is refused");
    (project.import_with(&options).expect("it is valid"), project.output("deployment.json"))
}

#[test]
fn older_and_newer_releases_are_not_simulated_wherever_they_are_stated() {
    let image = |image: &str| compose(image, image);
    for (text, release) in [
        (image("redis:4"), "Redis 4 "),
        (image("redis:6.0-alpine"), "Redis 6.0 "),
        (image("redis:9.0.1"), "Redis 9.0.1"),
        (image("valkey/valkey:10"), "Valkey 10"),
        (image("valkey/valkey:9.4.0"), "Valkey 9.4.0"),
        (watched("redis:7.2", "redis:5.0.7", "port 26379"), "sentinels of Redis 5.0.7"),
        (compose("redis:6.2", "redis:5"), "different releases"),
        (compose("redis:latest", "redis:5"), "different releases"),
        ("redis_version:7.1.0\nrole:master\nconnected_slaves:1\n".to_owned(), "Redis 7.1.0"),
        ("pika_version:3.3.6\nrole:master\nconnected_slaves:1\n".to_owned(), "Pika 3.3.6"),
        ("image: {tag: 5.0.7-debian-10-r0}\nsentinel: {enabled: true}\n".to_owned(), "Redis 5.0.7"),
        ("sentinel: {enabled: true, image: {tag: 6.0.9}}\n".to_owned(), "sentinels of Redis 6.0.9"),
        ("kind: RedisFailover\nspec: {redis: {image: 'redis:5@sha256:7a'}}\n".to_owned(), "Redis 5 "),
        ("services:\n  a: {image: 'memgraph/memgraph:4'}\n".to_owned(), "Memgraph 4.0.0"),
    ] {
        let report = read(&text);
        assert_says(&report, "not_simulated", release);
        assert_says(&report, "warnings", release.trim());
    }
    for (version, release) in [("redis-5.0.14", "Redis 5.0.14"), ("pika-4.2", "Pika 4.2")] {
        assert_says(&named("sentinel monitor m 10.0.0.1 6379 2\n", version, "").0, "not_simulated", release);
    }
    assert_says(&named("data: [{id: '0'}]\n", "memgraph-3.5", "").0, "not_simulated", "Memgraph 3.5.0");
}

#[test]
fn described_releases_and_tags_without_a_number_can_pass() {
    for image in
        ["redis:6", "redis:7-alpine", "redis:8.2", "redis:32bit", "valkey/valkey:7.2.8", "valkey/valkey:9"]
    {
        assert_eq!(read(&compose(image, image))["not_simulated"], json!([]), "{image}");
    }
    let (report, _) = named("image: {repository: valkey/valkey, tag: 9.0.1}\n", "", "redis-ha-4.39.0");
    assert_says(&report, "used", "version valkey-9");
}

#[test]
fn only_the_real_program_of_the_same_release_lifts_the_reservation() {
    let (report, deployment) = named("sentinel monitor m 10.0.0.1 6379 2\n", "redis-6.0.9", "");
    let real = &deployment["sentinel"]["real"];
    assert_eq!((&real["release"], &real["covers"]), (&json!("Redis 6.0.9"), &report["not_simulated"]));
    assert_says(&report, "not_simulated", "--run");

    let (report, deployment) = named("sentinel monitor m 10.0.0.1 6379 2\n", "redis-3.2", "");
    assert!(deployment["sentinel"]["real"]["covers"].is_null());
    assert_says(&report, "not_simulated", "any-server");
}

#[test]
fn a_release_that_the_option_replaces_is_named() {
    assert_says(
        &named(&compose("redis:5", "redis:5"), "redis-7.2", "").0,
        "warnings",
        "the files name Redis 5",
    );
    assert_eq!(named(&compose("redis:7.2.4", "redis:7.2.4"), "redis-7.2", "").0["warnings"], json!([]));
}

#[test]
fn an_option_is_refused_only_if_the_release_in_the_image_refuses_it() {
    for (server, sentinel) in
        [("redis:8.2.1", "redis:8.2.1"), ("redis:7.2", "redis:8.2.1"), ("redis:3", "redis:3")]
    {
        assert_eq!(not_understood(&read(&watched(server, sentinel, "link-buffer 9"))), ["3: link-buffer"]);
    }
    assert!(refusal(&watched("redis:8.2.1", "redis:7.2.4", "link-buffer 9")).contains("does not start"));
    assert!(
        refusal("services:\n  a: {image: 'redis:8.2.1', command: --link-buffer 9}\n")
            .contains("does not start")
    );
}

#[test]
fn only_the_described_release_of_a_chart_can_pass() {
    let values = "architecture: replication\nsentinel: {enabled: true}\n";
    for (values, chart) in [
        (values, "redis-0.12.0"),
        (values, "redis-24.0.0"),
        ("replicas: 3\n", "redis-ha-4.27.0"),
        ("data: [{id: '0'}]\n", "memgraph-high-availability-0.2.0"),
    ] {
        assert_says(&named(values, "", chart).0, "not_simulated", "helm template");
    }
    assert_says(&named(values, "", "redis-0.12.0").0, "warnings", "masterauth");
    assert_eq!(named(values, "", "redis-23.1.1").0["not_simulated"], json!([]));
    assert_says(&read(values), "assumed", "name yours with `--chart`");
    assert_says(&read("master: {}\nslave: {}\n"), "not_simulated", "before 14.0.0");
}

#[test]
fn naming_the_release_of_the_servers_does_not_hide_another_one_beside_them() {
    for (text, release) in [
        (watched("redis:7.2", "redis:5.0", "port 26379"), "sentinels of Redis 5.0"),
        (watched("redis", "redis:5.0", "port 26379"), "sentinels of Redis 5.0"),
        (
            "image: {tag: 7.2.4}\nsentinel: {enabled: true, image: {tag: 5.0.7}}\n".to_owned(),
            "sentinels of Redis 5.0.7",
        ),
        (compose("redis:latest", "redis:5"), "different releases"),
    ] {
        assert_says(&named(&text, "redis-7.2", "").0, "not_simulated", release);
    }
    let (report, _) = named(&watched("redis:5.0", "redis:5.0", "port 26379"), "redis-7.2", "");
    assert_eq!(report["not_simulated"], json!([]));
    assert_says(&report, "warnings", "the files name Redis 5.0");
}
