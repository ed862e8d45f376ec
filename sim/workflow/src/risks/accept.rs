//! Applies the risks that the user has accepted, in a hint or with `--accept`.

use crate::exit::Failure;
use crate::risks::terms::{Drill, Entry, bound_for, terms};
use firedrill_engine::campaign::{Job, judge, read_plan};
use firedrill_engine::scenario::reservations::Reservations;
use firedrill_engine::scenario::risks::{Day, Kind, Risks};
use firedrill_engine::scenario::{Loaded, load_recorded};
use firedrill_reports::cover::listed;
use firedrill_reports::result::cause::{Figure, NamedCause, Symptom};
use firedrill_reports::result::{Acceptance, Campaign, RunLine, ScenarioResult, ScenarioSummary, Verdict};
use firedrill_reports::text::printable;
use std::collections::BTreeSet;
use std::path::Path;

/// The risks that can apply to one scenario.
pub struct Accepted {
    pub drill: Drill,
    pub entries: Vec<Entry>,
}

/// The figure of an accepted failure, and the limit that its risk sets.
pub struct Room {
    pub figure: Figure,
    pub ms: f64,
    pub limit_ms: f64,
}

impl Accepted {
    pub fn of(job: &Job) -> Accepted {
        let scenario = &job.loaded.scenario;
        let mut all = job.loaded.reservations().unwrap_or_default();
        let own = all.accepted.remove_entry(&scenario.name);
        let entries = own.into_iter().chain(all.accepted_causes).map(|(key, risk)| Entry { key, risk });
        Accepted { drill: Drill::of(scenario), entries: entries.collect() }
    }

    /// Whether a failed run may be accepted in the end. Only all runs together decide that.
    pub fn may_cover(&self, job: &Job, line: &RunLine) -> bool {
        let covers_causes = || {
            let summary = judge(job, vec![line.clone()]).summary;
            let causes = causes(&summary);
            !causes.is_empty() && causes.iter().all(|cause| self.covering(cause, Some(today())).is_some())
        };
        self.own().is_some() || !self.is_empty() && covers_causes()
    }

    /// Whether the risks accept a failed result today.
    pub fn accepts(&self, result: ScenarioResult) -> bool {
        self.judge(&result.summary, Some(today())).is_some_and(|acceptance| acceptance.applies)
    }

    /// Whether the risks accept a failed result, apart from their last days.
    pub(crate) fn accepts_on_some_day(&self, result: &ScenarioResult) -> bool {
        self.judge(&result.summary, None).is_some_and(|acceptance| acceptance.applies)
    }

    /// Whether no risk names the scenario.
    pub fn is_empty(&self) -> bool {
        !self.entries.iter().any(|entry| entry.includes(&self.drill))
    }

    /// Returns each figure of a result that an accepted bound covers.
    pub fn rooms(&self, result: &ScenarioResult) -> Vec<Room> {
        let mut rooms = Vec::new();
        for cause in causes(&result.summary) {
            let Some(entry) = self.covering(cause, None) else { continue };
            rooms.extend(cause.harms.iter().filter_map(|harm| {
                let limit_ms = self.drill.limit_ms(bound_for(&entry.risk, harm)?);
                Some(Room { figure: harm.figure?, ms: harm.ms?, limit_ms })
            }));
        }
        rooms
    }

    /// Returns the entry that is about every cause in this scenario.
    fn own(&self) -> Option<&Entry> {
        self.entries.iter().find(|entry| entry.risk.cause.is_none() && entry.includes(&self.drill))
    }

    /// Returns the entry that covers a cause, or else the nearest one with the objection to it.
    fn closest(&self, cause: &NamedCause, today: Option<Day>) -> Option<(&Entry, Option<String>)> {
        let about = self.entries.iter().filter(|entry| entry.is_about(&self.drill, cause));
        about
            .map(|entry| (entry, entry.objection(&self.drill, cause, today)))
            .min_by_key(|(entry, objection)| (objection.is_some(), !entry.includes(&self.drill)))
    }

