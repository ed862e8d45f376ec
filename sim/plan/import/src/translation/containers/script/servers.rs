//! Records the servers that a script starts, and the commands that it sends to servers.

use super::values::{self, Cause};
use super::{Answers, Shell, Status};
use crate::Error;
use crate::translation::containers::calls::Call;
use crate::translation::containers::files::{Chunk, Text};
use crate::translation::containers::{Launch, Program};
use crate::translation::input::rules::is_listed;
use crate::translation::input::unknown;
use crate::translation::redis::conf;
use crate::translation::redis::line::Origin;

/// The variables from which Memgraph takes flags, roles or queries.
const OF_MEMGRAPH: &str = "MEMGRAPH MEMGRAPH_CONFIG MEMGRAPH_COORDINATOR_ID MEMGRAPH_HA_CLUSTER_INIT_QUERIES";

/// Returns the lines of a server's file and command line.
fn lines(launch: &Launch) -> Vec<String> {
    let arguments = conf::from_arguments(&Vec::from_iter(launch.arguments.iter().map(Chunk::as_line)));
    launch.config.lines().into_iter().chain(arguments).map(|line| line.text).collect()
}

/// Returns the lines in which two alternatives for a server must agree.
fn decisive_lines(launch: &Launch, cause: Cause) -> Vec<String> {
    let without_address = |line: String| match line.split_whitespace().collect::<Vec<_>>()[..] {
        ["sentinel", "monitor", group, _, _, quorum] if cause == Cause::Network => {
            format!("sentinel monitor {group} {quorum}")
        }
        _ => line,
    };
    lines(launch).into_iter().filter(|line| values::matters(line, cause)).map(without_address).collect()
}

