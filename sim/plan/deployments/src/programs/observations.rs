//! Turns a process's log lines and replies into the roles and steps that the checks read.

use super::built_in::Fill;
use super::description::{Event, ProcessRole, Question, Ready, Status};
use super::mistake::Mistake;
use crate::log_notes::{failover_blocked, with_every_line};
use firedrill_binary::{Command, Monitor, Query};
use firedrill_clients::http::wire::{self, HTTP_1_0};
use firedrill_contract::{Mark, Observation, Role, Shard, SocketAddrV4};
use firedrill_simulator::world::Log;
use regex_lite::Regex;
use std::collections::BTreeMap;
use std::sync::Arc;

/// Makes the command of a question.
pub(super) type MakeCommand<'a> = &'a dyn Fn(&super::description::Command) -> Result<Command, Mistake>;

/// The two ways to fill the templates of a question.
type Templates<'a> = (MakeCommand<'a>, Fill<'a>);

#[derive(Clone)]
pub(crate) struct Patterns {
    events: Arc<[(Event, Regex)]>,
    /// The first address of the process.
    me: SocketAddrV4,
}

pub(super) fn regex(pattern: &str, key: &str) -> Result<Regex, Mistake> {
    let wrong =
        |error| Mistake::new(format!("`{pattern}` is not a regular expression: {error}")).below(&[key]);
    Regex::new(pattern).map_err(wrong)
}

impl Patterns {
    pub(crate) fn new(patterns: &BTreeMap<Event, String>, me: SocketAddrV4) -> Result<Patterns, Mistake> {
        patterns
            .iter()
            .map(|(event, pattern)| {
                Ok((*event, regex(pattern, serde_json::json!(event).as_str().unwrap_or_default())?))
            })
            .collect::<Result<_, _>>()
            .map(|events| Patterns { events, me })
    }

    /// Returns the role that a line announces.
    pub(crate) fn role_in(&self, line: &str) -> Option<Role> {
        role_among(&self.facts(line))
    }

    fn facts(&self, text: &str) -> Vec<(Shard, Observation)> {
        self.facts_in(&|_| text)
    }

    /// Reads an HTTP response. The body of an error, such as `no leader`, is no evidence that the process leads.
    fn facts_of_response(&self, response: &str) -> Vec<(Shard, Observation)> {
        let status_line = response.lines().next().unwrap_or_default();
        let is_error = status_line.split(' ').nth(1).is_some_and(|code| code.starts_with(['4', '5']));
        self.facts_in(&|event| match event {
            Event::Primary | Event::Leader | Event::AcceptsWrites if is_error => status_line,
            _ => response,
        })
    }

    fn facts_in<'a>(&self, text_for: &dyn Fn(Event) -> &'a str) -> Vec<(Shard, Observation)> {
        let mut facts = Vec::new();
        for (event, found) in
            self.events.iter().filter_map(|(event, regex)| Some((*event, regex.captures(text_for(*event))?)))
        {
            let epoch = found.iter().skip(1).flatten().find_map(|group| group.as_str().parse().ok());
            if event != Event::Blocked {
                facts.extend(epoch.map(Observation::Epoch));
            }
            facts.extend(observations_of(event, self.me));
            if let (Event::Aborted | Event::Blocked, Some(whole)) = (event, found.get(0)) {
                facts.push(failover_blocked(&text_for(event)[whole.start()..]));
            }
        }
        facts.into_iter().map(|fact| (Shard(0), fact)).collect()
    }

    /// Reads a log, every line of which is a note too.
    pub(crate) fn log(&self) -> Log {
        let patterns = self.clone();
        let mut role = None;
        let events: Log = Box::new(move |line| {
            let mut facts = patterns.facts(line);
            // Some programs state their role in every round, which is no new promotion.
            let stated = role_among(&facts);
            if stated.is_some() && std::mem::replace(&mut role, stated) == stated {
                facts.retain(|(_, fact)| {
                    !matches!(fact, Observation::Role(_) | Observation::Mark { mark: Mark::Promoted, .. })
                });
            }
            facts
        });
        with_every_line(events, str::to_owned)
    }
}

pub(crate) fn role_among(facts: &[(Shard, Observation)]) -> Option<Role> {
    facts
        .iter()
        .rev()
        .find_map(|(_, fact)| if let Observation::Role(role) = fact { Some(*role) } else { None })
}

