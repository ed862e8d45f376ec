//! Defines what a drill can need of a deployment. Each need has its words for the manual, and a reason for a deployment that lacks it.

use crate::drills::fit::Fit;
use crate::drills::platform::Reason;
use crate::drills::platform::kubernetes::Kubernetes;
use crate::drills::profile::disasters::{Restore, Sites};
use crate::drills::profile::{UnsafeSettings, Upgrade, millis};
use crate::topology::{Dependency, PlatformKind};
use crate::topology::{ManagedDatabase, NodeRole, TestedApplication};

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum Need {
    OwnDatabase,
    Failover,
    Peer,
    UnattendedRejoin,
    Manager,
    Operator,
    Syncs,
    Arbiter,
    Coordinator,
    Proxy,
    Dependency,
    Switchover,
    GrowingFiles,
    LongOutage,
    Renewal,
    UnattendedStart,
    Kubernetes,
    NoKubernetes,
    Containers,
    NoContainers,
    DockerNames,
    Application,
    ManagedDatabase,
    Standby,
    Restore,
    BackupJob,
    Archive,
    Mistake,
    Sites,
    NewRelease,
    UnsafeSettings,
    Contention,
    NormalNetwork,
}

/// The form in which a user gives real programs.
#[derive(Clone, Copy, PartialEq, Eq)]
pub enum Form {
    Compose,
    Manifests,
    Description,
}

pub(super) fn require(holds: bool, otherwise: Reason) -> Result<(), Reason> {
    if holds { Ok(()) } else { Err(otherwise) }
}

