//! Queues the starts and stops of a host's units, and runs each when its order allows it, as `systemd.unit(5)` describes.

use super::service::State;
use crate::world::BinaryWorld;
use firedrill_containers::systemd::Relation;

#[derive(Clone, Copy, PartialEq, Eq)]
pub(super) enum Job {
    Start,
    /// The unit has begun the start of its job.
    Starting,
    Stop,
    /// A stop, which then becomes a start.
    Restart,
    Reload,
}

impl Job {
    fn stops(self) -> bool {
        matches!(self, Job::Stop | Job::Restart)
    }
}

impl BinaryWorld {
    fn relates(&self, node: usize, relations: &[Relation], other: usize) -> bool {
        let [own, other] = [node, other].map(|it| &self.service(it).unit);
        own.relations.iter().any(|(relation, name)| relations.contains(relation) && other.is_called(name))
    }

    /// The units that this one names.
    pub(super) fn named_by(&self, node: usize, relations: &[Relation]) -> Vec<usize> {
        self.units_beside(node).into_iter().filter(|other| self.relates(node, relations, *other)).collect()
    }

    /// The units that name this one.
    fn naming(&self, node: usize, relations: &[Relation]) -> Vec<usize> {
        self.units_beside(node).into_iter().filter(|other| self.relates(*other, relations, node)).collect()
    }

    fn comes_after(&self, node: usize, other: usize) -> bool {
        self.service(node).unit.comes_after(&self.service(other).unit)
    }

    /// Gives a unit a job in the place of its present one, and the jobs that follow from it to others.
    pub(super) fn enqueue(&mut self, node: usize, job: Job) {
        self.enqueue_once(node, job, &mut Vec::new());
    }

    fn enqueue_once(&mut self, node: usize, job: Job, reached: &mut Vec<usize>) {
        if reached.contains(&node) {
            return;
        }
        reached.push(node);
        let own = self.supervised(node);
        if job != Job::Start || !matches!(own.job, Some(Job::Starting | Job::Restart)) {
            own.job = Some(job);
        }
        if job.stops() {
            for other in self.naming(node, &[Relation::Requires, Relation::BindsTo, Relation::PartOf]) {
                // A restart reaches only the units that run.
                if job == Job::Stop || !self.shared.units[&other].state.is_inactive() {
                    self.enqueue_once(other, job, reached);
                }
            }
        }
        if job != Job::Stop {
            for other in self.named_by(node, &[Relation::Wants, Relation::Requires, Relation::BindsTo]) {
                self.enqueue_once(other, Job::Start, reached);
            }
            for other in
                [self.named_by(node, &[Relation::Conflicts]), self.naming(node, &[Relation::Conflicts])]
                    .concat()
            {
                self.enqueue_once(other, Job::Stop, reached);
            }
        }
    }

    /// A start waits for the units before it. A stop waits for the stops of those after it, and precedes any start.
    fn must_wait(&self, node: usize, job: Job) -> bool {
        self.units_beside(node).into_iter().any(|other| {
            self.shared.units[&other].job.is_some_and(|theirs| {
                !job.stops() && self.comes_after(node, other)
                    || theirs.stops() && self.comes_after(other, node)
            })
        })
    }

    /// Runs the jobs on the host of a node until all are done or must wait.
    pub(super) fn run_jobs(&mut self, node: usize) {
        while self.units_beside(node).into_iter().any(|unit| self.advance_job(unit)) {}
    }

    /// Returns whether anything has changed.
    fn advance_job(&mut self, node: usize) -> bool {
        let own = &self.shared.units[&node];
        let Some(job) = own.job.filter(|job| *job != Job::Starting && !self.must_wait(node, *job)) else {
            return false;
        };
        match (job, own.state) {
            (Job::Start | Job::Reload, state)
                if state.is_active() && (job == Job::Start || state != State::Reloading) =>
            {
                self.finish_job(node, job == Job::Start || !self.shared.units[&node].has_failed_job)
            }
            // A unit that a fault keeps down returns with the end of that fault.
            (Job::Start, State::Dead) if own.is_held => self.finish_job(node, false),
            (Job::Start, State::Dead) => {
                self.supervised(node).job = Some(Job::Starting);
                self.begin_start(node);
            }
            (Job::Stop, State::Dead) => self.finish_job(node, true),
            (Job::Reload, State::Dead) => self.finish_job(node, false),
            (Job::Restart, State::Dead) => self.supervised(node).job = Some(Job::Start),
            (Job::Stop | Job::Restart, state) if !state.is_stopping() => self.begin_stop(node),
            _ => return false,
        }
        true
    }

    pub(super) fn finish_job(&mut self, node: usize, has_succeeded: bool) {
        let own = self.supervised(node);
        let job = own.job.take();
        own.has_failed_job = !has_succeeded;
        self.answer_waiters(node);
        if !has_succeeded && matches!(job, Some(Job::Start | Job::Starting)) {
            for other in self.naming(node, &[Relation::Requires, Relation::BindsTo]) {
                if self.shared.units[&other].job == Some(Job::Start)
                    && self.shared.units[&other].state.is_inactive()
                {
                    self.log_of_manager(
                        other,
                        &format!("Dependency failed, because {} has not started.", self.unit(node).name),
                    );
                    self.finish_job(other, false);
                }
            }
        }
    }

    /// Stops the units that cannot run without this one, which has become inactive.
    pub(super) fn stop_bound_units(&mut self, node: usize) {
        for other in self.naming(node, &[Relation::BindsTo]) {
            let own = &self.shared.units[&other];
            if own.job.is_none() && !own.state.is_inactive() {
                self.enqueue(other, Job::Stop);
            }
        }
    }
}
