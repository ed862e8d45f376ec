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

stored_kinds! {
    /// The kind of a clue. The advice in a server profile refers to these names.
    ClueKind {
        // Lost writes.
        StalePrimary = "stale-primary",
        NotReplicated = "not-replicated",
        NotStored = "not-stored",
        EmptyVolume = "empty-volume",
        LostInRestart = "lost-in-restart",
        OldPrimaryLeads = "old-primary-leads",
        OldPrimaryReturned = "old-primary-returned",

        // Roles and consistency.
        TwoPrimaries = "two-primaries",
        SharedAddress = "shared-address",
        NotLinearizable = "not-linearizable",
        Failover = "failover",

        // The anomalies of transactions.
        CorruptTransaction = "corrupt-transaction",
        LostCommit = "lost-commit",
        TwoHolders = "two-holders",
        DirtyRead = "dirty-read",
        SnapshotAnomaly = "snapshot-anomaly",
        WriteSkew = "write-skew",
        StaleRead = "stale-read",
        StaleReplicaRead = "stale-replica-read",
        ReplicaAnomaly = "replica-anomaly",

        // Outages.
        NoCopy = "no-copy",
        NoMajority = "no-majority",
        NoManager = "no-manager",
        NeedsReplica = "needs-replica",
        SharedMachine = "shared-machine",
        ProxyDown = "proxy-down",
        SpareUnused = "spare-unused",
        DependencyDown = "dependency-down",
        SlowDetection = "slow-detection",
        NoAgreement = "no-agreement",
        NoFailover = "no-failover",
        SlowFailover = "slow-failover",
        DuringDisk = "during-disk",
        DuringClock = "during-clock",
        DuringHang = "during-hang",
        DuringCut = "during-cut",
        AfterFailover = "after-failover",
        AfterReturn = "after-return",
        ClientError = "client-error",
        NewConnectionsRefused = "new-connections-refused",

        // The state of a member.
        UnhealthyStart = "unhealthy-start",
        NotWhole = "not-whole",
        StaysDown = "stays-down",
        NewAddress = "new-address",
        RepeatedError = "repeated-error",
        Exit = "exit",
        CrashLoop = "crash-loop",
        FailedHook = "failed-hook",
        FailedProbe = "failed-probe",
        GracePeriod = "grace-period",

        // Kubernetes.
        OperatorAbsent = "operator-absent",
        FailedLookups = "failed-lookups",
        EarlyReadiness = "early-readiness",
        EvictedTogether = "evicted-together",
        SlowFence = "slow-fence",
        SlowShutdown = "slow-shutdown",

        // The user's application.
        OldPrimary = "old-primary",
        DeadConnection = "dead-connection",
        DroppedConnection = "dropped-connection",
        OldAddress = "old-address",
        SlowConnect = "slow-connect",
        NoReconnect = "no-reconnect",
        IdleConnection = "idle-connection",
        WrongAnswer = "wrong-answer",
        BrokenInvariant = "broken-invariant",
        ConfirmedUnsent = "confirmed-unsent",
        BackOff = "back-off",
        NotRunning = "not-running",
        CheckFailed = "check-failed",
        NoBursts = "no-bursts",
        RateLimit = "rate-limit",
        ChangedContainer = "changed-container",

        // Damage.
        LostData = "lost-data",
        IncompleteCopy = "incomplete-copy",
        FewerReplicas = "fewer-replicas",
        GrownList = "grown-list",
        WeakerSetting = "weaker-setting",
        LivenessKills = "liveness-kills",
        StoppedWork = "stopped-work",
        AbandonedWork = "abandoned-work",
        StalledWork = "stalled-work",
        Duplicates = "duplicates",
        HungCommand = "hung-command",
        ServerError = "server-error",

        // The checks of the programs themselves.
        FailedProperty = "failed-property",

        // Runbooks and restores.
        RunbookFailed = "runbook-failed",
        RestoreTime = "restore-time",
        Unfenced = "unfenced",
        MissedPoint = "missed-point",
        TornBackup = "torn-backup",
        EmptyBackup = "empty-backup",
        StaleBackup = "stale-backup",
        BackupCycle = "backup-cycle",

        // The size of the data.
        OutOfMemory = "out-of-memory",
        LogOutrun = "log-outrun",
        EndlessCopy = "endless-copy",
        EndlessStart = "endless-start",
        PrimaryLoads = "primary-loads",
        SlowStart = "slow-start",
        SlowCopy = "slow-copy",
        UnfinishedSave = "unfinished-save",
    }
}

impl ClueKind {
    /// Whether such a clue names anomalies of transactions.
    pub fn is_anomaly(self) -> bool {
        (ClueKind::CorruptTransaction..=ClueKind::ReplicaAnomaly).contains(&self)
    }

    /// Whether such a clue states a problem that the deployment had before the first fault.
    pub fn precedes_faults(self) -> bool {
        matches!(self, ClueKind::UnhealthyStart | ClueKind::AbandonedWork)
    }

    /// Whether such a clue states one entry of a run's damage.
    pub fn is_damage(self) -> bool {
        (ClueKind::LostData..=ClueKind::ServerError).contains(&self)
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
