//! Recognises the files of software that `new` does not read, so that the error names it and gives the right next step.

use crate::Error;
use crate::translation::formats::yaml::Cursor;
use crate::translation::input::AS_PROGRAMS;
use crate::translation::input::Place;
use crate::translation::input::rules::is_listed;
use firedrill_gallery as gallery;
use serde_json::Value;
use std::collections::BTreeSet;
use std::path::Path;

/// A server or a tool. Its lists hold patterns for [`is_listed`].
#[derive(Debug, PartialEq, Eq)]
pub(crate) struct Software {
    pub name: &'static str,
    /// Words in the names of its images, variables, charts and custom resources, in lower case.
    words: &'static str,
    /// The names of its configuration files.
    files: &'static str,
    /// Keys that begin a line of its configuration, and that no server or chart that we read has. A dot separates the keys of a path.
    keys: &'static str,
    step: Step,
}

#[derive(Debug, PartialEq, Eq)]
enum Step {
    /// Its programs can be described by hand.
    Describe,
    /// Scenarios of this name come with Firedrill.
    BuiltIn(&'static str),
    /// It often runs beside Patroni, whose files are read.
    BesidePatroni,
    Other(&'static str),
}

const SHOW_CONFIG: &str = "give its patroni.yml, or save what `patronictl show-config` prints in one of the containers and give that";

const fn software(
    name: &'static str,
    words: &'static str,
    files: &'static str,
    keys: &'static str,
    step: Step,
) -> Software {
    Software { name, words, files, keys, step }
}

/// The first match counts, so a server comes before the stores and proxies that run beside it.
static ALL: [Software; 27] = [
    software(
        "Patroni",
        "patroni spilo zalan crunchydata stackgres pgv2",
        "",
        "PATRONI_* patroni",
        Step::Other(SHOW_CONFIG),
    ),
    software(
        "PostgreSQL",
        "postgres postgresql postgis timescaledb cnpg repmgr pgpool",
        "postgresql*.conf pg_hba.conf pg_ident.conf recovery.conf repmgr.conf pgpool.conf",
        "listen_addresses wal_level shared_buffers max_wal_senders hot_standby primary_conninfo synchronous_commit \
         synchronous_standby_names conninfo backend_hostname0 POSTGRES_* POSTGRESQL_* readReplicas auth.postgresPassword \
         auth.enablePostgresUser auth.replicationUsername",
        Step::BesidePatroni,
    ),
    software(
        "PgBouncer",
        "pgbouncer",
        "pgbouncer*.ini",
        "[pgbouncer] [databases] pool_mode",
        Step::BesidePatroni,
    ),
    software(
        "MySQL or MariaDB",
        "mysql mysqld mariadb galera xtradb pxc proxysql innodbcluster",
        "*.cnf my.ini",
        "[mysqld] [mariadb] [galera] innodb_* wsrep_* gtid_mode binlog_format MYSQL_* MARIADB_* auth.replicationUser secondary",
        Step::Describe,
    ),
    software(
        "MongoDB",
        "mongo mongod mongodb psmdb",
        "mongod*.conf mongod.y*",
        "replSet replSetName systemLog replication.replSetName storage.dbPath replicaSetName auth.replicaSetKey arbiter \
         architecture=replicaset MONGO_* MONGODB_*",
        Step::Describe,
    ),
    software(
        "RabbitMQ",
        "rabbitmq",
        "rabbitmq*.conf rabbitmq.config advanced.config",
        "cluster_formation.* cluster_partition_handling listeners.tcp.* loopback_users* vm_memory_high_watermark* auth.erlangCookie \
         clustering RABBITMQ_*",
        Step::Describe,
    ),
    software(
        "NATS",
        "nats",
        "nats*.conf",
        "jetstream server_name leafnodes http_port routes config.jetstream natsBox",
        Step::Describe,
    ),
    software(
        "Kafka",
        "kafka strimzi redpanda",
        "server.properties kraft*.properties",
        "broker.id process.roles controller.quorum.* log.dirs zookeeper.connect kraft KAFKA_*",
        Step::Describe,
    ),
    software(
        "Cassandra or ScyllaDB",
        "cassandra scylla scylladb k8ssandra",
        "cassandra.y* scylla.y*",
        "seed_provider endpoint_snitch",
        Step::Describe,
    ),
    software(
        "Elasticsearch or OpenSearch",
        "elasticsearch opensearch",
        "elasticsearch.y* opensearch.y*",
        "discovery.seed_hosts cluster.initial_*",
        Step::Describe,
    ),
    software("ClickHouse", "clickhouse", "", "<clickhouse>", Step::Describe),
    software("CockroachDB", "cockroach cockroachdb", "", "", Step::Describe),
    software("Neo4j", "neo4j", "neo4j.conf", "dbms.*", Step::Describe),
    software("Memcached", "memcached", "memcached.conf", "MEMCACHED_*", Step::Describe),
    software("MinIO", "minio", "", "MINIO_*", Step::Describe),
    software(
        "ZooKeeper",
        "zookeeper",
        "zoo*.cfg zookeeper.properties",
        "tickTime initLimit syncLimit ZOO_*",
        Step::BuiltIn("zookeeper"),
    ),
    software(
        "etcd",
        "etcd",
        "etcd*.conf etcd.conf.y* etcd.y* etcd.env",
        "initial-cluster* listen-peer-urls listen-client-urls advertise-client-urls --initial-cluster* --listen-peer-urls ETCD_* auth.rbac",
        Step::BuiltIn("etcd"),
    ),
    software("Vault", "vault openbao", "vault*.hcl", "api_addr cluster_addr disable_mlock", Step::Describe),
    software("Nomad", "nomad", "*.nomad nomad*.hcl *.nomad.hcl", "datacenters", Step::Describe),
    software(
        "Consul",
        "consul",
        "consul*.hcl consul*.json",
        "bootstrap_expect retry_join datacenter server.bootstrapExpect connectInject CONSUL_*",
        Step::BesidePatroni,
    ),
    software("Corosync", "corosync pacemaker", "corosync.conf", "totem nodelist", Step::Describe),
    software(
        "keepalived",
        "keepalived",
        "keepalived*.conf",
        "vrrp_* global_defs virtual_server",
        Step::BesidePatroni,
    ),
    software(
        "nginx",
        "nginx",
        "nginx*.conf",
        "worker_processes worker_connections upstream proxy_pass http events location",
        Step::Describe,
    ),
    software(
        "Terraform",
        "",
        "*.tf *.tfvars *.tf.json *.tfstate terragrunt.hcl",
        "terraform terraform_version resource provider module variable",
        Step::Other(
            "give what it deploys: the output of `helm get manifest`, the servers' configuration files, or what `redis-cli info` and \
             `redis-cli config get '*'` print. The failover of a managed service cannot be simulated",
        ),
    ),
    software(
        "systemd",
        "",
        "*.service",
        "[Unit] [Service]",
        Step::Other("give the configuration file that its `ExecStart` names"),
    ),
    software(
        "Helmfile",
        "",
        "helmfile.y*",
        "releases helmDefaults",
        Step::Other("give the output of `helmfile template`"),
    ),
    software(
        "Kustomize",
        "",
        "kustomization.y*",
        "bases patchesStrategicMerge configMapGenerator",
        Step::Other("give the output of `kubectl kustomize`"),
    ),
];

/// Words that show that a file may be about a server that we read, whatever else it mentions.
const OURS: [&str; 5] = ["redis", "valkey", "sentinel", "pika", "memgraph"];

/// Keys that tell the software in a text, but that the values of any chart may have too.
const ONLY_IN_TEXT: &str =
    "resource provider module variable upstream http events location routes datacenter";

/// The words in the name of a file of values that say nothing about its software.
const IN_NAMES_OF_VALUES: &str =
    "values helm chart bitnami my custom override* ha cluster prod production staging dev test";

/// The keys of YAML documents whose texts name software.
const NAMING: &str =
    "image imageName dockerImage repository apiVersion kind chart name container_name build command";

impl Software {
    /// Returns the error for a configuration file of this software.
    pub fn refusal_of_file(&self, place: &Place) -> Error {
        place.error(&format!("this is a file of {}, which `new` does not read", self.name), &self.help())
    }

    fn refusal_of_deployment(&self, place: &Place) -> Error {
        let what = match self.name {
            "Patroni" => "this deploys Patroni, of which `new` reads only the configuration".to_owned(),
            name => format!("this deploys {name}, for which `new` writes no drills"),
        };
        place.error(&what, &self.help())
    }

    fn help(&self) -> String {
        let described: Vec<String> = gallery::servers()
            .into_iter()
            .filter(|name| matches!(self.step, Step::Describe | Step::BuiltIn(_)) && self.is_named_in(name))
            .map(|name| format!("`firedrill new --system {name} --out drills`"))
            .collect();
        match described.join(" or ") {
            none if none.is_empty() => self.step_in_words(),
            commands => format!(
                "{commands} writes a description that you can adapt\n  help: {}",
                self.step_in_words()
            ),
        }
    }

    fn step_in_words(&self) -> String {
        let patroni = "if it is part of a cluster of Patroni, give the patroni.yml";
        match self.step {
            Step::Describe => format!("to test it, {AS_PROGRAMS}"),
            Step::BesidePatroni => format!("{patroni}. Otherwise {AS_PROGRAMS}"),
            Step::BuiltIn(name) => {
                format!(
                    "`firedrill run {name} --real` runs drills on the installed {}. To test your own settings, {AS_PROGRAMS}",
                    self.name
                )
            }
            Step::Other(step) => step.to_owned(),
        }
    }

    fn is_named_in(&self, text: &str) -> bool {
        text.to_lowercase().split(|c: char| !c.is_ascii_alphabetic()).any(|word| is_listed(self.words, word))
    }
}

/// Whether a text mentions a server that we read.
pub(crate) fn mentions_ours(text: &str) -> bool {
    let text = text.to_lowercase();
    OURS.iter().any(|word| text.contains(word))
}

fn by_file_name(path: &Path) -> Option<&'static Software> {
    let name = path.file_name()?.to_string_lossy().to_lowercase();
    ALL.iter().find(|software| is_listed(software.files, &name))
}

/// Recognises an image by the last part of its name, because a registry or a team may have any name.
pub(crate) fn by_image(image: &str) -> Option<&'static Software> {
    let name = image.rsplit('/').next()?;
    ALL.iter().find(|software| software.is_named_in(name))
}

