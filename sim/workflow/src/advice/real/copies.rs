//! Runs drills on changed copies of the deployment's files, and counts the work.

use super::super::candidates::{applicable, changes_for_cause};
use super::super::files::{CopyError, Files};
use super::super::{Candidate, Request, fitting_changes};
use super::drills::Drills;
use super::risk;
use crate::advice::damage::Damage;
use crate::advice::search::{Change, FixLab, Reversal, START_WORK};
use crate::console::progress::ProgressBar;
use firedrill_engine::campaign::{Job, judge, line_without_digest, spread};
use firedrill_engine::files::TemporaryFolder;
use firedrill_gallery::profiles::edit::Located;
use firedrill_reports::result::ScenarioResult;
use firedrill_systems::backends::binary;
use std::collections::{BTreeMap, BTreeSet};
use std::path::Path;
use std::sync::Mutex;
use std::sync::atomic::Ordering;

/// The copies of this many versions are kept, because another finding may try the same change.
const KEPT_MAX: usize = 8;

pub(super) struct Copies<'a> {
    pub(super) original: Files,
    pub(super) drills: &'a Drills,
    /// The changes that have fitted a failure so far. A [`Change`] is a position in this list.
    pub(super) changes: Vec<Candidate>,
    versions: BTreeMap<Vec<Change>, Version>,
    spent: f64,
    request: Request<'a>,
    bar: Mutex<ProgressBar>,
}

/// The deployment with some changes.
#[derive(Default)]
struct Version {
    /// The folder of the copies, which is deleted when it is dropped, and the drills that were written for them.
    written: Option<(TemporaryFolder, Vec<Job>)>,
    /// The starts that its runs have made.
    starts: BTreeSet<u64>,
    results: BTreeMap<usize, ScenarioResult>,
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
    pub(super) fn new(original: Files, drills: &'a Drills, request: Request<'a>) -> Self {
        let bar = Mutex::new(ProgressBar::new(0.0));
        Copies { original, drills, changes: Vec::new(), versions: BTreeMap::new(), spent: 0.0, request, bar }
    }

    /// Returns `None` if one of the changes has no place in the files.
    pub(super) fn files(&self, made: &[Change]) -> Option<Files> {
        made.iter().try_fold(self.original.clone(), |files, change| files.changed_by(&self.changes[*change]))
    }

