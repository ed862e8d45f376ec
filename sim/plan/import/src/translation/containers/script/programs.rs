//! Finds out what a command is, and evaluates the programs that run others: shells, wrappers and the scripts of images.

use super::options::Arguments;
use super::values::{self, Cause};
use super::{Context, Dialect, Shell, Status, Step, Variable};
use crate::Error;
use crate::translation::containers::bitnami;
use crate::translation::containers::files::{Chunk, Text};
use crate::translation::containers::image::Family;
use crate::translation::input::limits::check_depth;
use crate::translation::input::rules::is_listed;
use crate::translation::input::unknown;
use crate::translation::redis::foreign;

/// The commands that succeed and change neither a server nor the content of a file, whatever their arguments are.
const WITHOUT_EFFECT: &str =
    ": true sync apk apt apt-get yum dnf microdnf useradd adduser groupadd addgroup logger";
/// Those of them that take time.
const WAITING: &str = "sleep wait fg wait-for-port";

/// The commands that succeed and print something about the machine or the network.
const INSPECTING: &str = "getent dig nslookup host ip ifconfig ping nc date id whoami uname df du nproc uuidgen openssl sha1sum sha256sum md5sum";
/// The commands that succeed and print something that we do not compute.
const COMPUTING: &str = "sort uniq wc rev paste base64 od yes ulimit umask sysctl ps env";
/// The commands of which neither the output nor the status is known.
const SEARCHING: &str = "ls pgrep stat which printenv expr";
/// Those of all three lists that read their standard input.
const READING: &str = "sort uniq wc rev paste base64 od nc openssl *sum";

/// The functions of Bitnami's libraries that only write to the log.
const BITNAMI_LOG: &str = "info warn error debug log";

/// The programs that run the rest of their arguments.
const WRAPPERS: &str = "env command nohup setsid time sudo tini dumb-init gosu su-exec timeout setpriv";
/// Those of them whose first operand is their own.
const WITH_OWN_OPERAND: &str = "gosu su-exec timeout";

const SHELLS: &str = "sh bash ash dash";

fn texts(chunks: &[Chunk]) -> Vec<&str> {
    chunks.iter().map(|word| &*word.text).collect()
}

fn file_name(path: &str) -> &str {
    path.rsplit('/').next().unwrap_or(path)
}

impl<'a> Shell<'a> {
    /// Evaluates a command whose words are expanded.
    pub(super) fn run(&mut self, command: &[Chunk]) -> Result<Status, Error> {
        self.dispatch(command, &|shell, words| {
            if let Some((body, source)) = shell.scope.functions.get(words[0]).cloned() {
                return shell.call(&body, source, &words[1..]);
            }
            shell.builtin_or_program(command, words)
        })
    }

    /// Evaluates a command as a program does that starts it, and which knows no functions.
    pub(super) fn run_program(&mut self, command: &[Chunk]) -> Result<Status, Error> {
        self.dispatch(command, &|shell, words| match words[0] {
            "test" | "[" => shell.builtin_or_program(command, words),
            // The programs of these names differ from the built-ins in how they read backslashes.
            "echo" | "printf"
                if words.iter().any(|word| word.contains('\\'))
                    || words.get(1).is_some_and(|word| word.starts_with('-')) =>
            {
                shell.print_line(&values::result_of(words[0]))
            }
            _ => shell.program(&command[1..], words[0], &words[1..]),
        })
    }

    fn dispatch(&mut self, command: &[Chunk], inner: Dispatch<'_, 'a>) -> Result<Status, Error> {
        let Some(program) = command.first() else { return Ok(Status::OK) };
        self.here = program.place.clone();
        self.ledger.charge_step(&self.here)?;
        self.depth += 1;
        check_depth(self.depth, &self.here)?;
        let words = texts(command);
        // The words of `eval` are a script, whose commands come here again.
        if words[0] != "eval" {
            self.ledger.secrets().learn_words(&words);
        }
        let status = inner(self, &words)?;
        self.depth -= 1;
        Ok(status)
    }

    fn builtin_or_program(&mut self, command: &[Chunk], words: &[&str]) -> Result<Status, Error> {
        match self.builtin(words[0], &command[1..], &words[1..])? {
            Some(status) => Ok(status),
            None => self.program(&command[1..], words[0], &words[1..]),
        }
    }

