//! Decides which changes to try, and which to recommend. It makes its runs through a [`FixLab`].
//!
//! Each finding tries its candidates in one failed drill, on top of the changes that were chosen so far. `experiment` adds guesses. `check` then
//! runs the whole patch in other drills, and takes back a change that does too much harm there. A change in the
//! application is measured on top of the patch, and never joins it.

mod check;
mod experiment;
#[cfg(test)]
mod tests;

use super::damage::{CLEAR, Damage};
use std::collections::BTreeSet;

pub(super) use experiment::Source;

/// The position of a change among those that the lab knows.
pub(super) type Change = usize;

/// Work is counted in average runs of the command. A start took 0.8 of those for Redis, and 3.3 for Patroni.
pub(super) const START_WORK: f64 = 2.0;
/// The work that is held back for each change of the patch: a run in its rehearsal, and runs in two guarding drills.
const WORK_PER_CHANGE: f64 = 3.0;
/// A finding tries at most this many pairs of changes.
const PAIRS_MAX: usize = 4;
/// A check can take back a change or show further failures. The search then begins again, at most this often.
const ROUNDS_MAX: usize = 4;

/// A run that the search may ask for soon.
pub(super) struct Trial {
    pub(super) made: Vec<Change>,
    pub(super) drill: usize,
    pub(super) kind: TrialKind,
}

#[derive(Clone)]
pub(super) enum TrialKind {
    Plain,
    /// [`FixLab::try_guess`] compares it with this version.
    Guess(Vec<Change>),
    FurtherSeed(usize),
}

/// Runs drills on versions of a deployment. A version is given by the changes that were `made`, in their order.
pub(super) trait FixLab {
    fn drills(&self) -> usize;
    /// Returns the changes that fit the failure of a drill and can be made in this version, with the best one first.
    fn candidates(&mut self, made: &[Change], drill: usize) -> Vec<Change>;
    /// Whether a change fits the cause of that failure, and not only a symptom.
    fn fits_cause(&self, _made: &[Change], _drill: usize, _: Change) -> bool {
        true
    }
    /// Whether a change is in the application, where no patch can make it.
    fn is_in_client(&self, _: Change) -> bool {
        false
    }
    /// Runs those of the drills that have no result for this version yet. Returns `false` if it cannot run.
    fn run(&mut self, made: &[Change], drills: &[usize]) -> bool;
    /// Names the next runs, the likeliest first, so that idle cores can make them. No result and no cost may depend on this.
    fn expect(&mut self, _: Vec<Trial>) {}
    /// Says in the same way that the rollout of this version will probably be rehearsed.
    fn expect_rehearsal(&mut self, _made: &[Change]) {}
    /// Returns the trials that one way to guess gives for a drill that has failed with this version. It may make runs for that.
    fn guesses(&mut self, _made: &[Change], _drill: usize, _: Source) -> Vec<Vec<Change>> {
        Vec::new()
    }
    /// Runs a drill, but may end it once it is certain to be no better than with the version `before`.
    fn try_guess(&mut self, _before: &[Change], made: &[Change], drill: usize) {
        self.run(made, &[drill]);
    }
    /// Runs a drill with another seed, starting at 1. Returns `None` if it cannot run.
    fn damage_with_further_seed(&mut self, made: &[Change], drill: usize, seed: usize) -> Option<Damage>;
    /// Whether a change only names a cause, because it is not safe to recommend.
    fn stays_out(&self, _: Change) -> bool {
        false
    }
    /// Adds the drills that apply only to this version, and returns them.
    fn adopt_drills(&mut self, _made: &[Change]) -> Vec<usize> {
        Vec::new()
    }
    /// Returns `None` if the drill has not run with this version. All but the adopted drills have run without changes.
    fn damage(&self, made: &[Change], drill: usize) -> Option<Damage>;
    /// Estimates the work of [`FixLab::run`].
    fn cost(&self, _made: &[Change], _drills: &[usize]) -> f64 {
        0.0
    }
    fn spent(&self) -> f64 {
        0.0
    }
    /// Returns the drills in which a change is always checked.
    fn guards(&self, change: Change) -> Vec<usize>;
    /// Returns all drills, with those first that the change is likeliest to harm.
    fn by_risk(&self, _: Change) -> Vec<usize> {
        (0..self.drills()).collect()
    }
    /// Says whether a later command could undo the last of these changes, which were chosen for this drill.
    fn reversal(&self, _made: &[Change], _drill: usize) -> Reversal {
        Reversal::Impossible
    }
}

