//! Reconstructs which nodes were primary and writable at each time, and the failovers between them. The
//! inputs are the observations and the journal of process states.
//!
//! - A process that was killed, exited or lost its host has no role and is not writable.
//! - A *paused* process keeps its role, because it will act on that role when it resumes. It is not writable
//!   while paused, because it cannot acknowledge anything.
//! - An isolated process keeps running and may be writable for the clients on its side.
//! - A node that announces a role other than primary is no longer writable.
//! - If no node of a shard ever announces whether it is writable, a running primary counts as writable.

use crate::record::{
    Fact, Instant, Life, LifeEvent, Mark, NodeClass, NodeIndex, Observation, Records, Role, Shard, SimTime,
};
use firedrill_contract::terms::CompactSort;

/// A node's time as primary of a shard.
#[derive(Clone, Debug, PartialEq)]
pub(crate) struct PrimaryTerm {
    /// The primary.
    pub node: NodeIndex,
    /// When it announced its role.
    pub from: SimTime,
    /// When the node gave up the role or died, or else the end of the run.
    pub until: SimTime,
    /// The last epoch it announced, if it announces any.
    pub epoch: Option<u64>,
    /// Whether the node was still up and primary when the run ended.
    pub survives: bool,
}

/// A period during which a node accepted writes.
#[derive(Clone, Copy, Debug, PartialEq)]
pub(crate) struct WritablePeriod {
    pub node: NodeIndex,
    pub from: SimTime,
    pub until: SimTime,
}

/// An announced step of a failover, with the node that announced it and the node that it concerns.
#[derive(Clone, Copy, Debug, PartialEq)]
pub(crate) struct MarkAt {
    pub at: SimTime,
    pub mark: Mark,
    pub by: NodeIndex,
    pub about: Option<NodeIndex>,
}

impl MarkAt {
    /// Returns the node that the mark concerns, which is the announcing node if the mark names none.
    pub fn subject(&self) -> NodeIndex {
        self.about.unwrap_or(self.by)
    }
}

/// A change of primary.
#[derive(Clone, Copy, Debug, PartialEq)]
pub(crate) struct Promotion {
    pub at: SimTime,
    pub node: NodeIndex,
    pub from: NodeIndex,
}

/// The timeline of one shard.
#[derive(Clone, Debug, Default)]
pub(crate) struct ShardLine {
    pub reigns: Vec<PrimaryTerm>,
    pub writable: Vec<WritablePeriod>,
    pub marks: Vec<MarkAt>,
    /// When nodes announced that they had become writable, not counting marks. `primary_since` holds the same
    /// for the primary role.
    pub writable_since: Vec<(SimTime, NodeIndex)>,
    pub primary_since: Vec<(SimTime, NodeIndex)>,
    pub promotions: Vec<Promotion>,
}

impl ShardLine {
    /// Returns whether a mark can concern the primary that a failover replaces. It can if it names no node,
    /// or a node that had been primary by then. Verdicts about replicas and arbiters are not steps of a
    /// failover.
    pub fn concerns_primary(&self, mark: &MarkAt) -> bool {
        let was_primary = |node| self.reigns.iter().any(|reign| reign.node == node && reign.from <= mark.at);
        mark.about.is_none_or(|node| self.reigns.is_empty() || was_primary(node))
    }

    /// Returns whether `node`, which announced the primary role at `at`, had already been primary before
    /// `other` and has no higher epoch than `other`.
    fn older(&self, node: NodeIndex, at: SimTime, other: &PrimaryTerm) -> bool {
        let own = self.reigns.iter().find(|reign| reign.node == node && reign.from == at);
        let later_epoch = own.is_some_and(|own| own.epoch > other.epoch);
        !later_epoch && self.reigns.iter().any(|reign| reign.node == node && reign.from < other.from)
    }
}

/// The timelines of all shards, and the state changes of all processes.
#[derive(Clone, Debug)]
pub(crate) struct Timeline {
    pub shards: Vec<ShardLine>,
    life: Vec<Vec<(Instant, Life)>>,
}

