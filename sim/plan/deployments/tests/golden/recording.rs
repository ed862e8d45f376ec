//! Defines the file of a recording, and plays it back.
//!
//! A recording is a list of [`Exchange`]s, one on each line. The requests `start`, `wait` and `stop` divide it into rounds. Within a
//! round the order of different requests does not matter, and an answer holds until a later line changes it. So a recording stays
//! small, and stays valid if the discovery asks the same things in another order or more often.

use serde::{Deserialize, Serialize};
use serde_json::Value;
use std::collections::{BTreeMap, VecDeque};
use std::path::Path;
use std::time::Duration;

pub const START: &str = "start";
pub const WAIT: &str = "wait";
pub const STOP: &str = "stop";

pub const HOW_TO_RECORD: &str = "Record the starts again, as root:
  .ci/images target/images redis patroni galera postgres
  FIREDRILL_IMAGES=$PWD/target/images UPDATE_GOLDEN=1 cargo test-crate firedrill-deployments --test golden -- --ignored";

#[derive(Clone, Debug, PartialEq, Serialize, Deserialize)]
#[serde(deny_unknown_fields)]
pub struct Exchange {
    /// The virtual time of the request, in seconds since the start of the containers.
    pub at: f64,
    pub request: String,
    pub answer: Value,
}

impl Exchange {
    pub fn new(at: Duration, request: String, answer: Value) -> Exchange {
        Exchange { at: at.as_micros() as f64 / 1e6, request, answer }
    }

    /// The first word of the request.
    pub fn verb(&self) -> &str {
        self.request.split(' ').next().unwrap_or_default()
    }

    pub fn ends_round(&self) -> bool {
        [START, WAIT, STOP].contains(&self.verb())
    }
}

pub fn read(path: &Path) -> Vec<Exchange> {
    let text = std::fs::read_to_string(path)
        .unwrap_or_else(|error| panic!("{}: {error}. {HOW_TO_RECORD}", path.display()));
    let parse = |(at, line)| {
        serde_json::from_str(line).unwrap_or_else(|error| panic!("{}:{at}: {error}", path.display()))
    };
    (1..).zip(text.lines()).map(parse).collect()
}

pub fn to_text(recording: &[Exchange]) -> String {
    recording.iter().map(|exchange| serde_json::to_string(exchange).expect("it is JSON") + "\n").collect()
}

/// Leaves out each exchange whose answer a [`Player`] would give anyway.
pub fn compact(all: &[Exchange]) -> Vec<Exchange> {
    let mut kept = Vec::new();
    let mut latest = BTreeMap::new();
    for round in all.split_inclusive(Exchange::ends_round) {
        for (at, exchange) in round.iter().enumerate() {
            let is_repeated = latest.insert(&exchange.request, &exchange.answer) == Some(&exchange.answer);
            // A player counts the requests of a round, so it needs the repetitions before a change.
            let changes_later =
                round[at..].iter().any(|it| it.request == exchange.request && it.answer != exchange.answer);
            if exchange.ends_round() || !is_repeated || changes_later {
                kept.push(exchange.clone());
            }
            if exchange.verb() == START {
                latest.clear();
            }
        }
    }
    kept
}

/// Answers requests from a recording.
pub struct Player {
    /// The name of the recording, for messages.
    name: String,
    /// The exchanges from the end of the current round on.
    rest: VecDeque<Exchange>,
    /// The answers to each request, in their order. The last one is repeated.
    answers: BTreeMap<String, VecDeque<Value>>,
    now: Duration,
}

impl Player {
    pub fn new(name: &str, recording: Vec<Exchange>) -> Player {
        let mut player = Player {
            name: name.to_owned(),
            rest: recording.into(),
            answers: BTreeMap::new(),
            now: Duration::ZERO,
        };
        player.load_round();
        player
    }

    pub fn now(&self) -> Duration {
        self.now
    }

    pub fn answer(&mut self, request: &str) -> Value {
        let Some(answers) = self.answers.get_mut(request) else { self.refuse(request) };
        if answers.len() > 1 { answers.pop_front().expect("there are several") } else { answers[0].clone() }
    }

    /// Moves the clock to the end of the round. Repeated requests are not stored, so the time of a single one is unknown.
    pub fn let_time_pass(&mut self) {
        if let Some(end) = self.rest.front() {
            self.now = Duration::from_secs_f64(end.at);
        }
    }

    /// Answers the request that ends a round, and begins the next round after `pause`.
    pub fn end_round(&mut self, request: &str, pause: Duration) -> Value {
        self.let_time_pass();
        if self.rest.front().is_none_or(|end| end.request != request) {
            self.refuse(request);
        }
        let end = self.rest.pop_front().expect("it was just compared");
        if end.verb() == START {
            self.answers.clear();
        }
        self.now += pause;
        self.load_round();
        end.answer
    }

    /// Skips the rest of a start. If the discovery has ended too early, its result explains that better than an unknown request.
    pub fn stop(&mut self) {
        let unused = self.rest.iter().take_while(|exchange| exchange.verb() != STOP).count();
        self.rest.drain(..unused);
        self.end_round(STOP, Duration::ZERO);
    }

    fn load_round(&mut self) {
        for answers in self.answers.values_mut() {
            answers.drain(..answers.len() - 1);
        }
        let length = self.rest.iter().take_while(|exchange| !exchange.ends_round()).count();
        let mut new = BTreeMap::<String, VecDeque<Value>>::new();
        for exchange in self.rest.drain(..length) {
            new.entry(exchange.request).or_default().push_back(exchange.answer);
        }
        self.answers.extend(new);
    }

    fn refuse(&self, request: &str) -> ! {
        let next = self.rest.front().map_or("nothing", |exchange| &exchange.request);
        panic!(
            "the recording `{}` does not have this request at {:.3} s:\n  {request}\nIts round ends with `{next}`. \
             Did you mean to change what the discovery asks, or how long it waits? {HOW_TO_RECORD}",
            self.name,
            self.now.as_secs_f64()
        )
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn exchanges(all: &[(&str, u8)]) -> Vec<Exchange> {
        all.iter()
            .map(|(request, answer)| Exchange::new(Duration::ZERO, request.to_string(), (*answer).into()))
            .collect()
    }

    #[test]
    fn a_compact_recording_gives_every_answer_of_the_full_one() {
        let full = exchanges(&[
            ("start", 0),
            ("a", 1),
            ("a", 1),
            ("b", 1),
            ("wait", 0),
            ("a", 1),
            ("b", 1),
            ("a", 2),
            ("a", 2),
            ("wait", 0),
            ("a", 2),
            ("stop", 0),
            ("start", 0),
            ("a", 2),
            ("stop", 0),
        ]);
        let short = compact(&full);
        assert_eq!(short.len(), full.len() - 4);
        let mut player = Player::new("test", short);
        for exchange in &full {
            let answer = if exchange.ends_round() {
                player.end_round(&exchange.request, Duration::ZERO)
            } else {
                player.answer(&exchange.request)
            };
            assert_eq!(answer, exchange.answer);
        }
    }

    #[test]
    #[should_panic(expected = "UPDATE_GOLDEN=1 cargo test-crate")]
    fn a_request_of_a_later_round_is_unknown_and_asks_for_a_new_recording() {
        Player::new("test", exchanges(&[("a", 1), ("wait", 0), ("b", 1)])).answer("b");
    }
}