impl Need {
    /// Returns `None` for the needs that the manual's column of platforms shows.
    pub fn in_words(self) -> Option<&'static str> {
        Some(match self {
            Need::OwnDatabase => "a database that you run yourself (not a cloud provider)",
            Need::Failover => "a primary and a replica",
            Need::Peer => "a second data node",
            Need::UnattendedRejoin => "data nodes that rejoin by themselves or with `rejoin`",
            Need::Manager => "`manager`",
            Need::Operator => "an operator",
            Need::Syncs => "the drill `slow-disk`",
            Need::Arbiter => "an arbiter",
            Need::Coordinator => "an arbiter, or `coordinator`",
            Need::Proxy => "a proxy",
            Need::Dependency => "a container on that path",
            Need::Switchover => "Sentinel, Patroni, a known operator or `switchover`",
            Need::GrowingFiles => "`fills_disk`",
            Need::LongOutage => "`long_outage`",
            Need::Renewal => "`renew`",
            Need::UnattendedStart => "`all-restart` without `repairs`",
            Need::Kubernetes
            | Need::NoKubernetes
            | Need::Containers
            | Need::NoContainers
            | Need::DockerNames => return None,
            Need::Application => "`--check` or `--test`",
            Need::ManagedDatabase => "a single database",
            Need::Standby => "a standby of the managed database",
            Need::Restore => "`restore`",
            Need::BackupJob => "a job that makes the backups",
            Need::Archive => "`archive`",
            Need::Mistake => "`mistake`",
            Need::Sites => "`sites`",
            Need::NewRelease => "`--upgrade-to`",
            Need::UnsafeSettings => "`unsafe_settings`",
            Need::NormalNetwork => "`normal_network`",
            Need::Contention => "clients that read and write the database itself",
        })
    }

    /// Whether a deployment that lacks it can still suffer the drill's failure.
    pub fn is_only_for_testing(self) -> bool {
        use Need::{
            GrowingFiles, LongOutage, Mistake, NewRelease, Restore, Sites, Syncs, UnattendedRejoin,
            UnattendedStart,
        };
        matches!(
            self,
            GrowingFiles
                | LongOutage
                | Mistake
                | NewRelease
                | Restore
                | Sites
                | Syncs
                | UnattendedRejoin
                | UnattendedStart
        )
    }

    /// Whether a deployment of this form can meet it.
    pub fn is_possible_in(self, form: Form) -> bool {
        match self {
            Need::Kubernetes => form == Form::Manifests,
            Need::NoKubernetes => form != Form::Manifests,
            Need::NoContainers => form == Form::Description,
            Need::Containers | Need::Renewal | Need::Standby | Need::Dependency | Need::Operator => {
                form != Form::Description
            }
            Need::ManagedDatabase | Need::DockerNames => form == Form::Compose,
            _ => true,
        }
    }

    /// Returns the reason, in words for the user, if the deployment does not meet this need. Of several reasons, it
    /// returns the first.
    pub fn check(self, fit: &Fit<'_>) -> Result<(), Reason> {
        let topology = fit.topology;
        let profile = fit.profile;
        match self {
            Need::OwnDatabase => {
                require(topology.managed.is_none(), "the database is treated as a managed service")
            }
            Need::Failover => {
                require(topology.managed.is_none(), "the database is treated as a managed service")?;
                require(fit.names(NodeRole::Data).len() > 1, "there is only one data node")?;
                require(topology.has_primary, "nothing shows which data node is the primary")?;
                require(!profile.without.contains_key("machine-lost"), "`machine-lost` is left out")
            }
            Need::Peer => {
                Need::OwnDatabase.check(fit)?;
                require(fit.names(NodeRole::Data).len() > 1, "there is only one data node")?;
                require(topology.replicas() > 0, "not every primary has a replica")
            }
            Need::UnattendedRejoin => require(
                profile.rejoin.is_some() || fit.repair("machine-lost").or(fit.repair("long-cut")).is_none(),
                "a data node rejoins only with one of the `repairs`, and these faults do not say which node needs it (`rejoin` runs on all)",
            ),
            Need::Contention => fit.can_contend(),
            Need::NormalNetwork => fit.normal_network().map(drop),
            Need::Manager => fit.manager().map(drop),
            Need::Operator => fit.operators().map(drop),
            Need::Syncs => require(!profile.without.contains_key("slow-disk"), "`slow-disk` is left out"),
            Need::Switchover if profile.usual_switchover.is_some() && profile.switchover.is_none() => {
                Need::Failover.check(fit)
            }
            Need::Coordinator if profile.coordinator.is_some() => Ok(()),
            Need::Arbiter | Need::Coordinator => fit.last_arbiter().map(drop),
            Need::Proxy => fit.first_proxy().map(drop),
            Need::Dependency => fit.dependencies().map(drop),
            Need::Switchover => fit.switchover().map(drop),
            Need::GrowingFiles => require(
                profile.fills_disk,
                "the load is not known to need new space on the disk (`fills_disk`)",
            ),
            Need::LongOutage => require(
                millis(profile.long_outage) > 0,
                "no time is known after which a replica gives up (`long_outage`)",
            ),
            Need::Renewal => fit.renewal().map(drop),
            Need::UnattendedStart => {
                require(!profile.without.contains_key("all-restart"), "`all-restart` is left out")?;
                require(fit.repair("all-restart").is_none(), "`all-restart` needs an operator")
            }
            Need::Kubernetes => fit.cluster().map(drop),
            Need::NoKubernetes => require(topology.pods().is_none(), "`pod-deleted` takes its place"),
            Need::Containers => require(topology.runs_containers(), "the programs do not run in containers"),
            Need::NoContainers => {
                require(!topology.runs_containers(), "a fault cannot kill a single process of a container")
            }
            Need::DockerNames => require(
                matches!(topology.platform, PlatformKind::Compose) && !topology.is_on_hosts,
                "only in Compose does a member lose its name with its process",
            ),
            Need::Application => fit.application().map(drop),
            Need::ManagedDatabase => fit.managed().map(drop),
            Need::Standby => fit.standby().map(drop),
            Need::Restore => fit.restore().map(drop),
            Need::BackupJob => require(
                fit.restore()?.backup.is_empty(),
                "no job makes the backups, and the commands of `backup` cannot follow a failure",
            ),
            Need::Archive => fit.archive().map(drop),
            Need::Mistake => require(!fit.restore()?.mistake.is_empty(), "`restore` has no `mistake`"),
            Need::Sites => fit.sites().map(drop),
            Need::NewRelease => fit.upgrade().map(drop),
            Need::UnsafeSettings => fit.unsafe_settings().map(drop),
        }
    }
}

