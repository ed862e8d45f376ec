//! Recognises well-known container images. It knows which command each one starts by default, and which
//! images, such as exporters, are never part of a deployment.

use super::files::Chunk;
use crate::translation::formats::dotenv::Variables;
use crate::translation::input::Place;
use crate::translation::input::rules::is_listed;

/// The images that only look at servers or export their metrics.
const OBSERVERS: &str = "*exporter* redisinsight redis-insight redis-commander phpredisadmin p3x-redis-ui redis-stat rebrow lab mgconsole \
    vector vmagent fluent-bit fluentd filebeat promtail";

#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub(crate) enum Family {
    /// Docker's official image of Redis, or Valkey's own.
    Official,
    Bitnami,
    RedisStack,
    Pika,
    Memgraph,
    HaProxy,
    Observer,
    #[default]
    Unknown,
}

#[derive(Clone, Debug, Default)]
pub(crate) struct Image {
    /// The last part of its name, such as `redis-sentinel`.
    pub name: String,
    /// The last part of its name as it is written, with the tag.
    pub reference: String,
    pub tag: String,
    pub family: Family,
    /// Whether only the container's variables suggest the family.
    pub is_guessed: bool,
}

impl Image {
    /// Recognises an image by its reference, such as `docker.io/bitnami/redis:7.2@sha256:..`. Copies in private registries keep the last
    /// part of the name, so the container's variables decide whether such a copy is Bitnami's.
    pub fn of(reference: &str, variables: &Variables) -> Image {
        let reference = reference.split('@').next().unwrap_or_default();
        let (owner, last) = reference.rsplit_once('/').unwrap_or(("library", reference));
        let (name, tag) = last.split_once(':').unwrap_or((last, ""));
        let is_official =
            ["library", "docker.io", "valkey"].contains(&owner.rsplit('/').next().unwrap_or(owner));
        let by_variables = super::bitnami::image_for(variables).filter(|_| !is_official);
        let is_bitnami = owner.contains("bitnami") || tag.contains("-debian-") || by_variables.is_some();
        let family = match name {
            "redis" | "valkey" | "redis-sentinel" | "valkey-sentinel" | "redis-cluster"
            | "valkey-cluster"
                if is_bitnami =>
            {
                Family::Bitnami
            }
            "redis" | "valkey" | "valkey-bundle" => Family::Official,
            "redis-stack" | "redis-stack-server" => Family::RedisStack,
            "pika" | "pikiwidb" => Family::Pika,
            "memgraph" | "memgraph-mage" | "memgraph-platform" => Family::Memgraph,
            "haproxy" => Family::HaProxy,
            _ if is_listed(OBSERVERS, name) => Family::Observer,
            _ => Family::Unknown,
        };
        // An application may have such variables too, in order to find the servers.
        match by_variables.filter(|_| {
            family == Family::Unknown
                && ["redis", "valkey", "sentinel"].iter().any(|word| name.contains(word))
        }) {
            Some(name) => Image {
                name,
                reference: last.to_owned(),
                tag: tag.to_owned(),
                family: Family::Bitnami,
                is_guessed: true,
            },
            None => Image {
                name: name.to_owned(),
                reference: last.to_owned(),
                tag: tag.to_owned(),
                family,
                is_guessed: false,
            },
        }
    }

    pub fn is_valkey(&self) -> bool {
        self.name.contains("valkey")
    }

    /// Whether its default command is a server.
    pub fn is_of_server(&self) -> bool {
        !matches!(self.family, Family::Unknown | Family::Observer | Family::HaProxy)
    }

    pub(super) fn entrypoint(&self, place: &Place) -> Vec<Chunk> {
        let program = match self.family {
            Family::Official | Family::HaProxy => "docker-entrypoint.sh".to_owned(),
            Family::Bitnami => format!("/opt/bitnami/scripts/{}/entrypoint.sh", self.name),
            Family::Memgraph => "/usr/lib/memgraph/memgraph".to_owned(),
            _ => return Vec::new(),
        };
        vec![Chunk::new(&program, place)]
    }

    pub(super) fn command(&self, place: &Place) -> Vec<Chunk> {
        let words = match self.family {
            Family::Official => self.server().to_owned(),
            Family::Bitnami => format!("/opt/bitnami/scripts/{}/run.sh", self.name),
            Family::RedisStack => "/entrypoint.sh".to_owned(),
            Family::Pika => "/pika/bin/pika -c /pika/conf/pika.conf".to_owned(),
            Family::HaProxy => "haproxy -f /usr/local/etc/haproxy/haproxy.cfg".to_owned(),
            _ => String::new(),
        };
        words.split_whitespace().map(|word| Chunk::new(word, place)).collect()
    }

    /// Returns the name of its server program.
    pub(super) fn server(&self) -> &'static str {
        match self.family {
            Family::HaProxy => "haproxy",
            _ if self.is_valkey() => "valkey-server",
            _ => "redis-server",
        }
    }

    pub(super) fn working_dir(&self) -> &'static str {
        if matches!(self.family, Family::Official | Family::RedisStack) { "/data" } else { "/" }
    }
}
