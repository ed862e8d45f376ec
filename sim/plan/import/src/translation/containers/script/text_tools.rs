//! Imitates the programs that scripts use to write and filter text, such as `printf`, `sed` and `grep`.

use super::expand::whole_number;
use super::options::{Arguments, OF_ECHO};
use super::patterns::{self, Syntax};
use super::streams::Sink;
use super::values::{self, Cause, Fill};
use super::{Dialect, ROUNDS_MAX, Shell, Status, sed};
use crate::Error;
use crate::translation::containers::files::Text;
use crate::translation::formats::interpolation::name_length;
use crate::translation::input::rules::is_listed;
use crate::translation::input::unknown;
use crate::translation::redis::conf::TextLine;
use crate::translation::redis::line::Origin;

/// The tools that turn their input into their output, and print nothing without input.
const FILTERS: &str = "awk cut egrep grep head sed tail tr";
const OTHERS: &str = "basename cat dirname envsubst hostname printf pwd seq tee";

/// Computes a tool's output from its input. `None` means that it is not implemented for these arguments.
type Tool<'s> = &'s dyn Fn(Text, Fill<'_>) -> Option<Text>;

impl Shell<'_> {
    /// Evaluates one of these programs. `None` means that it is another one.
    pub(super) fn text_tool(&mut self, name: &str, words: &[&str]) -> Result<Option<Status>, Error> {
        if name == "echo" {
            return self.echo(words).map(Some);
        }
        if !is_listed(FILTERS, name) && !is_listed(OTHERS, name) {
            return Ok(None);
        }
        let arguments = match Arguments::parse(name, words) {
            Ok(arguments) => arguments,
            Err(option) => return self.with_other_option(name, &option, words).map(Some),
        };
        let status = match (name, &arguments.operands[..]) {
            ("printf", [format, values @ ..]) => self.printf(format, values)?,
            ("cat", paths) => self.cat(paths)?,
            ("tee", paths) => {
                let text = self.take_input();
                let open_files = self.open_files.len();
                for path in paths {
                    let sink = self.sink(path, arguments.has("-a"))?;
                    if matches!(sink, Sink::File(_)) && sink == self.sinks[0] {
                        self.refuse_operands(name);
                    }
                    self.send(&sink, text.clone())?;
                }
                self.open_files.truncate(open_files);
                self.print(text)?
            }
            ("sed", _) => self.sed(&arguments)?,
            ("grep" | "egrep", _) => self.grep(name == "egrep", &arguments)?,
            ("head" | "tail", paths) => self.head_or_tail(name, paths, &arguments)?,
            ("awk", [program, paths @ ..])
                if !program.contains(['>', '|']) && !program.contains("system") =>
            {
                self.awk(program, paths, &arguments)?
            }
            ("cut", paths) => self.cut(paths, &arguments)?,
            ("tr", sets @ [_, ..]) => self.translate(sets, arguments.has("-d"))?,
            ("envsubst", only @ ([] | [_])) => self.envsubst(only.first().copied())?,
            ("seq", numbers) => self.sequence(numbers)?,
            ("hostname", []) if words.is_empty() => self.print_line(&self.container.hostname)?,
            ("hostname", []) if words.len() == 1 && arguments.has("-s") => {
                self.print_line(self.container.hostname.split('.').next().unwrap_or_default())?
            }
            ("hostname", []) => self.print_unknown(name)?,
            ("pwd", []) => self.print_line(&self.scope.working_dir.clone())?,
            ("basename" | "dirname", [path, ..]) if unknown::is_whole(path) => {
                self.print_line(&values::derived(path, name))?
            }
            ("basename", [path]) => self.print_line(base_name(path, ""))?,
            ("basename", [path, suffix]) => self.print_line(base_name(path, suffix))?,
            ("dirname", [path]) => self.print_line(folder_name(path))?,
            _ => self.refuse_operands(name),
        };
        Ok(Some(status))
    }

    /// Evaluates a tool with an option that is not implemented. That needs no report if the tool only filters the answer of a server,
    /// because its output is then not known with any option.
    fn with_other_option(&mut self, name: &str, option: &str, words: &[&str]) -> Result<Status, Error> {
        let names_file = words.iter().any(|word| word.starts_with('/') || self.exists(word) && name != "tr");
        let is_filter = is_listed("cut egrep grep head tail tr", name)
            && !names_file
            && !is_listed("-r -R --recursive", option);
        let input = self.input.as_ref().filter(|_| is_filter).map(Text::string);
        let is_answer = |input: &String| {
            input.lines().all(|line| unknown::is_whole(line) && Cause::of(line) == Cause::Network)
        };
        let Some(input) =
            input.filter(|input| is_answer(input) && (!self.started.calls.is_empty() || !input.is_empty()))
        else {
            let status = self.refuse_option(name, option);
            return self.print_line(&values::result_of(name)).map(|_| status);
        };
        self.take_input();
        let is_grep = name.ends_with("grep");
        let counts = is_grep && words.iter().any(|word| word.starts_with('-') && word.contains(['c', 'L']));
        match input.is_empty() {
            true if !counts => Ok(Status::of(!is_grep)),
            _ if is_grep => {
                self.print_line(&Cause::Network.choice(name)).map(|_| Status::Open(Cause::Network))
            }
            _ => self.print_line(&values::derived(&input, name)),
        }
    }

    fn echo(&mut self, words: &[&str]) -> Result<Status, Error> {
        let of_dash = || {
            let (rest, end) = words.strip_prefix(&["-n"]).map_or((words, "\n"), |rest| (rest, ""));
            // Dash prints `-e` as text, which is unlikely to be the script's intention.
            unescaped(&rest.join(" "))
                .filter(|_| !words.first().is_some_and(|first| ["-e", "-ne", "-en"].contains(first)))
                .map(|text| text + end)
        };
        let of_bash = || {
            let is_option = |word: &&&str| {
                word.len() > 1 && word.starts_with('-') && word[1..].chars().all(|c| OF_ECHO.contains(c))
            };
            let (options, rest) = words.split_at(words.iter().take_while(is_option).count());
            let (options, text) = (options.concat(), rest.join(" "));
            let text = if options.rfind('e') > options.rfind('E') { unescaped(&text)? } else { text };
            Some(if options.contains('n') { text } else { text + "\n" })
        };
        let text = match self.scope.dialect {
            Dialect::Dash => of_dash(),
            Dialect::Bash | Dialect::BusyBox => of_bash(),
            Dialect::Unknown => of_dash().filter(|text| Some(text) == of_bash().as_ref()),
        };
        self.print(self.chunk(&text.unwrap_or_else(|| values::result_of("echo") + "\n")).into())
    }

    fn printf(&mut self, format: &str, mut values: &[&str]) -> Result<Status, Error> {
        let mut out = String::new();
        loop {
            let remaining = values.len();
            let Some(text) = formatted(format, &mut values) else {
                self.complain(&values::result_of("printf"))?;
                return self.print_line(&values::result_of("printf")).map(|_| Status::UNKNOWN);
            };
            self.ledger.charge_text(text.len(), &self.here)?;
            out += &text;
            if values.is_empty() || values.len() == remaining {
                return self.print(self.chunk(&out).into());
            }
        }
    }

    fn sequence(&mut self, words: &[&str]) -> Result<Status, Error> {
        let range = match words.iter().map(|word| whole_number(word)).collect::<Option<Vec<i64>>>().as_deref()
        {
            Some(&[last]) => Some((1, last)),
            Some(&[first, last]) => Some((first, last)),
            _ => None,
        };
        match range.filter(|(first, last)| last.saturating_sub(*first) < ROUNDS_MAX as i64) {
            Some((first, last)) => self.print(
                self.chunk(&(first..=last).map(|number| format!("{number}\n")).collect::<String>()).into(),
            ),
            None => self.print_line(&values::result_of("seq")),
        }
    }

    /// Returns the content of files, or the standard input if there are none, and whether all of it can be read. With `has_lines`, each
    /// file begins a new line.
    fn operands(&mut self, paths: &[&str], has_lines: bool) -> Result<(Text, Status), Error> {
        let (mut text, mut status) =
            (if paths.is_empty() { self.take_input() } else { Text::default() }, Status::OK);
        for path in paths {
            if self.can_read(path) != Status::OK {
                self.complain(&values::result_of("a_missing_file"))?;
                status = Status::UNKNOWN;
            }
            let more = self.read_or_missing(if *path == "-" { "/dev/stdin" } else { path })?;
            if self.sinks[0] == Sink::File(self.absolute(path))
                && !(text.string() + &more.string()).is_empty()
            {
                self.refuse("a redirection", "the command reads the file to which it writes");
            }
            if has_lines && text.is_unterminated() && !more.string().is_empty() {
                text.append(self.chunk("\n").into());
            }
            text.append(more);
        }
        self.ledger.charge_text(48 * text.string().matches('\n').count(), &self.here)?;
        Ok((text, status))
    }

    pub(super) fn cat(&mut self, paths: &[&str]) -> Result<Status, Error> {
        let (text, status) = self.operands(paths, false)?;
        self.print(text).map(|_| status)
    }

    /// Applies a filter. `program` has its arguments that may contain placeholders. `None` means that the result is not known.
    fn filtered(&mut self, text: &Text, program: &str, tool: Tool<'_>) -> Result<Option<Text>, Error> {
        let is_open = |text: &Text| text.lines().iter().filter(|line| unknown::is_whole(&line.text)).count();
        let (open, runs) =
            (is_open(text), if unknown::is_in(program) || unknown::is_in(&text.string()) { 4 } else { 0 });
        self.ledger.charge_text(runs * text.weight(), &self.here)?;
        if open > 0 && open == text.lines().len() {
            return Ok(None);
        }
        // A line that is not known may be any number of lines, so the tool must not drop it.
        Ok(values::apply(text, program, tool).filter(|result| is_open(result) >= open))
    }

    /// Whether the arguments of a filter may be invalid, because we do not understand them. Those with which a script reads the answer of
    /// a server are taken to be valid. The filter's message is printed.
    fn may_be_invalid(&mut self, name: &str, text: &Text, tool: Tool<'_>) -> Result<bool, Error> {
        let content = text.string();
        let is_answer = if content.is_empty() {
            !self.started.calls.is_empty()
        } else {
            Cause::of(&content) == Cause::Network
        };
        let may_be_invalid =
            !is_answer && name != "tr" && tool(self.chunk("a\n").into(), &str::to_owned).is_none();
        if may_be_invalid {
            self.complain(&values::result_of(name))?;
        }
        Ok(may_be_invalid)
    }

    /// Returns the output of a filter whose result is not known.
    fn unknown_output(&self, name: &str, text: &Text, program: &str) -> Text {
        let all = text.string() + program;
        let is_one_value = text.lines().len() == 1 && !text.is_conditional()
            || text.lines().iter().all(|line| unknown::is_whole(&line.text));
        let value = if is_one_value { values::derived(&all, name) } else { values::result_of(name) };
        Text { missing: text.missing.clone(), ..self.chunk(&(value + "\n")).into() }
    }

    /// Evaluates a filter whose status is only that of reading its input.
    fn filter(&mut self, name: &str, paths: &[&str], program: &str, tool: Tool<'_>) -> Result<Status, Error> {
        let (text, mut status) = self.operands(paths, true)?;
        // A value that cannot be computed may be any number of fields and lines, so they cannot be counted.
        let is_uncountable = is_listed("awk cut head tail", name) && values::has_result(&text.string());
        let result = self.filtered(&text, program, tool)?.filter(|_| !is_uncountable);
        if self.may_be_invalid(name, &text, tool)? {
            status = Status::UNKNOWN;
        }
        self.print(result.unwrap_or_else(|| self.unknown_output(name, &text, program))).map(|_| status)
    }

    fn sed(&mut self, arguments: &Arguments<'_>) -> Result<Status, Error> {
        let (script, paths) = match (arguments.values("-e"), &arguments.operands[..]) {
            (scripts, paths) if !scripts.is_empty() => (scripts.join("\n"), paths),
            (_, [script, paths @ ..]) => ((*script).to_owned(), paths),
            _ => return Ok(self.refuse_operands("sed")),
        };
        let (is_extended, is_quiet) = (arguments.has("-E"), arguments.has("-n"));
        self.note_incomplete_lines(
            &script
                .replace(['/', '|'], "\n")
                .replace("\\n", "\n")
                .lines()
                .skip(2)
                .collect::<Vec<_>>()
                .join("\n"),
        );
        // The commands `w` and `e`, and the flags of those names, write files and run programs.
        let may_write = script.split(|c: char| !c.is_ascii_alphabetic()).any(|word| {
            word.trim_matches(['g', 'p', 'i', 'I']).starts_with(['w', 'W'])
                || word.trim_matches(['g', 'p', 'i', 'I']) == "e"
        });
        let is_parsed = sed::parse(&script, is_extended).is_some();
        let Some(suffix) = arguments.value("-i") else {
            if !is_parsed && may_write {
                return Ok(self.refuse_operands("sed"));
            }
            return self.filter("sed", paths, &script, &|text, fill| match sed::parse(
                &fill(&script),
                is_extended,
            ) {
                None if text.string().is_empty() => Some(text),
                edits => sed::apply(&edits?, &text, is_quiet),
            });
        };
        if !is_parsed || paths.is_empty() || suffix.contains(['*', '/']) {
            return Ok(self.refuse("sed", "its effect on the file is not known"));
        }
        let mut status = Status::OK;
        for path in paths {
            if !suffix.is_empty() {
                self.file_tool("cp", &["--", path, &format!("{path}{suffix}")])?;
            }
            let own = if self.may_replace("sed -i", path) {
                self.edit_in_place(path, &script, is_extended, is_quiet)?
            } else {
                Status::UNKNOWN
            };
            status = if own == Status::OK { status } else { own };
        }
        Ok(status)
    }

    pub(super) fn edit_in_place(
        &mut self,
        path: &str,
        script: &str,
        is_extended: bool,
        is_quiet: bool,
    ) -> Result<Status, Error> {
        let (status, text) = (self.can_read(path), self.read_or_missing(path)?);
        self.ledger.charge_text(48 * text.string().matches('\n').count(), &self.here)?;
        let edited = match self.filtered(&text, script, &|text, fill| {
            sed::apply(&sed::parse(&fill(script), is_extended)?, &text, is_quiet)
        })? {
            Some(edited) => edited,
            None if text.missing.is_some() => text,
            None => return Ok(self.refuse("sed", "its effect on the file is not known")),
        };
        self.write_file(path, Text { may_be_absent: status != Status::OK, ..edited }).map(|()| status)
    }

    fn envsubst(&mut self, only: Option<&str>) -> Result<Status, Error> {
        let (text, _) = self.operands(&[], false)?;
        let allowed: Option<Vec<&str>> =
            only.map(|only| only.split('$').skip(1).filter_map(|piece| Some(reference(piece)?.0)).collect());
        if only.is_some_and(unknown::is_in) {
            return self.print_line(&values::result_of("envsubst"));
        }
        let mut lines = text.lines();
        for line in &mut lines {
            let mut pieces = line.text.split('$');
            let mut out = pieces.next().unwrap_or_default().to_owned();
            for piece in pieces {
                match reference(piece)
                    .filter(|(name, _)| allowed.as_ref().is_none_or(|allowed| allowed.contains(name)))
                {
                    Some((name, rest)) => {
                        out += &(self.variable(name).map(|value| value.text).unwrap_or_default() + rest)
                    }
                    None => out += &format!("${piece}"),
                }
                self.ledger.charge_text(out.len(), &self.here)?;
            }
            line.text = out;
        }
        let result = text.with_lines(lines);
        self.print(if text.is_unterminated() { result.unterminated() } else { result })
    }

    fn grep(&mut self, is_extended: bool, arguments: &Arguments<'_>) -> Result<Status, Error> {
        let (program, paths) = match (arguments.values("-e"), &arguments.operands[..]) {
            (patterns, paths) if !patterns.is_empty() => (patterns.join("\n"), paths),
            (_, [pattern, paths @ ..]) => ((*pattern).to_owned(), paths),
            _ => return Ok(self.refuse_operands("grep")),
        };
        let syntax = Syntax {
            is_extended: is_extended || arguments.has("-E"),
            ignores_case: arguments.has("-i"),
            has_control_escapes: false,
        };
        let limit = arguments
            .value("-m")
            .map_or(Some(usize::MAX), |count| count.parse().ok().filter(|count| *count > 0));
        // With several files, it prints their names, and counts for each by itself.
        let is_plain = paths.len() < 2 || arguments.has("-q") || arguments.has("-h") && !arguments.has("-m");
        let Some(limit) = limit.filter(|_| is_plain && !(syntax.is_extended && arguments.has("-F"))) else {
            return Ok(self.refuse_operands("grep"));
        };
        let select = |text: Text, fill: Fill<'_>| {
            if text.string().is_empty() {
                return Some(text);
            }
            let regex = selecting(&fill(&program), syntax, arguments)?;
            let lines =
                text.lines().into_iter().filter(|line| regex.is_match(&line.text) != arguments.has("-v"));
            (limit == usize::MAX || !text.is_conditional()).then(|| text.with_lines(lines.take(limit)))
        };
        if paths.iter().any(|path| self.sinks[0] == Sink::File(self.absolute(path))) {
            return Ok(self.refuse("grep", "it fails, because it reads the file to which it writes"));
        }
        let (text, read) = self.operands(paths, true)?;
        let read = if self.may_be_invalid("grep", &text, &select)? { Status::UNKNOWN } else { read };
        // A pattern that fits every example, such as `.`, only asks whether there is an address.
        let is_address = |line: &TextLine| {
            unknown::is_whole(&line.text) && unknown::labels(&line.text).all(values::is_never_empty)
        };
        let fits = |sample: &&str| {
            select(self.chunk(sample).into(), &str::to_owned).is_some_and(|kept| !kept.string().is_empty())
        };
        if matches!(&text.lines()[..], [only] if is_address(only))
            && !text.is_conditional()
            && text.missing.is_none()
            && !arguments.has("-v")
            && !unknown::is_in(&program)
            && values::SAMPLES.iter().chain(&["x"]).all(fits)
        {
            return if arguments.has("-q") {
                Ok(Status::OK)
            } else {
                self.print(text.with_lines(text.lines()))
            };
        }
        let result = match unknown::is_in(&program) && !text.string().is_empty() {
            true => None,
            false => self.filtered(&text, &program, &select)?,
        };
        let (result, status) = match result {
            Some(result) => {
                let is_certain =
                    |line: &TextLine| line.origin != Origin::Conditional && !unknown::is_whole(&line.text);
                let lines = result.lines();
                let is_open = read != Status::OK || !lines.is_empty() && !lines.iter().any(is_certain);
                (result, if is_open { Status::UNKNOWN } else { Status::of(!lines.is_empty()) })
            }
            None => {
                let cause = Cause::of(&(text.string() + &program));
                let value = if text.lines().len() > 1
                    && !text.lines().iter().all(|line| unknown::is_whole(&line.text))
                {
                    Cause::Other
                } else {
                    cause
                };
                (
                    Text { missing: text.missing, ..self.chunk(&(value.choice("grep") + "\n")).into() },
                    Status::Open(cause),
                )
            }
        };
        if !arguments.has("-q") {
            self.print(result)?;
        }
        Ok(status)
    }

    fn head_or_tail(
        &mut self,
        name: &str,
        paths: &[&str],
        arguments: &Arguments<'_>,
    ) -> Result<Status, Error> {
        let count = arguments.value("-n").unwrap_or("10");
        let count = count
            .parse::<usize>()
            .ok()
            .filter(|_| !count.starts_with('+') && paths.len() < 2 && !arguments.has("-f"));
        self.filter(name, paths, "", &|text, _| {
            let mut lines = text.lines();
            let count = count
                .filter(|_| !text.is_conditional())
                .or(lines.is_empty().then_some(0).filter(|_| paths.len() < 2))?;
            let has_end = name == "tail" || count >= lines.len();
            if name == "head" {
                lines.truncate(count)
            } else {
                drop(lines.drain(..lines.len().saturating_sub(count)))
            }
            let result = text.with_lines(lines);
            Some(if has_end && text.is_unterminated() { result.unterminated() } else { result })
        })
    }

    fn cut(&mut self, paths: &[&str], arguments: &Arguments<'_>) -> Result<Status, Error> {
        let separator = arguments.value("-d").unwrap_or("\t");
        let field = arguments
            .value("-f")
            .and_then(|number| usize::try_from(whole_number(number)?).ok()?.checked_sub(1));
        self.filter("cut", paths, "", &|text, _| {
            with_each_line(&text, &|line| {
                let at = field.filter(|_| separator.len() == 1 && separator != "\n")?;
                Some(if line.contains(separator) {
                    line.split(separator).nth(at).unwrap_or_default()
                } else {
                    line
                })
            })
        })
    }

    /// Evaluates `awk '{print $N}'`.
    fn awk(&mut self, program: &str, paths: &[&str], arguments: &Arguments<'_>) -> Result<Status, Error> {
        let number = program
            .trim()
            .strip_prefix('{')
            .and_then(|rest| rest.strip_suffix('}')?.trim().strip_prefix("print")?.trim().strip_prefix('$'));
        let field = number.and_then(|number| number.trim_end_matches([';', ' ']).parse::<usize>().ok());
        let separator = arguments.value("-F").unwrap_or(" ");
        if program.contains("BEGIN") || program.contains("END") {
            let (text, _) = self.operands(paths, true)?;
            return self.print(self.unknown_output("awk", &text, "")).map(|_| Status::UNKNOWN);
        }
        self.filter("awk", paths, "", &|text, _| {
            with_each_line(&text, &|line| {
                let found = match (field?.checked_sub(1), separator) {
                    (None, _) => Some(line),
                    (Some(at), " ") => line.split([' ', '\t']).filter(|field| !field.is_empty()).nth(at),
                    (Some(at), _) if separator.len() == 1 && !"t\\".contains(separator) => {
                        line.split(separator).nth(at)
                    }
                    _ => return None,
                };
                Some(found.unwrap_or_default())
            })
        })
    }

    /// Evaluates `tr` for one character.
    fn translate(&mut self, sets: &[&str], deletes: bool) -> Result<Status, Error> {
        let single = |set: &str| unescaped(set).filter(|text| text.len() == 1);
        let change = match (sets, deletes) {
            ([from], true) => single(from).map(|from| (from, String::new())),
            ([from, to], false) if !to.is_empty() => single(from).zip(single(to)),
            _ => return Ok(self.refuse_operands("tr")),
        };
        self.filter("tr", &[], "", &|mut text, _| {
            for chunk in text.chunks.iter_mut().filter(|chunk| !chunk.text.is_empty()) {
                let (from, to) = change.as_ref()?;
                chunk.text = chunk.text.replace(from, to);
                chunk.has_own_lines &= from != "\n" && to != "\n";
            }
            Some(text)
        })
    }
}