impl Timeline {
    /// Builds the timeline by replaying the nodes' announcements and the starts, stops and pauses of their processes in
    /// order of time. At the same instant, the announcement comes first.
    pub fn new(records: &Records, shards: usize) -> Self {
        let mut sweep = Sweep::new(records, shards);
        let mut observations: Vec<&Observation> = records.observations.iter().collect();
        let mut life: Vec<&LifeEvent> = records.journal.life.iter().collect();
        // A single recorder writes events in order, but records merged from several processes may be
        // unsorted.
        observations.compact_sort_by_key(|said| said.instant);
        life.compact_sort_by_key(|event| event.instant);
        let mut seen = observations.into_iter().peekable();
        let mut lived = life.into_iter().peekable();
        loop {
            let life_first = match (seen.peek(), lived.peek()) {
                (None, None) => break,
                (Some(fact), Some(life)) => life.instant < fact.instant,
                (None, Some(_)) => true,
                (Some(_), None) => false,
            };
            if life_first {
                lived
                    .next()
                    .into_iter()
                    .for_each(|event| sweep.apply_life_event(event.node, event.instant, event.life));
            } else if let Some(said) = seen.next() {
                sweep.apply_announcement(said.node, said.shard, said.instant.at, &said.fact);
            }
        }
        sweep.finish()
    }

    /// Whether the process existed when the run ended, paused or not.
    pub fn up_at_end(&self, node: NodeIndex) -> bool {
        self.life[node.0 as usize].iter().rev().find_map(|(_, life)| exists_after(*life)).unwrap_or(true)
    }

    /// Returns when the process first ended after `after`.
    pub fn next_end(&self, node: NodeIndex, after: Instant) -> Option<SimTime> {
        let mut life = self.life[node.0 as usize].iter();
        life.find(|(instant, life)| *instant > after && exists_after(*life) == Some(false))
            .map(|(end, _)| end.at)
    }

    /// Returns when the process last ended up to `at`, and when it started again, if it had by then.
    pub fn last_absence(&self, node: NodeIndex, at: SimTime) -> Option<(SimTime, Option<SimTime>)> {
        let life = &self.life[node.0 as usize];
        let life = &life[..life.partition_point(|(instant, _)| instant.at <= at)];
        let end = life.iter().rposition(|(_, life)| exists_after(*life) == Some(false))?;
        let back = life[end..].iter().find(|(_, life)| *life == Life::Up);
        Some((life[end].0.at, back.map(|(instant, _)| instant.at)))
    }

    /// Whether the process was started again after `at`.
    pub fn restarted_after(&self, node: NodeIndex, at: SimTime) -> bool {
        self.life[node.0 as usize].iter().any(|(instant, life)| *life == Life::Up && instant.at > at)
    }

    /// Whether the process ran at `from`, ended after that, and was started again by `until`.
    pub fn restarted_between(&self, node: NodeIndex, from: SimTime, until: SimTime) -> bool {
        let life = &self.life[node.0 as usize];
        let before =
            life.iter().rev().find(|(instant, life)| instant.at <= from && exists_after(*life).is_some());
        let later = || life.iter().filter(|(instant, _)| instant.at > from && instant.at <= until);
        let ended = later().find(|(_, life)| exists_after(*life) == Some(false));
        before.is_none_or(|(_, life)| exists_after(*life) == Some(true))
            && ended.is_some_and(|(end, _)| later().any(|(at, life)| *life == Life::Up && at > end))
    }

    /// Returns the first time after `after` at which a primary stopped running, or was declared dead and then
    /// replaced.
    pub fn out_of_office(&self, node: NodeIndex, after: SimTime) -> Option<SimTime> {
        let stops = self.life[node.0 as usize].iter().filter(|(instant, life)| {
            instant.at > after && (exists_after(*life) == Some(false) || *life == Life::Paused)
        });
        let replaced = self.shards.iter().filter_map(|line| {
            let next = line.promotions.iter().find(|next| next.from == node && next.at > after)?;
            let declared = |mark: &&MarkAt| mark.mark == Mark::Declared && mark.subject() == node;
            let verdict = line.marks.iter().take_while(|mark| mark.at <= next.at).filter(declared).last();
            Some(verdict.map_or(next.at, |mark| mark.at))
        });
        stops.map(|(instant, _)| instant.at).chain(replaced).min()
    }

