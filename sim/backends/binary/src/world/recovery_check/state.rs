//! Records the state from which the judges derive damage: the user's own data, the guarantees of the primary's settings, and the kills
//! for failed liveness probes.
//!
//! A login is expensive. So the servers are asked only after a recovery check without a problem, and again only if there is a reason.

use super::{Problem, Reply, Round};
use crate::linux::SECOND;
use crate::roll_call::{Guarantee, Question, QuestionRoute};
use crate::world::BinaryWorld;
use firedrill_checkers::record::state::{Counts, LivenessKill, NodeData, State, WeakerSetting};
use firedrill_checkers::record::{NodeIndex, Sentence, SimTime};
use firedrill_contract::Role;
use firedrill_contract::terms::CompactSort;
use std::collections::BTreeMap;

/// A state that shows nothing unusual is read this rarely.
const PAUSE: u64 = 30 * SECOND;
/// A failover manager may give a new primary its settings some time after the promotion. It gets this many microseconds.
const SETTLING_TIME: u64 = 20_000_000;

#[derive(Clone, Default)]
pub(super) struct Reader {
    pub(super) record: State,
    /// The true time from which the state is read again.
    due: u64,
    /// Whether the open round still counts. The beginning or the end of a fault makes its answers useless.
    is_reading: bool,
    /// The weakest value of each setting among the primaries before the first fault, with the primary that has it.
    first: BTreeMap<String, (String, Guarantee)>,
    /// The time since which some setting has been weaker.
    weaker_since: Option<SimTime>,
}

impl Reader {
    pub(super) fn see_fault(&mut self) {
        self.due = 0;
        self.is_reading = false;
        self.weaker_since = None;
        self.record.data.iter_mut().for_each(|data| data.after = None);
    }

    fn add_inventory(&mut self, node: NodeIndex, user: &str, counts: &Counts, is_before_faults: bool) {
        let wants_more = match self.record.data.iter_mut().find(|data| data.node == node) {
            Some(data) if !is_before_faults => {
                data.add_after(counts);
                // A replica may still be catching up.
                data.before.iter().any(|(part, extent)| counts.get(part) < Some(&extent.highest))
            }
            None if !is_before_faults => false,
            known => {
                match known {
                    Some(data) => data.add_before(counts),
                    None => self.record.data.push(NodeData::new(node, user, counts)),
                }
                // Only frequent samples show which entries the application deletes by itself.
                counts.values().any(|count| *count > 0)
            }
        };
        if wants_more {
            self.due = 0;
        }
    }

    fn remember_guarantees(&mut self, mut found: Vec<(String, Guarantee)>) {
        found.compact_sort_by_key(|(_, guarantee)| std::cmp::Reverse(guarantee.strength));
        self.first.extend(found.into_iter().map(|own| (own.1.setting.clone(), own)));
    }

    /// Takes the settings of the primaries after a recovery, and returns a weaker one that may still settle. It records the others.
    fn unsettled_guarantee(
        &mut self,
        found: Vec<(String, Guarantee)>,
        now: SimTime,
    ) -> Option<WeakerSetting> {
        let since = self.weaker_since.take().unwrap_or(now);
        for (primary, Guarantee { setting, value, strength }) in found {
            let Some((first_primary, first)) = self.first.get(&setting) else { continue };
            if strength >= first.strength
                || self.record.weaker_settings.iter().any(|it| it.setting == setting)
            {
                continue;
            }
            let weaker = WeakerSetting {
                setting,
                first_primary: first_primary.clone(),
                before: first.value.clone(),
                primary,
                after: value,
                start_ms: since.0 / 1_000,
            };
            if now.0 - since.0 < SETTLING_TIME {
                self.weaker_since = Some(since);
                self.due = 0;
                return Some(weaker);
            }
            self.record.weaker_settings.push(weaker);
        }
        None
    }
}

impl BinaryWorld {
    /// Returns whether the check that has just found no problem goes on to read the state.
    pub(super) fn begin_reading_state(&mut self) -> bool {
        let now = self.shared.linux.now();
        let is_wanted =
            |question| self.recovery.round_of(question) == Round::State && self.has_state_for(question);
        let is_due = now >= self.recovery.state.due && self.recovery.questions.iter().any(is_wanted);
        if is_due {
            self.recovery.state.due = now + PAUSE;
            self.recovery.state.is_reading = true;
        }
        is_due
    }