/// Recognises a name such as `mysql-values.yaml`. With a further word, as in `mysql-cache.yaml`, the software may only be the client.
fn by_name_of_values(path: &Path) -> Option<&'static Software> {
    let name = path.file_stem()?.to_string_lossy().to_lowercase();
    let words = name.split(|c: char| !c.is_ascii_alphabetic());
    let words: Vec<&str> =
        words.filter(|word| !word.is_empty() && !is_listed(IN_NAMES_OF_VALUES, word)).collect();
    ALL.iter().find(|software| !words.is_empty() && words.iter().all(|word| is_listed(software.words, word)))
}

/// Returns the software that has the most of these keys.
fn by_keys(keys: &[&str]) -> Option<&'static Software> {
    let hits = |software: &Software| keys.iter().filter(|key| is_listed(software.keys, key)).count();
    ALL.iter()
        .rev()
        .map(|software| (hits(software), software))
        .filter(|(hits, _)| *hits > 0)
        .max_by_key(|(hits, _)| *hits)
        .map(|(_, software)| software)
}

/// The number of lines or keys that are compared. A file shows its kind long before that.
const KEYS_MAX: usize = 2_000;

/// Recognises a configuration file by its name, or by the keys with which its lines begin.
pub(crate) fn of_text(path: &Path, text: &str) -> Option<&'static Software> {
    let lines = text.lines().map(str::trim).filter(|line| !line.is_empty() && !line.starts_with(['#', ';']));
    let keys =
        lines.filter_map(|line| line.trim_start_matches("export ").split([' ', '\t', '=', ':', '{']).next());
    let keys: Vec<&str> = keys.map(|key| key.trim_matches('"')).take(KEYS_MAX).collect();
    by_file_name(path).or_else(|| by_keys(&keys))
}

