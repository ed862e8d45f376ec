//! Names the changes against the anomalies of transactions that fail no drill. No failure could show their effect, so they are not measured.

use super::candidates::{applicable, expects_damage, fits, step_of};
use firedrill_engine::campaign::Job;
use firedrill_reports::result::Campaign;
use firedrill_reports::result::transactions::{Prevention, TransactionSummary};
use firedrill_reports::transactions::{Allowed, allowed, of_campaign};
use firedrill_systems::SystemConfig;
use firedrill_systems::servers::Advisor;

/// Returns the first advice that fits each group of allowed anomalies.
pub fn preventions(jobs: &[Job], campaign: &Campaign) -> Vec<Prevention> {
    let of = |sum: &TransactionSummary| {
        let job = jobs.iter().find(|job| sum.scenarios.contains(&job.loaded.scenario.name));
        job.filter(|job| !expects_damage(job)).map(|job| for_summary(job, sum)).unwrap_or_default()
    };
    of_campaign(campaign).iter().flat_map(of).collect()
}

fn for_summary(job: &Job, sum: &TransactionSummary) -> Vec<Prevention> {
    let advisor = Advisor::of(SystemConfig::of(&job.loaded.scenario));
    let known = applicable(job);
    let prevention = |Allowed { clue, demand, .. }| {
        let advice = known.iter().find(|it| fits(it, &clue) && !advisor.has_already(it))?;
        let mut step = step_of(advice, Vec::new());
        step.fits.clone_from(&sum.scenarios);
        Some(Prevention::new(&clue.kind, step, demand))
    };
    allowed(sum).into_iter().filter_map(prevention).collect()
}

#[cfg(test)]
mod tests {
    use super::*;
    use firedrill_gallery::profiles::{Catalog, Situation};
    use serde_json::{Value, json};

    /// Returns the advice of these profiles for an allowed anomaly, with the first change first.
    fn advice(profiles: &[&str], replicas: usize, settings: &Value, kind: &str) -> String {
        let (kind, on_replica) = kind.strip_suffix(" on replica").map_or((kind, false), |kind| (kind, true));
        let anomaly = json!({
            "kind": kind, "count": 1, "on_replica": on_replica, "breaks_promise": false, "summary": "", "transactions": []
        });
        let example = json!({"scenario": "a", "seed": "1", "anomaly": anomaly});
        let sum = serde_json::from_value(json!({"settings": settings, "anomalies": [example]})).unwrap();
        let clue = allowed(&sum).remove(0).clue;
        let situation = Situation {
            replicas,
            profiles: profiles.iter().map(|id| (*id).to_owned()).collect(),
            ..Situation::default()
        };
        let catalog = Catalog::built_in();
        let known = profiles.iter().flat_map(|id| catalog.advice_for(catalog.by_id(id).unwrap()));
        let fitting = known.filter_map(|it| it.fitted(&situation)).filter(|it| fits(it, &clue));
        Vec::from_iter(fitting.map(|it| it.change)).join("\n")
    }

    fn at(level: &str) -> Value {
        json!({"isolation": level})
    }

    #[test]
    fn each_anomaly_gets_the_advice_for_its_settings() {
        let concerns = json!({"read_concern": "local", "write_concern": "1"});
        let unfenced = json!({"locks": "unfenced"});
        for (profile, replicas, settings, kind, words) in [
            ("postgresql", 1, at("read committed"), "lost_update", "'repeatable read'"),
            ("postgresql", 0, at("repeatable read"), "write_skew", "= serializable"),
            ("postgresql", 1, at("repeatable read"), "write_skew", "BEGIN ISOLATION LEVEL SERIALIZABLE"),
            ("postgresql", 1, at("serializable"), "write_skew", "12.4"),
            ("postgresql", 1, at("serializable"), "stale_read on replica", "remote_apply"),
            ("patroni", 2, at("read committed"), "session_order on replica", "synchronous_node_count: 2"),
            ("mysql", 1, at("repeatable read"), "lost_update", "SERIALIZABLE"),
            ("mariadb", 1, at("repeatable read"), "lost_update", "innodb_snapshot_isolation"),
            ("mariadb", 1, at("read committed"), "lost_update", "SERIALIZABLE"),
            ("mongodb", 2, concerns.clone(), "lost_commit", "w=majority"),
            ("mongodb", 2, concerns, "read_skew", "readConcernLevel=snapshot"),
            ("etcd", 2, unfenced.clone(), "two_holders", "Fence"),
            ("consul", 2, unfenced.clone(), "two_holders", "Fence"),
            ("redis", 2, unfenced, "two_holders", "Fence"),
        ] {
            let all = advice(&[profile], replicas, &settings, kind);
            assert!(all.lines().next().is_some_and(|it| it.contains(words)), "{profile}, {kind}: {all}");
        }
        assert_eq!(advice(&["postgresql"], 1, &at("serializable"), "write_skew").lines().count(), 1);
        assert_eq!(advice(&["redis"], 1, &json!({"locks": "fenced"}), "two_holders"), "");
    }

    #[test]
    fn galera_is_told_to_wait_only_against_stale_reads() {
        let advice = |kind| advice(&["mariadb", "galera"], 2, &at("repeatable read"), kind);
        assert!(advice("stale_read").starts_with("Set `wsrep_sync_wait=1`"));
        for kind in ["lost_update", "write_skew", "lost_commit", "long_fork on replica"] {
            assert!(!advice(kind).contains("sync_wait"), "{kind}");
        }
    }
}