    /// Whether the member of a question can show anything. Only the settings of a primary count, if any member announces that role.
    pub(super) fn has_state_for(&self, question: &Question) -> bool {
        let node = self.shared.counterpart(question.node);
        if self.is_managed(node) {
            return false;
        }
        if question.guarantees.is_none() {
            let mut listed = self.recovery.state.record.data.iter().filter(|data| !data.before.is_empty());
            return !self.has_had_fault || listed.next().is_some();
        }
        let is_primary =
            |node: &usize| self.programs.get(node).is_some_and(|it| it.role == Some(Role::Primary));
        is_primary(&node) || !self.programs.keys().any(is_primary)
    }

    pub(super) fn add_inventory_to_state(&mut self, question: usize, counts: &Counts) {
        let Question { node, way, .. } = &self.recovery.questions[question];
        if let QuestionRoute::Connect(settings, _) = way
            && self.recovery.state.is_reading
        {
            let node = NodeIndex(*node as u16);
            self.recovery.state.add_inventory(node, &settings.login.user, counts, !self.has_had_fault);
        }
    }

    /// Takes the replies of the round, and returns a problem while a weaker setting may still settle.
    pub(super) fn compare_guarantees(&mut self, replies: &[Reply]) -> Vec<Problem> {
        if !std::mem::take(&mut self.recovery.state.is_reading) {
            return Vec::new();
        }
        let mut found = Vec::new();
        for (question, reply) in self.recovery.questions.iter().zip(replies) {
            if let (Some(read), Some(Ok(reply))) = (&question.guarantees, reply) {
                let primary = &self.shared.members[question.node].name;
                found.extend(read(reply).into_iter().map(|guarantee| (primary.clone(), guarantee)));
            }
        }
        if !self.has_had_fault {
            self.recovery.state.remember_guarantees(found);
            return Vec::new();
        }
        let problem = |WeakerSetting { primary, setting, .. }| {
            (None, format!("{primary} has a weaker `{setting}` than the primary before the fault"))
        };
        self.recovery.state.unsettled_guarantee(found, self.shared.now()).map(problem).into_iter().collect()
    }

    pub(in crate::world) fn record_liveness_kill(&mut self, node: usize, note: &str) {
        if let Some(&["livenessProbe", result]) = Sentence::StoppedForProbe.read(note).as_deref()
            && self.has_had_fault
        {
            let container = self.shared.members[self.member_of(node)].name.clone();
            let kill = LivenessKill { container, at: self.shared.now(), result: result.to_owned() };
            self.recovery.state.record.liveness_kills.push(kill);
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn copies(primary: &str, strength: usize) -> (String, Guarantee) {
        (
            primary.to_owned(),
            Guarantee { setting: "copies".to_owned(), value: strength.to_string(), strength },
        )
    }

    /// Returns whether each reading, 10 s after the one before, makes the drill wait, and the recorded values.
    fn after_failover(strengths: &[usize]) -> (Vec<bool>, Vec<String>) {
        let mut reader = Reader::default();
        reader.remember_guarantees(vec![copies("a", 1), copies("b", 2)]);
        reader.see_fault();
        let read = |(strength, turn): (&usize, u64)| {
            reader.unsettled_guarantee(vec![copies("c", *strength)], SimTime(turn * 10_000_000)).is_some()
        };
        let waits = strengths.iter().zip(0..).map(read).collect();
        let in_words =
            |it: &WeakerSetting| format!("{} {} {} {}", it.first_primary, it.before, it.primary, it.after);
        (waits, reader.record.weaker_settings.iter().map(in_words).collect())
    }

    #[test]
    fn a_setting_counts_as_weaker_only_if_it_does_not_settle() {
        assert_eq!(after_failover(&[1, 3]), (vec![false, false], vec![]));
        assert_eq!(after_failover(&[0, 0, 1, 0]), (vec![true, true, false, true], vec![]));
        let lasting = (vec![true, true, false, false, false], vec!["a 1 c 0".to_owned()]);
        assert_eq!(after_failover(&[0, 0, 0, 0, 1]), lasting);
    }
}
