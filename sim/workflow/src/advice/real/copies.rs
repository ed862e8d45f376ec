//! Runs drills on changed copies of the deployment's files, and counts the work.

use super::super::candidates::{applicable, changes_for_cause, objective, store_of};
use super::super::files::{CopyError, Files};
use super::super::{Candidate, Request, fitting_changes, on_copies};
use super::ahead::Ahead;
use super::drills::{Drills, names_beside};
use super::guessing::{Observed, worst_outage};
use super::risk;
use crate::advice::damage::{CLEAR, Damage};
use crate::advice::search::{Change, FixLab, Reversal, START_WORK, Source, Trial};
use crate::console::progress::ProgressBar;
use firedrill_engine::campaign::Job;
use firedrill_engine::drills::catalog::{NORMAL_DAY, name_for_store};
use firedrill_engine::files::TemporaryFolder;
use firedrill_engine::run::Limits;
use firedrill_gallery::profiles::edit::Located;
use firedrill_reports::result::ScenarioResult;
use firedrill_reports::result::cover::{Figures, Wait};
use firedrill_systems::SystemConfig;
use firedrill_systems::backends::binary;
use std::collections::{BTreeMap, BTreeSet};
use std::path::Path;
use std::sync::Mutex;
use std::sync::atomic::Ordering;
use std::time::Duration;

/// The copies of this many versions are kept, because another finding may try the same change.
const KEPT_MAX: usize = 8;
/// A guess has no text about its cost, so it is checked in the drills that protections are usually meant for.
const GUARDS_OF_GUESSES: [&str; 3] = ["long-cut", "short-cut", "all-restart"];
/// A guess whose run logs this many lines has caused a busy loop.
const OBSERVATIONS_MAX: usize = 20_000;

pub(super) struct Copies<'a> {
    pub(super) original: Files,
    pub(super) drills: Drills,
    /// The changes that have fitted a failure so far. A [`Change`] is a position in this list.
    pub(super) changes: Vec<Candidate>,
    versions: BTreeMap<Vec<Change>, Version>,
    /// The key has a drill and its rounded damage, because the changes for other findings seldom alter its failure.
    observations: BTreeMap<(usize, i64), Observed>,
    /// The search asks for these again and again, and each answer parses the files.
    files: Mutex<BTreeMap<Vec<Change>, Option<Files>>>,
    guards: Mutex<BTreeMap<(Change, usize), Vec<usize>>>,
    spent: f64,
    pub(super) ahead: Ahead,
    pub(super) request: Request<'a>,
    bar: Mutex<ProgressBar>,
}

/// The folder of a version's copies, which is deleted when it is dropped, and the drills that were written for them.
pub(super) type Written = (TemporaryFolder, Vec<Job>);

/// The deployment with some changes.
#[derive(Default)]
struct Version {
    written: Option<Written>,
    /// The starts that its runs have made.
    starts: BTreeSet<u64>,
    results: BTreeMap<usize, ScenarioResult>,
    /// The trials for each drill that fails with it.
    guesses: BTreeMap<(usize, Source), Vec<Vec<Change>>>,
    /// The candidates for a drill. They depend on whether that drill has a result, and on whether the copies exist.
    candidates: BTreeMap<(usize, bool, bool), Vec<Change>>,
    /// The damage of some drills with further seeds.
    further: BTreeMap<(usize, usize), Damage>,
    /// The reason why it cannot run.
    error: Option<Unrunnable>,
}

/// The reason why no drill can run with some changes.
pub(super) struct Unrunnable {
    pub(super) message: String,
    /// Whether the containers were created, and their servers then formed no working deployment.
    pub(super) is_failed_start: bool,
}

impl<'a> Copies<'a> {
    pub(super) fn new(original: Files, drills: Drills, request: Request<'a>) -> Self {
        let bar = Mutex::new(ProgressBar::new(0.0));
        let (changes, versions, observations, files, guards) = Default::default();
        Copies {
            original,
            drills,
            changes,
            versions,
            observations,
            files,
            guards,
            spent: 0.0,
            ahead: Ahead::default(),
            request,
            bar,
        }
    }

