//! Lists the supported Helm charts and recognises which one a values file is for. Users give only the values
//! that they change, so the choice rests on the keys that are typical of each chart and on the image.

use crate::translation::deployment::known_bugs::{Number, number};
use firedrill_terms::CompactSort;
use serde_json::Value;

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum Kind {
    Bitnami,
    BitnamiCluster,
    CloudPirates,
    RedisHa,
    Valkey,
}

/// A chart, in the release that was read.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) struct Chart {
    pub kind: Kind,
    pub maker: &'static str,
    /// As `helm list` shows it.
    pub name: &'static str,
    pub release: &'static str,
    /// The server that it installs if the values name none.
    pub installs: &'static str,
    pub is_valkey: bool,
}

/// Their values have nothing in common with those of the others.
pub(super) const MEMGRAPH: [&str; 2] = ["memgraph-high-availability", "memgraph"];

/// The more popular ones first: they are meant where the values fit several.
const CHARTS: [Chart; 8] = [
    chart(Kind::Bitnami, "redis", "23.1.1", "8.2.1"),
    chart(Kind::Bitnami, "valkey", "4.0.2", "8.1.3"),
    chart(Kind::CloudPirates, "redis", "0.34.18", "8.10.0"),
    chart(Kind::CloudPirates, "valkey", "0.25.5", "9.1.0"),
    chart(Kind::BitnamiCluster, "redis-cluster", "13.0.5", "8.2.1"),
    chart(Kind::BitnamiCluster, "valkey-cluster", "3.0.25", "8.1.3"),
    chart(Kind::RedisHa, "redis-ha", "4.39.0", "8.8.0"),
    chart(Kind::Valkey, "valkey", "0.11.0", "9.1.1"),
];

const fn chart(kind: Kind, name: &'static str, release: &'static str, installs: &'static str) -> Chart {
    let maker = match kind {
        Kind::Bitnami | Kind::BitnamiCluster => "Bitnami",
        Kind::CloudPirates => "CloudPirates",
        Kind::RedisHa => "DandyDeveloper",
        Kind::Valkey => "Valkey",
    };
    let is_valkey = name.as_bytes()[0] == b'v';
    Chart { kind, maker, name, release, installs, is_valkey }
}

impl Kind {
    /// Returns the reviewed lists of the values that its reader does not need.
    pub fn rules(self) -> [&'static str; 2] {
        let own = match self {
            Kind::Bitnami | Kind::BitnamiCluster => include_str!("../../../../rules/bitnami.txt"),
            Kind::CloudPirates => include_str!("../../../../rules/cloudpirates.txt"),
            Kind::RedisHa => include_str!("../../../../rules/redis-ha.txt"),
            Kind::Valkey => include_str!("../../../../rules/valkey.txt"),
        };
        [include_str!("../../../../rules/charts.txt"), own]
    }

