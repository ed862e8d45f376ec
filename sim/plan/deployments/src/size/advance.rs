//! Builds the command that advances a primary's log by the writes that an absent replica misses.

use super::Estimate;
use firedrill_contract::units::Bytes;
use firedrill_engine::topology::LogAdvance;

impl Estimate<'_> {
    /// Returns `None` without a write rate, or if the server's profile does not say how to advance its log.
    pub(super) fn advance(&self) -> Result<Option<LogAdvance>, String> {
        let primary = self.nodes.iter().find(|it| it.is_primary).or(self.nodes.first());
        let (Some(rule), Some(rate), Some(primary)) = (&self.folder.advance, self.size.write_rate, primary)
        else {
            return Ok(None);
        };
        let missed = rate.bytes().saturating_mul(LogAdvance::ABSENCE_SECONDS);
        let written = missed.min(rule.most);
        let scope = self.scope_with(primary, &[("missed", missed), ("written", written)]);
        let mut parts = Vec::new();
        for part in &rule.command {
            if part
                .when
                .as_ref()
                .map_or(Ok(true), |it| scope.condition(it))
                .map_err(|why| self.mistake(why))?
            {
                parts.push(part.send.replace("{written}", &written.to_string()));
            }
        }
        let command = parts.join(" ");
        Ok(Some(LogAdvance {
            missed: Bytes(missed),
            written: Bytes(written),
            command,
            ..LogAdvance::default()
        }))
    }
}

#[cfg(test)]
mod tests {
    use super::super::estimate::tests::with_estimate;
    use super::*;
    use serde_json::json;

    fn advance(server: &str, rate: Option<&str>, settings: &[(&str, &str)]) -> Option<LogAdvance> {
        with_estimate(server, json!({ "write_rate": rate }), settings, |it| it.advance().unwrap())
    }

    #[test]
    fn the_log_advances_only_with_a_write_rate_and_a_known_command() {
        assert_eq!([advance("postgresql", None, &[]), advance("etcd", Some("1MB/s"), &[])], [None, None]);
        let slow = advance("valkey", Some("1kB/s"), &[]).unwrap();
        assert_eq!([slow.missed, slow.written], [Bytes(180_000); 2]);
        assert!(slow.command.contains("180000"), "{}", slow.command);
    }

    #[test]
    fn only_a_limit_that_the_declared_writes_pass_and_the_real_ones_may_not_is_lowered() {
        // The replica misses 1,717 MiB.
        let lowers = |server, setting: &str, value| {
            advance(server, Some("10MB/s"), &[(setting, value)])
                .unwrap()
                .command
                .replace('_', "-")
                .contains(setting)
        };
        for setting in ["wal-keep-size", "max-slot-wal-keep-size"] {
            assert_eq!(
                ["128", "1700", "1800"].map(|it| lowers("postgresql", setting, it)),
                [false, true, false]
            );
        }
        let backlogs = ["1048576", "1000000000", "2000000000"];
        assert_eq!(backlogs.map(|it| lowers("redis", "repl-backlog-size", it)), [false, true, false]);
    }
}
