//! Runs the whole patch in the drills that it could harm, and finds the change that is to blame for a harm.

use super::{CLEAR, Change, Choice, Damage, FixLab, FixSearch, Reason, Rejected, Reversal};

/// A change that harms some drills is still recommended if it removes this many times the damage that it causes.
const GAIN_PER_HARM_MIN: f64 = 2.0;
/// The optional checks stop at this part of the budget, because a change can make the runs slower than estimated.
const OPTIONAL_SHARE: f64 = 0.9;

impl<L: FixLab> FixSearch<L> {
    /// Runs the patch in the drills that it needs whatever the budget, and judges it by all drills that have run with it.
    /// It takes back changes until none is left to object to.
    pub(super) fn check(&mut self) {
        while let Some(last) = self.chosen.len().checked_sub(1) {
            let patch = self.patch();
            let drills = self.required_drills();
            if !self.lab.run(&patch, &drills) {
                // A change can depend on an earlier one that was taken back.
                self.take_back(last, Reason::Unmeasured(patch));
                continue;
            }
            let Some(at) = self.harmful_choice() else { return };
            self.take_back(at, Reason::Harms(self.chosen[at].harms.clone()));
        }
    }

    /// Spends the rest of the budget on further drills, first with the patch and then with the changes in the application.
    pub(super) fn check_further(&mut self) {
        let patch = self.patch();
        if !patch.is_empty() {
            // Nothing is known about a drill that applies only now.
            let adopted = self.lab.adopt_drills(&patch);
            self.lab.run(&patch, &adopted);
            let drills = self.affordable(&patch, self.drills_by_urgency(&self.chosen));
            self.lab.expect_rehearsal(&patch);
            self.lab.run(&patch, &drills);
            self.check();
        }
        for at in 0..self.in_client.len() {
            let made = [&patch[..], &self.in_client[at].changes].concat();
            let mut drills = self.drills_by_urgency(&self.in_client[at..=at]);
            drills.retain(|drill| self.lab.damage(&patch, *drill).is_some());
            let drills = self.affordable(&made, drills);
            self.check_in_client(at, &drills);
        }
        self.reject_harmful_in_client();
    }

    /// Runs a change in the application in these drills, and notes all drills that it is known to harm.
    pub(super) fn check_in_client(&mut self, at: usize, drills: &[usize]) {
        let patch = self.patch();
        let made = [&patch[..], &self.in_client[at].changes].concat();
        let drills = distinct(drills.iter().copied());
        self.lab.run(&made, &drills);
        // Only a failure with the change can be a harm, so only that needs a run without it.
        let has_failed = |drill: &usize| self.lab.damage(&made, *drill).is_some_and(|it| it != Damage::NONE);
        let failed = Vec::from_iter(drills.into_iter().filter(has_failed));
        self.lab.run(&patch, &failed);
        self.in_client[at].harms =
            (0..self.lab.drills()).filter(|drill| self.gain(&patch, &made, *drill) <= -CLEAR).collect();
    }

    /// Rejects the changes in the application that do not remove twice the damage which they are known to cause.
    pub(super) fn reject_harmful_in_client(&mut self) {
        let patch = self.patch();
        for choice in std::mem::take(&mut self.in_client) {
            let made = [&patch[..], &choice.changes].concat();
            let gain_in = |drill: &usize| self.gain(&patch, &made, *drill);
            let harm = -choice.harms.iter().map(gain_in).sum::<f64>();
            let gain: f64 = self.findings[choice.finding].iter().map(|drill| gain_in(drill).max(0.0)).sum();
            if gain < GAIN_PER_HARM_MIN * harm {
                let Choice { changes, finding, harms, .. } = choice;
                self.rejected.push(Rejected { changes, finding, reason: Reason::Harms(harms) });
            } else {
                self.in_client.push(choice);
            }
        }
    }

    fn required_drills(&self) -> Vec<usize> {
        if self.chosen.iter().any(|it| it.reversal == Reversal::Unguarded) {
            return (0..self.lab.drills()).collect();
        }
        let guards = self.patch().into_iter().flat_map(|change| self.lab.guards(change));
        distinct(self.chosen.iter().map(|it| it.drill).chain(guards))
    }

