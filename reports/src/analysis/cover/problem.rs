//! Names the problem of a finding in a few words. The title says what is wrong with the deployment, and the title of a
//! drill says only which fault has shown that.

use crate::analysis::account::Explanation;
use crate::analysis::damage;
use crate::analysis::transactions::example;
use crate::result::cause::{Clue, ClueKind, Symptom};
use crate::result::{Campaign, Judgement, Verdict};

pub(super) fn title(campaign: &Campaign, finding: &Explanation<'_>) -> String {
    if let Some((found, _)) = finding.example(campaign) {
        return format!(
            "Transactions show a forbidden anomaly: {}",
            uncapitalised(&example::title(&found.anomaly))
        );
    }
    let broken = finding.summary.expectations.iter().filter(|it| it.verdict == Judgement::Broken);
    let broken = Vec::from_iter(broken.map(|result| &result.expect));
    if !broken.is_empty() && broken.into_iter().all(damage::only_improvement_breaks) {
        return "The expected damage does not show".to_owned();
    }
    let (clue, symptom) = evidence(finding);
    let problem = match symptom {
        // Without a clue there may also have been too few.
        Some(Symptom::Failover) if clue.is_none() => {
            return "The number of failovers is not as expected".to_owned();
        }
        Some(symptom) => of_symptom(symptom),
        None if finding.summary.verdict == Verdict::Inconclusive => "The result is inconclusive",
        None => "An expectation is broken",
    };
    match clue {
        None if symptom.is_some() => format!("{problem}, for an unknown reason"),
        None => problem.to_owned(),
        Some(clue) if !clue.property.is_empty() => format!("A property fails: {}", clue.property),
        // A server profile defines further kinds, whose names are a few plain words.
        Some(clue) => of_kind(clue.clue_kind())
            .map_or_else(|| format!("{problem}: {}", clue.kind.replace('-', " ")), str::to_owned),
    }
}

fn uncapitalised(text: &str) -> String {
    let mut letters = text.chars();
    letters.next().into_iter().flat_map(char::to_lowercase).chain(letters).collect()
}

/// Returns the observation on which a finding rests, and the symptom that it explains.
fn evidence(finding: &Explanation<'_>) -> (Option<Clue>, Option<Symptom>) {
    if let Some(named) = &finding.cause {
        return (named.clue.clone(), named.symptoms.first().copied());
    }
    let Some(cause) = &finding.summary.cause else { return (None, None) };
    let clue = cause.clues.first();
    let symptom = clue.and_then(|it| it.explains.first()).or(cause.symptoms.first());
    (clue.cloned(), symptom.copied())
}

fn of_symptom(symptom: Symptom) -> &'static str {
    match symptom {
        Symptom::Loss => "Acknowledged writes are lost",
        Symptom::Outage => "The outage lasts too long",
        Symptom::Redundancy => "The deployment does not fully recover",
        Symptom::Application => "The application fails its checks",
        Symptom::SplitBrain => "Two primaries accept writes",
        Symptom::Inconsistency => "Clients see inconsistent data",
        Symptom::Failover => "An unwanted failover takes place",
        Symptom::SideService => "A container does not return to its steady state",
        Symptom::Property => "A property fails",
        Symptom::Damage => "The fault leaves damage",
    }
}