/// Advice goes in a circle if two changes undo each other, and neither was checked in the drill that the other fixes.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub(super) enum Reversal {
    Impossible,
    /// Another change undoes this one, but would not be recommended after it. This change must harm no drill.
    Guarded,
    /// This change must also be checked in all drills.
    Unguarded,
}

/// The two kinds of changes are searched apart, because a patch can make only the first.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
enum Place {
    Files,
    Client,
}

/// One change, or two that help only together.
#[derive(Clone, Debug)]
pub(super) struct Choice {
    pub(super) changes: Vec<Change>,
    pub(super) finding: usize,
    /// The drill in which it was measured, with the damage that it left there and the damage that it removed.
    pub(super) drill: usize,
    damage: Damage,
    gain: f64,
    reversal: Reversal,
    /// The drills that it makes clearly worse.
    pub(super) harms: Vec<usize>,
}

#[derive(Clone, Debug, PartialEq)]
pub(super) struct Rejected {
    pub(super) changes: Vec<Change>,
    pub(super) finding: usize,
    pub(super) reason: Reason,
}

impl Rejected {
    fn has_no_gain(&self) -> bool {
        matches!(self.reason, Reason::NoGain(_) | Reason::Unconfirmed(_))
    }
}

#[derive(Clone, Debug, PartialEq)]
pub(super) enum Reason {
    /// The change did not clearly help in this drill.
    NoGain(usize),
    /// The drill proved nothing with the change.
    Inconclusive(usize),
    /// The gain in this drill did not show on further seeds.
    Unconfirmed(usize),
    /// The change helps in this drill, but removes a login, a script or a protection.
    Unsafe(usize),
    Harms(Vec<usize>),
    Unchecked,
    /// This version cannot run.
    Unmeasured(Vec<Change>),
    Rollout,
}

pub(super) struct FixSearch<L> {
    pub(super) lab: L,
    /// The drills of each finding. The most urgent finding comes first, and its most typical drill. The failures that
    /// only the patch has are added.
    pub(super) findings: Vec<Vec<usize>>,
    budget: f64,
    /// The changes of the files, in the order in which they are made.
    pub(super) chosen: Vec<Choice>,
    /// The changes in the application, each measured on top of all those of the files.
    pub(super) in_client: Vec<Choice>,
    pub(super) rejected: Vec<Rejected>,
    /// The guesses that each finding has tried since its last gain.
    pub(super) guessed: Vec<(usize, Vec<Change>)>,
    /// The findings whose guesses the budget has cut short.
    pub(super) unfinished: BTreeSet<usize>,
}

impl<L: FixLab> FixSearch<L> {
    pub(super) fn new(lab: L, findings: Vec<Vec<usize>>, budget: f64) -> Self {
        let (chosen, in_client, rejected, guessed, unfinished) = Default::default();
        FixSearch { lab, findings, budget, chosen, in_client, rejected, guessed, unfinished }
    }

    pub(super) fn patch(&self) -> Vec<Change> {
        self.chosen.iter().flat_map(|choice| choice.changes.iter().copied()).collect()
    }

    /// Searches until nothing changes or the budget is spent. The patch has then been checked as a whole.
    pub(super) fn run(&mut self) {
        for _ in 0..ROUNDS_MAX {
            let before = (self.patch(), self.rejected.len(), self.findings.len());
            // The user's own line is the better answer than a further setting that makes up for it.
            while self.experiment_all(&[Source::Suspects]) {}
            self.improve_all(Place::Files);
            while self.experiment_all(&[Source::Suspects, Source::Reference, Source::Waits, Source::Removals])
            {
                self.improve_all(Place::Files);
            }
            self.settle();
            self.check_further();
            self.add_new_failures();
            if before == (self.patch(), self.rejected.len(), self.findings.len())
                && !self.has_affordable_trial()
            {
                break;
            }
        }
        self.settle();
    }

