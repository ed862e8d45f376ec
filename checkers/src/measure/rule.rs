//! Defines the figures of the verdict rule, by which every standard drill is judged. They sum up the account of a run.

use super::{Phases, Rpo, Rto, Span};
use crate::measure::account::{Ending, Loss, Outage, Service};
use serde::{Deserialize, Serialize};

/// The longest outage of a run.
#[derive(Clone, Copy, Debug, Default, PartialEq, Serialize, Deserialize)]
#[serde(default)]
pub struct LongestOutage {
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
    /// Where its time went.
    pub phases: Phases,
    /// Whether any outage lasted as long as its fault, so that the figure has no bound.
    #[serde(skip_serializing_if = "std::ops::Not::not")]
    pub lasts_with_fault: bool,
}

impl LongestOutage {
    /// Sums up outages, or returns `None` if there are none.
    pub(crate) fn of<'a>(outages: impl IntoIterator<Item = &'a Outage>) -> Option<LongestOutage> {
        let of_one = |outage: &Outage| {
            let censored = outage.ending == Ending::Never;
            LongestOutage {
                counted: Span { ms: outage.counted_ms, censored },
                from_ms: outage.start_ms,
                until_ms: outage.end_ms,
                shard: if let Service::Shard(shard) = outage.service { shard } else { 0 },
                elapsed: Span { ms: outage.elapsed_ms(), censored },
                left_out: outage.left_out,
                phases: outage.phases,
                lasts_with_fault: outage.ending == Ending::WithFault,
            }
        };
        outages.into_iter().map(of_one).reduce(LongestOutage::worse)
    }

    /// Combines the outages of two runs. Each figure is the larger of the two.
    pub fn worse(self, other: LongestOutage) -> LongestOutage {
        let longest = if other.counted.ms > self.counted.ms { other } else { self };
        let longest_in_full = if other.elapsed.ms > self.elapsed.ms { other } else { self };
        let counted = self.counted.longer(other.counted);
        let elapsed = self.elapsed.longer(other.elapsed);
        let left_out = if elapsed.ms > counted.ms { longest_in_full.left_out } else { None };
        let lasts_with_fault = self.lasts_with_fault || other.lasts_with_fault;
        LongestOutage { counted, elapsed, left_out, lasts_with_fault, ..longest }
    }
}

/// A reason why some time of an outage does not count.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize)]
#[serde(rename_all = "snake_case")]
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
pub struct LongestLoss {
    /// Its length, which an RPO limits. It is 0 only if no write was lost, and a lower bound if no earlier write survived.
    pub length: Span,
    /// When it began, measured from the start of the run.
    pub from_ms: f64,
    /// The shard that had it.
    pub shard: u16,
    /// Whether any loss lasted as long as its fault, so that the figure has no bound.
    #[serde(skip_serializing_if = "std::ops::Not::not")]
    pub lasts_with_fault: bool,
}

impl LongestLoss {
    /// Sums up the losses of a run.
    pub(crate) fn of(losses: &[Loss]) -> LongestLoss {
        let longest =
            losses.iter().reduce(|longest, loss| if loss.ms() > longest.ms() { loss } else { longest });
        let Some(longest) = longest else { return LongestLoss::default() };
        LongestLoss {
            length: Span { ms: longest.ms(), censored: losses.iter().any(|loss| loss.is_everything) },
            from_ms: longest.start_ms,
            shard: longest.shard,
            lasts_with_fault: losses.iter().any(|loss| loss.ending == Ending::WithFault),
        }
    }
}

impl Rto {
    /// Returns the recovery time by which the run's scenario is judged, and which results therefore show.
    pub fn judged(&self) -> Option<Span> {
        match self.judges_longest {
            true => self.longest.map(|outage| outage.counted),
            false => self.first,
        }
    }

    /// Returns the phases of that recovery.
    pub fn judged_phases(&self) -> Phases {
        match self.longest {
            Some(longest) if self.judges_longest => longest.phases,
            _ => self.phases,
        }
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
