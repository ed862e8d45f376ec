//! Defines what other code needs to know about a metric, so that none has to recognise it by its name. The registry states these
//! facts with each metric.

use super::parse::leading_metric;
use super::probes::ProbeCount;
use super::registry::{self, Metric};
use super::{Expectation, Subject};
use crate::measure::Measurement;
use crate::symptoms::{MetricFamily, Symptom};

/// A metric of the registry with its facts. They are no fields of [`Metric`], because users can write its literal.
pub(super) struct Entry {
    pub metric: Metric,
    pub facts: Facts,
}

#[derive(Clone, Copy, Debug)]
pub(super) struct Facts {
    pub family: MetricFamily,
    /// The symptom of a run that breaks an expectation on the metric.
    pub symptom: Option<Symptom>,
    pub need: Option<Need>,
    /// The count of the same anomaly among the probes.
    pub of_probes: Option<ProbeCount>,
    /// Tells whether the figure of a run lasted as long as its fault, and so has no bound.
    pub lasts_with_fault: Option<fn(&Measurement) -> bool>,
    /// Whether it is a flag that reports harm. Other flags are true in a good run.
    pub is_harmful_if_true: bool,
    /// Whether it is a fraction, so that `< 1` still allows some of what it counts.
    pub is_fraction: bool,
}

/// What a run must have to measure a metric.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Need {
    RecoveryChecks,
    /// A workload that reads during the run, as a queue does not.
    RepeatedReads,
    /// The workload `queue`.
    Queue,
}

impl Facts {
    const NONE: Facts = Facts {
        family: MetricFamily::Other,
        symptom: None,
        need: None,
        of_probes: None,
        lasts_with_fault: None,
        is_harmful_if_true: false,
        is_fraction: false,
    };

    fn of_text(expectation: &str) -> Facts {
        leading_metric(expectation).and_then(registry::facts).unwrap_or(Facts::NONE)
    }
}

impl Entry {
    pub const fn new(metric: Metric) -> Entry {
        Entry { metric, facts: Facts::NONE }
    }

    /// The metric belongs to the recovery time, so it shows an outage.
    pub const fn of_rto(mut self) -> Entry {
        self.facts.family = MetricFamily::Rto;
        self.shows(Symptom::Outage)
    }

    /// The metric belongs to the recovery point, so it shows a loss.
    pub const fn of_rpo(mut self) -> Entry {
        self.facts.family = MetricFamily::Rpo;
        self.shows(Symptom::Loss)
    }

    pub const fn shows(mut self, symptom: Symptom) -> Entry {
        self.facts.symptom = Some(symptom);
        self
    }

    pub const fn needs(mut self, need: Need) -> Entry {
        self.facts.need = Some(need);
        self
    }

    pub const fn of_probes(mut self, count: ProbeCount) -> Entry {
        self.facts.of_probes = Some(count);
        self
    }

    pub const fn without_bound_if(mut self, lasts_with_fault: fn(&Measurement) -> bool) -> Entry {
        self.facts.lasts_with_fault = Some(lasts_with_fault);
        self
    }

    pub const fn harmful_if_true(mut self) -> Entry {
        self.facts.is_harmful_if_true = true;
        self
    }

    pub const fn fraction(mut self) -> Entry {
        self.facts.is_fraction = true;
        self
    }
}

impl Subject {
    /// Returns what a run must have to measure the metric.
    pub fn need(&self) -> Option<Need> {
        self.facts().need
    }

    pub(super) fn facts(&self) -> Facts {
        match self {
            Subject::Known(metric) => registry::facts(metric.0.name).unwrap_or(Facts::NONE),
            Subject::Extra(_) => Facts::NONE,
        }
    }
}

impl Expectation {
    /// Returns the figure to which its metric belongs.
    pub fn family(&self) -> MetricFamily {
        MetricFamily::of(&self.text)
    }

    /// Returns the symptom of a run that breaks it.
    pub fn symptom(&self) -> Option<Symptom> {
        Symptom::of(&self.text)
    }
}

impl MetricFamily {
    /// Takes the name of a metric, or an expectation that begins with it.
    pub fn of(expectation: &str) -> MetricFamily {
        Facts::of_text(expectation).family
    }
}

impl Symptom {
    /// Returns the symptom of a run that breaks this expectation, if it is one of these.
    pub fn of(expectation: &str) -> Option<Symptom> {
        Facts::of_text(expectation).symptom
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn an_expectation_has_the_symptom_of_its_metric_in_every_spelling() {
        for text in [
            "rpo.writes",
            " rpo.writes==0",
            "rpo.writes.max < 3",
            "rpo.writes_max == 0",
            "rpo.span_ms.p99 < 1s",
        ] {
            assert_eq!(Symptom::of(text), Some(Symptom::Loss), "{text}");
            assert_eq!(MetricFamily::of(text), MetricFamily::Rpo, "{text}");
        }
        assert_eq!(Symptom::of("application.violations == 0"), Some(Symptom::Inconsistency));
        assert_eq!(Symptom::of("failovers.missed == 0"), Some(Symptom::Failover));
        for text in ["not linearizable", "extra.rto < 1", "log /rto/ == 0", "load.ok > 1", ""] {
            assert_eq!(Symptom::of(text), None, "{text}");
        }
    }

    #[test]
    fn a_metric_says_what_a_run_needs_to_measure_it() {
        let need = |text| crate::expect::parse(text).unwrap().subject.need();
        assert_eq!(need("not whole"), Some(Need::RecoveryChecks));
        assert_eq!(need("whole.after.max < 1s"), Some(Need::RecoveryChecks));
        assert_eq!(need("stale_reads == 0"), Some(Need::RepeatedReads));
        assert_eq!(need("rto < 1s"), None);
    }
}
