//! Gives types to the kinds that records and results store as text.
//!
//! The stored fields stay strings, because a file can come from a later release, and a server profile can define further kinds of clues.

use super::FaultRecord;
use super::application::Finding;
use super::data::Limit;

/// Defines an enum whose variants have stored names, and a variant `Other` for every other name.
macro_rules! stored_kinds {
    ($(#[$meta:meta])* $kind:ident { $($variant:ident = $name:literal,)* }) => {
        $(#[$meta])*
        #[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Hash)]
        pub enum $kind {
            $($variant,)*
            /// Any other kind. Only the stored text tells two of them apart.
            Other,
        }

        impl $kind {
            /// Returns the name under which files store this kind.
            pub const fn name(self) -> &'static str {
                match self {
                    $(Self::$variant => $name,)*
                    Self::Other => "other",
                }
            }

            /// Returns the kind that has this stored name, or `Other`.
            pub fn from_name(name: &str) -> Self {
                match name {
                    $($name => Self::$variant,)*
                    _ => Self::Other,
                }
            }
        }
    };
}

stored_kinds! {
    /// The kind of a recorded fault. The names are those of scenario files.
    FaultKind {
        Crash = "crash",
        HostCrash = "host_crash",
        Pause = "pause",
        Suspend = "suspend",
        Cut = "cut",
        Slow = "slow",
        Clock = "clock",
        Disk = "disk",
        Terminate = "terminate",
        Command = "command",
        Rename = "rename",
        Dns = "dns",
        Certificates = "certificates",
        Reset = "reset",
        Idle = "idle",
        Failover = "failover",
        Runbook = "runbook",
        Restore = "restore",
        Upgrade = "upgrade",
        Damage = "damage",
        Hang = "hang",
        DelayThreads = "delay_threads",
    }
}

/// How a cause gets the name by which findings are grouped and users accept it. A vague name can stand for several weaknesses.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Naming {
    ByKind,
    /// The constant words of its log line follow the kind. It is vague without any.
    ByLine,
    BySubjects,
    /// The name is that of another kind, because only chance decides between the two.
    As(ClueKind),
    /// The number of exits depends on the length of the fault, so a quoted line makes it an exit with those last words.
    ByLastWords,
    /// All members with such a clue follow the kind, so that the risk of the first covers no further one.
    ByMembers,
    ByService,
    /// The service follows the kind, and then the constant words of the events that it has stopped.
    ByEvents,
    ByProblem,
    ByProperty,
    Vague,
    VagueByProblem,
    VagueByLine,
    /// The code with which a server has refused the clients follows the kind.
    VagueByErrorCode,
}

/// A group of kinds of clues that other code treats alike.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum ClueGroup {
    /// It names anomalies of transactions.
    Anomaly,
    /// It states one entry of a run's damage.
    Damage,
    /// It states a problem that the deployment had before the first fault.
    BeforeFaults,
    /// The servers have given up or failed.
    Stall,
    /// It says only that something took long, and leaves the reason open.
    Delay,
    /// The timeout of the failure detection can explain it.
    OfTimeout,
    /// A data folder that does not outlive its container can explain it.
    OfRestart,
    /// A primary has outlived its manager, and a watchdog would have reset it.
    OfWatchdog,
}

/// Each row has a kind, its stored name, its naming, its groups, and the title of its finding.
macro_rules! clue_kinds {
    ($($variant:ident = $name:literal, $naming:ident $(($other:ident))?, $([$($group:ident),*],)? $title:literal;)*) => {
        stored_kinds! {
            /// The kind of a clue. The advice in a server profile refers to these names.
            ClueKind { $($variant = $name,)* }
        }

        impl ClueKind {
            pub fn naming(self) -> Naming {
                match self {
                    $(Self::$variant => Naming::$naming $((Self::$other))?,)*
                    Self::Other => Naming::ByKind,
                }
            }

            pub fn is(self, group: ClueGroup) -> bool {
                let groups: &[ClueGroup] = match self {
                    $(Self::$variant => &[$($(ClueGroup::$group),*)?],)*
                    // The signs of a server profile.
                    Self::Other => &[ClueGroup::Stall],
                };
                groups.contains(&group)
            }

            pub fn all_in(group: ClueGroup) -> impl Iterator<Item = ClueKind> {
                [$(Self::$variant),*].into_iter().filter(move |kind| kind.is(group))
            }

            /// Says what is wrong with the deployment, unless only the symptom can say that.
            pub fn title(self) -> Option<&'static str> {
                let title = match self {
                    $(Self::$variant => $title,)*
                    Self::Other => "",
                };
                (!title.is_empty()).then_some(title)
            }
        }
    };
}

