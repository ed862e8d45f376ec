//! Lists the drills that cut only some links of the primary, so that the members disagree about its state.

use super::Planner::{One, Variants};
use super::{Drill, Group, Need, OnModels, Topic};
use crate::drills::expect::Expect::Recovery;
use crate::drills::expect::Loss;
use crate::drills::fault::{Target, Timed};
use crate::drills::fit::{Fit, Plan};
use crate::drills::model::ModelFacts;
use crate::drills::platform::Victim;
use crate::drills::profile::millis;
use crate::drills::standard::in_words;
use crate::scenario::Span;
use crate::scenario::faults::{Cut, Direction};
use crate::topology::NodeRole;
use crate::topology::Route;

/// A link that flaps fails at least this often.
const FLAPS_MIN: u64 = 4;

pub(super) const GROUP: Group = Group {
    title: "Single links",
    about: "The primary keeps its clients. If Firedrill cannot tell which node is the primary, the busiest or the first data node takes its place.",
    needs: &[Need::Peer, Need::UnattendedRejoin],
    drills: &[PARTIAL_CUT, ONE_WAY_CUT, FLAPPING_LINK],
};

/// Returns the arbiters that can be cut off without a data node.
fn separate_arbiters(fit: &Fit<'_>) -> Option<Victim> {
    if let Some(model) = fit.model {
        let are_separate = model.has_arbiters() && model.machines.is_empty();
        return are_separate.then(|| Victim::new(Target::Arbiters, "the arbiters"));
    }
    let separate = fit.separate_arbiters();
    let words = if separate == fit.names(NodeRole::Arbiter) {
        "the arbiters".to_owned()
    } else {
        separate.join(", ")
    };
    (!separate.is_empty()).then(|| Victim::new(Target::all(&separate), &words))
}

fn plan(fit: &Fit<'_>, description: &str, link: Cut, lasts: u64) -> Plan {
    fit.plan(description, vec![link.starting(fit.start())], lasts, &[Recovery, fit.lost(Loss::Isolation)])
}

const PARTIAL_CUT: Drill = Drill {
    name: "partial-cut",
    title: "The primary cannot reach some members",
    topic: Topic::Network,
    failure_rank: None,
    about: "One replica cannot reach the primary for a long time. Neither can one client, which therefore tries any second primary. \
            The variant `-replicas` partitions all replicas from the primary, and `-arbiters` the arbiters that are not beside a data node.",
    needs: &[],
    on_models: OnModels::If(ModelFacts::fails_over),
    evidence: &[],
    pitfalls: &[],
    plan: Variants(|fit| {
        let primary = fit.writer();
        let lasts = fit.long();
        // A proxy or an application chooses the primary for all its clients.
        let with_client = fit.topology.route == Route::Direct;
        let client = if with_client { " One client cannot reach the former either." } else { "" };
        let cut = |Victim { target, words }: Victim| {
            let length = in_words(lasts);
            let description = match fit.model {
                Some(_) => format!("For {length}, {words} and one client cannot reach {}.", primary.words),
                None => {
                    format!("The network fails for {length} between {} and {words}.{client}", primary.words)
                }
            };
            let link = fit.link(target, primary.target.clone(), lasts);
            plan(fit, &description, Cut { with_clients: with_client.into(), ..link }, lasts)
        };
        let replicas = (fit.topology.has_primary && fit.topology.replicas() > 1)
            .then(|| cut(Victim::new(fit.all_replicas(), "all replicas")).named(Some("replicas")));
        let arbiters = separate_arbiters(fit).map(|arbiters| cut(arbiters).named(Some("arbiters")));
        Ok([cut(fit.one_replica("one replica"))].into_iter().chain(replicas).chain(arbiters).collect())
    }),
};

const ONE_WAY_CUT: Drill = Drill {
    name: "one-way-cut",
    title: "The network fails in one direction",
    topic: Topic::Network,
    failure_rank: None,
    about: "The primary receives nothing from the other members for a long time. In the variant `-outbound`, they receive nothing from it.",
    needs: &[],
    on_models: OnModels::If(ModelFacts::fails_over),
    evidence: &[],
    pitfalls: &[],
    plan: Variants(|fit| {
        let Victim { target, words } = fit.writer();
        // A manager's next renewal of its lease still arrives, which delays the failover by one round.
        let has_lease = fit.profile.manager.is_some() && fit.objectives.rto_ms.is_none();
        let cut = |direction, what: &str| {
            let renewal =
                if has_lease && direction == Direction::Inbound { millis(fit.profile.round) } else { 0 };
            let lasts = fit.long() + renewal;
            let description = format!("For {}, {words} {what}.", in_words(lasts));
            let link = Cut { direction, ..fit.link(target.clone(), fit.servers(), lasts) };
            plan(fit, &description, link, lasts)
        };
        if fit.model.is_some() {
            return Ok(vec![cut(Direction::Inbound, "receives nothing from the other members")]);
        }
        Ok(vec![
            cut(Direction::Inbound, "can send to the other members, but receives nothing from them"),
            cut(Direction::Outbound, "receives from the other members, but cannot send to them")
                .named(Some("outbound")),
        ])
    }),
};

const FLAPPING_LINK: Drill = Drill {
    name: "flapping-link",
    title: "One link flaps",
    topic: Topic::Network,
    failure_rank: None,
    about: "The link between the primary and one replica fails repeatedly, each time for longer than the detection takes.",
    needs: &[],
    on_models: OnModels::If(ModelFacts::fails_over),
    evidence: &[],
    pitfalls: &[],
    plan: One(|fit| {
        let primary = fit.writer();
        let other = fit.one_replica("one replica");
        let detection = fit.objectives.first_detection_ms;
        let down = detection + 2_000;
        let up = (detection / 2).max(1_000);
        let (times, pause) = match fit.model {
            Some(_) => (FLAPS_MIN, String::new()),
            None => (
                fit.long().div_ceil(down + up).max(FLAPS_MIN),
                format!(", and works for {} in between", in_words(up)),
            ),
        };
        let description = format!(
            "The link between {} and {} fails {times} times for {}{pause}.",
            primary.words,
            other.words,
            in_words(down)
        );
        let link = fit.link(other.target, primary.target, down);
        let flaps = Cut { times: times as u32, every: Some(Span::millis(down + up)), ..link };
        Ok(plan(fit, &description, flaps, times * (down + up)))
    }),
};