fn with_each_line(text: &Text, change: &dyn Fn(&str) -> Option<&str>) -> Option<Text> {
    let lines =
        text.lines().into_iter().map(|line| Some(TextLine { text: change(&line.text)?.to_owned(), ..line }));
    Some(text.with_lines(lines.collect::<Option<Vec<_>>>()?))
}

/// Compiles the patterns of `grep`, of which each line has one.
fn selecting(program: &str, syntax: Syntax, arguments: &Arguments<'_>) -> Option<regex_lite::Regex> {
    let one = |pattern: &str| match arguments.has("-F") {
        true => {
            Some(format!("(?{}:{})", if syntax.ignores_case { "i" } else { "" }, regex_lite::escape(pattern)))
        }
        false => patterns::translated(pattern, syntax),
    };
    let any = program.split('\n').map(one).collect::<Option<Vec<_>>>()?.join("|");
    match (arguments.has("-x"), arguments.has("-w")) {
        (true, _) => patterns::compile(&format!("^(?:{any})$")),
        // Releases differ for a pattern that fits an empty word.
        (_, true) if patterns::compile(&any)?.is_match("") => None,
        (_, true) => patterns::compile(&format!(r"(?:^|\W)(?:{any})(?:\W|$)")),
        _ => patterns::compile(&any),
    }
}

