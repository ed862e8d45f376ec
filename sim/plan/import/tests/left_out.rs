//! A model cannot pass while another server of the same files keeps data and goes untested.

use crate::project::{Project, assert_says, read};
use serde_json::{Value, json};

fn beside_a_cache(services: &str) -> Value {
    read(&format!("services:\n  cache: {{image: 'redis:7'}}\n  {services}\n"))
}

fn workload(kind: &str, name: &str, pod: &str) -> String {
    format!(
        "apiVersion: apps/v1\nkind: {kind}\nmetadata: {{name: {name}}}\nspec: {{template: {{spec: {pod}}}}}\n---\n"
    )
}

#[test]
fn a_database_in_a_compose_file_is_named_with_the_next_step() {
    for (service, server) in [
        ("{image: 'postgres:15'}", "PostgreSQL"),
        ("{image: 'registry:5000/team/shop-postgres16@sha256:00'}", "PostgreSQL"),
        ("{image: timescale/timescaledb-ha, command: -c shared_buffers=1GB}", "PostgreSQL"),
        ("{image: postgres, command: [sh, -c, 'pg_isready -h a; exec postgres']}", "PostgreSQL"),
        ("{image: postgres, entrypoint: /start.sh}", "PostgreSQL"),
        ("{image: 'mariadb:11', command: --log-bin}", "MySQL or MariaDB"),
        ("{image: mongodb/mongodb-community-server}", "MongoDB"),
        ("{image: confluentinc/cp-kafka}", "Kafka"),
        ("{image: 'neo4j:5'}", "Neo4j"),
        ("{image: falkordb/falkordb}", "FalkorDB"),
        ("{image: minio/minio, command: server /data}", "MinIO"),
        ("{image: memgraph/memgraph}", "Memgraph"),
        ("{image: 'redis:7'}", "separate server"),
    ] {
        let report = beside_a_cache(&format!("db: {service}"));
        let entry =
            format!("the {server} of `db` (to test it, add `--real` to the command that reads your files)");
        assert_eq!(report["not_simulated"], json!([entry]), "{service}");
        assert!(!report["assumed"].to_string().contains("at most use"), "{service}");
    }
}

#[test]
fn a_database_is_recognised_by_the_base_image_of_its_dockerfile() {
    let project = Project::new(&[
        ("compose.yaml", "services:\n  cache: {image: 'redis:7'}\n  db: {build: db}\n"),
        ("db/Dockerfile", "FROM postgres:16\n"),
    ]);
    assert_says(
        &project.import(&["compose.yaml"]).expect("it is valid"),
        "not_simulated",
        "PostgreSQL of `db`",
    );
}

#[test]
fn applications_tools_and_services_that_do_not_run_let_a_model_pass() {
    for services in [
        "a: {image: my/shop, environment: {POSTGRES_PASSWORD: example-password}}",
        "a: {image: prometheuscommunity/postgres-exporter}",
        "a: {image: mongo-express}",
        "a: {image: provectuslabs/kafka-ui}",
        "a: {image: dpage/pgadmin4}",
        "a: {image: postgres/my-application}",
        "a: {image: memcached}",
        "a: {image: nginx}",
        "a: {image: postgres, profiles: [full]}",
        "a: {image: postgres, scale: 0}",
        "a: {image: postgres, command: [sh, -c, 'until pg_isready -h b 2>&1; do sleep 1; done; psql -U postgres']}",
        "a: {image: postgres, command: /migrate.sh}\n  b: {image: my/shop, depends_on: {a: {condition: service_completed_successfully}}}",
    ] {
        assert_eq!(beside_a_cache(services)["not_simulated"], json!([]), "{services}");
    }
}

#[test]
fn a_database_in_manifests_counts_unless_it_is_only_a_client() {
    let redis = workload("StatefulSet", "cache", "{containers: [{name: a, image: 'redis:7'}]}");
    let operator = "apiVersion: databases.spotahome.com/v1\nkind: RedisFailover\nmetadata: {name: cache}\nspec: {}\n---\n";
    let postgres = "{containers: [{name: a, image: 'postgres:15'}]}";
    for cache in [redis.as_str(), operator] {
        let with = |kind, pod| read(&format!("{cache}{}", workload(kind, "db", pod)));
        assert_says(&with("StatefulSet", postgres), "not_simulated", "the PostgreSQL of `db`");
        let waits = "{initContainers: [{name: a, image: postgres}], containers: [{name: b, image: my/shop}]}";
        for report in [with("Job", postgres), with("Deployment", waits)] {
            assert!(!report["not_simulated"].to_string().contains("`db`"), "{report:#}");
        }
    }
}

#[test]
fn a_database_in_an_umbrella_chart_counts_if_the_chart_deploys_it() {
    let with = |values: &str| read(&format!("redis:\n  sentinel: {{enabled: true}}\n{values}\n"));
    for (values, entry) in [
        (
            "postgresql: {enabled: true}",
            "the PostgreSQL of `postgresql` (to test it, give the output of `helm template`",
        ),
        ("postgresql-ha: {postgresql: {replicaCount: 2}}", "PostgreSQL of `postgresql-ha`"),
        ("db: {image: {repository: bitnami/mongodb}}", "MongoDB of `db`"),
        ("redis-queue: {architecture: standalone}", "Redis of `redis-queue`"),
    ] {
        assert_says(&with(values), "not_simulated", entry);
    }
    for values in [
        "postgresql: {enabled: false}",
        "postgresql: {host: db.example.org}",
        "prometheus-postgres-exporter: {enabled: true}",
        "redis-exporter: {enabled: true}",
    ] {
        assert_eq!(with(values)["not_simulated"], json!([]), "{values}");
    }
}
