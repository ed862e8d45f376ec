//! Calculates when the declared writes fill a quota or a volume.

use super::folder::Growth;
use super::{Estimate, NodeSettings};
use firedrill_checkers::text::{data_size, ms};
use firedrill_engine::topology::ByteRate;

/// Formats a time that can be far longer than any run.
fn long_time(seconds: f64) -> String {
    match seconds / 3_600.0 {
        hours @ 48.0.. => format!("{:.0} days", hours / 24.0),
        hours @ 1.0.. => format!("{hours:.1} hours"),
        _ => ms(seconds * 1e3),
    }
}

impl Estimate<'_> {
    /// Returns a warning for each rule of `fills` that applies, with its first node. `volume` is the size of the largest volume
    /// that the deployment claims.
    pub(super) fn growth_warnings(&self, volume: Option<u64>) -> Result<Vec<String>, String> {
        let Some(rate) = self.size.write_rate else { return Ok(Vec::new()) };
        let mut warnings = Vec::new();
        for rule in &self.folder.fills {
            for node in self.nodes {
                if let Some(outcome) = self.outcome(rule, node, rate, volume)? {
                    warnings.push(format!("{} {}. At {rate}, {outcome} (calculated)", node.name, rule.means));
                    break;
                }
            }
        }
        Ok(warnings)
    }

    /// Returns what the growth leads to, or `None` if it is not known to fill anything.
    fn outcome(
        &self,
        rule: &Growth,
        node: &NodeSettings,
        rate: ByteRate,
        volume: Option<u64>,
    ) -> Result<Option<String>, String> {
        if !self.holds(node, &rule.when)? {
            return Ok(None);
        }
        let scope = self.scope_with(node, &[]);
        let bytes = |formula| scope.bytes(formula).map_err(|why| self.mistake(why));
        let keeps = bytes(&rule.keeps)?;
        let (noun, capacity) = match &rule.quota {
            Some(quota) => ("its quota", bytes(quota)?),
            None => ("a volume", volume),
        };
        let data = self.size.data_size.map_or(0, |it| it.0);
        let Some(capacity) = capacity.filter(|it| *it > data) else {
            // A log without any limit fills a disk of any size. A quota that the data alone exceeds is one of the `limits`.
            let hourly = data_size(rate.bytes().saturating_mul(3_600));
            let fills_any_disk = keeps.is_none() && rule.quota.is_none();
            return Ok(fills_any_disk
                .then(|| format!("that takes {hourly} more in each hour, until the disk is full")));
        };
        let room = capacity - data;
        let time = long_time(room as f64 / rate.bytes() as f64);
        Ok(keeps
            .is_none_or(|it| it > room)
            .then(|| format!("{noun} of {} is full after {time}", data_size(capacity))))
    }
}

#[cfg(test)]
mod tests {
    use super::super::estimate::tests::with_estimate;
    use serde_json::json;

    fn warnings(server: &str, settings: &[(&str, &str)], volume: Option<u64>) -> String {
        let size = json!({"data_size": "1GiB", "write_rate": "1MiB/s"});
        with_estimate(server, size, settings, |it| it.growth_warnings(volume).unwrap().join("\n"))
    }

    #[test]
    fn etcd_fills_its_quota_unless_it_compacts_in_time() {
        assert!(warnings("etcd", &[], None).contains("its quota of 2 GiB is full after 17 min 04 s"));
        let fills =
            |retention| !warnings("etcd", &[("etcd-auto-compaction-retention", retention)], None).is_empty();
        assert_eq!(
            ["0", "0s", "5m", "4m30s", "10m", "1", "1h0m0s"].map(fills),
            [true, true, false, false, true, true, true]
        );
        let by_revision = [("auto-compaction-mode", "revision"), ("auto-compaction-retention", "1000")];
        assert_eq!(warnings("etcd", &by_revision, None), "");
        assert_eq!(
            warnings("etcd", &[("quota-backend-bytes", "-1"), ("auto-compaction-retention", "1")], None),
            ""
        );
    }

    #[test]
    fn a_log_without_a_limit_fills_any_disk_and_one_with_a_limit_only_a_smaller_volume() {
        let slot = ("primary-slot-name", "second");
        let limited = [slot, ("max-slot-wal-keep-size", "2048")];
        assert!(warnings("postgresql", &[slot], None).contains("3.5 GiB more in each hour"));
        assert!(
            warnings("postgresql", &limited, Some(2 << 30))
                .contains("a volume of 2 GiB is full after 17 min")
        );
        assert_eq!(
            warnings("postgresql", &limited, None) + &warnings("postgresql", &limited, Some(4 << 30)),
            ""
        );

        let logs = ("log-bin", "ON");
        assert!(warnings("mariadb", &[logs], None).contains("binary logs"));
        assert_eq!(warnings("mariadb", &[logs, ("expire-logs-days", "1.000000")], None), "");
        assert_ne!(warnings("mysql", &[logs, ("binlog-expire-logs-seconds", "86400")], Some(8 << 30)), "");
        assert_ne!(
            warnings("valkey", &[("appendonly", "yes"), ("auto-aof-rewrite-percentage", "0")], None),
            ""
        );
    }

    #[test]
    fn long_times_count_in_hours_and_days() {
        assert_eq!([5_400.0, 864_000.0].map(super::long_time), ["1.5 hours", "10 days"]);
    }

    #[test]
    fn the_defaults_of_the_other_servers_fill_nothing() {
        for server in ["postgresql", "mysql", "mariadb", "redis", "valkey"] {
            assert_eq!(warnings(server, &[], Some(2 << 30)), "");
        }
    }
}
