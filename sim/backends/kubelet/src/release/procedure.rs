//! Works through the steps of an installation, an upgrade or a rollback, until one fails.

use super::hook::RunningHook;
use super::kubectl::Kubectl;
use super::rollout::{Rollout, Terms};
use super::{Action, Step};
use crate::control_plane::{API_SERVER, KUBECTL};
use crate::{KubeletSettings, Slot};
use firedrill_binary::orchestration::{KUBERNETES_STEP, Runtime};
use std::collections::VecDeque;

#[derive(Clone)]
pub(crate) struct Procedure {
    steps: VecDeque<Step>,
    present: Option<Work>,
    terms: Terms,
    /// The name of the object that was created last.
    created: String,
    /// The first failure. Only the cleanup of a hook follows it.
    failure: Option<String>,
}

#[derive(Clone)]
enum Work {
    Kubectl(Kubectl),
    Hook(RunningHook),
    Rollout(Box<Rollout>),
}

pub(super) fn note(runtime: &mut dyn Runtime, settings: &KubeletSettings, text: &str) {
    runtime.note(settings.process(API_SERVER), format!("{KUBERNETES_STEP}{text}"));
}

impl Procedure {
    pub(crate) fn new(steps: &[Step]) -> Procedure {
        Procedure::with_terms(steps, Terms::default())
    }

    pub(super) fn with_terms(steps: &[Step], terms: Terms) -> Procedure {
        Procedure {
            steps: steps.iter().cloned().collect(),
            present: None,
            terms,
            created: String::new(),
            failure: None,
        }
    }

    /// Returns `None` until the procedure has ended. It must get no further step then.
    pub(crate) fn step(
        &mut self,
        runtime: &mut dyn Runtime,
        settings: &KubeletSettings,
        slots: &[Slot],
    ) -> Option<Result<(), String>> {
        loop {
            let result = match &mut self.present {
                Some(Work::Kubectl(kubectl)) => kubectl.step(runtime, settings.process(KUBECTL))?,
                Some(Work::Hook(hook)) => hook.step(runtime, slots)?,
                Some(Work::Rollout(rollout)) => rollout.step(runtime, slots)?,
                None => Ok(()),
            };
            self.close(runtime);
            if let Err(why) = result {
                self.failure.get_or_insert(why);
                self.steps.clear();
            }
            match self.present.take() {
                Some(Work::Kubectl(kubectl)) => self.created = kubectl.created,
                Some(Work::Hook(RunningHook { hook, .. })) if self.failure.is_some() => {
                    self.steps.extend(hook.cleanup.map(|file| Step::Kubectl(Action::Delete, file)));
                }
                _ => {}
            }
            let Some(step) = self.steps.pop_front() else {
                return Some(self.failure.take().map_or(Ok(()), Err));
            };
            self.present = Some(self.begin(step, runtime, settings));
        }
    }

    fn begin(&self, step: Step, runtime: &mut dyn Runtime, settings: &KubeletSettings) -> Work {
        let from = settings.process(KUBECTL);
        match step {
            Step::Kubectl(action, file) => Work::Kubectl(Kubectl::new(action, file)),
            Step::AwaitHook(hook) => {
                let running = RunningHook::new(hook, self.created.clone(), from, runtime.now());
                note(runtime, settings, &format!("{} begins", running.title()));
                Work::Hook(running)
            }
            Step::AwaitRollout => Work::Rollout(Rollout::new(self.terms, from, runtime.now()).into()),
        }
    }

    pub(super) fn close(&mut self, runtime: &mut dyn Runtime) {
        match &mut self.present {
            Some(Work::Kubectl(kubectl)) => kubectl.close(runtime),
            Some(Work::Hook(hook)) => hook.close(runtime),
            Some(Work::Rollout(rollout)) => rollout.close(runtime),
            None => {}
        }
    }
}
