//! Lets the recovery checks of a restore or an upgrade wait until each data node has the user's own data of before the first fault. The
//! workload checks only its own keys, so it would pass a backup of the wrong database.

use crate::roll_call::{Answer, Question, QuestionRoute};
use crate::world::BinaryWorld;
use firedrill_checkers::record::NodeClass;
use firedrill_checkers::record::state::Counts;
use firedrill_clients::{Address, Request};
use firedrill_contract::terms::CompactSort;
use std::collections::{BTreeMap, BTreeSet};

/// A problem names this many parts.
const NAMED: usize = 3;

type Checksums = BTreeMap<String, String>;

#[derive(Clone, Default)]
pub(super) struct Inventories {
    /// Whether the scenario makes the inventories a part of each recovery check. Otherwise they belong to the `state`.
    pub(super) are_checked: bool,
    /// The first and the latest answer to each question.
    answers: BTreeMap<usize, [Counts; 2]>,
    /// The parts that have shrunk before any fault, as a queue does. They cannot show a loss.
    shrinking: BTreeSet<String>,
    /// The latest checksums in each answer before the volumes were emptied for a restore, and after that.
    checksums: BTreeMap<usize, [Checksums; 2]>,
    is_restored: bool,
    /// The tables whose rows have changed without a restore.
    changing: BTreeSet<String>,
    /// The last reason why a question got no answer.
    refusal: Option<String>,
}

impl Inventories {
    fn add(&mut self, at: usize, counts: &Counts, is_before_faults: bool) {
        if is_before_faults {
            let [first, latest] = self.answers.entry(at).or_default();
            self.shrinking.extend(
                latest
                    .iter()
                    .filter(|(name, count)| counts.get(*name) < Some(count))
                    .map(|(name, _)| name.clone()),
            );
            // A part keeps the first count above 0, because a backup rightly lacks the newest entries.
            for (name, count) in counts {
                first
                    .entry(name.clone())
                    .and_modify(|own| *own = if *own == 0 { *count } else { *own })
                    .or_insert(*count);
            }
            first.retain(|name, _| !self.shrinking.contains(name));
        }
        self.answers.entry(at).and_modify(|[_, latest]| latest.clone_from(counts));
    }

    fn add_checksums(&mut self, at: usize, checksums: &Checksums) {
        let [before, after] = self.checksums.entry(at).or_default();
        let latest = if self.is_restored { after } else { before };
        let changed = latest.iter().filter(|(name, sum)| checksums.get(*name).is_some_and(|it| it != *sum));
        self.changing.extend(changed.map(|(name, _)| name.clone()));
        latest.clone_from(checksums);
        // A restore may still be filling a table, which is no sign of a writer.
        if self.is_restored
            && let Some([first, now]) = self.answers.get(&at)
        {
            latest.retain(|name, _| first.get(name) == now.get(name));
        }
    }

    /// Returns a table that no writer changes, and whose rows differ after the restore although their number is the same.
    fn altered(&self, at: usize) -> Option<&String> {
        let [before, after] = self.checksums.get(&at)?;
        let differs = |name: &&String| before.get(*name).is_some_and(|sum| *sum != after[*name]);
        after.keys().filter(differs).find(|name| !self.changing.contains(*name))
    }

    /// Replaces the answer to a question if its latest inventory lacks something.
    pub(super) fn judge(&mut self, at: usize, answer: Answer) -> Answer {
        if let Answer::Useless(why) = &answer {
            self.refusal = Some(why.clone());
            return answer;
        }
        let Some([first, latest]) = self.answers.get(&at) else { return answer };
        let mut shrunk = Vec::from_iter(first.iter().filter(|(name, count)| latest.get(*name) < Some(count)));
        shrunk.compact_sort_by_key(|(_, count)| std::cmp::Reverse(**count));
        let mut losses =
            Vec::from_iter(shrunk.iter().take(NAMED).map(|(name, count)| match latest.get(*name) {
                None if **count == 0 => format!("{name} is gone"),
                left => format!("{name} has {} of its {count} entries", left.unwrap_or(&0)),
            }));
        losses.extend((shrunk.len() > NAMED).then(|| format!("and {} more", shrunk.len() - NAMED)));
        losses.extend(self.altered(at).map(|name| format!("{name} is not as it was before the restore")));
        if losses.is_empty() { answer } else { Answer::Bad(losses.join(", ")) }
    }
}