/// Recognises the software that a Dockerfile builds on.
pub(crate) fn of_dockerfile(text: &str, place: &Place) -> Option<Error> {
    let software = ALL.iter().find(|software| software.is_named_in(text)).filter(|_| !mentions_ours(text))?;
    Some(place.error(
        &format!("this is a Dockerfile of {}, which `new` does not read", software.name),
        &software.help(),
    ))
}

/// Fails if a document that might be the values of a chart belongs to other software. Charts of one maker share many values, so those of
/// PostgreSQL would otherwise pass for those of Redis.
pub(crate) fn check_values(root: Cursor<'_>) -> Result<(), Error> {
    let (values, place) = (root.peek_json(), root.place().at(0));
    let mut paths = Vec::new();
    for (key, value) in values.as_object().into_iter().flatten() {
        paths.push(key.clone());
        paths.extend(value.as_object().into_iter().flatten().map(|(inner, _)| format!("{key}.{inner}")));
    }
    let image = values["image"].as_str().or(values["image"]["repository"].as_str()).unwrap_or_default();
    if mentions_ours(image) || paths.iter().any(|path| mentions_ours(path)) {
        return Ok(());
    }
    paths.extend(values["architecture"].as_str().map(|value| format!("architecture={value}")));
    let paths = paths.iter().map(String::as_str).filter(|path| !is_listed(ONLY_IN_TEXT, path));
    let paths: Vec<&str> = paths.take(KEYS_MAX).collect();
    let (software, file) = (by_image(image), Path::new(&*place.file));
    match software
        .or_else(|| by_file_name(file))
        .or_else(|| by_keys(&paths))
        .or_else(|| by_name_of_values(file))
    {
        Some(software) if software.name == "Patroni" => Err(software.refusal_of_deployment(&place)),
        Some(software) => Err(software.refusal_of_file(&place)),
        None => Ok(()),
    }
}