    /// Makes a finding of each drill that fails with the patch, and has passed or has not applied without it.
    fn add_new_failures(&mut self) {
        let patch = self.patch();
        for drill in 0..self.lab.drills() {
            let is_new = self.lab.damage(&[], drill).is_none_or(|it| it == Damage::NONE)
                && self.findings.iter().all(|drills| !drills.contains(&drill));
            if is_new && self.lab.damage(&patch, drill).is_some_and(Damage::is_failure) {
                self.findings.push(vec![drill]);
            }
        }
    }

    /// Takes back the changes whose rollout has failed. The search must then run again.
    pub(super) fn withdraw(&mut self, changes: &[Change]) {
        while let Some(at) =
            self.chosen.iter().position(|it| it.changes.iter().any(|it| changes.contains(it)))
        {
            self.take_back(at, Reason::Rollout);
        }
    }

    /// Runs all drills with each change of the patch on top of the earlier ones.
    pub(super) fn measure_each_step(&mut self) {
        let patch = self.patch();
        let all = Vec::from_iter(0..self.lab.drills());
        for length in 1..=patch.len() {
            self.lab.run(&patch[..length], &all);
        }
    }

    /// Makes the checks that every patch needs, and measures the changes in the application on top of it.
    fn settle(&mut self) {
        self.check();
        self.improve_all(Place::Client);
        for at in 0..self.in_client.len() {
            let guards = self.in_client[at].changes.iter().flat_map(|change| self.lab.guards(*change));
            self.check_in_client(at, &Vec::from_iter(guards));
        }
        self.reject_harmful_in_client();
    }

    /// Returns the changes that fit a finding which still fails, and that were not tried for it.
    pub(super) fn untried(&mut self, finding: usize) -> Vec<Vec<Change>> {
        let Some(drill) = self.failing_drill(finding) else { return Vec::new() };
        [Place::Files, Place::Client]
            .into_iter()
            .flat_map(|place| self.trials(finding, drill, place))
            .collect()
    }

    /// A check can show that further drills of a finding fail with the patch, for which there are other candidates.
    fn has_affordable_trial(&mut self) -> bool {
        self.lab.spent() < self.budget && (0..self.findings.len()).any(|it| !self.untried(it).is_empty())
    }

    /// Returns a drill of the finding that fails with the patch, or its first drill if that has not run with it.
    pub(super) fn failing_drill(&self, finding: usize) -> Option<usize> {
        let patch = self.patch();
        let drills = &self.findings[finding];
        let damage = |drill: &usize| self.lab.damage(&patch, *drill);
        let known = drills.iter().find(|drill| damage(drill).is_some_and(Damage::is_failure));
        known.or(drills.first().filter(|drill| damage(drill).is_none())).copied()
    }

    /// Lets each finding try its candidates in turn. Each gets an equal share of the budget that is left, so that the
    /// first finding cannot spend it all.
    fn improve_all(&mut self, place: Place) {
        let count = self.findings.len();
        loop {
            let mut has_progress = false;
            for finding in 0..count {
                let left = self.limit(place) - self.lab.spent();
                let share = self.lab.spent() + left / (count - finding) as f64;
                has_progress |= self.improve(finding, place, share);
            }
            if !has_progress {
                return;
            }
        }
    }

    /// Returns the work up to which trials may go. The rest is held back for the steps that must follow.
    fn limit(&mut self, place: Place) -> f64 {
        if place == Place::Client {
            return self.budget - self.rehearsal_work();
        }
        let has_client_trial = (0..self.findings.len()).any(|finding| {
            self.failing_drill(finding).is_some_and(|it| !self.trials(finding, it, Place::Client).is_empty())
        });
        let for_client = if has_client_trial { START_WORK + WORK_PER_CHANGE } else { 0.0 };
        self.budget - for_client - START_WORK - WORK_PER_CHANGE * (self.patch().len() + 1) as f64
    }

    fn rehearsal_work(&self) -> f64 {
        if self.chosen.is_empty() { 0.0 } else { START_WORK + self.patch().len() as f64 }
    }

    fn affords(&self, made: &[Change], drills: &[usize], limit: f64) -> bool {
        let cost = self.lab.cost(made, drills);
        cost <= 0.0 || self.lab.spent() + cost <= limit
    }