    /// Whether the process was cut off from the others at some time from `from` to `until`.
    pub fn isolated_between(&self, node: NodeIndex, from: SimTime, until: SimTime) -> bool {
        let mut isolated = false;
        for (instant, life) in &self.life[node.0 as usize] {
            if instant.at > until {
                break;
            }
            match life {
                Life::Isolated => isolated = true,
                Life::Rejoined => isolated = instant.at > from,
                Life::Up | Life::Exited | Life::Killed | Life::HostLost | Life::Paused | Life::Resumed => {}
            }
        }
        isolated
    }

    /// Returns how many microseconds between `from` and `until` the process was not running or was cut off.
    pub fn out_for(&self, node: NodeIndex, from: SimTime, until: SimTime) -> u64 {
        let mut up = true;
        let mut paused = false;
        let mut isolated = false;
        let mut since = from;
        let mut out = 0;
        let life = self.life[node.0 as usize].iter().map(|(instant, life)| (instant.at, Some(*life)));
        for (at, life) in life.chain([(until, None)]) {
            let at = at.clamp(from, until);
            out += if up && !paused && !isolated { 0 } else { at.0 - since.0 };
            since = at;
            let Some(life) = life else { break };
            up = exists_after(life).unwrap_or(up);
            match life {
                Life::Paused => paused = true,
                Life::Isolated => isolated = true,
                Life::Rejoined => isolated = false,
                Life::Up | Life::Exited | Life::Killed | Life::HostLost | Life::Resumed => paused = false,
            }
        }
        out
    }

    /// Returns whether the process did not end between `from` and `until`. Pauses are allowed.
    pub fn existed_throughout(&self, node: NodeIndex, from: SimTime, until: SimTime) -> bool {
        let mut life = self.life[node.0 as usize].iter();
        !life
            .any(|(instant, life)| exists_after(*life) == Some(false) && (from..=until).contains(&instant.at))
    }

    /// Whether the process ran, neither dead nor paused, from `from` to `until` without a break.
    pub fn ran_throughout(&self, node: NodeIndex, from: SimTime, until: SimTime) -> bool {
        let mut up = true;
        let mut paused = false;
        for (instant, life) in &self.life[node.0 as usize] {
            if instant.at > from && (!up || paused) {
                return false;
            }
            if instant.at > until {
                break;
            }
            up = exists_after(*life).unwrap_or(up);
            paused = match life {
                Life::Paused => true,
                Life::Isolated | Life::Rejoined => paused,
                Life::Up | Life::Exited | Life::Killed | Life::HostLost | Life::Resumed => false,
            };
        }
        up && !paused
    }
}

/// Returns whether the process exists after this event, or `None` if the event does not change that.
fn exists_after(life: Life) -> Option<bool> {
    match life {
        Life::Up => Some(true),
        Life::Exited | Life::Killed | Life::HostLost => Some(false),
        Life::Paused | Life::Resumed | Life::Isolated | Life::Rejoined => None,
    }
}

/// What one node has announced for one shard so far.
#[derive(Clone, Default)]
struct AnnouncedState {
    primary_from: Option<SimTime>,
    announced_writable: bool,
    writable_from: Option<SimTime>,
    epoch: Option<u64>,
}

struct Sweep<'a> {
    records: &'a Records,
    end: SimTime,
    shards: Vec<ShardLine>,
    /// The announced state, indexed by shard and then by node.
    beliefs: Vec<Vec<AnnouncedState>>,
    /// For each shard, whether any data node announces whether it is writable.
    announces_writability: Vec<bool>,
    paused: Vec<bool>,
    life: Vec<Vec<(Instant, Life)>>,
}

impl<'a> Sweep<'a> {
    /// Starts with no known roles, and notes for each shard whether any of its data nodes ever announces writability.
    fn new(records: &'a Records, shards: usize) -> Self {
        let nodes = records.topology.nodes.len();
        let mut announces_writability = vec![false; shards];
        for said in &records.observations {
            announces_writability[said.shard.0 as usize] |=
                matches!(said.fact, Fact::Writable(_)) && holds_data(records, said.node);
        }
        Sweep {
            records,
            end: records.end,
            shards: vec![ShardLine::default(); shards],
            beliefs: vec![vec![AnnouncedState::default(); nodes]; shards],
            announces_writability,
            paused: vec![false; nodes],
            life: vec![Vec::new(); nodes],
        }
    }