    /// Names of values, with those below them where several charts have the first one.
    fn names(self) -> &'static str {
        match self {
            Kind::Bitnami => {
                "architecture auth.acl auth.existingSecret auth.existingSecretPasswordKey auth.password auth.sentinel auth.usePasswordFiles \
                 cluster.enabled cluster.slaveCount commonConfiguration diagnosticMode existingConfigmap kubectl master primary pdb \
                 replica.affinity replica.autoscaling replica.configuration replica.disableCommands replica.externalMaster \
                 replica.extraEnvVars replica.extraFlags replica.livenessProbe replica.persistence replica.podAntiAffinityPreset \
                 replica.readinessProbe replica.replicaCount replica.resources replica.resourcesPreset replica.service replica.startupProbe \
                 replica.tolerations sentinel.automateClusterRecovery sentinel.configuration sentinel.downAfterMilliseconds sentinel.enabled \
                 sentinel.externalAccess sentinel.externalMaster sentinel.failoverTimeout sentinel.getMasterTimeout sentinel.masterService \
                 sentinel.masterSet sentinel.parallelSyncs sentinel.persistence sentinel.primarySet sentinel.quorum \
                 sentinel.redisShutdownWaitFailover sentinel.resourcesPreset sentinel.service sentinel.startupProbe \
                 sentinel.terminationGracePeriodSeconds sentinel.valkeyShutdownWaitFailover slave sysctl useExternalDNS useHostnames usePassword"
            }
            Kind::BitnamiCluster => {
                "cluster.externalAccess cluster.init cluster.nodes cluster.replicas cluster.update persistence podDisruptionBudget \
                 redis.configmap redis.defaultConfigOverride redis.extraEnvVars redis.livenessProbe redis.podAntiAffinityPreset \
                 redis.readinessProbe redis.resourcesPreset redis.useAOFPersistence sysctlImage updateJob usePassword \
                 valkey.configmap valkey.defaultConfigOverride valkey.extraEnvVars valkey.livenessProbe valkey.podAntiAffinityPreset \
                 valkey.readinessProbe valkey.resourcesPreset valkey.useAOFPersistence"
            }
            Kind::CloudPirates => {
                "architecture auth.acl auth.existingSecret auth.existingSecretPasswordKey auth.metrics auth.password auth.sentinel \
                 cluster.announceHostnames cluster.config cluster.externalAccess cluster.startupSleepTime clusterInitJob clusterReplicaCount \
                 config.content config.existingConfigmap config.extraConfig config.maxMemory config.maxMemoryPolicy config.save \
                 customScripts externalMaster externalReplica extraConfig extraFlags ipFamily pdb persistence readinessProbe replicaCount \
                 sentinel.config sentinel.discoveryTimeout sentinel.downAfterMilliseconds sentinel.enabled sentinel.failoverTimeout \
                 sentinel.masterName sentinel.masterProxy sentinel.masterService sentinel.parallelSyncs sentinel.port sentinel.preStop \
                 sentinel.quorum sentinel.redisShutdownWaitFailover sentinel.service sentinel.valkeyShutdownWaitFailover \
                 terminationGracePeriodSeconds useDeployment"
            }
            Kind::RedisHa => {
                "additionalAffinities authKey exporter haproxy hardAntiAffinity hostPath persistentVolume podDisruptionBudget redis.config \
                 redis.customConfig redis.disableCommands redis.lifecycle redis.masterGroupName redis.port redis.readinessProbe \
                 redis.terminationGracePeriodSeconds redis.updateStrategy redisPassword replicas ro_replicas sentinel.announceHostnames \
                 sentinel.auth sentinel.config sentinel.customConfig sentinel.lifecycle sentinel.password sentinel.port sentinel.quorum \
                 sentinel.resolveHostnames splitBrainDetection sysctlImage"
            }
            Kind::Valkey => {
                "auth.aclConfig auth.aclUsers auth.usersExistingSecret dataStorage deploymentStrategy podDisruptionBudget readinessProbe \
                 replica.disklessSync replica.enabled replica.minReplicasMaxLag replica.minReplicasToWrite replica.persistence \
                 replica.replicas replica.replicationUser replica.service valkeyConfig valkeyLogLevel"
            }
        }
    }

    /// How many of these values it has. An image counts for more: Bitnami's charts run no other than their own, and the others no such one.
    fn fits(self, values: &Value) -> usize {
        let has = |name: &&str| match name.split_once('.') {
            Some((first, second)) => values[first].get(second).is_some(),
            None => values.get(*name).is_some(),
        };
        let names = self.names().split_whitespace().filter(has).count();
        let image = super::image(values);
        let is_own = match self {
            Kind::Bitnami | Kind::BitnamiCluster => image.contains("bitnami"),
            Kind::CloudPirates => ["redis", "library/redis", "valkey/valkey"].contains(&&*image),
            // This chart can run Valkey, but the charts for Valkey are meant more often.
            Kind::RedisHa if image == "valkey/valkey" => return names + 2,
            Kind::RedisHa => image == "redis" || image.ends_with("library/redis"),
            // No other chart has this switch.
            Kind::Valkey => image == "valkey/valkey" || values["replica"].get("enabled").is_some(),
        };
        names + if is_own { 3 } else { 0 }
    }
}