    /// Tries the candidates of a finding until one makes its drill pass, and chooses the best. Only the first may go
    /// beyond the finding's `share`. Returns whether any was tried.
    fn improve(&mut self, finding: usize, place: Place, share: f64) -> bool {
        let patch = self.patch();
        let Some(drill) = self.failing_drill(finding) else { return false };
        let Some(first) = self.trials(finding, drill, place).into_iter().next() else { return false };
        let limit = self.limit(place) - self.lab.cost(&patch, &[drill]);
        if !self.affords(&[patch.clone(), first].concat(), &[drill], limit) {
            return false;
        }
        // An earlier change may have fixed this drill too, or have given its failure another cause.
        self.run_patch(drill);
        let Some(before) = self.lab.damage(&patch, drill).filter(|it| it.is_failure()) else { return false };

        let mut best: Option<Choice> = None;
        let mut has_tried = false;
        let trials = self.trials(finding, drill, place);
        for (at, changes) in trials.iter().cloned().enumerate() {
            if has_tried && !self.affords(&[&patch[..], &changes].concat(), &[drill], share) {
                break;
            }
            has_tried = true;
            let mut next = self.on_patch(&trials[at..], drill, &TrialKind::Plain);
            // A change that fits the cause usually helps, and then needs a confirmation.
            let first = if self.all_fit_cause(drill, &changes) { 1 } else { next.len() };
            next.splice(first..first, self.confirmation(&changes, drill, 1));
            self.lab.expect(next);
            let Some(choice) = self.try_out(changes, finding, drill, before) else { continue };
            let passes = choice.damage == Damage::NONE;
            // The candidates come in the order of preference, which only a clear difference overrules.
            if passes || best.as_ref().is_none_or(|best| choice.gain - best.gain >= CLEAR) {
                best = Some(choice);
            }
            if passes {
                break;
            }
        }
        if let Some(choice) = best {
            self.choose(choice, place, false);
        }
        has_tried
    }

    /// Runs a drill with the patch. The other findings will need the same for theirs.
    fn run_patch(&mut self, drill: usize) {
        let patch = self.patch();
        let drills = [drill].into_iter().chain(self.findings.iter().map(|drills| drills[0]));
        let trial = |drill| Trial { made: patch.clone(), drill, kind: TrialKind::Plain };
        self.lab.expect(drills.map(trial).collect());
        self.lab.run(&patch, &[drill]);
    }

    /// Returns a trial for each group of changes, on top of the patch.
    fn on_patch(&self, groups: &[Vec<Change>], drill: usize, kind: &TrialKind) -> Vec<Trial> {
        let trial = |changes: &Vec<Change>| Trial {
            made: [&self.patch()[..], changes].concat(),
            drill,
            kind: kind.clone(),
        };
        groups.iter().map(trial).collect()
    }

    /// Returns the two runs that compare a further seed with and without these changes.
    fn confirmation(&self, changes: &[Change], drill: usize, seed: usize) -> Vec<Trial> {
        self.on_patch(&[changes.to_vec(), Vec::new()], drill, &TrialKind::FurtherSeed(seed))
    }

    fn all_fit_cause(&self, drill: usize, changes: &[Change]) -> bool {
        let patch = self.patch();
        changes.iter().all(|change| self.lab.fits_cause(&patch, drill, *change))
    }

    fn place_of(&self, change: Change) -> Place {
        if self.lab.is_in_client(change) { Place::Client } else { Place::Files }
    }

    /// Returns the untried candidates for a drill. The pairs that fit the cause follow the single changes that do, and
    /// come before those that fit only a symptom.
    fn trials(&mut self, finding: usize, drill: usize, place: Place) -> Vec<Vec<Change>> {
        if place == Place::Client && self.in_client.iter().any(|it| it.finding == finding) {
            return Vec::new();
        }
        let patch = self.patch();
        let mut singles = Vec::from_iter(self.lab.candidates(&patch, drill).into_iter().map(|it| vec![it]));
        singles.retain(|it| self.place_of(it[0]) == place && !self.is_rejected(finding, it));
        if place == Place::Client || singles.iter().any(|it| self.all_fit_cause(drill, it)) {
            return singles;
        }
        let mut pairs = self.pairs(finding, drill);
        pairs.retain(|it| self.all_fit_cause(drill, it));
        [pairs, singles].concat()
    }