    /// Records a change of a process. A stop ends the node's terms as primary and its writable periods, and clears its
    /// announcements. A pause only interrupts the writable periods, and a partition changes neither.
    fn apply_life_event(&mut self, node: NodeIndex, instant: Instant, life: Life) {
        self.life[node.0 as usize].push((instant, life));
        match life {
            Life::Up => self.paused[node.0 as usize] = false,
            Life::Exited | Life::Killed | Life::HostLost => {
                self.paused[node.0 as usize] = false;
                for shard in 0..self.shards.len() {
                    self.end_reign(shard, node, instant.at, false);
                    self.end_writable_period(shard, node, instant.at);
                    self.beliefs[shard][node.0 as usize] = AnnouncedState::default();
                }
            }
            Life::Paused => {
                self.paused[node.0 as usize] = true;
                (0..self.shards.len()).for_each(|shard| self.end_writable_period(shard, node, instant.at));
            }
            Life::Resumed => {
                self.paused[node.0 as usize] = false;
                (0..self.shards.len()).for_each(|shard| self.begin_writable_period(shard, node, instant.at));
            }
            Life::Isolated | Life::Rejoined => {}
        }
    }

    /// Applies a node's announcement of its role, epoch, writability or failover step. In a shard where no node
    /// announces writability, a primary counts as writable. Roles and writability of nodes without data are ignored.
    fn apply_announcement(&mut self, node: NodeIndex, shard: Shard, at: SimTime, fact: &Fact) {
        let s = shard.0 as usize;
        let n = node.0 as usize;
        match fact {
            // The leader of a group of arbiters is not a primary, even if it announces that role.
            Fact::Role(_) | Fact::Writable(_) if !holds_data(self.records, node) => {}
            Fact::Role(Role::Primary) => {
                if self.beliefs[s][n].primary_from.is_none() {
                    self.beliefs[s][n].primary_from = Some(at);
                    self.shards[s].primary_since.push((at, node));
                }
                if !self.announces_writability[s] {
                    self.beliefs[s][n].announced_writable = true;
                    self.begin_writable_period(s, node, at);
                }
            }
            Fact::Role(_) => {
                self.end_reign(s, node, at, false);
                self.end_writable_period(s, node, at);
                self.beliefs[s][n].announced_writable = false;
            }
            Fact::Epoch(epoch) => self.beliefs[s][n].epoch = Some(*epoch),
            Fact::Writable(true) => {
                if !self.beliefs[s][n].announced_writable {
                    self.shards[s].writable_since.push((at, node));
                }
                self.beliefs[s][n].announced_writable = true;
                self.begin_writable_period(s, node, at);
            }
            Fact::Writable(false) => {
                self.end_writable_period(s, node, at);
                self.beliefs[s][n].announced_writable = false;
            }
            Fact::Mark { mark, about } => {
                self.shards[s].marks.push(MarkAt { at, mark: *mark, by: node, about: *about });
            }
            Fact::Gauge { .. } | Fact::Note(_) => {}
        }
    }

    fn begin_writable_period(&mut self, shard: usize, node: NodeIndex, at: SimTime) {
        let belief = &mut self.beliefs[shard][node.0 as usize];
        if belief.announced_writable && !self.paused[node.0 as usize] && belief.writable_from.is_none() {
            belief.writable_from = Some(at);
        }
    }

    fn end_writable_period(&mut self, shard: usize, node: NodeIndex, until: SimTime) {
        if let Some(from) = self.beliefs[shard][node.0 as usize].writable_from.take() {
            self.shards[shard].writable.push(WritablePeriod { node, from, until });
        }
    }

    fn end_reign(&mut self, shard: usize, node: NodeIndex, until: SimTime, survives: bool) {
        let belief = &mut self.beliefs[shard][node.0 as usize];
        if let Some(from) = belief.primary_from.take() {
            self.shards[shard].reigns.push(PrimaryTerm { node, from, until, epoch: belief.epoch, survives });
        }
    }