    /// Returns `None` if one of the changes has no place in the files.
    pub(super) fn files(&self, made: &[Change]) -> Option<Files> {
        let Some((last, earlier)) = made.split_last() else { return Some(self.original.clone()) };
        known_or(&self.files, made.to_vec(), || self.files(earlier)?.changed_by(&self.changes[*last]))
    }

    pub(super) fn result(&self, made: &[Change], drill: usize) -> Option<&ScenarioResult> {
        if made.is_empty() {
            self.drills.results[..self.drills.given().len()].get(drill)
        } else {
            self.versions.get(made)?.results.get(&drill)
        }
    }

    /// Returns the drills as they were written for a version that has run.
    pub(super) fn jobs(&self, made: &[Change]) -> Option<&[Job]> {
        Some(&self.versions.get(made)?.written.as_ref()?.1)
    }

    pub(super) fn error(&self, made: &[Change]) -> Option<&Unrunnable> {
        self.versions.get(made)?.error.as_ref()
    }

    /// Returns the names of the drills that a version has in addition to those of the deployment as it is.
    pub(super) fn new_drills(&self, made: &[Change]) -> Vec<String> {
        names_beside(self.jobs(made).unwrap_or_default())
            .difference(&names_beside(self.drills.given()))
            .cloned()
            .collect()
    }

    /// Returns a drill as it was written for a version that has run, if it applies there.
    fn written_drill(&self, made: &[Change], name: &str) -> Option<Job> {
        let first = self.jobs(made)?.first()?;
        let path = Path::new(&first.loaded.path).with_file_name(format!("{name}.json"));
        Some(Job { loaded: firedrill_engine::scenario::load(&path).ok()?, seeds: vec![1], ..first.clone() })
    }

    /// Returns the user's drill for a version, whose copies it writes if necessary.
    pub(super) fn job(&mut self, made: &[Change], drill: usize) -> Option<Job> {
        if !made.is_empty() {
            self.prepare(made);
            self.jobs(made)?;
        }
        if let Some(earlier) = self.source_of_faults(made) {
            self.prepare(earlier);
        }
        self.written_job(made, drill)
    }

