//! Defines two runtimes for the discovery. One records real starts, and the other replays them.

use crate::answers::ImageDefaults;
use crate::recording::{Exchange, Player, START, STOP};
use crate::startup::{RecordedStartup, Source};
use firedrill_binary::{Deployment, Error, Report, TwoWatchers};
use firedrill_containers::images::{Image, Store};
use firedrill_deployments::error::HostError;
use firedrill_deployments::runtime::{ContainerRuntime, Simulation};
use firedrill_simulator::layout::NoModel;
use firedrill_simulator::world::Layout;
use serde::Deserialize;
use serde_json::{Value, json};
use std::cell::RefCell;
use std::rc::Rc;
use std::sync::Arc;
use std::time::Duration;

fn image_request(name: &str) -> String {
    format!("image {name}")
}

fn start_request(names: &[String]) -> String {
    format!("{START} {}", names.join(" "))
}

fn node_names(layout: &Layout<NoModel>) -> Vec<String> {
    layout.processes.iter().map(|process| process.name.clone()).collect()
}

fn take_watchers(deployment: &mut Deployment) -> TwoWatchers {
    deployment.two_watchers.take().expect("the first of two watchers is the discovery")
}

/// Starts real containers, and notes all their answers.
#[derive(Default)]
pub struct Recorder {
    exchanges: Rc<RefCell<Vec<Exchange>>>,
}

impl Recorder {
    pub fn finish(self) -> Vec<Exchange> {
        self.exchanges.take()
    }

    fn note(&self, request: String, answer: Value) {
        self.exchanges.borrow_mut().push(Exchange::new(Duration::ZERO, request, answer));
    }
}

impl ContainerRuntime for Recorder {
    fn image(&self, store: &Store, name: &str) -> Result<Arc<Image>, firedrill_containers::images::Error> {
        let image = Simulation.image(store, name)?;
        self.note(image_request(name), json!(ImageDefaults::from(&*image)));
        Ok(image)
    }

    fn check_host(&self) -> Result<(), HostError> {
        Simulation.check_host()
    }

    fn start(&self, layout: Layout<NoModel>, mut deployment: Deployment) -> Result<Report, Error> {
        let names = node_names(&layout);
        let length_before = self.exchanges.borrow().len();
        self.note(start_request(&names), Value::Null);

        let mut watchers = take_watchers(&mut deployment);
        let discovery = watchers.survey;
        let exchanges = self.exchanges.clone();
        watchers.survey = Box::new(move |world| {
            let result = discovery(&mut RecordedStartup::new(names, Source::Real(world, &exchanges)));
            exchanges.borrow_mut().push(Exchange::new(world.now(), STOP.to_owned(), Value::Null));
            result
        });
        deployment.two_watchers = Some(watchers);

        let known_loops = deployment.known_loops.clone();
        let report = Simulation.start(layout, deployment)?;
        // A start that has found a busy loop is repeated, and only the repetition counts.
        if report.known_loop.as_ref().is_some_and(|found| found.is_new_among(&known_loops)) {
            self.exchanges.borrow_mut().truncate(length_before);
        }
        Ok(report)
    }
}

/// Answers from a recording. It needs no image and starts no process.
pub struct Replay {
    player: RefCell<Player>,
}

impl Replay {
    pub fn new(name: &str, recording: Vec<Exchange>) -> Replay {
        Replay { player: RefCell::new(Player::new(name, recording)) }
    }
}

impl ContainerRuntime for Replay {
    fn image(&self, _: &Store, name: &str) -> Result<Arc<Image>, firedrill_containers::images::Error> {
        let answer = self.player.borrow_mut().answer(&image_request(name));
        Ok(Arc::new(ImageDefaults::deserialize(answer).expect("the answer is an image").into()))
    }

    fn check_host(&self) -> Result<(), HostError> {
        Ok(())
    }

    fn start(&self, layout: Layout<NoModel>, mut deployment: Deployment) -> Result<Report, Error> {
        let names = node_names(&layout);
        let player = &mut *self.player.borrow_mut();
        player.end_round(&start_request(&names), Duration::ZERO);
        let discovery = take_watchers(&mut deployment).survey;
        let result = discovery(&mut RecordedStartup::new(names, Source::Replay(player)));
        player.stop();
        Ok(Report { problems: Vec::from_iter(result.err()), ..Report::default() })
    }
}