    /// Joins each change that did not help alone with those that fit the failure which it left.
    fn pairs(&mut self, finding: usize, drill: usize) -> Vec<Vec<Change>> {
        let own = Vec::from_iter(self.rejected.iter().filter(|it| it.finding == finding).cloned());
        let room = PAIRS_MAX.saturating_sub(own.iter().filter(|it| it.changes.len() > 1).count());
        let makeable = self.lab.candidates(&self.patch(), drill);
        let mut pairs: Vec<Vec<Change>> = Vec::new();
        for rejected in own.iter().filter(|it| it.has_no_gain()) {
            let [first] = rejected.changes[..] else { continue };
            if !makeable.contains(&first) || self.lab.is_in_client(first) {
                continue;
            }
            for second in self.lab.candidates(&[self.patch(), vec![first]].concat(), drill) {
                let is_new =
                    !pairs.contains(&vec![second, first]) && !self.is_rejected(finding, &[first, second]);
                if is_new && !self.lab.is_in_client(second) {
                    pairs.push(vec![first, second]);
                }
            }
        }
        pairs.truncate(room);
        pairs
    }

    /// A change without a gain may still help another finding, or help in a pair. Other objections rule it out everywhere.
    fn is_rejected(&self, finding: usize, changes: &[Change]) -> bool {
        self.rejected.iter().any(|it| {
            let is_included = it.changes.iter().all(|change| changes.contains(change));
            let is_same_trial = it.finding == finding && it.changes.len() == changes.len();
            is_included && (is_same_trial || !it.has_no_gain())
        })
    }

    /// Runs a drill with the patch and these changes. Returns `None` after rejecting them.
    fn try_out(
        &mut self,
        changes: Vec<Change>,
        finding: usize,
        drill: usize,
        before: Damage,
    ) -> Option<Choice> {
        let made = [self.patch(), changes.clone()].concat();
        self.lab.run(&made, &[drill]);
        let reason = match self.lab.damage(&made, drill) {
            None => Reason::Unmeasured(made),
            Some(Damage::Inconclusive) => Reason::Inconclusive(drill),
            Some(damage) if damage.gain_over(before) < CLEAR => Reason::NoGain(drill),
            Some(damage) => {
                let lengths = made.len() - changes.len() + 1..=made.len();
                let reversal = lengths.map(|length| self.lab.reversal(&made[..length], drill)).max()?;
                let gain = damage.gain_over(before);
                if reversal != Reversal::Unguarded || self.affords_all_drills(&made) {
                    return Some(Choice {
                        changes,
                        finding,
                        drill,
                        damage,
                        gain,
                        reversal,
                        harms: Vec::new(),
                    });
                }
                Reason::Unchecked
            }
        };
        self.rejected.push(Rejected { changes, finding, reason });
        None
    }

    /// A check of all drills is also affordable if it is no larger than the check that every change gets.
    fn affords_all_drills(&self, made: &[Change]) -> bool {
        let all = Vec::from_iter(0..self.lab.drills());
        all.len() as f64 <= WORK_PER_CHANGE || self.affords(made, &all, self.budget - self.rehearsal_work())
    }

    fn choose(&mut self, choice: Choice, place: Place, is_guess: bool) {
        let objection = if !self.is_confirmed(&choice, is_guess) {
            Some(Reason::Unconfirmed(choice.drill))
        } else {
            choice.changes.iter().any(|it| self.lab.stays_out(*it)).then_some(Reason::Unsafe(choice.drill))
        };
        if let Some(reason) = objection {
            return self.rejected.push(Rejected { changes: choice.changes, finding: choice.finding, reason });
        }
        match place {
            Place::Files => {
                // A change that did not help alone may help on top of this one.
                self.rejected.retain(|it| it.finding != choice.finding || !it.has_no_gain());
                self.guessed.retain(|(finding, _)| *finding != choice.finding);
                self.in_client.clear();
                self.chosen.push(choice);
            }
            Place::Client => self.in_client.push(choice),
        }
    }

    fn take_back(&mut self, at: usize, reason: Reason) {
        let Choice { changes, finding, .. } = self.chosen.remove(at);
        self.rejected.push(Rejected { changes, finding, reason });
        // These were measured on top of the patch as it was.
        self.in_client.clear();
    }
}