    /// Ends all open terms and writable periods at the end of the run, sorts them, and derives the promotions from
    /// them.
    fn finish(mut self) -> Timeline {
        for shard in 0..self.shards.len() {
            for node in 0..self.records.topology.nodes.len() {
                let node = NodeIndex(node as u16);
                self.end_reign(shard, node, self.end, true);
                self.end_writable_period(shard, node, self.end);
            }
            let is_closed =
                |state: &AnnouncedState| state.primary_from.is_none() && state.writable_from.is_none();
            debug_assert!(
                self.beliefs[shard].iter().all(is_closed),
                "an open period would hide a second primary"
            );
            let line = &mut self.shards[shard];
            line.reigns.compact_sort_by_key(|reign| (reign.from, reign.node));
            line.writable.compact_sort_by_key(|hold| (hold.from, hold.node));
            line.promotions = promotions(self.records, line);
        }
        Timeline { shards: self.shards, life: self.life }
    }
}

/// A service with a shard is the successor of a data node's pod, while the old pod still runs.
fn holds_data(records: &Records, node: NodeIndex) -> bool {
    let node = &records.topology.nodes[node.0 as usize];
    node.class == NodeClass::Data || node.class == NodeClass::Service && node.shard.is_some()
}

/// Returns the changes of primary in a shard, in order. They come from the most reliable evidence that the
/// system gives: `Promoted` marks, or else `Writable` marks, or else announced roles. Neither the first
/// primary of a shard nor the confirmation of the current one counts as a promotion.
fn promotions(records: &Records, line: &ShardLine) -> Vec<Promotion> {
    let marked = |wanted: Mark| -> Vec<(SimTime, NodeIndex)> {
        line.marks
            .iter()
            .filter(|mark| mark.mark == wanted && holds_data(records, mark.subject()))
            .map(|mark| (mark.at, mark.subject()))
            .collect()
    };
    // A former primary that returns and still claims its old role was not promoted.
    let believed = |at: SimTime, node: NodeIndex| {
        let before = line.reigns.iter().filter(|reign| reign.from < at);
        let challenged =
            before.clone().any(|reign| reign.node != node && reign.until > at && line.older(node, at, reign));
        !challenged
    };
    let announced = line.primary_since.iter().copied().filter(|(at, node)| believed(*at, *node)).collect();
    let signs = [marked(Mark::Promoted), marked(Mark::Writable), announced];
    let signs = signs.into_iter().find(|signs| !signs.is_empty()).unwrap_or_default();
    let mut current = first_primary(line, signs.first());
    // All events from before the run have the time 0. A node that claimed the role last may have become a replica since.
    let mut at_start = line.reigns.iter().filter(|reign| reign.from.0 == 0 && reign.until.0 > 0);
    let sole_at_start = match (at_start.next(), at_start.next()) {
        (Some(reign), None) => Some(reign.node),
        _ => None,
    };
    let mut found = Vec::new();
    for (at, node) in signs {
        if let Some(from) = current.filter(|from| *from != node) {
            found.push(Promotion { at, node, from });
        }
        current = if at.0 == 0 { sole_at_start.or(Some(node)) } else { Some(node) };
    }
    found
}

/// Returns the primary before the first evidence of a promotion. This is the last other node that had
/// announced the role, if any.
fn first_primary(line: &ShardLine, first: Option<&(SimTime, NodeIndex)>) -> Option<NodeIndex> {
    let (at, node) = first?;
    let earlier = line.primary_since.iter().rev().filter(|(since, _)| since <= at);
    earlier.map(|(_, other)| *other).find(|other| other != node)
}

#[cfg(test)]
mod tests {
    use crate::meter::tests::builder::*;

    #[test]
    fn the_promotion_of_a_replica_that_started_as_a_primary_is_counted() {
        let mut builder = RunBuilder::new(60_000);
        builder.promote(0, B);
        builder.demote(0, B);
        builder.good_probes(2_000, 10_000, 100, A);
        builder.kill(10_000, A);
        builder.bad_probes(10_000, 20_000, 100);
        builder.promote(20_000, B);
        builder.good_probes(20_000, 50_000, 100, B);
        builder.survives_all_but(&[B, C], &[]);
        assert_eq!(builder.measure().failover.count, 1);
    }
}