/// The match has no wildcard, so a new kind cannot be added without a title.
fn of_kind(kind: ClueKind) -> Option<&'static str> {
    use ClueKind as Kind;
    Some(match kind {
        // These two form one finding.
        Kind::StalePrimary | Kind::NotReplicated => "A failover loses writes that were not replicated",
        Kind::NotStored => "A restart loses writes that were not on disk",
        Kind::EmptyVolume => "Writes are lost with a node's volume",
        Kind::LostInRestart => "Writes are missing after a restart",
        Kind::OldPrimaryLeads => "An old primary leads again without the newer writes",
        Kind::OldPrimaryReturned => "A restarted old primary leads without the newer writes",

        Kind::TwoPrimaries => of_symptom(Symptom::SplitBrain),
        Kind::SharedAddress => "Two machines hold the same address",
        Kind::NotLinearizable => "The history is not linearizable",
        Kind::Failover => of_symptom(Symptom::Failover),

        Kind::CorruptTransaction => "Transactions return corrupt data",
        Kind::LostCommit => "Committed transactions are lost",
        Kind::TwoHolders => "Two clients hold the same lock",
        Kind::DirtyRead => "Transactions see uncommitted data",
        Kind::SnapshotAnomaly => "Transactions break snapshot isolation",
        Kind::WriteSkew => "Transactions show write skew",
        Kind::StaleRead => "Transactions read stale data",
        Kind::StaleReplicaRead => "Replicas return stale data",
        Kind::ReplicaAnomaly => "Reads from replicas show anomalies",

        Kind::NoCopy => "No replica is left to take over",
        Kind::NoMajority => "The cluster loses its quorum",
        Kind::NoManager => "Nothing performs a failover",
        Kind::NeedsReplica => "The primary takes no writes without a replica",
        Kind::SharedMachine => "Several members fail together",
        Kind::ProxyDown => "Clients cannot write while a proxy is down",
        Kind::SpareUnused => "Clients do not reach the spare proxy",
        Kind::DependencyDown => "The service stops with a container on its path",
        Kind::SlowDetection => "The failure is detected too late",
        Kind::NoAgreement => "Too few members agree that the primary is down",
        Kind::NoFailover => "No failover takes place",
        Kind::SlowFailover => "The failover takes too long",
        Kind::DuringDisk => "Writes stop during a disk fault",
        Kind::DuringClock => "Writes stop during a clock fault",
        Kind::DuringHang => "Writes stop while a process hangs",
        Kind::DuringCut => "Writes stop during a network fault",
        Kind::AfterFailover => "Clients still cannot write after the failover",
        Kind::NewConnectionsRefused => "New clients cannot write, while open sessions can",
        Kind::AfterReturn => "Clients still cannot write after the primary is back",
        Kind::ClientError => "Clients get errors for too long",

        Kind::UnhealthyStart => "The deployment is not healthy before any fault",
        Kind::NotWhole => of_symptom(Symptom::Redundancy),
        Kind::StaysDown => "A process stays down",
        Kind::NewAddress => "A member returns with a new address",
        Kind::RepeatedError => "A member keeps logging an error",
        Kind::Exit => "A process exits",
        Kind::CrashLoop => "A process is in a crash loop",
        Kind::FailedHook => "A lifecycle hook fails",
        Kind::FailedProbe => "A health check fails",
        Kind::GracePeriod => "A shutdown exceeds its grace period",

        Kind::OperatorAbsent => "The failover waits for the operator",
        Kind::FailedLookups => "DNS lookups fail and delay the recovery",
        Kind::EarlyReadiness => "A pod is ready before it has its data",
        Kind::EvictedTogether => "A drain evicts too many pods at once",
        Kind::SlowFence => "A terminating primary acknowledges writes that are lost",
        Kind::SlowShutdown => "The failover waits for a terminating primary",

        Kind::OldPrimary => "The application stays on the old primary",
        Kind::DeadConnection => "The application waits on a dead connection",
        Kind::DroppedConnection => "The application waits on a connection that a gateway dropped",
        Kind::OldAddress => "The application keeps dialling the old address",
        Kind::SlowConnect => "The application hangs in an attempt to connect",
        Kind::NoReconnect => "The application does not reconnect",
        Kind::IdleConnection => "The application stops using its connections",
        Kind::WrongAnswer => "The application gives wrong answers",
        Kind::BrokenInvariant => "The application breaks an invariant",
        Kind::ConfirmedUnsent => "The application confirms writes that it has not stored",
        Kind::BackOff => "The application waits in a restart back-off",
        Kind::NotRunning => "The application is not running",
        Kind::CheckFailed => of_symptom(Symptom::Application),
        Kind::RateLimit => "A rate limit slows the check down",
        Kind::ChangedContainer => of_symptom(Symptom::SideService),

        Kind::LostData => "Your own data is lost",
        Kind::IncompleteCopy => "A replica returns without some of your data",
        Kind::FewerReplicas => "A shard is left with fewer replicas",
        Kind::GrownList => "Dead entries pile up in a list of members",
        Kind::WeakerSetting => "The new primary guarantees less than the old one",
        Kind::LivenessKills => "A liveness probe kills a container that no fault has touched",
        Kind::StoppedWork => "A container stops working for good",
        Kind::StalledWork => "A container depends on one arbiter",
        Kind::AbandonedWork => "A container gives up its work during the start",
        Kind::Duplicates => "Writes are applied twice",
        Kind::HungCommand => "A test command hangs",
        Kind::ServerError => "A server returns an error",

        Kind::FailedProperty => of_symptom(Symptom::Property),

        Kind::RunbookFailed => "A command of the runbook fails",
        Kind::RestoreTime => "The restore takes too long",
        Kind::Unfenced => "The runbook does not fence the old primary",
        Kind::MissedPoint => "The restore misses its point in time",
        Kind::TornBackup => "The backup holds a state that never existed",
        Kind::EmptyBackup => "The restore brings back no writes",
        Kind::StaleBackup => "The latest usable backup is too old",
        Kind::BackupCycle => "The writes since the last backup are lost",

        Kind::OutOfMemory => "The data does not fit into memory",
        Kind::LogOutrun => "A replica falls behind the primary's log",
        Kind::EndlessCopy => "A full resync never finishes",
        Kind::EndlessStart => "A node never finishes its start",
        Kind::PrimaryLoads => "No node takes over while the primary loads its data",
        Kind::SlowStart => "A node loads its data for too long",
        Kind::SlowCopy => "A full resync takes too long",
        Kind::UnfinishedSave => "A shutdown ends before the data is saved",

        Kind::NoBursts | Kind::Other => return None,
    })
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::analysis::account::Account;
    use crate::result::cause::Cause;
    use crate::result::{ScenarioResult, ScenarioSummary, Seed};

    /// Returns the titles for a drill with these symptoms, each with the kind that explains it.
    fn titles(all: &[(Symptom, Option<&str>)]) -> Vec<String> {
        let clue = |(symptom, kind): &(Symptom, Option<&str>)| {
            let kind = (*kind)?.to_owned();
            Some(Clue { text: kind.clone(), kind, explains: vec![*symptom], ..Clue::default() })
        };
        let symptoms = Vec::from_iter(all.iter().map(|(symptom, _)| *symptom));
        let cause = Some(Cause::of(Seed(1), &Vec::from_iter(all.iter().filter_map(clue)), &symptoms));
        let summary = ScenarioSummary { runs: 1, verdict: Verdict::Safety, cause, ..Default::default() };
        let mut campaign = Campaign::default();
        campaign.scenarios.push(ScenarioResult { summary, ..Default::default() });
        campaign.cover.are_drills = true;
        Account::of(&campaign).causes().iter().map(|finding| title(&campaign, finding)).collect()
    }

    #[test]
    fn each_cause_of_a_drill_gets_the_title_of_its_own_problem() {
        assert_eq!(
            titles(&[(Symptom::Loss, Some("not-stored")), (Symptom::Redundancy, Some("torn-file"))]),
            [
                "A restart loses writes that were not on disk",
                "The deployment does not fully recover: torn file"
            ]
        );
    }

    #[test]
    fn a_title_claims_no_cause_that_is_unknown() {
        assert_eq!(
            titles(&[(Symptom::Loss, None), (Symptom::Outage, Some("no-copy"))]),
            ["Acknowledged writes are lost, for an unknown reason", "No replica is left to take over"]
        );
    }
}
