//! Flattens an experiment, a schedule or a workflow into experiments with their times.

use super::units;
use crate::Error;
use firedrill_contract::terms::CompactSort;
use firedrill_files::input::Ledger;
use firedrill_files::input::yaml::Cursor;

/// The limits of one object. They keep its scenario to a size that runs in minutes.
const STEPS_MAX: usize = 200;
const LASTS_MAX_MS: u64 = 6 * 3_600_000;
const DEPTH_MAX: usize = 32;

/// A schedule has no end. It is repeated this often, unless its period is longer than [`PERIOD_MAX_MS`].
const REPEATS: u64 = 3;
const PERIOD_MAX_MS: u64 = 600_000;

/// One experiment or task.
#[derive(Clone, Copy)]
pub(super) struct Step<'a> {
    pub kind: &'a str,
    /// Where the kind is written.
    pub named_at: Cursor<'a>,
    pub spec: Cursor<'a>,
    /// Counted from the start of the object.
    pub at_ms: u64,
    pub lasts_ms: u64,
    /// Nothing says how long it lasts.
    pub is_endless: bool,
    /// It is the first start of a schedule, which starts it this often in all.
    pub scheduled: Option<u64>,
}

struct Walk<'a, 'l> {
    ledger: &'l Ledger,
    templates: Cursor<'a>,
    endless_ms: u64,
    steps: Vec<Step<'a>>,
}

/// Returns the steps of an object in the order of their starts. One without an end lasts `endless_ms`.
pub(super) fn of<'a>(ledger: &Ledger, object: Cursor<'a>, endless_ms: u64) -> Result<Vec<Step<'a>>, Error> {
    let spec = object.get("spec");
    let mut walk = Walk { ledger, templates: spec.get("templates"), endless_ms, steps: Vec::new() };
    match object.get("kind").peek() {
        Some("Workflow") => walk.template(spec.get("entry"), 0, None, 0)?,
        Some("Schedule") => walk.schedule(spec, 0, None, 0)?,
        _ => walk.experiment(object.get("kind"), spec, 0, None)?,
    };
    if walk.steps.iter().any(|step| step.at_ms + step.lasts_ms > LASTS_MAX_MS) {
        return Err(object
            .place()
            .error("its faults last longer than 6 hours, which is not simulated", "shorten them"));
    }
    walk.steps.compact_sort_by_key(|step| step.at_ms);
    Ok(walk.steps)
}

/// The key below which a template or a schedule has an experiment of this kind: `networkChaos`, `ioChaos`.
fn key_of(kind: &str) -> String {
    kind.to_lowercase().replace("chaos", "Chaos")
}

fn earliest(a: Option<u64>, b: Option<u64>) -> Option<u64> {
    a.into_iter().chain(b).min()
}

/// Each method adds what begins `at` and ends at `until` at the latest, and returns when it has ended.
impl<'a> Walk<'a, '_> {
    fn experiment(
        &mut self,
        kind: Cursor<'a>,
        spec: Cursor<'a>,
        at: u64,
        until: Option<u64>,
    ) -> Result<u64, Error> {
        if self.steps.len() == STEPS_MAX {
            return Err(kind.error(&format!("this object injects more than {STEPS_MAX} faults"), "split it"));
        }
        let acts_once = kind.peek() == Some("Task")
            || matches!(spec.get("action").peek(), Some("pod-kill" | "container-kill"));
        let end = earliest(units::millis(spec.get("duration"))?.map(|lasts| at + lasts), until);
        let lasts_ms = end.map_or(if acts_once { 0 } else { self.endless_ms }, |end| end - at);
        let (name, is_endless) = (kind.text().unwrap_or_default(), end.is_none() && !acts_once);
        self.steps.push(Step {
            kind: name,
            named_at: kind,
            spec,
            at_ms: at,
            lasts_ms: if acts_once { 0 } else { lasts_ms },
            is_endless,
            scheduled: None,
        });
        Ok(at + lasts_ms)
    }

    fn schedule(
        &mut self,
        spec: Cursor<'a>,
        at: u64,
        until: Option<u64>,
        depth: usize,
    ) -> Result<u64, Error> {
        let (kind, first) = (spec.get("type"), self.steps.len());
        let inner = spec.get(&key_of(kind.peek().unwrap_or_default()));
        let period =
            spec.get("schedule").text().and_then(units::period).filter(|period| *period <= PERIOD_MAX_MS);
        let may_overlap = spec.get("concurrencyPolicy").text() == Some("Allow");
        let (mut next, mut end, mut starts) = (at, at, 0);
        while starts == 0 || period.is_some() && until.map_or(starts < REPEATS, |until| next < until) {
            self.ledger.charge_step(&spec.place())?;
            end = if kind.peek() == Some("Workflow") && depth == 0 {
                kind.mark_used();
                self.templates = inner.get("templates");
                self.template(inner.get("entry"), next, until, depth + 1)?
            } else {
                self.experiment(kind, inner, next, until)?
            };
            starts += 1;
            // By default a schedule skips its starts while the last experiment runs.
            let period = period.unwrap_or(1);
            next += period * if may_overlap { 1 } else { (end - next).div_ceil(period).max(1) };
        }
        self.steps.get_mut(first).into_iter().for_each(|step| step.scheduled = Some(starts));
        Ok(until.unwrap_or(end))
    }

    fn template(
        &mut self,
        name: Cursor<'a>,
        at: u64,
        until: Option<u64>,
        depth: usize,
    ) -> Result<u64, Error> {
        self.ledger.charge_step(&name.place())?;
        let wanted = name.text();
        let Some(template) =
            self.templates.items().find(|template| wanted.is_some() && template.get("name").peek() == wanted)
        else {
            let at = if name.exists() { name } else { self.templates };
            return Err(at.error(
                "the workflow has no template of this name",
                "name one of its `templates` as `entry` and in `children`",
            ));
        };
        if depth > DEPTH_MAX {
            return Err(
                name.error("this template contains itself, or is nested too deeply", "remove the loop")
            );
        }
        template.get("name").mark_used();
        let deadline = units::millis(template.get("deadline"))?
            .map(|lasts| at.saturating_add(lasts).min(2 * LASTS_MAX_MS).max(at));
        let (kind, until) = (template.get("templateType"), earliest(deadline, until));
        if until.is_some_and(|until| until <= at) {
            template.ignore("a deadline has passed before this template would begin");
            return Ok(at);
        }
        match kind.text().unwrap_or_default() {
            order @ ("Serial" | "Parallel") => template.get("children").items().try_fold(at, |end, child| {
                let begins = if order == "Serial" { end } else { at };
                Ok(self.template(child, begins, until, depth + 1)?.max(end))
            }),
            "Suspend" => Ok(until.unwrap_or(at)),
            "StatusCheck" if template.at("statusCheck/mode").peek() == Some("Continuous") => Ok(earliest(
                units::millis(template.at("statusCheck/duration"))?.map(|lasts| at + lasts),
                until,
            )
            .unwrap_or(at)),
            "StatusCheck" => Ok(at),
            "Schedule" => self.schedule(template.get("schedule"), at, until, depth + 1),
            "Task" if template.get("conditionalBranches").exists() => {
                Err(template.get("conditionalBranches").error(
                    "conditional branches have no counterpart in a scenario",
                    "give the branch that you want to try as a workflow of its own",
                ))
            }
            "Task" => self.experiment(kind, template.get("task"), at, None),
            other => self.experiment(kind, template.get(&key_of(other)), at, until),
        }
    }
}
