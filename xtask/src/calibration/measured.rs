//! Reads files of measured failovers.

use super::figures;
use super::fit::median;
use firedrill_engine::scenario::{LoadError, decode, merge, parse};
use serde::Deserialize;
use serde_json::{Value, json};
use std::collections::BTreeMap;
use std::path::Path;

/// The measurements that come with the project.
const OWN: [(&str, &str); 4] = [
    ("redis", include_str!("../../calibration/redis.json")),
    ("short-cuts", include_str!("../../calibration/short-cuts.json")),
    ("pika", include_str!("../../calibration/pika.json")),
    ("leases", include_str!("../../calibration/leases.json")),
];

/// Why a file of measurements cannot be used.
#[derive(Debug, thiserror::Error)]
pub enum ReadError {
    #[error("{0}")]
    Missing(String),
    #[error("{0}")]
    Syntax(#[from] LoadError),
    #[error("{0}")]
    Figure(String),
}

/// A file of measurements.
#[derive(Deserialize)]
pub struct Measured {
    /// The name of the file, without its extension.
    #[serde(skip)]
    pub name: String,
    #[serde(default)]
    pub meta: Meta,
    /// What the scenarios of all sets have in common, where the sets state theirs.
    #[serde(default)]
    scenario: Option<Value>,
    pub sets: Vec<Set>,
}

/// How they were taken.
#[derive(Default, Deserialize)]
pub struct Meta {
    #[serde(default)]
    pub timer_noise: Noise,
}

/// Overshoot of a sleep of 5 ms on that machine, in milliseconds, by seconds.
#[derive(Deserialize)]
#[serde(default)]
pub struct Noise {
    median_p50: f64,
    median_p99: f64,
    p95_of_p99: f64,
    max: f64,
}

impl Default for Noise {
    /// The machine of the project's own measurements.
    fn default() -> Self {
        Noise { median_p50: 0.08, median_p99: 1.81, p95_of_p99: 29.0, max: 324.0 }
    }
}

impl Noise {
    /// As a scenario has it.
    pub fn lateness(&self) -> Value {
        let span = |millis: f64| format!("{}us", (millis * 1000.0).round());
        let p50 = span(self.median_p50);
        let p99 = span(self.median_p99);
        json!({"p50": p50, "p99": p99, "p99_p95": span(self.p95_of_p99), "max": span(self.max)})
    }
}

/// Runs of one setting.
#[derive(Deserialize)]
pub struct Set {
    pub id: String,
    #[serde(default)]
    pub description: String,
    /// The scenario that repeats the measurement, as a JSON merge patch of what all sets of the file have in common.
    /// Without one it is made from the description.
    #[serde(default)]
    pub scenario: Option<Value>,
    pub samples: Vec<BTreeMap<String, Value>>,
}

/// Seconds that a server waits for its disk.
#[derive(Clone, Copy, Debug, PartialEq)]
pub struct Disk {
    /// The sync of a small file: median and 99th percentile.
    pub file: (f64, f64),
    /// That of its new name in the folder: median.
    pub folder: f64,
}

/// The values of each figure, sorted.
pub type Values = BTreeMap<String, Vec<f64>>;

/// Pairs of a count of acknowledgements and the times between which they came; the fault, if there is no first one.
const COUNTED: [(&str, Option<&str>, &str); 3] = [
    ("a_acked_after_isolation", None, "a_last_acked_on_old_rel_s"),
    ("a_acked_after_isolation", None, "a_last_ack_on_old_rel_s"),
    ("lost_acked", Some("lost_first_rel_s"), "lost_last_rel_s"),
];

impl Measured {
    /// The file that was named, or the project's own ones.
    pub fn read(path: Option<&Path>) -> Result<Vec<Self>, ReadError> {
        let Some(path) = path else {
            let own = OWN.map(|(name, text)| {
                let read: Self = parse(text, name).expect("the committed measurements are JSON");
                Self { name: name.to_owned(), ..read }.with_whole_scenarios()
            });
            return Ok(own.into());
        };
        let shown = path.display().to_string();
        let bytes = std::fs::read(path)
            .map_err(|error| ReadError::Missing(format!("cannot read {shown}: {error}")))?;
        let text = decode(&bytes, &shown)?;
        let read: Self = parse(&text, &shown)?;
        read.check_numbers().map_err(|why| ReadError::Figure(format!("{}: {why}", path.display())))?;
        let name = path.file_stem().unwrap_or_default().to_string_lossy().into_owned();
        Ok(vec![Self { name, ..read }.with_whole_scenarios()])
    }

    /// A figure that is text would drop out of the comparison without a word.
    fn check_numbers(&self) -> Result<(), String> {
        for set in &self.sets {
            for (at, sample) in set.samples.iter().enumerate() {
                let text = |(name, value): (&String, &Value)| {
                    if !figures::is_figure(name) {
                        return None;
                    }
                    Some((name.clone(), value.as_str()?.to_owned()))
                };
                if let Some((name, text)) = sample.iter().find_map(text) {
                    let id = &set.id;
                    let at = at + 1;
                    return Err(format!(
                        "sample {at} of `{id}`: `{name}` is the text \"{text}\", not a number; write it without quotes and with a decimal point, as 2.5"
                    ));
                }
            }
        }
        Ok(())
    }