impl BinaryWorld {
    pub(in crate::world) fn add_inventories_to_recovery_checks(&mut self) {
        self.recovery.inventories.are_checked = true;
        let mut questions = Vec::new();
        // Outside containers, only the clients have a login.
        if let Some(client) = self.programs.values().find_map(|it| it.built_in.as_ref())
            && !self.recovery.questions.iter().any(is_inventory)
        {
            let data = self
                .shared
                .members
                .iter()
                .enumerate()
                .filter(|(node, it)| it.class == NodeClass::Data && self.programs.contains_key(node));
            questions.extend(data.filter_map(|(node, it)| {
                Some(Question::about_inventory(
                    node,
                    client.clone(),
                    Address { host: it.name.clone(), port: *it.ports.first()? },
                ))
            }));
        }
        self.recovery.questions = self.recovery.questions.iter().cloned().chain(questions).collect();
    }

    pub(in crate::world) fn see_inventory(&mut self, ticket: u64, counts: &Counts, checksums: &Checksums) {
        let Some(at) = self.recovery.open.as_ref().and_then(|open| ticket.checked_sub(open.first_ticket))
        else {
            return;
        };
        let at = at as usize;
        if self.recovery.inventories.are_checked {
            self.recovery.inventories.add(at, counts, !self.has_had_fault);
            self.recovery.inventories.add_checksums(at, checksums);
        } else {
            self.add_inventory_to_state(at, counts);
        }
    }

    pub(in crate::world) fn expect_restored_contents(&mut self) {
        self.recovery.inventories.is_restored = true;
    }

    /// Returns the reason if no data node has shown any data before the first fault.
    pub(in crate::world) fn lack_of_inventory(&self) -> Option<String> {
        let Inventories { answers, refusal, .. } = &self.recovery.inventories;
        let why = match answers.is_empty() {
            true => refusal.as_deref().unwrap_or("only a built-in client can list it"),
            false => "the deployment starts without any",
        };
        answers
            .values()
            .flat_map(|[first, _]| first.values())
            .all(|count| *count == 0)
            .then(|| why.to_owned())
    }
}

pub(super) fn is_inventory(question: &Question) -> bool {
    matches!(question.way, QuestionRoute::Connect(_, Request::Inventory(_)))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_restore_has_altered_a_table_only_if_no_writer_changes_it() {
        let is_altered = |before: [&str; 2], after: [(u64, &str); 2]| {
            let mut inventories = Inventories::default();
            for (turn, (count, sum)) in before.map(|sum| (5, sum)).into_iter().chain(after).enumerate() {
                inventories.is_restored = turn >= before.len();
                inventories.add(0, &[("orders".to_owned(), count)].into(), turn < before.len());
                inventories.add_checksums(0, &[("orders".to_owned(), sum.to_owned())].into());
            }
            inventories.altered(0).is_some()
        };
        assert!(is_altered(["a", "a"], [(2, "c"), (5, "b")]));
        assert!(!is_altered(["a", "a"], [(2, "c"), (5, "a")]));
        assert!(!is_altered(["a", "b"], [(5, "a"), (5, "a")]));
        assert!(!is_altered(["a", "a"], [(5, "b"), (5, "c")]));
        assert!(!is_altered(["a", "a"], [(6, "b"), (6, "b")]));
    }

    #[test]
    fn only_a_part_that_did_not_shrink_before_the_faults_can_show_a_loss() {
        let mut inventories = Inventories::default();
        let mut answer = |counts: &[(&str, u64)], is_before_faults| {
            inventories.add(
                0,
                &counts.iter().map(|(name, count)| ((*name).to_owned(), *count)).collect(),
                is_before_faults,
            );
            inventories.judge(0, Answer::Counted(0))
        };
        answer(&[("jobs", 3), ("orders", 5), ("index", 0)], true);
        assert_eq!(answer(&[("jobs", 2), ("orders", 6), ("index", 0)], true), Answer::Counted(0));
        assert_eq!(
            answer(&[("orders", 4)], false),
            Answer::Bad("orders has 4 of its 5 entries, index is gone".to_owned())
        );
        assert_eq!(answer(&[("orders", 5), ("index", 0)], false), Answer::Counted(0));
    }
}
