//! Defines the figures of the verdict rule, by which every standard drill is judged.

use super::{Phases, Rpo, Rto, Span};
use serde::{Deserialize, Serialize};

/// The longest outage of a run.
#[derive(Clone, Copy, Debug, Default, PartialEq, Serialize, Deserialize)]
#[serde(default)]
#[non_exhaustive]
pub struct Outage {
    /// Its length without the time that the rule leaves out. This is the figure that an RTO limits.
    pub counted: Span,
    /// When it began, measured from the start of the run.
    pub from_ms: f64,
    /// When it ended, or when it was last observed.
    pub until_ms: f64,
    /// The shard that had it.
    pub shard: u16,
    /// The length of the longest outage if no time is left out. That may be another outage of the run.
    pub elapsed: Span,
    /// The reason why `elapsed` exceeds `counted`.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub left_out: Option<LeftOut>,
}

impl Outage {
    /// Combines the outages of two runs. Each figure is the larger of the two.
    #[doc(hidden)]
    pub fn worse(self, other: Outage) -> Outage {
        let longest = if other.counted.ms > self.counted.ms { other } else { self };
        let longest_in_full = if other.elapsed.ms > self.elapsed.ms { other } else { self };
        let counted = self.counted.longer(other.counted);
        let elapsed = self.elapsed.longer(other.elapsed);
        let left_out = if elapsed.ms > counted.ms { longest_in_full.left_out } else { None };
        Outage { counted, elapsed, left_out, ..longest }
    }
}

/// A reason why some time of an outage does not count.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize)]
#[serde(rename_all = "snake_case")]
#[non_exhaustive]
pub enum LeftOut {
    /// Several independent failures had left no majority of the voters.
    NoMajority,
    /// Several independent failures had left no copy with all surviving writes.
    NoCurrentCopy,
    /// The drill withheld the application's only database.
    OnlyDatabase,
    /// The drill withheld the application's DNS.
    Dns,
    /// The drill sent the application no requests.
    Requests,
    /// The drill withheld a valid certificate.
    Certificate,
}

impl LeftOut {
    /// Returns a clause that can follow "the time in which".
    pub fn in_words(self) -> &'static str {
        match self {
            LeftOut::NoMajority => "several failures left no majority",
            LeftOut::NoCurrentCopy => "several failures left no node with the latest data",
            LeftOut::OnlyDatabase => "the drill withheld the only database",
            LeftOut::Dns => "the drill withheld DNS",
            LeftOut::Requests => "the drill sent no requests",
            LeftOut::Certificate => "the drill withheld a valid certificate",
        }
    }
}

/// The longest loss of a run.
#[derive(Clone, Copy, Debug, Default, PartialEq, Serialize, Deserialize)]
#[serde(default)]
#[non_exhaustive]
pub struct Loss {
    /// Its length, which an RPO limits. It is 0 only if no write was lost, and a lower bound if no earlier write survived.
    pub length: Span,
    /// When it began, measured from the start of the run.
    pub from_ms: f64,
    /// The shard that had it.
    pub shard: u16,
}

impl Rto {
    /// Returns the recovery time by which the run's scenario is judged, and which results therefore show.
    pub fn judged(&self) -> Option<Span> {
        match self.judges_longest {
            true => self.longest.map(|outage| outage.counted),
            false => self.first,
        }
    }

    /// Returns the phases of that recovery. They are measured for `first`, and so are unknown if a later outage is longer.
    pub fn judged_phases(&self) -> Phases {
        if self.other_than_first().is_none() { self.phases } else { Phases::default() }
    }

    /// Returns the outage by which the scenario is judged, unless it is that of `first`.
    #[doc(hidden)]
    pub fn other_than_first(&self) -> Option<Outage> {
        let longest = if self.judges_longest { self.longest? } else { return None };
        let first_ms = self.first.map_or(0.0, |first| first.ms);
        let length_ms = longest.until_ms - longest.from_ms;
        // Without an outage, `first` is 0, and the longest one is the latency of a write.
        let tolerance_ms = if first_ms == 0.0 { self.resolution_ms.unwrap_or(0.0) } else { 0.001 };
        ((length_ms - first_ms).abs() > tolerance_ms).then_some(longest)
    }
}

impl Rpo {
    /// Returns the time of the loss by which the run's scenario is judged, or `None` if no write is known to be lost.
    pub fn judged_ms(&self) -> Option<f64> {
        match self.judges_longest {
            true => self.longest.map(|loss| loss.length.ms).filter(|ms| *ms > 0.0),
            false => self.span_ms,
        }
    }
}