    /// Merges what the sets have in common into the scenario of each.
    fn with_whole_scenarios(mut self) -> Self {
        for set in &mut self.sets {
            if let Some(own) = set.scenario.take() {
                let mut whole = self.scenario.clone().unwrap_or_default();
                merge(&mut whole, &own);
                whole["name"] = json!(format!("calibration/{}", set.id));
                whole["story"] = json!(set.description);
                set.scenario = Some(whole);
            }
        }
        self
    }
}

impl Set {
    /// Clients that were cut off together saw the same moment of all timers: they count as one sample, their medians.
    pub fn values(&self) -> Values {
        let numbers = |sample: &BTreeMap<String, Value>| {
            let numbers = sample.iter().filter_map(|(name, value)| Some((name.clone(), value.as_f64()?)));
            figures::with_phases(numbers.collect())
        };
        let mut cuts: BTreeMap<(Option<u64>, usize), Vec<_>> = BTreeMap::new();
        for (at, sample) in self.samples.iter().enumerate() {
            let cut = sample.get("cut").and_then(Value::as_u64);
            cuts.entry((cut, if cut.is_some() { 0 } else { at })).or_default().push(numbers(sample));
        }
        let together = |samples: Vec<BTreeMap<String, f64>>| {
            gather(samples.into_iter()).into_iter().map(|(name, values)| (name, median(&values))).collect()
        };
        gather(cuts.into_values().map(together))
    }

    /// What the samples state under this name.
    pub fn number(&self, name: &str) -> Option<f64> {
        self.samples.first()?.get(name)?.as_f64()
    }

    pub fn text(&self, name: &str) -> Option<&str> {
        self.samples.first()?.get(name)?.as_str()
    }

    /// How often the writer was answered while it wrote to the old primary: a condition of the measurement.
    pub fn writes_per_second(&self) -> Option<f64> {
        let rate = |sample: &BTreeMap<String, Value>| {
            COUNTED.iter().find_map(|(count, from, to)| {
                let number = |name: &str| sample.get(name)?.as_f64();
                let from = from.map_or(Some(0.0), number)?;
                let span = number(to)? - from;
                (span > 0.1).then_some(number(count)? / span)
            })
        };
        let mut rates: Vec<f64> = self.samples.iter().filter_map(rate).collect();
        rates.sort_by(f64::total_cmp);
        (!rates.is_empty()).then(|| median(&rates))
    }

    /// For how many seconds the writer had been answered when the fault struck, at least and at most, where all that it
    /// wrote was lost: a condition of the measurement.
    pub fn written_for(&self) -> Option<(f64, f64)> {
        let first = |sample: &BTreeMap<String, Value>| Some(-sample.get("lost_first_rel_s")?.as_f64()?);
        spread(self.samples.iter().filter_map(first))
    }

    /// How long the disk took when all servers saved at once, where that was measured.
    pub fn disk(&self) -> Option<Disk> {
        let spans = |name: &str| {
            let of = |sample: &BTreeMap<String, Value>| Some(sample.get(name)?.as_array()?.clone());
            let mut spans: Vec<f64> =
                self.samples.iter().filter_map(of).flatten().filter_map(|span| span.as_f64()).collect();
            spans.sort_by(f64::total_cmp);
            (!spans.is_empty()).then_some(spans)
        };
        let files = spans("file_syncs_s")?;
        let folders = spans("folder_syncs_s")?;
        let rare = files[(files.len() - 1) * 99 / 100];
        Some(Disk { file: (median(&files), rare), folder: median(&folders) })
    }

    /// How many seconds ago the sentinels had been started when the fault struck, in each sample that shows it.
    pub fn sentinel_ages(&self) -> Vec<f64> {
        self.samples.iter().filter_map(|sample| sample.get("sentinels_age_s")?.as_f64()).collect()
    }

    /// The same, at least and at most.
    pub fn sentinels_age(&self) -> Option<(f64, f64)> {
        spread(self.sentinel_ages().into_iter())
    }
}

/// Bounds of an even spread, of which these are samples: they lie outside of them, by their range over their number less one.
fn spread(values: impl Iterator<Item = f64>) -> Option<(f64, f64)> {
    let values: Vec<f64> = values.collect();
    let least = values.iter().copied().reduce(f64::min)?;
    let most = values.iter().copied().reduce(f64::max)?;
    let beyond = (most - least) / (values.len().max(2) - 1) as f64;
    Some(((least - beyond).max(0.0), most + beyond))
}

/// The figures of several runs together.
pub fn gather(runs: impl Iterator<Item = BTreeMap<String, f64>>) -> Values {
    let mut values = Values::new();
    for (name, value) in runs.flatten() {
        values.entry(name).or_default().push(value);
    }
    values.values_mut().for_each(|values| values.sort_by(f64::total_cmp));
    values
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn clients_that_were_cut_off_together_are_one_sample() {
        let sample = |cut: u64, gone: f64| {
            BTreeMap::from([("cut".to_owned(), json!(cut)), ("gone_s".to_owned(), json!(gone))])
        };
        let samples = vec![sample(1, 3.0), sample(1, 3.1), sample(1, 3.2), sample(2, 5.0)];
        let set = Set { id: String::new(), description: String::new(), scenario: None, samples };
        assert_eq!(set.values()["gone_s"], [3.1, 5.0]);
    }

    #[test]
    fn measurements_are_read_as_editors_save_them() {
        let file = tempfile::NamedTempFile::new().expect("a temporary file");
        std::fs::write(&file, "\u{feff}{\"sets\": []}\r\n").expect("there is room");
        let read = Measured::read(Some(file.path()));
        assert!(read.is_ok_and(|files| files[0].sets.is_empty()));
    }
}
