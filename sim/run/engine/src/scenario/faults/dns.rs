//! Defines faults of DNS lookups.

use super::{Injectable, Plan, Timing, named};
use crate::scenario::units::Span;
use firedrill_simulator::view::View;
use firedrill_simulator::world::{Action, LookUpTrouble};
use rand_chacha::ChaCha8Rng;
use schemars::JsonSchema;
use serde::{Deserialize, Serialize};

fault! {
    /// DNS lookups are slow, fail, or return stale answers. A sentinel blocks during a lookup.
    pub struct Dns for {
        /// The processes whose machines are affected.
        pub target: String,
        /// How the lookups go wrong.
        pub harm: DnsHarm,
    }
}

/// The ways in which DNS lookups can go wrong.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(rename_all = "snake_case")]
pub enum DnsHarm {
    /// Each lookup takes this much longer.
    Slow(Span),
    /// Each lookup fails at once, because the DNS server has no answer.
    Failing,
    /// No DNS server responds, so each lookup fails after 10 s.
    Silent,
    /// Names resolve as they did when the fault began, as with a cache that is never refreshed.
    Stale,
    /// The machine cannot resolve its own name, which `/etc/hosts` lacks too, as when a pod starts before its DNS record
    /// exists. This needs real programs. The other harms leave that file as it is, so the machine's own name still resolves.
    OwnNameMissing,
}

impl Injectable for Dns {
    fn names(&self) -> Vec<(&'static str, &str)> {
        vec![("target", &self.target)]
    }
    fn is_nothing(&self) -> Option<(&'static str, &'static str)> {
        let nothing = DnsHarm::Slow(Span::default()) == self.harm;
        nothing.then_some(("this fault makes no lookup slower", "say how much longer a lookup takes"))
    }
    fn needs_names(&self) -> Option<&'static str> {
        Some("harm")
    }
    fn plan(&self, view: &View, random: &mut ChaCha8Rng) -> Plan {
        let targets = view.resolve(&self.target, random);
        let (trouble, how) = match self.harm {
            DnsHarm::Slow(span) => (LookUpTrouble::Slow(span.0), format!("{span} slower")),
            DnsHarm::Failing => (LookUpTrouble::Failing, "failing".to_owned()),
            DnsHarm::Silent => (LookUpTrouble::Silent, "without an answer".to_owned()),
            DnsHarm::Stale => (LookUpTrouble::Stale, "stale".to_owned()),
            DnsHarm::OwnNameMissing => {
                (LookUpTrouble::OwnNameMissing, "without the machine's own name".to_owned())
            }
        };
        Plan {
            label: format!("DNS lookups {how} at {}", named(view, &targets)),
            actions: view
                .hosts_meant(&self.target, &targets)
                .into_iter()
                .map(|host| Action::LookUps(host, trouble))
                .collect(),
            targets,
            heal_after: self.lasts().map(|span| span.draw(random)),
            ..Plan::default()
        }
    }
}