    /// Returns all drills. The first drill of each finding comes first. After those, the drills that each change could
    /// harm take turns with the drills that it should fix.
    fn drills_by_urgency(&self, choices: &[Choice]) -> Vec<usize> {
        let mut lists = Vec::new();
        for choice in choices {
            let mut at_risk = Vec::from_iter(choice.changes.iter().map(|change| self.lab.by_risk(*change)));
            lists.append(&mut at_risk);
            lists.push(self.findings[choice.finding].clone());
        }
        let turns =
            (0..self.lab.drills()).flat_map(|turn| lists.iter().filter_map(move |list| list.get(turn)));
        distinct(self.findings.iter().filter_map(|drills| drills.first()).chain(turns).copied())
    }

    /// Returns those of the drills that the budget allows, in their order.
    fn affordable(&self, made: &[Change], drills: Vec<usize>) -> Vec<usize> {
        let mut taken = Vec::new();
        for drill in drills {
            taken.push(drill);
            if !self.affords(made, &taken, OPTIONAL_SHARE * self.budget - self.rehearsal_work()) {
                taken.pop();
            }
        }
        taken
    }

    /// Returns 0 unless the drill has run with both versions.
    fn gain(&self, before: &[Change], after: &[Change], drill: usize) -> f64 {
        let damages = self.lab.damage(before, drill).zip(self.lab.damage(after, drill));
        damages.map_or(0.0, |(before, after)| after.gain_over(before))
    }

    /// Notes the drills that each change harms, and returns the last change that is not worth its harm.
    fn harmful_choice(&mut self) -> Option<usize> {
        let mut harms = vec![0.0; self.chosen.len()];
        self.chosen.iter_mut().for_each(|choice| choice.harms.clear());
        for drill in 0..self.lab.drills() {
            let harm = self.harm_in(drill);
            if harm >= CLEAR {
                let at = self.culprit(drill);
                harms[at] += harm;
                self.chosen[at].harms.push(drill);
            }
        }
        (0..self.chosen.len()).rev().find(|at| harms[*at] > 0.0 && !self.is_worth(*at, harms[*at]))
    }

    /// Whether a choice removes enough damage to justify a harm. It runs further drills of the findings that it fits while they could
    /// decide that, and counts only the gains that it has measured.
    fn is_worth(&mut self, at: usize, harm: f64) -> bool {
        let Choice { finding, drill: first, gain: first_gain, reversal, .. } = self.chosen[at];
        if reversal != Reversal::Impossible {
            return false;
        }
        let patch = self.patch();
        let before = Vec::from_iter(self.chosen[..at].iter().flat_map(|it| it.changes.iter().copied()));
        let mut others = self.findings[finding].clone();
        for drills in &self.findings {
            if self.lab.candidates(&before, drills[0]).iter().any(|it| self.chosen[at].changes.contains(it)) {
                others.extend(drills);
            }
        }
        let mut others = distinct(others.into_iter().filter(|it| *it != first));
        others.sort_by_key(|drill| self.lab.damage(&patch, *drill).is_none());
        let mut lacking = GAIN_PER_HARM_MIN * harm - first_gain;
        for (done, drill) in others.iter().enumerate() {
            let is_known = self.lab.damage(&patch, *drill).is_some();
            let is_hopeless = !is_known && lacking > first_gain * (others.len() - done) as f64;
            if lacking <= 0.0 || is_hopeless {
                break;
            }
            self.lab.run(&patch, &[*drill]);
            lacking -= self.gain(&[], &patch, *drill).max(0.0);
        }
        lacking <= 0.0
    }

    /// Compares the patch with the deployment as it is, or with the fix that was chosen for this drill.
    fn harm_in(&self, drill: usize) -> f64 {
        let fixed: Option<Damage> = self.chosen.iter().rfind(|it| it.drill == drill).map(|it| it.damage);
        let damages = fixed.or(self.lab.damage(&[], drill)).zip(self.lab.damage(&self.patch(), drill));
        damages.map_or(0.0, |(before, after)| -after.gain_over(before))
    }

    /// Makes the changes one after another, and returns the one with which the drill gets worse by most. These versions
    /// have run before, so they usually need no new start.
    fn culprit(&mut self, drill: usize) -> usize {
        let mut before = Vec::new();
        let mut worst = (0.0, self.chosen.len() - 1);
        for at in 0..self.chosen.len() {
            let after = [&before[..], &self.chosen[at].changes].concat();
            self.lab.run(&after, &[drill]);
            let gain = self.gain(&before, &after, drill);
            if gain < worst.0 {
                worst = (gain, at);
            }
            before = after;
        }
        worst.1
    }
}

fn distinct(drills: impl Iterator<Item = usize>) -> Vec<usize> {
    let mut seen = std::collections::BTreeSet::new();
    drills.filter(|drill| seen.insert(*drill)).collect()
}