clue_kinds! {
    // Lost writes.
    StalePrimary = "stale-primary", As(NotReplicated), "A failover loses writes that were not replicated";
    NotReplicated = "not-replicated", ByKind, "A failover loses writes that were not replicated";
    NotStored = "not-stored", ByKind, [OfRestart], "A restart loses writes that were not on disk";
    EmptyVolume = "empty-volume", ByKind, "Writes are lost with a node's volume";
    LostInRestart = "lost-in-restart", Vague, [OfRestart], "Writes are missing after a restart";
    OldPrimaryLeads = "old-primary-leads", ByKind, [OfWatchdog], "An old primary leads again without the newer writes";
    OldPrimaryReturned = "old-primary-returned", ByKind, "A restarted old primary leads without the newer writes";

    // Roles and consistency.
    TwoPrimaries = "two-primaries", Vague, [OfWatchdog], "Two primaries accept writes";
    SharedAddress = "shared-address", ByKind, "Two machines hold the same address";
    NotLinearizable = "not-linearizable", Vague, "The history is not linearizable";
    Failover = "failover", Vague, "An unwanted failover takes place";

    // The anomalies of transactions.
    CorruptTransaction = "corrupt-transaction", ByKind, [Anomaly], "";
    LostCommit = "lost-commit", ByKind, [Anomaly], "Committed transactions are lost";
    TwoHolders = "two-holders", ByKind, [Anomaly], "Two clients hold the same lock";
    DirtyRead = "dirty-read", ByKind, [Anomaly], "Transactions see uncommitted data";
    SnapshotAnomaly = "snapshot-anomaly", ByKind, [Anomaly], "Transactions break snapshot isolation";
    WriteSkew = "write-skew", ByKind, [Anomaly], "Transactions show write skew";
    StaleRead = "stale-read", ByKind, [Anomaly], "Transactions read stale data";
    StaleReplicaRead = "stale-replica-read", ByKind, [Anomaly], "";
    ReplicaAnomaly = "replica-anomaly", ByKind, [Anomaly], "Reads from replicas show anomalies";

    // Outages.
    NoCopy = "no-copy", ByKind, "No replica is left to take over";
    NoMajority = "no-majority", ByKind, "The cluster loses its quorum";
    NoManager = "no-manager", ByKind, "Nothing performs a failover";
    NeedsReplica = "needs-replica", ByKind, "The primary takes no writes without a replica";
    SharedMachine = "shared-machine", ByKind, "Several members fail together";
    ProxyDown = "proxy-down", ByKind, "Clients cannot write while a proxy is down";
    SpareUnused = "spare-unused", ByKind, "Clients do not reach the spare proxy";
    DependencyDown = "dependency-down", ByKind, "The service stops with a container on its path";
    SlowDetection = "slow-detection", ByKind, [OfTimeout], "The failure is detected too late";
    NoAgreement = "no-agreement", ByKind, [Stall], "Too few members agree that the primary is down";
    NoFailover = "no-failover", ByLine, [Stall], "No failover takes place";
    SlowFailover = "slow-failover", ByKind, [Delay, OfTimeout], "The failover takes too long";
    DuringDisk = "during-disk", VagueByErrorCode, "Writes stop during a disk fault";
    DuringClock = "during-clock", VagueByErrorCode, "Writes stop during a clock fault";
    DuringHang = "during-hang", VagueByErrorCode, [OfWatchdog], "Writes stop while a process hangs";
    DuringCut = "during-cut", VagueByErrorCode, [Delay], "Writes stop during a network fault";
    AfterFailover = "after-failover", VagueByErrorCode, [Delay], "Clients still cannot write after the failover";
    AfterReturn = "after-return", VagueByErrorCode, [Delay], "Clients still cannot write after the primary is back";
    ClientError = "client-error", VagueByErrorCode, [Delay], "Clients get errors for too long";
    NewConnectionsRefused = "new-connections-refused", ByKind, "New clients cannot write, while open sessions can";

    // The state of a member.
    UnhealthyStart = "unhealthy-start", ByProblem, [BeforeFaults], "The deployment is not healthy before any fault";
    NotWhole = "not-whole", VagueByProblem, "The deployment does not fully recover";
    StaysDown = "stays-down", ByLastWords, [Stall], "A process stays down";
    NewAddress = "new-address", ByKind, "The members return with other addresses";
    RepeatedError = "repeated-error", ByLine, "A member keeps logging an error";
    Exit = "exit", ByLastWords, [Stall], "A process exits";
    CrashLoop = "crash-loop", ByLastWords, [Stall], "A process is in a crash loop";
    FailedHook = "failed-hook", ByLine, "A lifecycle hook fails";
    FailedProbe = "failed-probe", ByLine, [Stall], "A health check fails";
    GracePeriod = "grace-period", ByKind, "A shutdown exceeds its grace period";

    // Kubernetes.
    OperatorAbsent = "operator-absent", ByKind, "The failover waits for the operator";
    FailedLookups = "failed-lookups", ByKind, "DNS lookups fail and delay the recovery";
    EarlyReadiness = "early-readiness", ByKind, "A pod is ready before it has its data";
    EvictedTogether = "evicted-together", ByKind, "A drain evicts too many pods at once";
    SlowFence = "slow-fence", ByKind, "A terminating primary acknowledges writes that are lost";
    SlowShutdown = "slow-shutdown", ByKind, "The failover waits for a terminating primary";

    // The user's application.
    OldPrimary = "old-primary", ByKind, "The application stays on the old primary";
    DeadConnection = "dead-connection", ByKind, "The application waits on a dead connection";
    DroppedConnection = "dropped-connection", ByKind, "The application waits on a connection that a gateway dropped";
    OldAddress = "old-address", ByKind, "The application keeps dialling the old address";
    SlowConnect = "slow-connect", ByKind, "The application hangs in an attempt to connect";
    NoReconnect = "no-reconnect", ByKind, "The application does not reconnect";
    IdleConnection = "idle-connection", ByKind, "The application stops using its connections";
    WrongAnswer = "wrong-answer", ByKind, "The application gives wrong answers";
    BrokenInvariant = "broken-invariant", ByLine, "The application breaks an invariant";
    ConfirmedUnsent = "confirmed-unsent", ByKind, "The application confirms writes that it has not stored";
    BackOff = "back-off", ByKind, "The application waits in a restart back-off";
    NotRunning = "not-running", ByKind, "The application is not running";
    CheckFailed = "check-failed", VagueByLine, "The application fails its checks";
    NoBursts = "no-bursts", ByKind, "";
    RateLimit = "rate-limit", ByKind, "A rate limit slows the check down";
    ChangedContainer = "changed-container", ByMembers, "A container does not return to its steady state";

    // Damage.
    LostData = "lost-data", BySubjects, [Damage], "Your own data is lost";
    IncompleteCopy = "incomplete-copy", BySubjects, [Damage], "";
    FewerReplicas = "fewer-replicas", BySubjects, [Damage], "A shard is left with fewer replicas";
    GrownList = "grown-list", BySubjects, [Damage], "Dead entries pile up in a list of members";
    WeakerSetting = "weaker-setting", BySubjects, [Damage], "The new primary guarantees less than the old one";
    LivenessKills = "liveness-kills", ByService, [Damage], "A liveness probe kills a container that no fault has touched";
    StoppedWork = "stopped-work", ByEvents, [Damage], "A container stops working for good";
    AbandonedWork = "abandoned-work", ByEvents, [Damage, BeforeFaults], "A container gives up its work during the start";
    StalledWork = "stalled-work", ByEvents, [Damage], "A container depends on one arbiter";
    Duplicates = "duplicates", BySubjects, [Damage], "Writes are applied twice";
    HungCommand = "hung-command", BySubjects, [Damage], "A test command hangs";
    ServerError = "server-error", ByLine, [Damage], "";

    // Something that the members did only after the first fault, or without success.
    Unusual = "unusual", VagueByLine, "";

    // The checks of the programs themselves.
    FailedProperty = "failed-property", ByProperty, "A property fails";

    // Runbooks and restores.
    RunbookFailed = "runbook-failed", ByLine, "A command of the runbook fails";
    RestoreTime = "restore-time", ByKind, "The restore takes too long";
    Unfenced = "unfenced", ByKind, "The runbook does not fence the old primary";
    MissedPoint = "missed-point", ByKind, "The restore misses its point in time";
    TornBackup = "torn-backup", ByKind, "The backup holds a state that never existed";
    EmptyBackup = "empty-backup", ByKind, "The restore brings back no writes";
    StaleBackup = "stale-backup", ByKind, "The latest usable backup is too old";
    BackupCycle = "backup-cycle", ByKind, "The writes since the last backup are lost";

    // The size of the data.
    OutOfMemory = "out-of-memory", ByKind, "The data does not fit into memory";
    LogOutrun = "log-outrun", ByKind, "A replica falls behind the primary's log";
    EndlessCopy = "endless-copy", ByKind, "A full resync never finishes";
    EndlessStart = "endless-start", ByKind, "A node never finishes its start";
    PrimaryLoads = "primary-loads", ByKind, "No node takes over while the primary loads its data";
    SlowStart = "slow-start", ByKind, "A node loads its data for too long";
    SlowCopy = "slow-copy", ByKind, "A full resync takes too long";
    UnfinishedSave = "unfinished-save", ByKind, "A shutdown ends before the data is saved";
}

impl ClueKind {
    pub fn is_anomaly(self) -> bool {
        self.is(ClueGroup::Anomaly)
    }

    pub fn is_damage(self) -> bool {
        self.is(ClueGroup::Damage)
    }

    pub fn precedes_faults(self) -> bool {
        self.is(ClueGroup::BeforeFaults)
    }
}

impl FaultRecord {
    pub fn fault_kind(&self) -> FaultKind {
        FaultKind::from_name(&self.kind)
    }
}

impl Finding {
    pub fn clue_kind(&self) -> ClueKind {
        ClueKind::from_name(&self.kind)
    }
}

impl Limit {
    pub fn clue_kind(&self) -> ClueKind {
        ClueKind::from_name(&self.kind)
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_stored_name_gives_its_kind_and_an_unknown_one_gives_other() {
        assert_eq!(FaultKind::from_name("host_crash"), FaultKind::HostCrash);
        assert_eq!(ClueKind::StaysDown.name(), "stays-down");
        assert_eq!(ClueKind::from_name("no-spare"), ClueKind::Other);
    }
}
