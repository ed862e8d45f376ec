//! A file of a kind that is not read is named as such, with a next step that fits it.

use crate::project::{refusal, tried};

/// Each file is recognised by its content alone. The error has the two texts.
const FILES: &[(&str, &str, &str)] = &[
    ("dataDir=/zk\ntickTime=3000\nserver.1=a:2888:3888\n", "ZooKeeper", "firedrill run zookeeper --real"),
    ("name: one\ndata-dir: /etcd\ninitial-cluster: one=http://a:2380\n", "etcd", "firedrill run etcd --real"),
    ("ETCD_NAME=one\nETCD_DATA_DIR=/etcd\n", "etcd", "any-server"),
    ("datacenter = \"one\"\nserver = true\nbootstrap_expect = 3\n", "Consul", "any-server"),
    ("{\"server\": true, \"retry_join\": [\"a\"]}\n", "Consul", "`hosts`"),
    ("port = 5432\nwal_level = replica\n", "PostgreSQL", "patroni.yml"),
    ("[mysqld]\nport=3306\nlog_bin=on\n", "MySQL", "any-server"),
    ("net:\n  port: 27017\nreplication:\n  replSetName: rs0\n", "MongoDB", "any-server"),
    ("cluster_partition_handling = pause_minority\n", "RabbitMQ", "any-server"),
    ("port: 4222\ncluster {\n  routes = [\n    nats://a:6222\n  ]\n}\n", "NATS", "any-server"),
    (
        "vrrp_instance one {\n  state MASTER\n  track_script {\n    check_redis\n  }\n}\n",
        "keepalived",
        "any-server",
    ),
    ("[databases]\nshop = host=a\n[pgbouncer]\npool_mode = session\n", "PgBouncer", "`hosts`"),
    ("user www;\nworker_processes 2;\ninclude /etc/more.conf;\n", "nginx", "any-server"),
    ("broker.id=1\nlog.dirs=/kafka\n", "Kafka", "any-server"),
    (
        "resource \"aws_elasticache_cluster\" \"a\" {\n  engine = \"redis\"\n}\n",
        "Terraform",
        "helm get manifest",
    ),
    ("[Unit]\nDescription=Cache\n[Service]\nExecStart=/bin/redis-server /etc/a.conf\n", "systemd", "`hosts`"),
    ("ARG TAG=7\nFROM redis:$TAG\n", "Dockerfile", "Compose file that builds it"),
    ("FROM postgres:16\nRUN pip install patroni\n", "Dockerfile of Patroni", "patronictl show-config"),
    ("apiVersion: v2\nname: cache\nversion: 1.0.0\n", "Chart.yaml", "helm template"),
    ("resources:\n  - redis.yaml\n", "kustomization", "kubectl kustomize"),
    ("- hosts: cache\n  roles: [redis]\n", "Ansible", "configuration files"),
    ("events {}\nhttp {\n  server {\n    server_name a;\n  }\n}\n", "nginx", "any-server"),
    ("once upon a time\n", "does not read this kind of file", "any-server"),
];

#[test]
fn the_error_names_the_kind_of_file_and_a_step_that_fits_it() {
    for (text, kind, step) in FILES.iter().copied() {
        let message = refusal(text);
        assert!(message.contains(kind) && message.contains(step), "{text}\n{message}");
        assert!(!message.contains("--chart") && !message.contains("hush"), "{text}\n{message}");
    }
}

#[test]
fn a_file_with_few_options_is_recognised_by_its_name() {
    for (name, text, kind) in
        [("postgresql.conf", "port = 5433\n", "PostgreSQL"), ("mongod.conf", "net: {port: 1}\n", "MongoDB")]
    {
        assert!(tried(&[(name, text)]).expect_err("it is refused").contains(kind), "{name}");
    }
}

#[test]
fn a_damaged_file_of_patroni_is_not_taken_for_one_of_postgresql() {
    let message = refusal("scope:\u{a0}shop\npostgresql:\n  parameters:\n    wal_level: replica\n");
    assert!(!message.contains("PostgreSQL"), "{message}");
}

#[test]
fn files_that_resemble_those_of_redis_get_no_drills_and_point_to_describing_the_programs() {
    for (name, text, sign) in [
        ("info.txt", "kvrocks_version:2.8.0\nredis_version:7.0.0\nrole:master\n", "Kvrocks"),
        ("info.txt", "garnet_version:1.0.8\nredis_version:7.2.5\nrole:master\n", "Garnet"),
        ("a.conf", "port 6666\nworkers 8\nrocksdb.compression snappy\n", "Kvrocks"),
        ("a.conf", "port 6379\nactive-replica yes\n", "KeyDB"),
        ("a.conf", "port 4222\ncluster {\n  port 6222\n}\n", "does not read this kind of file"),
        ("a.conf", "port 4222\nworker-threads-of-mine 8\n", "no such option"),
        ("a.yml", "global: {scrape_interval: 15s}\nscrape_configs: []\n", "no model reads"),
        ("a.yml", "alpha: {listen: 'a:22121', redis: true}\n", "no model reads"),
    ] {
        let message = tried(&[(name, text)]).expect_err(text);
        assert!(message.contains(sign) && message.contains("any-server"), "{text}\n{message}");
    }
}