/// Splits what follows a dollar sign into the name of a variable and the rest, as `envsubst` does.
fn reference(piece: &str) -> Option<(&str, &str)> {
    let braced = piece.strip_prefix('{').and_then(|inner| inner.split_once('}'));
    Some(braced.unwrap_or(piece.split_at(name_length(piece))))
        .filter(|(name, _)| !name.is_empty() && name_length(name) == name.len())
}

fn base_name<'p>(path: &'p str, suffix: &str) -> &'p str {
    let name = path
        .trim_end_matches('/')
        .rsplit('/')
        .next()
        .filter(|name| !name.is_empty())
        .unwrap_or(path.get(..1).unwrap_or_default());
    name.strip_suffix(suffix).filter(|rest| !rest.is_empty()).unwrap_or(name)
}

fn folder_name(path: &str) -> &str {
    match path.trim_end_matches('/').rsplit_once('/').map(|(folder, _)| folder.trim_end_matches('/')) {
        Some("") | None if path.starts_with('/') => "/",
        Some(folder) => folder,
        None => ".",
    }
}

/// Replaces the escapes of `echo` and `printf`. `None` means that there is one which is not implemented.
fn unescaped(text: &str) -> Option<String> {
    let (mut out, mut chars) = (String::new(), text.chars());
    while let Some(c) = chars.next() {
        match (c, if c == '\\' { chars.next() } else { None }) {
            (_, Some('n')) => out.push('\n'),
            (_, Some('r')) => out.push('\r'),
            (_, Some('t')) => out.push('\t'),
            (_, Some(other)) if "abcefvxuUE01234567".contains(other) => return None,
            (_, Some('\\') | None) => out.push(c),
            (_, Some(other)) => out.extend([c, other]),
        }
    }
    Some(out)
}

/// Applies the format of `printf` once, and takes the values that it needs.
fn formatted(format: &str, values: &mut &[&str]) -> Option<String> {
    let (mut out, mut rest) = (String::new(), format);
    // Only bash drops the backslash before these characters.
    if ["\\\"", "\\'", "\\?", "\\%"].iter().any(|escape| format.contains(escape)) {
        return None;
    }
    while let Some((text, after)) = rest.split_once('%') {
        out += &unescaped(text)?;
        let (kind, after) = after.split_at_checked(1)?;
        let value = if kind == "%" {
            kind
        } else {
            values.split_off_first().copied().unwrap_or(if kind == "d" { "0" } else { "" })
        };
        match kind {
            "%" | "s" => out += value,
            "b" => out += &unescaped(value)?,
            "d" if whole_number(value).is_some() || unknown::is_whole(value) => out += value,
            _ => return None,
        }
        rest = after;
    }
    Some(out + &unescaped(rest)?)
}