fn observations_of(event: Event, me: SocketAddrV4) -> Vec<Observation> {
    let is_own = |mark| matches!(mark, Mark::Elected | Mark::Promoting | Mark::Promoted);
    let mark = |mark| Observation::Mark { mark, about: is_own(mark).then_some(me) };
    match event {
        Event::Suspected => vec![mark(Mark::Suspected)],
        Event::Declared => vec![mark(Mark::Declared)],
        Event::Elected => vec![mark(Mark::Elected)],
        Event::Promoting => vec![mark(Mark::Promoting)],
        Event::Primary => {
            vec![Observation::Role(Role::Primary), mark(Mark::Promoted), Observation::Writable(true)]
        }
        Event::Replica => vec![Observation::Role(Role::Replica), Observation::Writable(false)],
        Event::Candidate => vec![Observation::Role(Role::Candidate), Observation::Writable(false)],
        Event::Leader => vec![Observation::Role(Role::Leader)],
        Event::Follower => vec![Observation::Role(Role::Follower)],
        Event::RefusesWrites => vec![Observation::Writable(false)],
        Event::AcceptsWrites => vec![Observation::Writable(true)],
        Event::Routed => vec![mark(Mark::Routed)],
        Event::Aborted => vec![mark(Mark::Aborted)],
        Event::Blocked => Vec::new(),
    }
}

/// Reads the reply of a built-in client, which is the name of a role and perhaps a term.
pub(crate) fn facts_of_role(
    reply: &str,
    me: SocketAddrV4,
    process: ProcessRole,
) -> Vec<(Shard, Observation)> {
    use firedrill_clients::Role as Told;
    let (name, term) = reply.split_once(' ').unwrap_or((reply, ""));
    let Some(told) = Told::ALL.into_iter().find(|role| role.name() == name) else { return Vec::new() };
    let event = match (told, process) {
        (Told::Primary | Told::ReadOnlyPrimary, ProcessRole::Data) => Event::Primary,
        (Told::Replica, ProcessRole::Data) => Event::Replica,
        (Told::Candidate, ProcessRole::Data) => Event::Candidate,
        (Told::Primary | Told::ReadOnlyPrimary, _) => Event::Leader,
        _ => Event::Follower,
    };
    let facts = observations_of(event, me).into_iter().map(|fact| match fact {
        Observation::Writable(_) => Observation::Writable(told == Told::Primary),
        other => other,
    });
    term.parse().ok().map(Observation::Epoch).into_iter().chain(facts).map(|fact| (Shard(0), fact)).collect()
}

impl Question {
    /// `None` if it asks nothing.
    fn query(&self, own_port: Option<u16>, (make, fill): Templates<'_>) -> Result<Option<Query>, Mistake> {
        if self.every.0 < std::time::Duration::from_millis(1) {
            return Err(Mistake::new("`every` must be at least 1ms").below(&["every"]));
        }
        let port = || {
            self.port.or(own_port).ok_or_else(|| {
                Mistake::new("`protocol`, `http` and `send` need a `port`, here or in the process")
            })
        };
        let settings = self.client_settings(fill)?;
        Ok(Some(match (&self.command, &self.http, &self.send) {
            (None, None, None) => match settings {
                Some(settings) => Query::Role { port: port()?, settings },
                None => return Ok(None),
            },
            _ if settings.is_some() => {
                return Err(Mistake::new("a question with `protocol` has no `command`, `http` or `send`"));
            }
            (Some(command), None, None) => {
                Query::Command(make(command).map_err(|it| it.below(&["command"]))?)
            }
            (None, Some(path), None) => {
                let request = wire::request("GET", path, HTTP_1_0, &[("Host", "localhost")], "");
                Query::Exchange { port: port()?, request, is_complete: |_| false }
            }
            (None, None, Some(text)) if text.is_empty() => {
                Query::Exchange { port: port()?, request: Vec::new(), is_complete: |_| true }
            }
            (None, None, Some(text)) => {
                Query::Exchange { port: port()?, request: text.clone().into_bytes(), is_complete: |_| false }
            }
            _ => return Err(Mistake::new("a question has only one of `command`, `http` and `send`")),
        }))
    }
}