    pub(super) fn result(&self, made: &[Change], drill: usize) -> Option<&ScenarioResult> {
        if made.is_empty() {
            self.drills.results.get(drill)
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
        let names = |jobs: &[Job]| {
            let folder = jobs.first().and_then(|job| Path::new(&job.loaded.path).parent());
            let all = folder.map(firedrill_gallery::scenarios).unwrap_or_default();
            BTreeSet::from_iter(all.iter().filter_map(|path| Some(path.file_stem()?.to_str()?.to_owned())))
        };
        names(self.jobs(made).unwrap_or_default()).difference(&names(&self.drills.jobs)).cloned().collect()
    }

    /// Returns the changes that fit the failure of a drill, whether or not they can be made. A drill that has not run
    /// with this version is taken to fail as it did without changes.
    pub(super) fn fitting(&mut self, made: &[Change], drill: usize) -> Vec<Change> {
        let jobs = self.jobs(made).unwrap_or(&self.drills.jobs);
        let result = self.result(made, drill).unwrap_or(&self.drills.results[drill]);
        let all = fitting_changes([(&jobs[drill], &result.summary)].into_iter());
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
        let known = self.drills.jobs.first().map(applicable).unwrap_or_default();
        // The numbers in a change depend on the limits of its drill.
        let without_numbers = |text: &str| text.replace(|c: char| c.is_ascii_digit(), "");
        let own =
            known.iter().position(|it| without_numbers(&it.change) == without_numbers(&change.advice.change));
        let opposite = |(at, advice)| {
            let other = Candidate { advice, member: change.member.clone(), scenarios: Vec::new() };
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

    /// Copies the files and discovers the deployment. The first run continues from the start of that discovery.
    fn write(&self, made: &[Change]) -> Result<(TemporaryFolder, Vec<Job>), Unrunnable> {
        let files = self.files(made).ok_or_else(|| Unrunnable {
            message: "the files have no place for it".to_owned(),
            is_failed_start: false,
        })?;
        let jobs = self.drills.jobs.clone();
        binary::keeping_discovery(move || files.jobs(&jobs)).map_err(|error| Unrunnable {
            message: summary_of(&error),
            is_failed_start: matches!(error, CopyError::FailedStart(_)),
        })
    }

    /// Writes the copies of a version, unless they exist or have failed before.
    pub(super) fn prepare(&mut self, made: &[Change]) {
        if self.jobs(made).is_some() || self.error(made).is_some() {
            return;
        }
        self.show_progress();
        self.make_room(made);
        self.spent += START_WORK;
        let written = self.write(made);
        let version = self.versions.entry(made.to_vec()).or_default();
        version.starts = BTreeSet::from([0]);
        match written {
            Ok(written) => version.written = Some(written),
            Err(error) => version.error = Some(error),
        }
    }

    /// Returns the user's drill for the changed deployment. The drills that were written for the copies have other
    /// faults and default limits if a setting has changed, so their figures could not be compared.
    fn same_drill(&self, made: &[Change], drill: usize, changed: &Job) -> Job {
        // A restart policy or a grace period has its effect through the faults, so it needs the new ones.
        if made.iter().any(|change| self.original.is_of_platform(&self.changes[*change])) {
            return changed.clone();
        }
        let mut job = self.drills.jobs[drill].clone();
        job.loaded.scenario.system = changed.loaded.scenario.system.clone();
        job.loaded.path.clone_from(&changed.loaded.path);
        job
    }

    /// Returns `None` after an interrupt.
    fn run_jobs(&self, jobs: &[Job]) -> Option<Vec<ScenarioResult>> {
        let tasks: Vec<(&Job, u64)> =
            jobs.iter().flat_map(|job| job.seeds.iter().map(move |seed| (job, *seed))).collect();
        let lines = spread(&tasks, self.request.threads.max(1), |(job, seed)| {
            self.show_progress();
            (!self.is_interrupted()).then(|| line_without_digest(job, *seed))
        });
        let mut lines = lines.into_iter();
        jobs.iter()
            .map(|job| Some(judge(job, lines.by_ref().take(job.seeds.len()).collect::<Option<_>>()?)))
            .collect()
    }

    fn show_progress(&self) {
        let mut bar = self.bar.lock().expect("no thread panics while holding the lock");
        bar.advance(1.0, || "measuring fixes".to_owned());
    }

    fn is_interrupted(&self) -> bool {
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
        let mut all = self.fitting(made, drill);
        all.retain(|change| {
            let candidate = &self.changes[*change];
            let is_at_odds =
                |earlier: &Change| earlier == change || undoes(candidate, &self.changes[*earlier], &files);
            files.changed_by(candidate).is_some() && !made.iter().any(is_at_odds)
        });
        all
    }

    fn fits_cause(&self, made: &[Change], drill: usize, change: Change) -> bool {
        let jobs = self.jobs(made).unwrap_or(&self.drills.jobs);
        let result = self.result(made, drill).unwrap_or(&self.drills.results[drill]);
        let all = changes_for_cause(&jobs[drill], &result.summary);
        all.iter().any(|it| it.advice.change == self.changes[change].advice.change)
    }

    fn is_in_client(&self, change: Change) -> bool {
        self.changes[change].declaration().is_some()
    }

    fn run(&mut self, made: &[Change], drills: &[usize]) -> bool {
        let missing = self.missing(made, drills);
        if missing.is_empty() {
            return true;
        }
        if self.is_interrupted() {
            return false;
        }
        self.prepare(made);
        let Some(changed) = self.jobs(made) else { return false };
        let jobs =
            Vec::from_iter(missing.iter().map(|drill| self.same_drill(made, *drill, &changed[*drill])));
        self.spent += self.cost(made, &missing);
        let Some(results) = self.run_jobs(&jobs) else { return false };
        let starts = self.starts_of(&missing);
        let version = self.versions.entry(made.to_vec()).or_default();
        version.starts.extend(starts);
        version.results.extend(missing.into_iter().zip(results));
        true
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
        let change = &self.changes[change];
        let mut guards = risk::guards(&self.drills.exposures, &change.advice.cost);
        if let Some(files) = self.original.changed_by(change) {
            let opposites = self.opposites(change, &files);
            guards.extend(opposites.iter().flat_map(|(other, _)| self.guards_against(change, other)));
        }
        guards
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
