//! Evaluates one command of a script. The command may be a shell built-in, another script, the entry point of
//! an image, a server or a client.

use super::{Answers, Flow, Shell, Status};
use crate::containers::calls::Call;
use crate::containers::files::{Chunk, Text};
use crate::containers::image::Family;
use crate::containers::{Launch, Program, bitnami};
use crate::error::Error;
use crate::input::limits::check_depth;
use crate::input::rules::is_listed;
use crate::input::unknown;
use crate::redis::foreign;

/// The commands that succeed and change neither a server nor the content of a file.
const WITHOUT_EFFECT: &str = ": true set shopt trap wait fg sync ulimit umask mkdir chmod chown chgrp sysctl apk apt apt-get yum dnf microdnf \
    useradd adduser groupadd addgroup dos2unix yes logger export unset wait-for-port";

/// The commands that only print something about the machine or the network. What they print is not known here.
const INSPECTING: &str = "hostname getent dig nslookup host ip ifconfig ping nc date id whoami uname pwd ls ps pgrep df du stat which env \
    printenv openssl sha1sum sha256sum md5sum base64 sort uniq wc rev paste expr od nproc uuidgen mktemp";

/// The functions of Bitnami's libraries that only write to the log.
const BITNAMI_LOG: &str = "info warn error debug log";

/// The programs that run the rest of their arguments, each with the number of its own arguments that are no options.
const WRAPPERS: [(&str, usize); 12] = [
    ("env", 0),
    ("command", 0),
    ("nohup", 0),
    ("setsid", 0),
    ("time", 0),
    ("sudo", 0),
    ("tini", 0),
    ("dumb-init", 0),
    ("gosu", 1),
    ("su-exec", 1),
    ("timeout", 1),
    ("setpriv", 0),
];

