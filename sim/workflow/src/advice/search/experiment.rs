//! Tries guesses from the user's own settings, keeps only the necessary part of a group, and confirms each gain on further seeds.

use super::{CLEAR, Change, Choice, Damage, FixLab, FixSearch, Place, Reason, Rejected, Trial, TrialKind};

/// A confirmation uses at most this many further seeds.
const SEEDS_MAX: usize = 6;
const SEEDS_OF_RARE_FAILURE: usize = 3;
/// While there is a patch, this part of the budget is left for its checks.
const CHECKS_SHARE: f64 = 0.2;

/// The ways to guess, in the order in which they are tried.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub(in crate::advice) enum Source {
    /// The values of a member's peers, a volume for its state, and the removal of a setting that the evidence names.
    Suspects,
    /// All differences from the reference deployment.
    Reference,
    /// Shorter times for the role that waits.
    Waits,
    /// The removal of each other setting.
    Removals,
}

impl<L: FixLab> FixSearch<L> {
    /// Lets each finding make one trial in turn, until one has changed the patch or none is left.
    pub(super) fn experiment_all(&mut self, sources: &[Source]) -> bool {
        let chosen = self.chosen.len();
        loop {
            let mut has_tried = false;
            for finding in 0..self.findings.len() {
                has_tried |= self.experiment(finding, sources);
                if self.chosen.len() > chosen {
                    return true;
                }
            }
            if !has_tried {
                return false;
            }
        }
    }

    /// Makes the next trial for a finding. Returns whether there was one.
    fn experiment(&mut self, finding: usize, sources: &[Source]) -> bool {
        let is_explained = |it: &Rejected| it.finding == finding && matches!(it.reason, Reason::Unsafe(_));
        if self.rejected.iter().any(is_explained) {
            return false;
        }
        let Some(drill) = self.failing_drill(finding) else { return false };
        let patch = self.patch();
        let for_checks =
            if patch.is_empty() || self.budget.is_infinite() { 0.0 } else { CHECKS_SHARE * self.budget };
        // No version has this change, so its cost is that of any new one.
        let limit = self.limit(Place::Files) - for_checks - self.lab.cost(&patch, &[drill]);
        if !self.affords(&[&patch[..], &[Change::MAX]].concat(), &[drill], limit) {
            self.unfinished.insert(finding);
            return false;
        }
        self.run_patch(drill);
        let Some(before) = self.lab.damage(&patch, drill).filter(|it| it.is_failure()) else { return false };
        let mut by_source = sources.iter().map(|source| self.open_guesses(finding, drill, *source));
        let Some(guesses) = by_source.find(|it| !it.is_empty()) else {
            self.unfinished.remove(&finding);
            return false;
        };
        let changes = guesses[0].clone();
        self.lab.expect(self.on_patch(&guesses, drill, &TrialKind::Guess(patch.clone())));
        self.guessed.push((finding, changes.clone()));
        let made = [&patch[..], &changes].concat();
        self.lab.try_guess(&patch, &made, drill);
        let Some(damage) = self.lab.damage(&made, drill).filter(|it| it.gain_over(before) >= CLEAR) else {
            return true;
        };
        let needed = self.necessary(&patch, &[], &changes, (drill, damage));
        if let Some(choice) = self.try_out(needed, finding, drill, before) {
            self.choose(choice, Place::Files, true);
        }
        true
    }

    fn open_guesses(&mut self, finding: usize, drill: usize, source: Source) -> Vec<Vec<Change>> {
        let patch = self.patch();
        let mut all = self.lab.guesses(&patch, drill, source);
        // A change that is ruled out must not take the others of its group with it.
        let is_ruled_out =
            |change: &Change| self.rejected.iter().any(|it| it.changes == [*change] && !it.has_no_gain());
        all.iter_mut().for_each(|changes| changes.retain(|it| !is_ruled_out(it)));
        all.retain(|changes| {
            let is_tried = self.guessed.iter().any(|it| it.0 == finding && it.1 == *changes);
            !changes.is_empty() && !is_tried && !self.is_rejected(finding, changes)
        });
        all
    }

    /// Returns the part of `changes` that is needed beside `kept`, so that a drill has no more than this damage.
    fn necessary(
        &mut self,
        patch: &[Change],
        kept: &[Change],
        changes: &[Change],
        aim: (usize, Damage),
    ) -> Vec<Change> {
        if changes.len() == 1 {
            return changes.to_vec();
        }
        let (drill, damage) = aim;
        let (first, second) = changes.split_at(changes.len() / 2);
        let halves = [first, second].map(|half| [kept, half].concat());
        self.lab.expect(self.on_patch(&halves, drill, &TrialKind::Guess(patch.to_vec())));
        for half in [first, second] {
            let made = [patch, kept, half].concat();
            self.lab.try_guess(patch, &made, drill);
            let is_as_good = |it: Damage| {
                it == damage || damage.is_failure() && it.is_sound() && damage.gain_over(it) < CLEAR
            };
            if self.lab.damage(&made, drill).is_some_and(is_as_good) {
                return self.necessary(patch, kept, half, aim);
            }
        }
        let of_first = self.necessary(patch, &[kept, second].concat(), first, aim);
        let of_second = self.necessary(patch, &[kept, &of_first].concat(), second, aim);
        [of_first, of_second].concat()
    }

    /// Whether the gain of a choice also shows on further seeds. A failure can depend on a race, which any change may
    /// decide otherwise. So a guess, of which there are many, must help with two more seeds than it misses, and harm none.
    pub(super) fn is_confirmed(&mut self, choice: &Choice, is_guess: bool) -> bool {
        let patch = self.patch();
        let made = [&patch[..], &choice.changes].concat();
        let mut gains = 0;
        let mut misses = 0;
        for seed in 1..=SEEDS_MAX {
            let mut next = self.confirmation(&choice.changes, choice.drill, seed);
            let drills = self.findings.iter().map(|drills| drills[0]);
            next.extend(drills.map(|drill| Trial { made: made.clone(), drill, kind: TrialKind::Plain }));
            self.lab.expect(next);
            let Some(after) = self.lab.damage_with_further_seed(&made, choice.drill, seed) else {
                return false;
            };
            let Some(before) = self.lab.damage_with_further_seed(&patch, choice.drill, seed) else {
                return false;
            };
            if after.gain_over(before) >= CLEAR {
                gains += 1;
            } else if after != Damage::NONE {
                misses += 1;
            }
            let (is_enough, is_hopeless) = if is_guess {
                (gains >= 2 + misses, misses > 1 || after.gain_over(before) <= -CLEAR)
            } else {
                // A profile's advice has a reason, so it may also stand for a failure that is too rare to show again.
                (gains > 0 || seed == SEEDS_OF_RARE_FAILURE && misses == 0, misses > 2)
            };
            if is_enough || is_hopeless {
                return is_enough;
            }
        }
        false
    }
}