impl Shell<'_> {
    /// Evaluates a server or a client. `None` means that the program is neither.
    pub(super) fn server_or_client(
        &mut self,
        name: &str,
        arguments: &[Chunk],
        words: &[&str],
    ) -> Result<Option<Status>, Error> {
        let status = match name {
            "redis-server" | "valkey-server" | "redis-stack-server" | "redis-sentinel"
            | "valkey-sentinel" => {
                let is_sentinel = name.ends_with("sentinel") || words.contains(&"--sentinel");
                let file = words.first().filter(|first| !first.starts_with("--")).map(|_| 0..1);
                self.launch(
                    if is_sentinel { Program::Sentinel } else { Program::Redis },
                    name,
                    arguments,
                    file,
                )
            }
            "pika" | "haproxy" => {
                let file = words
                    .iter()
                    .position(|word| ["-c", "-f"].contains(word))
                    .map(|at| at..words.len().min(at + 2));
                self.launch(
                    if name == "pika" { Program::Pika } else { Program::HaProxy },
                    name,
                    arguments,
                    file,
                )
            }
            "memgraph" => self.launch(Program::Memgraph, name, arguments, None),
            "redis-cli" | "valkey-cli" => self.client(words),
            "mgconsole" => {
                let words =
                    self.take_input().string().to_lowercase().split_whitespace().map(str::to_owned).collect();
                self.started.calls.push(Call {
                    words,
                    is_cypher: true,
                    ..Call::of_redis_cli(&[], &self.here)
                });
                self.print_unknown(name).map(|_| Status::Open(Cause::Network))
            }
            _ => return Ok(None),
        };
        status.map(Some)
    }

    /// Records the start of a server. `file` is the range of the arguments whose last one names the configuration file.
    fn launch(
        &mut self,
        program: Program,
        name: &str,
        arguments: &[Chunk],
        file: Option<std::ops::Range<usize>>,
    ) -> Result<Status, Error> {
        if arguments.first().is_some_and(|first| ["-v", "--version"].contains(&&*first.text)) {
            return self.print_unknown(name);
        }
        let (mut arguments, doubt) = (arguments.to_vec(), self.doubt());
        let path = file.and_then(|range| arguments.drain(range).next_back());
        let config = match path.as_ref().map(|path| &*path.text) {
            None => Text::default(),
            Some("-") => self.take_input(),
            // The image has a file with Pika's defaults.
            Some(path)
                if program == Program::Pika && !self.exists(path) && path.ends_with("conf/pika.conf") =>
            {
                Text::default()
            }
            Some(path) if unknown::is_in(path) && !self.exists(path) => {
                Text::missing(&self.here, "arguments", unknown::explain(path))
            }
            Some(path) => self.read_or_missing(path)?,
        };
        self.note_incomplete_lines(
            &arguments.iter().map(|word| &*word.text).collect::<Vec<_>>().join(" ").replace("--", "\n"),
        );
        // The other options are compared with those of the alternatives below.
        for role in arguments.iter_mut().filter(|word| {
            doubt.is_some() && (word.text.starts_with("--replicaof") || word.text.starts_with("--slaveof"))
        }) {
            role.origin = Origin::Conditional;
        }
        let launch = Launch {
            program,
            is_valkey: name.starts_with("valkey") || self.container.image.is_valkey(),
            place: self.here.clone(),
            is_doubtful: !self.started.unfollowed.is_empty() || values::has_result(&config.string()),
            config,
            arguments,
            working_dir: self.scope.working_dir.clone(),
        };
        self.ledger.charge_text(self.started.launches.len() * (launch.config.weight() + 256), &self.here)?;
        if !program.is_redis() || program == Program::Pika {
            self.check_other_server(&launch, name)?;
        }
        self.add_launch(launch, name, doubt);
        // From now on at least this server answers.
        self.answers = Answers::Unknown;
        Ok(Status::OK)
    }

    /// Reports what the readers for Pika, HAProxy and Memgraph do not look at: conditional lines, and variables that a script changes.
    fn check_other_server(&mut self, launch: &Launch, name: &str) -> Result<(), Error> {
        let mut config = launch.config.clone();
        if launch.program == Program::Memgraph {
            let (current, given) = (&self.scope.variables, &self.container.variables);
            let is_changed = |variable: &&String| {
                let now = current
                    .get(*variable)
                    .filter(|own| own.is_in_environment())
                    .and_then(|own| own.values.first());
                is_listed(OF_MEMGRAPH, variable) && now != given.get(*variable).map(|own| &own.value)
            };
            let (changed, own_file) =
                (current.keys().chain(given.keys()).find(is_changed).cloned(), given.get("MEMGRAPH_CONFIG"));
            for path in ["/etc/memgraph/memgraph.conf"].into_iter().chain(own_file.map(|path| &*path.value)) {
                config.append(self.read_file(path)?.unwrap_or_default());
            }
            if let Some(variable) = changed {
                self.refuse(
                    &variable,
                    "a script changes it, and we read only the value that the container has",
                );
            }
        }
        if config.is_conditional() || values::has_result(&config.string()) {
            self.refuse(name, "a script writes its configuration in a way that cannot be evaluated here");
        }
        Ok(())
    }

    fn add_launch(&mut self, launch: Launch, name: &str, doubt: Option<Cause>) {
        let (program, own) = (launch.program, lines(&launch));
        let guessed = self
            .guessed_launches
            .iter()
            .filter(|(other, _)| *other == program)
            .map(|(_, cause)| *cause)
            .max();
        let earlier: Vec<&Launch> =
            self.started.launches.iter().filter(|earlier| earlier.program == program).collect();
        match (earlier.last(), doubt.max(guessed)) {
            // A loop may start the same server again.
            _ if earlier.iter().any(|earlier| lines(earlier) == own) => {}
            (Some(earlier), Some(cause)) => {
                if decisive_lines(earlier, cause) != decisive_lines(&launch, cause) {
                    self.refuse(name, "its options depend on a condition that cannot be evaluated here");
                }
            }
            _ => {
                if self.is_blocked {
                    self.refuse(
                        name,
                        "it starts only after the previous server has exited; start that one with `&`",
                    );
                }
                let may_return = |line: &String| {
                    line.starts_with("include") || line.starts_with("daemonize") && line.contains("yes")
                };
                self.is_blocked |= program.is_redis()
                    && doubt.is_none()
                    && !self.context.is_in_background
                    && !own.iter().any(may_return);
                self.guessed_launches.extend(doubt.map(|cause| (program, cause)));
                self.started.launches.push(launch);
            }
        }
    }

    /// Reports a server that may or may not run beside, or in place of, another kind of server.
    pub(super) fn report_guessed_launches(&mut self) {
        for (program, _) in std::mem::take(&mut self.guessed_launches) {
            let place = self.started.launch_of(program).map(|launch| launch.place.clone());
            if let Some(place) = place.filter(|_| self.started.launches.len() > 1) {
                self.cannot_follow(
                    &place,
                    "a server",
                    "it starts under a condition that cannot be evaluated here",
                );
            }
        }
    }

    pub(super) fn note_incomplete_lines(&mut self, text: &str) {
        let is_incomplete = |line: &str| match line.split_whitespace().collect::<Vec<_>>()[..] {
            ["replicaof" | "slaveof", ref rest @ ..] => rest.len() < 2,
            ["sentinel", "monitor", ref rest @ ..] => rest.len() < 4,
            _ => false,
        };
        self.wrote_incomplete_line |= text.to_lowercase().lines().any(is_incomplete);
    }

    /// Records each line of a text as a command to a server.
    pub(super) fn record_lines(&mut self, text: &Text) {
        for line in text.string().lines() {
            self.started
                .calls
                .push(Call::of_redis_cli(&line.split_whitespace().collect::<Vec<_>>(), &self.here));
        }
    }

    /// Records what `redis-cli` sends, and prints the answer.
    fn client(&mut self, words: &[&str]) -> Result<Status, Error> {
        let call = Call::of_redis_cli(words, &self.here);
        if call.words.is_empty() {
            let input = self.take_input();
            self.record_lines(&input);
        }
        let is_ping = call.is("ping");
        self.started.calls.push(call);
        self.waits += 1;
        self.depends_on_state |= !is_ping;
        match self.answers {
            _ if is_ping && (self.context.may_wait || self.answers == Answers::Unknown) => {
                self.print_line("PONG")
            }
            Answers::None => {
                let address = unknown::placeholder("output_of_redis_cli");
                self.complain(&format!("Could not connect to Redis at {address}: Connection refused"))
                    .map(|()| Status::FAILED)
            }
            Answers::Unknown => self.print_unknown("redis-cli"),
        }
    }
}
