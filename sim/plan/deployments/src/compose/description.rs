//! Defines how a scenario refers to a Compose project.

use super::Node;
use firedrill_contract::settings;
use firedrill_contract::units::Span;
use firedrill_engine::topology::{ManagedDatabase, TestedApplication};
use std::collections::BTreeMap;

settings! {
    /// Settings of the system `compose`, which `firedrill new --real` writes. Paths are relative to the file that has them.
    #[schemars(rename = "ComposeConfig")]
    pub struct Config {
        /// The Compose files, in the order of `docker compose -f`, and then any `firedrill.yaml`.
        files: Vec<String> = Vec::new(),
        /// It is set if `files` describe machines without containers. Each of `containers` is then a unit of systemd.
        #[serde(skip_serializing_if = "Option::is_none")]
        hosts: Option<HostFacts> = None,
        /// The files of variables. The default is `.env` beside the first Compose file.
        #[serde(skip_serializing_if = "Vec::is_empty")]
        env_files: Vec<String> = Vec::new(),
        /// The places in which images are sought, after those of `--images`.
        #[serde(skip_serializing_if = "Vec::is_empty")]
        images: Vec<String> = Vec::new(),
        /// The active profiles.
        #[serde(skip_serializing_if = "Vec::is_empty")]
        profiles: Vec<String> = Vec::new(),
        /// Values for the variables in the Compose files. They take precedence over the shell and over `.env`.
        #[serde(skip_serializing_if = "BTreeMap::is_empty")]
        variables: BTreeMap<String, String> = BTreeMap::new(),
        /// Other images to run. A key is a service, an image, or the name of an image without its tag.
        #[serde(skip_serializing_if = "BTreeMap::is_empty")]
        replace_images: BTreeMap<String, String> = BTreeMap::new(),
        /// The image that the fault `upgrade` gives to the members. `--upgrade-to` sets this.
        #[serde(skip_serializing_if = "Option::is_none")]
        upgrade_to: Option<String> = None,
        /// The changed project whose containers the fault `upgrade` starts in a rehearsal. It is never stored.
        #[serde(skip)]
        successor: Option<Box<Config>> = None,
        /// The containers, as their first start has shown them. Change them with `x-firedrill` and `new --update`.
        containers: Vec<Node> = Vec::new(),
        /// For each shard of a Redis or Valkey cluster, its ranges of slots.
        #[serde(skip_serializing_if = "Vec::is_empty")]
        shards: Vec<Vec<[u16; 2]>> = Vec::new(),
        /// Whether the data nodes report which of them is the primary.
        has_primary: bool = true,
        /// Whether the arbiters are sentinels whose output shows the steps of a failover.
        #[serde(skip_serializing_if = "std::ops::Not::not")]
        logs_votes: bool = false,
        /// The addresses of the user's application, if the clients use that in the place of the database.
        #[serde(skip_serializing_if = "Option::is_none")]
        application: Option<String> = None,
        /// The application whose checks are the workload beside the clients of the database.
        #[serde(skip_serializing_if = "Option::is_none")]
        tested_application: Option<TestedApplication> = None,
        /// The single database of that application.
        #[serde(skip_serializing_if = "Option::is_none")]
        managed: Option<ManagedDatabase> = None,
        /// Whether a container that mounts the project's folder sees `firedrill-results` in it as empty.
        #[serde(skip_serializing_if = "std::ops::Not::not")]
        hides_results: bool = false,
        /// Whether a run may begin although the cluster is incomplete, for example because a replica does not replicate.
        #[serde(skip_serializing_if = "std::ops::Not::not")]
        starts_degraded: bool = false,
        /// Whether the clients use the application's database and write concern.
        #[serde(skip_serializing_if = "std::ops::Not::not")]
        follows_application: bool = false,
        /// The addresses at which the first start has found replicas, and from which the clients also read. The setting
        /// `client: {reads_from: ...}` overrides them.
        #[serde(skip_serializing_if = "Vec::is_empty")]
        read_endpoints: Vec<String> = Vec::new(),
        /// The database that the drill tests, unless that is the one which the discovery chooses by itself.
        #[serde(skip_serializing_if = "Option::is_none")]
        store: Option<firedrill_engine::topology::FurtherStore> = None,
        /// The age that the containers get before the run. Without it, the run begins as soon as the cluster has formed.
        #[serde(skip_serializing_if = "Option::is_none")]
        age: Option<firedrill_engine::topology::Age> = None,
        /// The data in production, and the rates at which it moves. Without this, bytes take no time.
        #[serde(skip_serializing_if = "Option::is_none")]
        size: Option<firedrill_engine::topology::Size> = None,
        /// The time at which the clocks begin, as in `2027-03-01T12:00:00Z`. By default that is the first moment of 2026.
        #[serde(skip_serializing_if = "Option::is_none")]
        date: Option<String> = None,
        /// The digests that the files and images had when the drills were written.
        #[serde(skip_serializing_if = "BTreeMap::is_empty")]
        digests: BTreeMap<String, String> = BTreeMap::new(),
        /// The variables that the files took from the shell at that time, without passwords. They are only shown and compared.
        #[serde(skip_serializing_if = "BTreeMap::is_empty")]
        shell: BTreeMap<String, String> = BTreeMap::new(),
        /// A digest of the parts of the files from which the drills follow. If it changes, the drills must be updated.
        basis: String = String::new(),
        /// The time from the moment at which the cluster has formed to the first operation.
        warmup: Span = Span::secs(1),
        /// The time that replication needs after the last write, before the final reads check what survived.
        quiesce: Span = Span::secs(3),
        /// The number of starts from which all runs branch. The default is 4. With 0, each seed starts the servers itself.
        #[serde(skip_serializing_if = "Option::is_none")]
        starts: Option<u32> = None,
        /// Whether the first of these starts finds the roles as `new` does, so that `run FILE` needs one start for both.
        #[serde(skip_serializing_if = "std::ops::Not::not")]
        continues_survey: bool = false,
    }
}

settings! {
    /// The facts that the files of the hosts have shown.
    pub struct HostFacts {
        /// The addresses of the hosts' network that their settings name, such as floating ones. No client gets one of them.
        named_addresses: Vec<firedrill_contract::Ipv4Addr> = Vec::new(),
    }
}