    /// Returns the changes up to the last one of the platform. A restart policy or a grace period has its effect through the faults.
    fn source_of_faults<'m>(&self, made: &'m [Change]) -> Option<&'m [Change]> {
        Some(&made[..=made.iter().rposition(|change| self.original.is_of_platform(&self.changes[*change]))?])
    }

    /// Returns the user's drill for a version whose copies exist.
    pub(super) fn written_job(&self, made: &[Change], drill: usize) -> Option<Job> {
        if made.is_empty() {
            return self.drills.given().get(drill).cloned();
        }
        let jobs = self.jobs(made).or_else(|| self.ahead.jobs(made))?;
        let changed =
            jobs.get(drill).cloned().or_else(|| self.written_drill(made, self.drills.name(drill)))?;
        Some(match self.source_of_faults(made) {
            Some(earlier) if earlier == made => changed,
            Some(earlier) => on_copies(&self.written_job(earlier, drill)?, &changed),
            None => on_copies(&self.drills.jobs[drill], &changed),
        })
    }

    pub(super) fn has_further_seed(&self, made: &[Change], drill: usize, seed: usize) -> bool {
        self.versions.get(made).is_some_and(|it| it.further.contains_key(&(drill, seed)))
    }

    /// Returns the limits of a guess. An outage that misses its limit and is as long as before leaves no gain to find.
    pub(super) fn limits_after(&self, before: &[Change], drill: usize) -> Option<Limits> {
        let result = self.result(before, drill)?;
        let before_ms = worst_outage(result).map_or(0.0, |(_, outage)| outage.elapsed_ms());
        let limit_ms = 1e3 * objective(&self.drills.jobs[drill], "rto.");
        // The time in which no server could run does not count against the limit.
        let figures = Figures::of_drill(result);
        let ms = if figures.misses_rto && !figures.misses_rpo { before_ms } else { before_ms + limit_ms };
        Some(Limits {
            outage: Duration::from_secs_f64(ms.max(limit_ms) / 1e3),
            observations: OBSERVATIONS_MAX,
        })
    }

    pub(super) fn observed(&mut self, made: &[Change], drill: usize) -> &mut Observed {
        let size = self.damage(made, drill).map_or(0.0, |it| Damage::NONE.gain_over(it) / CLEAR);
        self.observations.entry((drill, size.round() as i64)).or_default()
    }

    /// Returns the longest wait that was measured in one of these drills.
    pub(super) fn wait_in(&self, drills: &[usize]) -> Option<Wait> {
        let own = self.observations.iter().filter(|((drill, _), _)| drills.contains(drill));
        own.filter_map(|(_, it)| it.wait.clone()).max_by(|a, b| a.ms.total_cmp(&b.ms))
    }

    /// Charges one more run of a drill.
    pub(super) fn count_run(&mut self, made: &[Change], drill: usize) {
        self.show_progress();
        self.spent += self.drills.work[drill] / self.drills.jobs[drill].seeds.len() as f64;
        self.versions.entry(made.to_vec()).or_default();
    }

    /// Returns those of the changes that can be made in a version, and that undo none of its own.
    fn makeable(&self, made: &[Change], files: &Files, mut all: Vec<Change>) -> Vec<Change> {
        all.retain(|change| {
            let candidate = &self.changes[*change];
            let is_at_odds =
                |earlier: &Change| earlier == change || undoes(candidate, &self.changes[*earlier], files);
            files.changed_by(candidate).is_some() && !made.iter().any(is_at_odds)
        });
        all
    }

    /// Returns the drill and the result by which the changes for a version are chosen.
    fn failure(&self, made: &[Change], drill: usize) -> (&Job, &ScenarioResult) {
        let job = self.jobs(made).and_then(|jobs| jobs.get(drill)).unwrap_or(&self.drills.jobs[drill]);
        (job, self.result(made, drill).unwrap_or(&self.drills.results[drill]))
    }

    /// Returns the changes that fit the failure of a drill, whether or not they can be made. A drill that has not run
    /// with this version is taken to fail as it did without changes.
    pub(super) fn fitting(&mut self, made: &[Change], drill: usize) -> Vec<Change> {
        let (job, result) = self.failure(made, drill);
        let all = fitting_changes([(job, &result.summary)].into_iter());
        all.into_iter().map(|candidate| self.register(candidate)).collect()
    }

    /// Returns the number of a candidate. Equal advice for different containers gets different numbers.
    fn register(&mut self, candidate: Candidate) -> Change {
        let is_same = |it: &Candidate| {
            it.advice.change == candidate.advice.change
                && self.original.locate(it) == self.original.locate(&candidate)
        };
        let known = self.changes.iter().position(is_same);
        known.unwrap_or_else(|| {
            self.changes.push(candidate);
            self.changes.len() - 1
        })
    }

    /// Deletes the copies of the versions that have nothing to do with this one, if there are too many.
    fn make_room(&mut self, made: &[Change]) {
        if self.versions.values().filter(|it| it.written.is_some()).count() < KEPT_MAX {
            return;
        }
        for (other, version) in &mut self.versions {
            if !made.starts_with(other) && !other.starts_with(made) {
                version.written = None;
                version.starts.clear();
            }
        }
    }

    /// Returns the known changes that undo this one in these files. Each says whether the profiles list it later.
    fn opposites(&self, change: &Candidate, files: &Files) -> Vec<(Candidate, bool)> {
        let known = self
            .drills
            .jobs
            .iter()
            .find(|job| store_of(job) == change.store)
            .map(applicable)
            .unwrap_or_default();
        // The numbers in a change depend on the limits of its drill.
        let without_numbers = |text: &str| text.replace(|c: char| c.is_ascii_digit(), "");
        let own =
            known.iter().position(|it| without_numbers(&it.change) == without_numbers(&change.advice.change));
        let opposite = |(at, advice)| {
            let other = Candidate::of(advice, &change.store, &change.member);
            undoes(&other, change, files).then(|| (other, own.is_some_and(|own| at > own)))
        };
        known.into_iter().enumerate().filter_map(opposite).collect()
    }

    /// Returns the drills in which a change is always checked because `opposite` undoes it: those that its cost
    /// describes, and those that the opposite change is meant for.
    fn guards_against(&self, change: &Candidate, opposite: &Candidate) -> Vec<usize> {
        let texts = [&change.advice.cost, &opposite.advice.change];
        texts.into_iter().flat_map(|text| risk::guards(&self.drills.exposures, text)).collect()
    }

    fn find_guards(&self, change: Change) -> Vec<usize> {
        let change = &self.changes[change];
        let position = |name: &str| self.drills.position(&name_for_store(&change.store, name));
        let mut guards = Vec::from_iter(position(NORMAL_DAY));
        if change.guilty.is_some() {
            guards.extend(GUARDS_OF_GUESSES.into_iter().filter_map(position));
            return guards;
        }
        guards.extend(risk::guards(&self.drills.exposures, &change.advice.cost));
        if let Some(files) = self.original.changed_by(change) {
            let opposites = self.opposites(change, &files);
            guards.extend(opposites.iter().flat_map(|(other, _)| self.guards_against(change, other)));
        }
        guards
    }

    /// Copies the files and discovers the deployment. The first run continues from the start of that discovery.
    pub(super) fn write(&self, made: &[Change]) -> Result<Written, Unrunnable> {
        let files = self.files(made).ok_or_else(|| Unrunnable {
            message: "the files have no place for it".to_owned(),
            is_failed_start: false,
        })?;
        let jobs = self.drills.given().to_vec();
        let (folder, jobs) =
            binary::keeping_discovery(move || files.jobs(&jobs)).map_err(|error| Unrunnable {
                message: summary_of(&error),
                is_failed_start: matches!(error, CopyError::FailedStart(_)),
            })?;
        // A guess could pass by making the drill easier, as the removal of a limit on the data does.
        let subject = |jobs: &[Job]| {
            let topologies = jobs.iter().filter_map(|job| SystemConfig::of(&job.loaded.scenario).topology());
            Vec::from_iter(topologies.map(|it| (it.size.data_size, it.replicas(), it.shards)))
        };
        if made.iter().any(|it| self.changes[*it].guilty.is_some())
            && subject(&jobs) != subject(self.drills.given())
        {
            let message = "it changes the members or the size of the data".to_owned();
            return Err(Unrunnable { message, is_failed_start: false });
        }
        Ok((folder, jobs))
    }

    /// Writes the copies of a version, unless they exist or have failed before.
    pub(super) fn prepare(&mut self, made: &[Change]) {
        if self.jobs(made).is_some() || self.error(made).is_some() {
            return;
        }
        self.show_progress();
        self.make_room(made);
        self.spent += START_WORK;
        let written = self.ahead.take_copies(made).unwrap_or_else(|| self.write(made));
        let version = self.versions.entry(made.to_vec()).or_default();
        version.starts = BTreeSet::from([0]);
        match written {
            Ok(written) => version.written = Some(written),
            Err(error) => version.error = Some(error),
        }
    }

    /// Runs those of the drills that have no result for this version yet. Returns `false` if it cannot run.
    fn run_within(&mut self, made: &[Change], drills: &[usize], limits: Option<Limits>) -> bool {
        let mut missing = self.missing(made, drills);
        if missing.is_empty() {
            return true;
        }
        if self.is_interrupted() || made.is_empty() {
            return false;
        }
        // An adopted drill does not apply to every version.
        let mut jobs = Vec::new();
        missing.retain(|drill| self.job(made, *drill).map(|job| jobs.push(job)).is_some());
        if self.jobs(made).is_none() {
            return false;
        }
        self.spent += self.cost(made, &missing);
        let Some(results) = self.run_jobs(&jobs, limits) else { return false };
        let starts = self.starts_of(&missing);
        let version = self.versions.entry(made.to_vec()).or_default();
        version.starts.extend(starts);
        // A run that a limit may have ended has no figures that anything else could use.
        let is_whole = |(drill, result): &(usize, ScenarioResult)| {
            limits.is_none() || Damage::of(&self.drills.jobs[*drill], result).is_sound()
        };
        version.results.extend(missing.into_iter().zip(results).filter(is_whole));
        true
    }

    pub(super) fn show_progress(&self) {
        let mut bar = self.bar.lock().expect("no thread panics while holding the lock");
        bar.advance(1.0, || {
            format!(
                "measuring fixes, trial {}",
                self.versions.keys().filter(|it| !it.is_empty()).count().max(1)
            )
        });
    }

    pub(super) fn is_interrupted(&self) -> bool {
        self.request.interrupt.load(Ordering::Relaxed)
    }

    fn missing(&self, made: &[Change], drills: &[usize]) -> Vec<usize> {
        drills.iter().copied().filter(|drill| self.result(made, *drill).is_none()).collect()
    }

    /// Returns the starts from which these drills continue, and that of the discovery.
    fn starts_of(&self, drills: &[usize]) -> BTreeSet<u64> {
        let seeds = drills.iter().flat_map(|drill| &self.drills.jobs[*drill].seeds);
        seeds.map(|seed| self.drills.start_of(*seed)).chain([0]).collect()
    }
}