    fn program(&mut self, arguments: &[Chunk], path: &str, words: &[&str]) -> Result<Status, Error> {
        let name = file_name(path);
        foreign::check_name(name, &format!("{}: ", self.here))?;
        let search = ["/usr/local/bin/", "/usr/bin/", "/bin/"].map(|folder| format!("{folder}{path}"));
        let mut paths = search.iter().map(String::as_str).filter(|_| name == path).chain([path]);
        if let Some(path) = paths.find(|own| (own.contains('/') || own.ends_with(".sh")) && self.exists(own))
        {
            if path == self.scope.name && self.doubt().is_some() {
                return Ok(
                    self.refuse(name, "it runs itself again under a condition that cannot be evaluated here")
                );
            }
            return self.child_script(&|shell| {
                shell.set_arguments(path, words);
                shell.script_file(path, true)
            });
        }
        if is_listed(WRAPPERS, name) && !words.is_empty() {
            return self.wrapper(name, arguments, words);
        }
        if let Some(status) = self.of_image(path, name, arguments, words)? {
            return Ok(status);
        }
        if let Some(status) = self.server_or_client(name, arguments, words)? {
            return Ok(status);
        }
        if let Some(status) = self.text_tool(name, words)? {
            return Ok(status);
        }
        if let Some(status) = self.file_tool(name, words)? {
            return Ok(status);
        }
        self.waits += usize::from(is_listed(WAITING, name));
        match name {
            "false" => Ok(Status::FAILED),
            _ if is_listed(SHELLS, name) => self.child_script(&|shell| shell.shell(name, arguments, words)),
            _ if is_listed(WITHOUT_EFFECT, name) || is_listed(WAITING, name) => Ok(Status::OK),
            _ if [INSPECTING, COMPUTING, SEARCHING].iter().any(|list| is_listed(list, name)) => {
                self.inspect(name, words)
            }
            _ => {
                // A word that is no path and has no arguments may be a password whose line was broken.
                let shown =
                    if words.is_empty() && name == path && !name.contains('.') { "a command" } else { name };
                let status =
                    self.refuse(shown, "we do not know what this program does to the servers or their files");
                self.print_unknown("a_program").map(|_| status)
            }
        }
    }

    /// Prints output that is known only at run time.
    pub(super) fn print_unknown(&mut self, program: &str) -> Result<Status, Error> {
        self.print_line(&unknown::placeholder(&format!("output_of_{program}")))
    }

    /// Evaluates a program whose output is not known, and reports the arguments with which it changes something.
    fn inspect(&mut self, name: &str, words: &[&str]) -> Result<Status, Error> {
        let operands = words.iter().filter(|word| !word.starts_with('-')).count();
        let has = |letter: char, long: &str| {
            words.iter().any(|word| {
                word.starts_with(long)
                    || word.starts_with('-') && !word.starts_with("--") && word.contains(letter)
            })
        };
        let has_effect = match name {
            "sort" | "base64" => has('o', "--o"),
            "uniq" | "ifconfig" => operands > 1,
            "date" => words.iter().any(|word| word.starts_with("-s") || word.starts_with("--set")),
            "ip" => words
                .iter()
                .any(|word| is_listed("add del delete set change replace flush exec -b -batch", word)),
            "nc" => has('e', "--exec") || has('c', "--sh-exec"),
            _ => false,
        };
        if has_effect {
            return Ok(self.refuse_operands(name));
        }
        let input = if is_listed(READING, name) { self.take_input() } else { Text::default() };
        if name == "nc" {
            self.record_lines(&input);
        }
        for pair in words
            .windows(2)
            .filter(|pair| name == "openssl" && pair[0].starts_with('-') && pair[0].ends_with("out"))
        {
            let sink = self.sink(pair[1], false)?;
            self.send(&sink, self.chunk(&(unknown::placeholder("output_of_openssl") + "\n")).into())?;
        }
        if is_listed(INSPECTING, name) {
            return self.print_unknown(name);
        }
        let value = values::derived(&(input.string() + &words.concat()), name);
        self.print_line(&value)
            .map(|status| if is_listed(SEARCHING, name) { Status::UNKNOWN } else { status })
    }