/// Returns the error for a Compose file, manifests or values that have no server that we read, if they deploy other software. `images` are
/// further names of images, such as those in Dockerfiles.
pub(crate) fn refusal(place: &Place, document: &Value, images: &[&str]) -> Option<Error> {
    let mut names = images.to_vec();
    collect_names(document, "", &mut names);
    let all = names.join(" ");
    let words: BTreeSet<&str> = all.split(|c: char| !c.is_ascii_alphabetic()).collect();
    let words = Vec::from_iter(words).join(" ");
    let software =
        ALL.iter().find(|software| software.is_named_in(&words)).filter(|_| !mentions_ours(&words))?;
    Some(software.refusal_of_deployment(place))
}

/// Collects all keys, the texts that name software, and the names of variables.
fn collect_names<'v>(value: &'v Value, key: &str, names: &mut Vec<&'v str>) {
    match value {
        Value::Object(fields) => {
            for (key, value) in
                fields.iter().filter(|(key, value)| *key != "annotations" && value["enabled"] != false)
            {
                names.push(key);
                collect_names(value, key, names);
            }
        }
        Value::Array(items) => items.iter().for_each(|item| collect_names(item, key, names)),
        Value::String(text) if key == "environment" => names.extend(text.split('=').next()),
        Value::String(text) if is_listed(NAMING, key) => names.push(text),
        _ => {}
    }
}