fn known_or<K: Ord, V: Clone>(known: &Mutex<BTreeMap<K, V>>, key: K, find: impl FnOnce() -> V) -> V {
    let all = || known.lock().expect("no thread panics while holding the lock");
    if let Some(value) = all().get(&key) {
        return value.clone();
    }
    let value = find();
    all().entry(key).or_insert(value).clone()
}

/// Whether `change` is needed again after `other`, in files that have it.
fn undoes(other: &Candidate, change: &Candidate, files: &Files) -> bool {
    let Located::Lines(lines) = files.locate(other) else { return false };
    files.locate(change) == Located::Needless
        && matches!(files.with(&lines).locate(change), Located::Lines(_))
}

/// Returns the first sentence of an error, and the end of the log that a failed start quotes below it.
fn summary_of(error: &CopyError) -> String {
    const QUOTED_MAX: usize = 3;
    let text = error.to_string();
    let mut lines = text.lines().map(str::trim);
    let first = lines.next().unwrap_or_default();
    let sentence = first.split(". ").next().unwrap_or_default().trim_end_matches([':', '.']);
    let logged = Vec::from_iter(lines.take_while(|line| !line.starts_with("help:")));
    if !matches!(error, CopyError::FailedStart(_)) || logged.is_empty() {
        return sentence.to_owned();
    }
    format!("{sentence}: “{}”", logged[logged.len().saturating_sub(QUOTED_MAX)..].join(" "))
}

