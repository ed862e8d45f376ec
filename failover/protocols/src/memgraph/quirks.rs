//! This module has one switch for each known Memgraph bug, and all are off by default.
//!
//! Issue and pull request numbers refer to `memgraph/memgraph` on GitHub. Bugs that a setting, version or schedule
//! reproduces have no switch.
//!
//! Eight of 42 documented bugs are not modelled, for these reasons:
//! - PRs 2697 and 3431 need snapshots with their own timestamps, which the model lacks.
//! - PR 1991 makes no difference, because replicas can be ahead of MAIN's disk after a power loss in every modelled
//!   version.
//! - PR 2552 needs whole WAL files, but the model's MAIN sends transactions.
//! - PR 3504 needs a transaction that reads twice, but the model's transactions read only once.
//! - PR 4270 depends on what data instances answered to ROUTE, which is not known.
//! - Issues 3353 and 4811 have no published cause.

quirks! {
    /// The known bugs that are switched on.
    pub struct Quirks of MemgraphQuirk {
        /// Replicas do not know which MAIN they follow, and accept data from any MAIN (before v2.15, PR 1674).
        unfenced_replicas,
        /// An instance that believes it is MAIN is not promoted again although its uuid is outdated, so replicas always
        /// refuse it (v2.21, fixed in v2.22, issue 2468).
        promote_by_role_only,
        /// A deposed leader keeps pinging instances and acting on their replies (v2.20, fixed in v2.21, issue 2374).
        deposed_leader_acts,
        /// A replica is sent the new MAIN's uuid only once, during the failover, instead of whenever it is found to
        /// follow another uuid (v2.20, fixed in v2.21, issues 2405, 2412).
        swap_uuid_once,
        /// The leadership expiry has no effect, so an isolated leader remains leader (v2.18, fixed in v2.19, PR 2224).
        no_leader_expiry,
        /// A new leader reconciles the cluster before it has applied the entries that earlier leaders committed (v2.19,
        /// fixed in v2.20, PR 2248).
        reconcile_before_apply,
        /// A returning MAIN with diverged commits is emptied in one step and receives the new data only in a later one
        /// (v3.0, fixed in v3.1, issue 2744).
        separate_reset_rpc,
        /// A promoted replica reuses the timestamp of its last transaction for its first new one (v2.20.0, fixed in
        /// v2.20.1, issue 2367).
        promote_timestamp_not_advanced,
        /// The failure of a SYNC replica is reported as a transient error although the transaction is committed, so
        /// drivers run the transaction again (v3.7, fixed in v3.8, issue 2249).
        sync_failure_transient,
        /// A new leader that finds no MAIN does not promote one (v3.1, fixed in v3.2, issue 2858).
        reconcile_without_main,
        /// A separate call enables writing after the promotion. If that call is lost, MAIN never accepts writes (v2.20,
        /// fixed in v2.21, issue 2413).
        separate_writing_rpc,
        /// Promoting an instance that is already MAIN fails (v2.20, issue 2415).
        promote_not_idempotent,
        /// A replica whose name does not resolve cannot be registered, so the promotion fails halfway (v3.1, fixed in
        /// v3.2, issue 2821, PR 2869).
        registration_fails_promotion,
        /// A prepared transaction survives the promotion of its replica and keeps its access to the storage, so no
        /// later demotion succeeds (v3.7, fixed in v3.8, PR 3628).
        prepared_survives_promotion,
        /// A follower answers ROUTE from its own copy of the state, which may be stale (up to v3.5, fixed in v3.6,
        /// issue 3222).
        route_from_own_copy,
        /// An instance's status alone makes it MAIN, and a failover does not change the dead MAIN's status. A
        /// coordinator aborts when it builds a routing table with two MAINs (v2.17, fixed in v2.18, PR 2133, issue
        /// 2121).
        main_by_status_only,
        /// A change is encoded twice for replicas when other transactions run concurrently (v3.8, fixed in v3.9, PR
        /// 3836).
        concurrent_changes_twice,
        /// Epochs without commits enter the history, and replicas report them. Replicas then take a full copy although
        /// their data is identical (v3.4 and v3.5, fixed in v3.5 and v3.6, PR 3141, 3174, 3258).
        epochs_without_changes,
        /// One failed demotion makes the leader reconcile the whole cluster again (v2.20, issue 2414).
        failed_demotion_reconciles,
        /// A demotion deadlocks with a commit (v3.1.0, fixed in v3.1.1, issue 2814, PR 2816).
        demotion_deadlocks,
        /// The Raft group's configuration is stored incorrectly. After a membership change, a coordinator exits at once
        /// on every restart (v3.8, fixed in v3.9, PR 3900).
        group_not_stored,
        /// The Raft group's configuration is not stored, so a restarted coordinator forms a group of its own and leads
        /// it (before v2.16, PR 1788, 1897).
        group_forgotten,
        /// A recovery continues with its next step after a step has failed, which leaves a gap in the replica's data
        /// (v2.22, fixed in v3.0, issue 2621, PR 2617).
        recovery_goes_on,
        /// A recovery finishes without taking the commit lock. The replica counts as in sync, but never receives the
        /// transaction that was in progress (v3.2, fixed in v3.3, PR 2973).
        recovery_ends_unlocked,
        /// A demotion does not wait for the transaction that is being committed. The client is told that it was
        /// aborted, but a replica may commit it (v2.20, fixed in v2.21, issue 2451, PR 2447).
        demotion_does_not_wait,
        /// UNREGISTER INSTANCE calls MAIN before it writes the Raft entry, and no callback repairs the difference if
        /// the entry is never written (up to v3.9, fixed in v3.10, PR 3922). The rollback after a failed entry is not
        /// modelled.
        rpc_before_raft,
        /// ADD COORDINATOR adds the leader itself again, as a second entry in the table (before v3.12, PR 4311).
        leader_added_again,
        /// A replica confirms the decision on a transaction that it does not know (before PR 4884, 2026).
        finalize_unknown_succeeds,
        /// The lag is unsigned, so a replica that is ahead of MAIN appears to lag enormously (v3.10 and v3.12, PR 4040,
        /// 4312).
        unsigned_lag,
    }
}