    fn wrapper(&mut self, name: &str, chunks: &[Chunk], words: &[&str]) -> Result<Status, Error> {
        let arguments = match Arguments::parse(name, words) {
            Ok(arguments) => arguments,
            Err(option) => return Ok(self.refuse_option(name, &option)),
        };
        let operands = &chunks[words.len() - arguments.operands.len()..];
        if name == "command" {
            return match arguments.has("-v") {
                true => self.print_line(&values::result_of(name)).map(|_| Status::UNKNOWN),
                false => self.dispatch(operands, &|shell, words| shell.builtin_or_program(operands, words)),
            };
        }
        let pairs: Vec<(&str, &str)> = arguments
            .operands
            .iter()
            .map_while(|word| word.split_once('=').filter(|_| is_listed("env sudo", name)))
            .collect();
        let command =
            operands.get(pairs.len() + usize::from(is_listed(WITH_OWN_OPERAND, name))..).unwrap_or_default();
        if command.is_empty() {
            return if name == "env" { self.inspect(name, &[]) } else { Ok(self.refuse_operands(name)) };
        }
        let launches = self.started.launches.len();
        let status = self.subshell(&|shell| {
            let variables = &mut shell.scope.variables;
            variables.retain(|own, _| !(name == "env" && arguments.values("-u").contains(&&**own)));
            if name == "sudo" && !arguments.has("-E") {
                variables.retain(|own, _| own == "HOSTNAME");
            }
            for (own, value) in &pairs {
                variables.insert(
                    (*own).to_owned(),
                    Variable { values: vec![(*value).to_owned()], is_exported: true, ..Variable::default() },
                );
            }
            if name == "time" { shell.run(command) } else { shell.run_program(command) }
        })?;
        Ok(if name == "timeout" && self.started.launches.len() > launches {
            self.refuse(name, "it ends the server after some time")
        } else {
            status
        })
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
        let words_of = |flags: Option<Chunk>| -> Vec<Chunk> {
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
                self.run_program(&[start, arguments.to_vec(), words_of(flags)].concat())?
            }
            (Family::RedisStack, "entrypoint.sh") if path == "/entrypoint.sh" => {
                let file = self.exists("/redis-stack.conf").then(|| server.with("/redis-stack.conf"));
                let own = ["--protected-mode", "no"].map(|word| server.with(word));
                let flags = words_of(self.variable("REDIS_ARGS"));
                self.run_program(&[vec![server], file.into_iter().chain(own).collect(), flags].concat())?
            }
            (Family::Bitnami, "entrypoint.sh" | "app-entrypoint.sh") => {
                if words.iter().any(|word| word.contains("/run.sh")) {
                    bitnami::set_up(self)?;
                }
                self.run_program(arguments)?
            }
            (Family::Bitnami, "setup.sh") => bitnami::set_up(self).map(|()| Status::OK)?,
            (Family::Bitnami, "run.sh") => {
                let command = bitnami::command(self, arguments)?;
                self.run_program(&command)?
            }
            (Family::Bitnami, "is_boolean_yes") if unknown::is_in(first) => Status::Open(Cause::of(first)),
            (Family::Bitnami, "is_boolean_yes") => Status::of(bitnami::is_yes(first)),
            (Family::Bitnami, "is_empty_value") => self.is_empty(first),
            (Family::Bitnami, "retry_while") => {
                let command = words_of(arguments.first().cloned());
                self.within(Context { is_condition: true, ..self.context }, &|shell| shell.run(&command))?
                    .negated()
                    .negated()
            }
            (Family::Bitnami, "get_machine_ip") => self.print_unknown(name)?,
            (Family::Bitnami, "replace_in_file") if words.len() > 2 => {
                let script = format!("s\x01{}\x01{}\x01g", words[1], words[2]);
                let is_extended = words.get(3).is_none_or(|word| ["", "true"].contains(word));
                let status = self.edit_in_place(first, &script, is_extended, false)?;
                // It writes the result with `echo`, so the file ends with a line feed.
                if self.read_file(first)?.is_some_and(|text| text.is_unterminated()) {
                    self.append_file(&self.absolute(first), self.chunk("\n").into())?;
                }
                status
            }
            (Family::Bitnami, _) if is_listed(BITNAMI_LOG, name) => Status::OK,
            _ => return Ok(None),
        }))
    }

    fn dialect_named(&self, name: &str) -> Dialect {
        match name {
            "bash" => Dialect::Bash,
            "dash" => Dialect::Dash,
            "ash" => Dialect::BusyBox,
            _ => Dialect::of(&self.container.image),
        }
    }

    /// Evaluates `sh -c SCRIPT`, `sh FILE`, or a script on the standard input.
    fn shell(&mut self, name: &str, arguments: &[Chunk], words: &[&str]) -> Result<Status, Error> {
        self.scope.dialect = self.dialect_named(name);
        let (options, count) = match self.apply_shell_options(words) {
            Ok(found) => found,
            Err(option) => return Ok(self.refuse_option(name, &option)),
        };
        let has = |option: &str| options.iter().any(|own| own == option);
        let rest = |skip: usize| words.get(count + skip..).unwrap_or_default();
        match arguments.get(count) {
            Some(script) if has("-c") => {
                let reads = |rest: &str| {
                    rest.trim_start_matches('{').starts_with(|c: char| "@*".contains(c) || c.is_ascii_digit())
                };
                self.started.has_lost_arguments |=
                    !rest(2).is_empty() && !script.text.split('$').skip(1).any(reads);
                self.set_arguments(rest(1).first().unwrap_or(&name), rest(2));
                self.evaluate(script)
            }
            Some(file) if !has("-s") => {
                self.set_arguments(&file.text, rest(1));
                self.script_file(&file.text, false)
            }
            _ => {
                let script = self.take_input();
                self.set_arguments(name, rest(0));
                self.evaluate_text(&script)
            }
        }
    }

    fn set_arguments(&mut self, name: &str, arguments: &[&str]) {
        self.scope.name = name.to_owned();
        self.scope.arguments = arguments.iter().map(|word| (*word).to_owned()).collect();
    }

    /// Evaluates something in a new shell, which inherits only the exported variables and the folder.
    fn child_script(&mut self, inner: Step<'_, 'a>) -> Result<Status, Error> {
        self.subshell(&|shell| {
            let scope = &mut shell.scope;
            scope.variables.retain(|name, variable| {
                variable.is_in_environment() && name != "IFS" && variable.values.len() == 1
            });
            scope.variables.values_mut().for_each(|variable| variable.is_read_only = false);
            (scope.hidden, scope.functions, scope.settings, scope.on_error) = Default::default();
            shell.context = Context { is_condition: false, can_return: false, ..shell.context };
            shell.status = Status::OK;
            inner(shell)
        })
    }

    /// Evaluates a file. Its first line chooses the interpreter only if the file itself is the program.
    pub(super) fn script_file(&mut self, path: &str, is_program: bool) -> Result<Status, Error> {
        let (text, name) = (self.read_or_missing(path)?, file_name(path));
        if let Some((place, why)) = &text.missing {
            self.cannot_follow(place, name, why);
            return Ok(Status::UNKNOWN);
        }
        let source = text.string();
        if let Some(first) =
            source.lines().next().and_then(|first| first.strip_prefix("#!")).filter(|_| is_program)
        {
            let words: Vec<&str> =
                first.split_whitespace().skip_while(|word| file_name(word) == "env").collect();
            let Some((shell, options)) =
                words.split_first().filter(|(shell, _)| is_listed(SHELLS, file_name(shell)))
            else {
                return Ok(self.refuse(name, "only shell scripts can be followed"));
            };
            self.scope.dialect = self.dialect_named(file_name(shell));
            if let Err(option) = self.apply_shell_options(options) {
                return Ok(self.refuse_option(file_name(shell), &option));
            }
        }
        self.started.script.get_or_insert_with(|| name.to_owned());
        self.evaluate_text(&text)
    }

    fn evaluate_text(&mut self, text: &Text) -> Result<Status, Error> {
        if text.is_conditional() || text.may_be_absent {
            self.refuse("a script", "it is written under a condition that cannot be evaluated here");
        }
        text.chunks.first().map_or(Ok(Status::OK), |first| self.evaluate(&first.with(&text.string())))
    }
}

/// Evaluates a command from its words.
type Dispatch<'s, 'a> = &'s dyn Fn(&mut Shell<'a>, &[&str]) -> Result<Status, Error>;