impl FixLab for Copies<'_> {
    fn drills(&self) -> usize {
        self.drills.jobs.len()
    }

    fn candidates(&mut self, made: &[Change], drill: usize) -> Vec<Change> {
        let Some(files) = self.files(made) else { return Vec::new() };
        let key = (drill, self.result(made, drill).is_some(), self.jobs(made).is_some());
        if let Some(known) = self.versions.get(made).and_then(|it| it.candidates.get(&key)) {
            return known.clone();
        }
        let all = self.fitting(made, drill);
        let all = self.makeable(made, &files, all);
        self.versions.entry(made.to_vec()).or_default().candidates.insert(key, all.clone());
        all
    }

    fn guesses(&mut self, made: &[Change], drill: usize, source: Source) -> Vec<Vec<Change>> {
        if let Some(known) = self.versions.get(made).and_then(|it| it.guesses.get(&(drill, source))) {
            return known.clone();
        }
        let (Some(files), false) = (self.files(made), self.is_interrupted()) else { return Vec::new() };
        let trials = self.guesses_from(made, drill, source).unwrap_or_default();
        let trial = |candidates: Vec<Candidate>| {
            let all = candidates.into_iter().map(|candidate| self.register(candidate)).collect();
            // Two changes of a group may set the same option.
            let mut group = made.to_vec();
            for change in self.makeable(made, &files, all) {
                if self.files(&[&group[..], &[change]].concat()).is_some() {
                    group.push(change);
                }
            }
            group.split_off(made.len())
        };
        let all = Vec::from_iter(trials.into_iter().map(trial));
        self.versions.entry(made.to_vec()).or_default().guesses.insert((drill, source), all.clone());
        all
    }

    fn expect(&mut self, trials: Vec<Trial>) {
        self.run_ahead(trials);
    }

    fn expect_rehearsal(&mut self, made: &[Change]) {
        self.ahead.expect_rehearsal(made);
    }

    fn try_guess(&mut self, before: &[Change], made: &[Change], drill: usize) {
        self.run_within(made, &[drill], self.limits_after(before, drill));
    }

    fn damage_with_further_seed(&mut self, made: &[Change], drill: usize, seed: usize) -> Option<Damage> {
        if let Some(known) = self.versions.get(made).and_then(|it| it.further.get(&(drill, seed))) {
            return Some(*known);
        }
        let job = Job { seeds: vec![self.drills.further_seed(drill, seed)], ..self.job(made, drill)? };
        self.count_run(made, drill);
        let start = self.drills.start_of(job.seeds[0]);
        if !made.is_empty() && self.versions.get_mut(made)?.starts.insert(start) {
            self.spent += START_WORK;
        }
        let results = self.run_jobs(&[job], None)?;
        let damage = Damage::of(&self.drills.jobs[drill], results.first()?);
        self.versions.get_mut(made)?.further.insert((drill, seed), damage);
        Some(damage)
    }

    fn stays_out(&self, change: Change) -> bool {
        self.changes[change].stays_out()
    }

    fn adopt_drills(&mut self, made: &[Change]) -> Vec<usize> {
        let names = if self.drills.is_complete { self.new_drills(made) } else { Vec::new() };
        let adopt = |name: &String| {
            let known = self.drills.position(name);
            known.or_else(|| self.written_drill(made, name).map(|job| self.drills.adopt(job)))
        };
        names.iter().filter_map(adopt).collect()
    }

    fn fits_cause(&self, made: &[Change], drill: usize, change: Change) -> bool {
        let (job, result) = self.failure(made, drill);
        let all = changes_for_cause(job, &result.summary);
        all.iter().any(|it| it.advice.change == self.changes[change].advice.change)
    }

    fn is_in_client(&self, change: Change) -> bool {
        self.changes[change].declaration().is_some()
    }

    fn run(&mut self, made: &[Change], drills: &[usize]) -> bool {
        self.run_within(made, drills, None)
    }

    fn damage(&self, made: &[Change], drill: usize) -> Option<Damage> {
        Some(Damage::of(&self.drills.jobs[drill], self.result(made, drill)?))
    }

    fn cost(&self, made: &[Change], drills: &[usize]) -> f64 {
        let missing = self.missing(made, drills);
        if missing.is_empty() {
            return 0.0;
        }
        let has_made = |start: &u64| self.versions.get(made).is_some_and(|it| it.starts.contains(start));
        let starts = self.starts_of(&missing).iter().filter(|start| !has_made(start)).count();
        START_WORK * starts as f64 + missing.iter().map(|drill| self.drills.work[*drill]).sum::<f64>()
    }

    fn spent(&self) -> f64 {
        self.spent
    }

    fn guards(&self, change: Change) -> Vec<usize> {
        known_or(&self.guards, (change, self.drills()), || self.find_guards(change))
    }

    fn by_risk(&self, change: Change) -> Vec<usize> {
        risk::by_risk(&self.drills.exposures, &self.changes[change].advice.cost)
    }

    /// Of two changes that undo each other, only the one that stands later in the server profiles has to prevent the
    /// circle. It does so if the earlier one is always checked in its drill, and else by a check of all drills.
    fn reversal(&self, made: &[Change], drill: usize) -> Reversal {
        let Some((change, files)) = made.last().zip(self.files(made)) else { return Reversal::Impossible };
        let change = &self.changes[*change];
        let reversal = |(other, is_later): (Candidate, bool)| {
            if is_later || self.guards_against(&other, change).contains(&drill) {
                Reversal::Guarded
            } else {
                Reversal::Unguarded
            }
        };
        self.opposites(change, &files).into_iter().map(reversal).max().unwrap_or(Reversal::Impossible)
    }
}