impl Ready {
    pub(super) fn monitor(&self, port: Option<u16>, make: Templates<'_>) -> Result<Monitor<bool>, Mistake> {
        let pattern = self.matches.as_deref().map(|it| regex(it, "matches")).transpose()?;
        let is_http = self.question.http.is_some();
        let log = || {
            pattern.as_ref().map(|_| Query::Log).ok_or_else(|| {
                Mistake::new("`ready` needs `command`, `http`, `send` or `matches`, or else a `protocol`")
            })
        };
        let query = self.question.query(port, make)?.map_or_else(log, Ok)?;
        let read = move |succeeded: bool, reply: &str| {
            succeeded
                && (!is_http || reply.split(' ').nth(1) == Some("200"))
                && pattern.as_ref().is_none_or(|it| it.is_match(reply))
        };
        Ok(Monitor { query, every: self.question.every.0, read: Box::new(read) })
    }
}

impl Status {
    pub(crate) fn monitor(
        &self,
        (port, me, role): (Option<u16>, SocketAddrV4, ProcessRole),
        make: Templates<'_>,
    ) -> Result<Monitor<Vec<(Shard, Observation)>>, Mistake> {
        let query = self.question.query(port, make)?.ok_or_else(|| {
            Mistake::new("`status` needs `command`, `http` or `send`, or else a `protocol`")
        })?;
        if self.question.protocol.is_some() {
            self.question.check_tells_role(role)?;
            if !self.events.is_empty() {
                return Err(
                    Mistake::new("`protocol` reports the role itself: leave `events` out").below(&["events"])
                );
            }
            let read = move |succeeded: bool, reply: &str| {
                facts_of_role(if succeeded { reply } else { "" }, me, role)
            };
            return Ok(Monitor { query, every: self.question.every.0, read: Box::new(read) });
        }
        let patterns = Patterns::new(&self.events, me).map_err(|it| it.below(&["events"]))?;
        if self.events.is_empty() {
            return Err(Mistake::new("`status` needs `events`, such as {\"primary\": \"Mode: leader\"}"));
        }
        let is_command = self.question.command.is_some();
        let is_http = self.question.http.is_some();
        let read = move |succeeded: bool, reply: &str| match is_http {
            true => patterns.facts_of_response(reply),
            false if is_command && !succeeded => Vec::new(),
            false => patterns.facts(reply),
        };
        Ok(Monitor { query, every: self.question.every.0, read: Box::new(read) })
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    /// The roles that a status query reads from a reply.
    fn roles(mut status: serde_json::Value, succeeded: bool, reply: &str) -> Vec<Role> {
        status["events"] = serde_json::json!({"primary": "leader", "replica": "follower"});
        let status: Status = serde_json::from_value(status).unwrap();
        let monitor = status.monitor(
            (Some(1), "10.1.0.0:1".parse().unwrap(), ProcessRole::Data),
            (&|_| Ok(Command::default()), &|_| Ok(String::new())),
        );
        let facts = (monitor.unwrap().read)(succeeded, reply).into_iter();
        facts
            .filter_map(|(_, fact)| if let Observation::Role(role) = fact { Some(role) } else { None })
            .collect()
    }

    #[test]
    fn a_status_query_that_fails_announces_no_primary() {
        let command = || serde_json::json!({"command": "role"});
        let http = || serde_json::json!({"http": "/"});
        assert_eq!(roles(command(), true, "leader"), [Role::Primary]);
        assert_eq!(roles(command(), false, "error: no leader and no follower"), []);
        assert_eq!(roles(http(), true, "HTTP/1.0 200 OK\r\n\r\nleader"), [Role::Primary]);
        assert_eq!(roles(http(), true, "HTTP/1.0 500 Error\r\n\r\nno leader"), []);
        // A health check for load balancers answers with an error on every node but the primary.
        assert_eq!(roles(http(), true, "HTTP/1.0 503 Unavailable\r\n\r\nfollower"), [Role::Replica]);
    }

    #[test]
    fn a_role_is_announced_once_with_the_epoch_of_its_line() {
        let patterns = [(Event::Primary, r"leader at term (\d+)"), (Event::Replica, "follower")];
        let mut log = Patterns::new(
            &patterns.map(|(event, text)| (event, text.to_owned())).into(),
            "10.1.0.0:1".parse().unwrap(),
        )
        .unwrap()
        .log();
        let mut facts =
            |line: &str| -> Vec<Observation> { log(line).into_iter().map(|(_, fact)| fact).collect() };
        assert_eq!(facts("leader at term 7")[..2], [Observation::Epoch(7), Observation::Role(Role::Primary)]);
        assert!(!facts("leader at term 7").contains(&Observation::Role(Role::Primary)));
        assert!(facts("follower").contains(&Observation::Writable(false)));
        assert_eq!(facts("other"), [Observation::Note("other".to_owned())]);
    }
}
