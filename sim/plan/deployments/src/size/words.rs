//! Tells the user what the drills assume about the data, and what a calculation shows before any of them has run.

use super::Estimate;
use firedrill_checkers::record::data::WorkKind;
use firedrill_checkers::text::listed;
use firedrill_checkers::text::{data_size, ms};
use firedrill_contract::units::Span;
use firedrill_engine::topology::{ByteRate, Size};

/// A smaller setting or volume is no sign of a size that would change a recovery.
const WORTH_SUGGESTING: u64 = 1 << 30;

/// The result of the discovery for the size of the data.
#[derive(Clone, Default)]
pub(crate) struct Findings {
    pub size: Size,
    pub assumed: Vec<String>,
    pub warnings: Vec<String>,
}

impl Estimate<'_> {
    /// `volume` is the size of the largest volume that the deployment claims.
    pub fn findings(
        &self,
        hint: &dyn Fn(&str) -> String,
        replicas: usize,
        volume: Option<u64>,
    ) -> Result<Findings, String> {
        let mut found = Findings {
            size: self.size.clone(),
            assumed: vec![self.rates_in_words(hint)],
            warnings: Vec::new(),
        };
        if self.size.data_size.is_none() {
            found.assumed.push(self.suggestion(volume)?);
        }
        if !self.size.is_declared() {
            return Ok(found);
        }
        self.values()?;
        found.size.rebuild = Some(Span(self.rebuild(replicas)?));
        found.warnings = self.limits()?.into_iter().map(|it| it.text).collect();
        found.warnings.extend(self.growth_warnings(volume)?);
        found.size.advance = self.advance()?;
        if self.size.write_rate.is_none() {
            found.assumed.push("hardly any writes, so no log needs replaying and no buffer overflows (`--write-rate` sets yours)".to_owned());
        }
        if let Some(step) = self.steps()?.into_iter().find(|it| it.kind == WorkKind::Replay) {
            let bytes = data_size(step.bytes);
            let time = ms(step.bytes as f64 * 1e3 / step.rate as f64);
            found.assumed.push(format!("a crash comes just before a checkpoint, so a server replays {bytes} of its log in {time} (calculated)"));
        }
        let tail = self.restart_time()?.saturating_sub(self.size.load_time());
        if !tail.is_zero() {
            let time = ms(tail.as_secs_f64() * 1e3);
            found.assumed.push(format!("a restart comes just before a rewrite of the log, so loading takes {time} longer (calculated)"));
        }
        Ok(found)
    }

    fn rates_in_words(&self, hint: &dyn Fn(&str) -> String) -> String {
        let rates = &self.size.rates;
        let [disk, link] = [rates.with_disk(None), rates.of_link()].map(|it| Some(ByteRate::new(it)));
        let own = [
            ("load", rates.load),
            ("replay", rates.replay),
            ("copy", rates.copy),
            ("import", rates.import),
            ("fork", rates.fork),
        ];
        let counts =
            |(name, _): &(&str, _)| self.size.is_declared() || *name == "load" && self.folder.in_memory;
        let all = [("disk", disk), ("link", link)].into_iter().chain(own.into_iter().filter(counts));
        let all = listed(&Vec::from_iter(all.filter_map(|(name, rate)| Some(format!("{name} {}", rate?)))));
        let measured = if self.size.is_declared() {
            ", which `firedrill calibrate SERVER --rates` measures"
        } else {
            ""
        };
        format!("the rates {all} ({} sets yours{measured})", hint("rates: {disk: 200MB/s}"))
    }

    fn suggestion(&self, volume: Option<u64>) -> Result<String, String> {
        const SMALL: &str = "no more data than the deployment has after its start";
        if self.folder.place.is_empty() {
            return Ok(format!("{SMALL}. `--data-size` does not cover this server"));
        }
        let mut capacities = Vec::new();
        for source in &self.folder.suggests {
            capacities.push((
                format!("`{}`", source.setting),
                self.bytes(&source.bytes)?.into_iter().flatten().max(),
            ));
        }
        if self.folder.in_memory {
            capacities.push((
                "the memory limit".to_owned(),
                self.nodes.iter().filter_map(|it| it.memory_limit).max(),
            ));
        }
        capacities.push(("a volume".to_owned(), volume));
        Ok(match capacities.into_iter().find(|(_, bytes)| *bytes >= Some(WORTH_SUGGESTING)) {
            Some((source, Some(bytes))) => format!(
                "{SMALL}, although {source} has room for {} (`--data-size {}GiB` tests that)",
                data_size(bytes),
                bytes >> 30
            ),
            _ => format!("{SMALL} (`--data-size` sets yours)"),
        })
    }
}