/// These values say by themselves nothing of the chart: too many others have them.
const COMMON: [&str; 5] =
    ["persistence", "readinessProbe", "replicaCount", "replicas", "terminationGracePeriodSeconds"];

/// Values that only the charts for Valkey have.
const OF_VALKEY: [&str; 10] = [
    "/primary",
    "/valkey",
    "/config/save",
    "/config/maxMemory",
    "/config/maxMemoryPolicy",
    "/config/extraConfig",
    "/sentinel/primarySet",
    "/sentinel/externalPrimary",
    "/sentinel/masterProxy",
    "/sentinel/valkeyShutdownWaitFailover",
];

/// The chart that has such values.
pub(super) struct Found {
    pub chart: Chart,
    /// Another one that has them as well.
    pub other: Option<Chart>,
    /// How many of them tell it from others.
    pub fits: usize,
}

pub(super) fn recognise(values: &Value, is_valkey: bool, named: Option<&Named>) -> Option<Found> {
    let is_valkey = is_valkey
        || super::image(values).contains("valkey")
        || OF_VALKEY.iter().any(|at| values.pointer(at).is_some());
    let is_meant = |chart: &&Chart| match named {
        Some(named) => named.means(chart),
        None => chart.is_valkey == is_valkey || chart.kind == Kind::Valkey || chart.kind == Kind::RedisHa,
    };
    let mut found: Vec<(usize, Chart)> =
        CHARTS.iter().filter(is_meant).map(|chart| (chart.kind.fits(values), *chart)).collect();
    // A stable sort: of equals the first one is the more popular one.
    found.compact_sort_by_key(|(fits, _)| std::cmp::Reverse(*fits));
    let (most, best) = *found.first()?;
    let says = values.as_object().is_some_and(|all| {
        most > all.keys().filter(|name| COMMON.contains(&name.as_str())).count() || most > 2
    });
    if named.is_none() && !says {
        return None;
    }
    let other = found.get(1).filter(|(fits, other)| *fits == most && other.kind != best.kind);
    Some(Found { chart: best, other: other.map(|(_, other)| *other), fits: most })
}

/// A chart that was named, as `helm list` shows it: `redis-22.0.6`.
#[derive(Clone, Debug, PartialEq, Eq)]
pub(crate) struct Named {
    pub name: String,
    pub release: Option<Number>,
}

impl Named {
    fn means(&self, chart: &Chart) -> bool {
        // Both have a chart of this name. CloudPirates' has had no release 1 yet, as Valkey's own.
        let is_young = self.release.is_some_and(|release| release < [1, 0, 0]);
        let is_of_bitnami = matches!(chart.kind, Kind::Bitnami | Kind::BitnamiCluster);
        self.name == chart.name
            && (self.release.is_none() || is_young != is_of_bitnami || self.name.contains("-"))
    }
}

/// The value of `--chart`.
pub(crate) fn parse(text: &str) -> Result<Named, String> {
    let (name, release) = match text.rsplit_once('-') {
        Some((name, release)) if release.starts_with(|c: char| c.is_ascii_digit()) => {
            let release =
                number(release).ok_or_else(|| format!("`{release}` is not a release such as 23.1.1"))?;
            (name, Some(release))
        }
        _ => (text, None),
    };
    let named = Named { name: name.to_owned(), release };
    let names: Vec<&str> = CHARTS.iter().map(|chart| chart.name).chain(MEMGRAPH).collect();
    if !names.contains(&name) {
        let mut names = names;
        names.compact_sort();
        names.dedup();
        return Err(format!(
            "only these charts are known: {}; for another, give the output of `helm template`",
            names.join(", ")
        ));
    }
    Ok(named)
}