    fn covering(&self, cause: &NamedCause, today: Option<Day>) -> Option<&Entry> {
        self.closest(cause, today).filter(|(_, objection)| objection.is_none()).map(|(entry, _)| entry)
    }

    /// Compares each cause of a failure with the risks. Returns `None` if no risk is about the scenario or one of its causes.
    fn judge(&self, summary: &ScenarioSummary, today: Option<Day>) -> Option<Acceptance> {
        let mut used: Vec<&Entry> = Vec::new();
        let mut objections = Vec::new();
        if !summary.has_certainly_failed() {
            objections.push(
                "the runs leave an objective untested, as when no data node returns for the final reads"
                    .to_owned(),
            );
        }
        for cause in causes(summary) {
            match self.closest(cause, today) {
                Some((entry, objection)) => {
                    if !used.iter().any(|other| std::ptr::eq(*other, entry)) {
                        used.push(entry);
                    }
                    objections.extend(objection);
                }
                None => objections.push(format!("`{}` is another cause", cause.name)),
            }
        }
        if causes(summary).is_empty() {
            objections.push("no run shows a failure that a risk can describe".to_owned());
        }
        if used.is_empty() {
            used.push(self.own()?);
        }

        let mut reasons = Vec::from_iter(used.iter().map(|entry| entry.risk.reason.trim()));
        reasons.dedup();
        let mut acceptance = Acceptance {
            reason: reasons.join("; "),
            terms: used.iter().flat_map(|entry| terms(&entry.risk)).collect(),
            ..Acceptance::default()
        };
        if summary.verdict != Verdict::Ok {
            acceptance.applies = objections.is_empty();
            acceptance.objection = objections.into_iter().next();
        }
        Some(acceptance)
    }

    fn apply(&self, summary: &mut ScenarioSummary, today: Day) {
        let was_accepted = summary.is_accepted();
        summary.acceptance = self.judge(summary, Some(today));
        if summary.is_accepted() {
            summary.exit = 0;
        } else if was_accepted {
            summary.exit = summary.verdict.exit();
        }
        let is_certain = summary.has_certainly_failed();
        for cause in summary.cause.iter_mut().flat_map(|cause| &mut cause.named) {
            cause.is_accepted = is_certain && self.covering(cause, Some(today)).is_some();
        }
    }
}

/// Returns the causes of all failed runs of a scenario.
pub fn causes(summary: &ScenarioSummary) -> &[NamedCause] {
    summary.cause.as_ref().map_or(&[], |cause| &cause.named)
}

/// The real date counts, because an old `SOURCE_DATE_EPOCH` or an old campaign must not keep a risk alive.
pub fn today() -> Day {
    Day::try_from(crate::cover::real_day()).expect("the clock gives a valid date")
}

/// Writes out what the risks in the results of an earlier release covered, so that these results keep their verdicts.
pub(crate) fn upgrade_stored(loaded: &mut Loaded) {
    use Symptom::{
        Application, Failover, Inconsistency, Loss, Outage, Property, Redundancy, SideService, SplitBrain,
    };
    const SYMPTOMS: [Symptom; 9] =
        [Loss, Outage, Redundancy, Application, SplitBrain, Inconsistency, Failover, SideService, Property];

    let Some(mut stored) = loaded.reservations() else { return };
    let name = loaded.scenario.name.clone();
    let forbids_two_primaries = loaded.scenario.expect.iter().any(|it| it.symptom() == Some(SplitBrain));
    for risk in stored.accepted.values_mut().chain(stored.accepted_causes.values_mut()) {
        let accepts_loss = risk.rpo.is_some() || risk.kinds.contains(&Kind(Some(Loss)));
        if !risk.has_terms() {
            risk.kinds = SYMPTOMS.map(Some).into_iter().chain([None]).map(Kind).collect();
        } else if accepts_loss && !forbids_two_primaries {
            risk.kinds.push(Kind(Some(SplitBrain)));
        }
        if risk.cause.is_some() && risk.drills.is_empty() {
            risk.drills.push(drill_name(&name).to_owned());
        }
    }
    loaded.replace_reservations(&stored);
}