impl Shell<'_> {
    /// Evaluates a command whose words are expanded.
    pub(super) fn run(&mut self, command: &[Chunk]) -> Result<Status, Error> {
        let Some((program, arguments)) = command.split_first() else { return Ok(Some(true)) };
        self.here = program.place.clone();
        self.ledger.charge_step(&self.here)?;
        self.depth += 1;
        check_depth(self.depth, &self.here)?;
        let words: Vec<&str> = command.iter().map(|word| &*word.text).collect();
        self.ledger.secrets().learn_words(&words);
        let status = match self.builtin(words[0], arguments, &words[1..])? {
            Some(status) => status,
            None => self.program(program, arguments, &words[1..])?,
        };
        self.depth -= 1;
        Ok(status)
    }

    fn builtin(&mut self, name: &str, arguments: &[Chunk], words: &[&str]) -> Result<Option<Status>, Error> {
        if let Some((body, source)) = self.scope.functions.get(name).cloned() {
            let outer_source = std::mem::replace(&mut self.source, source);
            let outer = std::mem::replace(
                &mut self.scope.arguments,
                words.iter().map(|word| (*word).to_owned()).collect(),
            );
            let status = self.command(&body)?;
            (self.source, self.scope.arguments) = (outer_source, outer);
            self.flow = if self.flow == Flow::Return { Flow::Next } else { self.flow };
            return Ok(Some(status));
        }
        let first = words.first().copied().unwrap_or_default();
        Ok(Some(match name {
            "exit" | "return" | "break" | "continue" => {
                let flows = [("exit", Flow::Exit), ("return", Flow::Return), ("break", Flow::Break)];
                self.flow =
                    flows.into_iter().find(|(own, _)| *own == name).map_or(Flow::Continue, |(_, flow)| flow);
                if first.is_empty() { self.status } else { first.parse::<i32>().ok().map(|code| code == 0) }
            }
            "exec" if !words.is_empty() => {
                let status = self.run(arguments)?;
                self.flow = Flow::Exit;
                status
            }
            "exec" => Some(true),
            "false" => Some(false),
            "[" | "test" => self.condition(words.strip_suffix(&["]"]).unwrap_or(words), false),
            "eval" => self.evaluate(&self.chunk(&words.join(" ")))?,
            "." | "source" if first.starts_with("/opt/bitnami/scripts/") && !self.exists(first) => Some(true),
            "." | "source" => self.script_file(first)?,
            "cd" => {
                self.scope.working_dir = self.absolute(first);
                Some(true)
            }
            "shift" => {
                self.scope.arguments.drain(..first.parse().unwrap_or(1).min(self.scope.arguments.len()));
                Some(true)
            }
            "set" if first == "--" => {
                self.scope.arguments = words[1..].iter().map(|word| (*word).to_owned()).collect();
                Some(true)
            }
            "unset" => {
                words.iter().for_each(|name| drop(self.scope.variables.remove(*name)));
                Some(true)
            }
            "read" => self.read(words),
            "sleep" => {
                self.waits += 1;
                Some(true)
            }
            _ => return Ok(None),
        }))
    }

    /// Takes a line of the standard input into variables.
    fn read(&mut self, words: &[&str]) -> Status {
        let input = std::mem::take(&mut self.input);
        let mut lines = input.lines().into_iter();
        let line = lines.next()?.text;
        self.input = input.with_lines(lines);
        let names: Vec<&str> = words.iter().copied().filter(|word| !word.starts_with('-')).collect();
        let is_array = words.iter().any(|word| word.starts_with('-') && word.contains('a'));
        let separators = self.separators();
        let mut fields =
            line.split(|c| separators.contains(c)).filter(|field| !field.is_empty()).map(str::to_owned);
        for (at, name) in names.iter().enumerate() {
            let values = match (is_array, at + 1 == names.len()) {
                _ if unknown::is_whole(&line) => vec![line.clone()],
                (true, _) => fields.by_ref().collect(),
                (false, true) => {
                    vec![fields.by_ref().collect::<Vec<_>>().join(separators.get(..1).unwrap_or_default())]
                }
                (false, false) => vec![fields.next().unwrap_or_default()],
            };
            self.scope.variables.insert((*name).to_owned(), values);
        }
        Some(true)
    }

    fn program(&mut self, program: &Chunk, arguments: &[Chunk], words: &[&str]) -> Result<Status, Error> {
        let path = &*program.text;
        let name = path.rsplit('/').next().unwrap_or(path);
        foreign::check_name(name, &format!("{}: ", self.here))?;
        let search = ["/usr/local/bin/", "/usr/bin/", "/bin/"].map(|folder| format!("{folder}{path}"));
        let mut paths = search.iter().map(String::as_str).filter(|_| name == path).chain([path]);
        if let Some(path) = paths.find(|own| (own.contains('/') || own.ends_with(".sh")) && self.exists(own))
        {
            return self.child_script(words, |shell| shell.script_file(path));
        }
        if let Some((_, own)) = WRAPPERS.iter().find(|(wrapper, _)| *wrapper == name && !words.is_empty()) {
            if name == "env" && words[0] == "-u" {
                return self.subshell(|shell| {
                    words.get(1).and_then(|variable| shell.scope.variables.remove(*variable));
                    shell.run(
                        &[std::slice::from_ref(program), arguments.get(2..).unwrap_or_default()].concat(),
                    )
                });
            }
            let options = words.iter().take_while(|word| {
                word.starts_with('-') || word.contains('=') || word.parse::<u32>().is_ok()
            });
            let options = options.count();
            for (name, value) in words[..options].iter().filter_map(|word| word.split_once('=')) {
                self.scope.variables.insert(name.to_owned(), vec![value.to_owned()]);
            }
            let has_taken_own = options > 0 && words[options - 1].parse::<u32>().is_ok();
            return self
                .run(arguments.get(options + if has_taken_own { 0 } else { *own }..).unwrap_or_default());
        }
        if let Some(status) = self.of_image(path, name, arguments, words)? {
            return Ok(status);
        }
        match name {
            "sh" | "bash" | "ash" | "dash" => self.shell(arguments, words),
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
                let words = std::mem::take(&mut self.input)
                    .string()
                    .to_lowercase()
                    .split_whitespace()
                    .map(str::to_owned)
                    .collect();
                self.started.calls.push(Call {
                    words,
                    is_cypher: true,
                    ..Call::of_redis_cli(&[], &self.here)
                });
                self.print_unknown(name)
            }
            _ if is_listed(WITHOUT_EFFECT, name) => Ok(Some(true)),
            _ => match self.text_tool(name, words)? {
                Some(status) => Ok(status),
                None if is_listed(INSPECTING, name) => self.print_unknown(name).map(|_| Some(true)),
                None => {
                    // A word that is no path and has no arguments may be a password whose line was broken.
                    let shown = if words.is_empty() && name == path && !name.contains('.') {
                        "a command"
                    } else {
                        name
                    };
                    self.cannot_follow(
                        &self.here.clone(),
                        shown,
                        "we do not know what this program does to the servers or their files",
                    );
                    self.print_unknown("a_program")
                }
            },
        }
    }

    /// Evaluates the scripts and shell functions that the image brings along.
    fn of_image(
        &mut self,
        path: &str,
        name: &str,
        arguments: &[Chunk],
        words: &[&str],
    ) -> Result<Option<Status>, Error> {
        let (image, first) = (&self.container.image, words.first().copied().unwrap_or_default());
        let server = Chunk::new(image.server(), &self.here);
        let words_of = |flags: Option<Chunk>| {
            flags
                .iter()
                .flat_map(|flags| flags.text.split_whitespace().map(|word| flags.with(word)))
                .collect()
        };
        Ok(Some(match (image.family, name) {
            (Family::Official | Family::HaProxy, "docker-entrypoint.sh") => {
                let start = if first.starts_with('-') || first.ends_with(".conf") {
                    vec![server]
                } else {
                    Vec::new()
                };
                let flags = if image.is_valkey() { self.variable("VALKEY_EXTRA_FLAGS") } else { None };
                self.run(&[start, arguments.to_vec(), words_of(flags)].concat())?
            }
            (Family::RedisStack, "entrypoint.sh") if path == "/entrypoint.sh" => {
                let file = self.exists("/redis-stack.conf").then(|| server.with("/redis-stack.conf"));
                let own = ["--protected-mode", "no"].map(|word| server.with(word));
                let flags = words_of(self.variable("REDIS_ARGS"));
                self.run(&[vec![server], file.into_iter().chain(own).collect(), flags].concat())?
            }
            (Family::Bitnami, "entrypoint.sh" | "app-entrypoint.sh") => {
                if words.iter().any(|word| word.contains("/run.sh")) {
                    bitnami::set_up(self)?;
                }
                self.run(arguments)?
            }
            (Family::Bitnami, "setup.sh") => bitnami::set_up(self).map(|()| Some(true))?,
            (Family::Bitnami, "run.sh") => {
                let command = bitnami::command(self, arguments)?;
                self.run(&command)?
            }
            (Family::Bitnami, "is_boolean_yes") => {
                Some(bitnami::is_yes(first)).filter(|_| !unknown::is_in(first))
            }
            (Family::Bitnami, "is_empty_value") => Some(first.is_empty()),
            (Family::Bitnami, "retry_while") => self.evaluate(&self.chunk(first))?,
            (Family::Bitnami, "get_machine_ip") => self.print_unknown(name)?,
            (Family::Bitnami, "replace_in_file") if words.len() > 2 => {
                let script = format!("s\x01{}\x01{}\x01g", words[1], words[2]);
                self.text_tool("sed", &["-i", "-E", &script, first])?.flatten()
            }
            (Family::Bitnami, _) if is_listed(BITNAMI_LOG, name) => Some(true),
            _ => return Ok(None),
        }))
    }

    /// Evaluates `sh -c SCRIPT`, `sh FILE`, or a script on the standard input.
    fn shell(&mut self, arguments: &[Chunk], words: &[&str]) -> Result<Status, Error> {
        let options = words
            .iter()
            .take_while(|word| word.starts_with(['-', '+']) || ["pipefail", "errexit"].contains(word))
            .count();
        let has = |letter: char| {
            words[..options]
                .iter()
                .any(|word| word.starts_with('-') && !word.starts_with("--") && word.contains(letter))
        };
        let rest = |skip: usize| words.get(options + skip..).unwrap_or_default();
        match arguments.get(options) {
            Some(script) if has('c') => {
                let reads = |rest: &str| {
                    rest.trim_start_matches('{').starts_with(|c: char| "@*".contains(c) || c.is_ascii_digit())
                };
                self.started.has_lost_arguments |=
                    !rest(2).is_empty() && !script.text.split('$').skip(1).any(reads);
                self.child_script(rest(2), |shell| shell.evaluate(script))
            }
            Some(file) if !has('s') => self.child_script(rest(1), |shell| shell.script_file(&file.text)),
            _ => {
                let script = std::mem::take(&mut self.input);
                self.child_script(rest(0), |shell| shell.evaluate_text(&script))
            }
        }
    }

    fn child_script(
        &mut self,
        arguments: &[&str],
        inner: impl FnOnce(&mut Self) -> Result<Status, Error>,
    ) -> Result<Status, Error> {
        self.subshell(|shell| {
            shell.scope.arguments = arguments.iter().map(|word| (*word).to_owned()).collect();
            inner(shell)
        })
    }

    fn script_file(&mut self, path: &str) -> Result<Status, Error> {
        let (text, name) = (self.read_or_missing(path)?, path.rsplit('/').next().unwrap_or(path));
        if let Some((place, why)) = &text.missing {
            self.cannot_follow(place, name, why);
            return Ok(None);
        }
        let source = text.string();
        if source.lines().next().is_some_and(|first| first.starts_with("#!") && !first.contains("sh")) {
            self.cannot_follow(&self.here.clone(), name, "only shell scripts can be followed");
            return Ok(None);
        }
        self.started.script.get_or_insert_with(|| name.to_owned());
        self.evaluate_text(&text)
    }

    fn evaluate_text(&mut self, text: &Text) -> Result<Status, Error> {
        text.chunks.first().map_or(Ok(Some(true)), |first| self.evaluate(&first.with(&text.string())))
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
        let mut arguments = arguments.to_vec();
        let path = file.and_then(|range| arguments.drain(range).next_back());
        let config = match path.as_ref().map(|path| &*path.text) {
            None => Text::default(),
            Some("-") => std::mem::take(&mut self.input),
            // The image has a file with Pika's defaults.
            Some(path)
                if program == Program::Pika && !self.exists(path) && path.ends_with("conf/pika.conf") =>
            {
                Text::default()
            }
            Some(path) if unknown::is_in(path) => {
                Text::missing(&self.here, "arguments", unknown::explain(path))
            }
            Some(path) => self.read_or_missing(path)?,
        };
        self.note_incomplete_lines(
            &arguments.iter().map(|word| &*word.text).collect::<Vec<_>>().join(" ").replace("--", "\n"),
        );
        let is_valkey = name.starts_with("valkey") || self.container.image.is_valkey();
        let launch = Launch {
            program,
            is_valkey,
            place: self.here.clone(),
            config,
            arguments,
            working_dir: self.scope.working_dir.clone(),
            is_doubtful: !self.started.unfollowed.is_empty(),
        };
        // A loop may start the same server again, and of two branches only one starts its server.
        let identity = |launch: &Launch| {
            (
                launch.config.string(),
                launch.arguments.iter().map(|word| word.text.clone()).collect::<Vec<_>>(),
            )
        };
        let mut earlier = self.started.launches.iter().filter(|earlier| earlier.program == program);
        if !earlier.any(|earlier| self.guesses > 0 || identity(earlier) == identity(&launch)) {
            self.ledger
                .charge_text(self.started.launches.len() * (launch.config.weight() + 256), &self.here)?;
            self.started.launches.push(launch);
        }
        Ok(Some(true))
    }

    /// Records what `redis-cli` sends, and prints the answer.
    fn client(&mut self, words: &[&str]) -> Result<Status, Error> {
        let call = Call::of_redis_cli(words, &self.here);
        let input = std::mem::take(&mut self.input);
        if call.words.is_empty() {
            let of_line =
                |line: &str| Call::of_redis_cli(&line.split_whitespace().collect::<Vec<_>>(), &call.place);
            self.started.calls.extend(input.string().lines().map(of_line));
        }
        let is_ping = call.is("ping");
        self.started.calls.push(call);
        self.waits += 1;
        self.depends_on_state |= !is_ping;
        match self.answers {
            _ if is_ping && (self.loops > 0 || self.answers == Answers::Unknown) => self.print_line("PONG"),
            Answers::None => Ok(Some(false)),
            Answers::Unknown => self.print_unknown("redis-cli").map(|_| Some(true)),
        }
    }
}