/// Each method returns the part of a deployment that meets a need.
impl Fit<'_> {
    pub(super) fn last_arbiter(&self) -> Result<&str, Reason> {
        self.names(NodeRole::Arbiter).pop().ok_or("there is no arbiter")
    }

    pub(super) fn normal_network(&self) -> Result<crate::drills::given::NormalNetwork, Reason> {
        self.profile
            .normal_network
            .ok_or("nothing says what your network does on an ordinary day (`normal_network`)")
    }

    pub(super) fn manager(&self) -> Result<&str, Reason> {
        self.profile
            .manager
            .as_deref()
            .ok_or("no program is known that manages the database beside it (`manager`)")
    }

    /// Returns the containers of each of the operator's pods.
    pub(super) fn operators(&self) -> Result<Vec<Vec<&str>>, Reason> {
        let all = Vec::from_iter(self.topology.members.iter().filter(|it| it.role == NodeRole::Operator));
        require(!all.is_empty(), "there is no operator")?;
        let pods = all.chunk_by(|one, next| self.topology.pods().is_some() && one.place == next.place);
        Ok(pods.map(|pod| pod.iter().map(|it| it.name.as_str()).collect()).collect())
    }

    pub(super) fn first_proxy(&self) -> Result<&str, Reason> {
        self.profile.proxy.as_deref().ok_or("no proxy is known")
    }

    pub(super) fn dependencies(&self) -> Result<&[Dependency], Reason> {
        let topology = self.topology;
        require(topology.runs_containers(), "only the connections of containers are followed")?;
        let otherwise = match topology.application {
            Some(_) => "neither the clients nor the application were seen to use a further container",
            None => "the clients pass no further container, and no application is tested",
        };
        require(!topology.dependencies.is_empty(), otherwise)?;
        Ok(&topology.dependencies)
    }

    pub(super) fn switchover(&self) -> Result<&str, Reason> {
        self.profile
            .switchover
            .as_deref()
            .ok_or("no command is known that hands the role over (`switchover`)")
    }

    /// Returns the command that renews a certificate, and the time in ms by which one has expired.
    pub(super) fn renewal(&self) -> Result<(&str, u64), Reason> {
        let words =
            self.profile.renew.as_deref().ok_or("no command is known that renews a certificate (`renew`)")?;
        let expiry = self
            .profile
            .expires_within
            .ok_or("Firedrill finds certificates only in the files of containers")?;
        Ok((words, millis(expiry)))
    }

    pub(super) fn cluster(&self) -> Result<Kubernetes<'_>, Reason> {
        let pods = self.topology.pods().ok_or("the deployment does not run in Kubernetes")?;
        Ok(Kubernetes { setting: self.platform.setting(), pods })
    }

    pub(super) fn application(&self) -> Result<&TestedApplication, Reason> {
        self.topology.application.as_ref().ok_or("no application is tested (`--check` or `--test`)")
    }

    pub(super) fn managed(&self) -> Result<&ManagedDatabase, Reason> {
        self.topology
            .managed
            .as_ref()
            .ok_or("only a single database in a Compose file is treated as a managed service")
    }

    /// Returns the primary of a managed database, and its standby.
    pub(super) fn standby(&self) -> Result<(&str, &str), Reason> {
        let of_variant = self.topology.with_standby.as_ref().and_then(|it| it.managed.as_ref());
        let managed =
            self.topology.managed.as_ref().or(of_variant).ok_or("only a single database gets a standby")?;
        Ok((&managed.primary, managed.standby.as_deref().ok_or("the database has no standby")?))
    }

    pub(super) fn restore(&self) -> Result<&Restore, Reason> {
        self.profile.restore.as_ref().ok_or("no commands are known that restore a backup (`restore`)")
    }

    pub(super) fn archive(&self) -> Result<&str, Reason> {
        self.restore()?.archive.as_deref().ok_or("`restore` has no `archive`")
    }

    pub(super) fn sites(&self) -> Result<&Sites, Reason> {
        self.profile.sites.as_ref().ok_or("the members are not divided into sites (`sites`)")
    }

    pub(super) fn upgrade(&self) -> Result<&Upgrade, Reason> {
        self.profile.upgrade.as_ref().ok_or("no other release is given (`--upgrade-to`)")
    }

    pub(super) fn unsafe_settings(&self) -> Result<&UnsafeSettings, Reason> {
        self.profile
            .unsafe_settings
            .as_ref()
            .ok_or("no settings are known that must lose writes (`unsafe_settings`)")
    }
}