/// Returns the name of a drill without the prefix that its scenario may have.
pub(crate) fn drill_name(scenario: &str) -> &str {
    scenario.rsplit('/').next().unwrap_or(scenario)
}

/// Gives the scenario of a capsule the risks that its campaign has accepted. The capsule itself has no risks.
pub fn add_risks_beside(capsule: &Path, loaded: &mut Loaded) {
    let Some(mut stored) = caveats_beside(capsule, &loaded.scenario.name) else { return };
    if let Some(risk) = stored.accepted.remove(&loaded.scenario.name) {
        loaded.accept(risk);
    }
    loaded.accept_causes(&stored.accepted_causes);
}

fn caveats_beside(capsule: &Path, name: &str) -> Option<Reservations> {
    let plan = read_plan(capsule.canonicalize().ok()?.parent()?.parent()?).ok()?;
    let mut all = plan.jobs.iter().filter_map(|job| load_recorded(&job.text, &job.path).ok());
    all.find(|it| it.scenario.name == name)?.reservations()
}

/// Writes the risks of a file into the texts of their scenarios, which a campaign stores.
pub(crate) fn add_from(path: &Path, jobs: &mut [Job]) -> Result<(), Failure> {
    let all = super::file::read(path).map_err(|why| Failure::BadInput(why.to_string()))?;
    let (of_causes, of_drills): (Risks, Risks) = all.into_iter().partition(|(_, risk)| risk.cause.is_some());
    for (name, risk) in of_drills {
        match jobs.iter_mut().find(|job| job.loaded.scenario.name == name) {
            Some(job) => job.loaded.accept(risk),
            None => crate::console::progress::say(&printable(&format!(
                "warning: {} accepts a risk of `{name}`, but no scenario of this command has that name",
                path.display()
            ))),
        }
    }
    for job in jobs {
        job.loaded.accept_causes(&of_causes);
    }
    Ok(())
}

/// Compares each result with its accepted risks, and sets the scenario's exit code to 0 if they cover it. The verdict
/// stays.
pub(crate) fn apply_risks(jobs: &[Job], campaign: &mut Campaign) {
    let today = today();
    for (job, result) in jobs.iter().zip(&mut campaign.scenarios) {
        if result.summary.runs > 0 {
            Accepted::of(job).apply(&mut result.summary, today);
        }
    }
}

/// Returns a note on the entries whose causes no drill has shown. There is none unless all drills of a deployment ran.
pub(crate) fn note_on_unused(jobs: &[Job], campaign: &Campaign) -> Option<String> {
    let mut unused = BTreeSet::new();
    let mut used = BTreeSet::new();
    for (job, result) in jobs.iter().zip(&campaign.scenarios) {
        let Accepted { drill, entries } = Accepted::of(job);
        for entry in entries.into_iter().filter(|entry| entry.risk.cause.is_some()) {
            let has_shown = causes(&result.summary).iter().any(|cause| entry.is_about(&drill, cause));
            if has_shown && entry.includes(&drill) { &mut used } else { &mut unused }.insert(entry.key);
        }
    }
    unused.retain(|key| !used.contains(key));
    if unused.is_empty() || campaign.partial || !campaign.cover.are_drills || !are_all_drills(jobs) {
        return None;
    }
    let names = listed(&Vec::from_iter(unused.iter().map(|key| format!("`{key}`"))));
    let advice = "remove an entry once its cause is fixed or if it names no drill, and keep it if only some seeds show the cause";
    Some(printable(&format!("note: no failure matched {names} under `accept`; {advice}")))
}

/// Whether the jobs include every scenario of the first one's folder.
fn are_all_drills(jobs: &[Job]) -> bool {
    let folder = jobs.first().and_then(|job| Path::new(&job.loaded.path).parent());
    let has_run = |path: &Path| jobs.iter().any(|job| Path::new(&job.loaded.path) == path);
    let written = folder.map(firedrill_gallery::scenarios).unwrap_or_default();
    !written.is_empty() && written.iter().all(|path| has_run(path))
}
