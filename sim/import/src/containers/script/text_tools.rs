//! Emulates the programs that scripts use to write, copy and filter text, such as `printf`, `sed` and `grep`.

use super::{ROUNDS_MAX, Shell, Status, sed};
use crate::containers::files::Text;
use crate::error::Error;
use crate::formats::interpolation::name_length;
use crate::input::unknown;
use crate::redis::conf::TextLine;

/// The arguments of a program, split into its one-letter options and the rest.
struct Arguments<'a> {
    flags: String,
    values: Vec<(char, &'a str)>,
    operands: Vec<&'a str>,
}

impl<'a> Arguments<'a> {
    /// `with_value` has the options that take a value.
    fn parse(words: &[&'a str], with_value: &str) -> Self {
        let (mut all, mut words) =
            (Arguments { flags: String::new(), values: Vec::new(), operands: Vec::new() }, words.iter());
        while let Some(&word) = words.next() {
            let Some(flags) = word.strip_prefix('-').filter(|flags| !flags.is_empty()) else {
                all.operands.push(word);
                continue;
            };
            let flags = if flags == "-in-place" {
                "i"
            } else {
                flags.split('.').next().filter(|_| with_value == "e").unwrap_or(flags)
            };
            let (plain, rest) = flags.split_at(flags.find(|c| with_value.contains(c)).unwrap_or(flags.len()));
            all.flags += plain;
            if let Some(option) = rest.chars().next() {
                all.values.push((
                    option,
                    if rest.len() > 1 { &rest[1..] } else { words.next().copied().unwrap_or_default() },
                ));
            }
        }
        all
    }

    fn value(&self, option: char) -> Option<&'a str> {
        self.values.iter().find(|(own, _)| *own == option).map(|(_, value)| *value)
    }
}

impl Shell<'_> {
    /// Evaluates one of these programs. `None` means that it is another one.
    pub(super) fn text_tool(&mut self, name: &str, words: &[&str]) -> Result<Option<Status>, Error> {
        let status = match name {
            "echo" => {
                let options =
                    words.iter().take_while(|word| ["-n", "-e", "-ne", "-en", "-E"].contains(word)).count();
                // `sh` expands `\n` without being asked, and people who use `bash` ask for it.
                let end = if words[..options].concat().contains('n') { "" } else { "\n" };
                self.print(self.chunk(&(unescaped(&words[options..].join(" ")) + end)).into())?
            }
            "printf" => self.printf(words)?,
            "cat" => {
                let text = self.operands(&Arguments::parse(words, "").operands)?;
                self.print(text)?
            }
            "tee" => {
                let (text, arguments) = (std::mem::take(&mut self.input), Arguments::parse(words, ""));
                for path in arguments.operands {
                    self.ledger.charge_text(text.weight(), &self.here)?;
                    if arguments.flags.contains('a') {
                        self.append_file(path, text.clone())?
                    } else {
                        self.write_file(path, text.clone())?
                    }
                }
                self.print(text)?
            }
            "cp" | "mv" | "ln" | "install" => self.copy(&Arguments::parse(words, "mog").operands)?,
            "rm" => {
                for path in Arguments::parse(words, "").operands {
                    self.volumes.write(&self.container.mounts, &self.absolute(path), None);
                }
                Some(true)
            }
            "touch" => words
                .iter()
                .try_for_each(|path| self.append_file(path, Text::default()))
                .map(|()| Some(true))?,
            "sed" => self.sed(&Arguments::parse(words, "e"))?,
            "envsubst" => self.envsubst(words.first().copied())?,
            "grep" | "egrep" => self.grep(name == "egrep", &Arguments::parse(words, "em"))?,
            "head" | "tail" | "cut" | "tr" | "awk" => self.filter(name, words)?,
            "seq" => {
                match words.iter().map(|word| word.parse().ok()).collect::<Option<Vec<i64>>>().as_deref() {
                    Some(&[last]) => self.sequence(1, last)?,
                    Some(&[first, last]) => self.sequence(first, last)?,
                    _ => self.print_unknown(name)?,
                }
            }
            "hostname" if words.is_empty() || words == ["-s"] => self.print_line(&self.container.hostname)?,
            "basename" => {
                self.print_line(words.first().and_then(|path| path.rsplit('/').next()).unwrap_or_default())?
            }
            "dirname" => self.print_line(
                words.first().and_then(|path| path.rsplit_once('/')).map_or(".", |(folder, _)| folder),
            )?,
            _ => return Ok(None),
        };
        Ok(Some(status))
    }

    /// Prints output that cannot be known here.
    pub(super) fn print_unknown(&mut self, program: &str) -> Result<Status, Error> {
        self.print_line(&unknown::placeholder(&format!("output_of_{program}"))).map(|_| None)
    }

    fn sequence(&mut self, first: i64, last: i64) -> Result<Status, Error> {
        self.print_line(
            &(first..=last).take(ROUNDS_MAX).map(|number| number.to_string()).collect::<Vec<_>>().join("\n"),
        )
    }

    /// Returns the content of files, or the standard input if there are none.
    fn operands(&mut self, paths: &[&str]) -> Result<Text, Error> {
        let mut text = if paths.is_empty() { std::mem::take(&mut self.input) } else { Text::default() };
        for path in paths {
            text.append(self.read_or_missing(if *path == "-" { "/dev/stdin" } else { path })?);
        }
        self.ledger.charge_text(48 * text.string().matches('\n').count(), &self.here)?;
        Ok(text)
    }

    fn printf(&mut self, words: &[&str]) -> Result<Status, Error> {
        let words = words.strip_prefix(&["--"]).unwrap_or(words);
        let Some((format, mut values)) = words.split_first() else { return Ok(Some(false)) };
        loop {
            let (mut out, remaining) = (String::new(), values.len());
            for (at, piece) in unescaped(format).replace("%%", "\0").split('%').enumerate() {
                if at == 0 {
                    out += piece;
                    continue;
                }
                out += values.first().copied().unwrap_or_default();
                out +=
                    piece.trim_start_matches(|c: char| !c.is_ascii_alphabetic()).get(1..).unwrap_or_default();
                values = values.get(1..).unwrap_or_default();
            }
            self.print(self.chunk(&out.replace('\0', "%")).into())?;
            if values.is_empty() || values.len() == remaining {
                return Ok(Some(true));
            }
        }
    }

    fn copy(&mut self, paths: &[&str]) -> Result<Status, Error> {
        let Some((target, sources)) = paths.split_last() else { return Ok(Some(false)) };
        for source in sources {
            let (folder, name) = source.rsplit_once('/').unwrap_or((".", source));
            let is_pattern = name.contains('*') || name == ".";
            let folder = self.absolute(if is_pattern { folder } else { source });
            let mut names = self.volumes.list(&self.container.mounts, &folder);
            names.retain(|own| !name.contains('*') || super::expand::fits(name, own));
            for own in &names {
                self.ledger.charge_step(&self.here)?;
                let text = self.read_or_missing(&format!("{folder}/{own}"))?;
                self.write_file(&format!("{target}/{own}"), text)?;
            }
            if names.is_empty() && !is_pattern {
                // The folders of the image are not known, so the target is written both as a file and as a folder.
                let text = self.read_or_missing(source)?;
                self.write_file(&format!("{target}/{name}"), text.clone())?;
                if !target.ends_with(['/', '.'])
                    && target.rsplit('/').next().is_some_and(|last| last.contains('.') || !name.contains('.'))
                {
                    self.volumes.write(
                        &self.container.mounts,
                        &self.absolute(&format!("{target}/{name}")),
                        None,
                    );
                    self.write_file(target, text)?;
                }
            }
        }
        Ok(Some(true))
    }

    fn sed(&mut self, arguments: &Arguments<'_>) -> Result<Status, Error> {
        let mut scripts: Vec<&str> = arguments.values.iter().map(|(_, script)| *script).collect();
        let mut paths = &arguments.operands[..];
        if scripts.is_empty() && !paths.is_empty() {
            scripts.push(paths[0]);
            paths = &paths[1..];
        }
        let edits = scripts
            .iter()
            .map(|script| sed::parse(script, arguments.flags.contains(['E', 'r'])))
            .collect::<Option<Vec<_>>>();
        let edits: Option<Vec<sed::Edit>> = edits.map(|edits| edits.into_iter().flatten().collect());
        let edited = |text: &Text| {
            Some(text.with_lines(sed::apply(edits.as_ref()?, text.lines(), arguments.flags.contains('n'))?))
        };
        self.note_incomplete_lines(
            &scripts
                .concat()
                .replace(['/', '|'], "\n")
                .replace("\\n", "\n")
                .lines()
                .skip(2)
                .collect::<Vec<_>>()
                .join("\n"),
        );
        if !arguments.flags.contains('i') {
            let text = self.operands(paths)?;
            return match edited(&text) {
                Some(text) => self.print(text),
                None => self.print_unknown("sed"),
            };
        }
        for path in paths {
            let text = self.read_or_missing(path)?;
            match edited(&text).filter(|_| self.guesses == 0) {
                Some(text) => self.write_file(path, text)?,
                None => {
                    self.cannot_follow(&self.here.clone(), "sed", "we cannot tell what it makes of the file")
                }
            }
        }
        Ok(Some(true))
    }

    fn envsubst(&mut self, only: Option<&str>) -> Result<Status, Error> {
        let text = self.operands(&[])?;
        let mut lines = text.lines();
        for line in &mut lines {
            let mut pieces = line.text.split('$');
            let mut out = pieces.next().unwrap_or_default().to_owned();
            for piece in pieces {
                let braced = piece.strip_prefix('{').and_then(|inner| inner.split_once('}'));
                let (name, rest) = braced.unwrap_or(piece.split_at(name_length(piece)));
                match name_length(name) == name.len()
                    && !name.is_empty()
                    && only.is_none_or(|only| only.contains(name))
                {
                    true => out += &(self.variable(name).map(|value| value.text).unwrap_or_default() + rest),
                    false => out += &format!("${piece}"),
                }
                self.ledger.charge_text(out.len(), &self.here)?;
            }
            line.text = out;
        }
        self.print(text.with_lines(lines))
    }

    fn grep(&mut self, is_extended: bool, arguments: &Arguments<'_>) -> Result<Status, Error> {
        let flags = &arguments.flags;
        let (pattern, paths) = match (arguments.value('e'), arguments.operands.split_first()) {
            (Some(pattern), _) => (pattern, &arguments.operands[..]),
            (None, Some((pattern, paths))) => (*pattern, paths),
            (None, None) => return Ok(Some(false)),
        };
        let text = self.operands(paths)?;
        if text.string().trim().is_empty() && !flags.contains('c') {
            return Ok(Some(false));
        }
        let pattern = if flags.contains('F') { regex_lite::escape(pattern) } else { pattern.to_owned() };
        let regex = sed::posix(&pattern, is_extended || flags.contains(['E', 'F', 'P']), flags.contains('i'));
        let Some(regex) = regex.filter(|_| !flags.contains(['c', 'o', 'A', 'B'])) else {
            return self.print_unknown("grep");
        };
        let is_kept = |line: &TextLine| {
            unknown::is_whole(&line.text) || regex.is_match(&line.text) != flags.contains('v')
        };
        let lines: Vec<TextLine> = text.lines().into_iter().filter(is_kept).collect();
        let status =
            Some(!lines.is_empty()).filter(|_| !lines.iter().any(|line| unknown::is_whole(&line.text)));
        if !flags.contains('q') {
            self.print(text.with_lines(lines))?;
        }
        Ok(status)
    }

    /// Evaluates the simple forms of `head`, `tail`, `cut`, `tr` and `awk`.
    fn filter(&mut self, name: &str, words: &[&str]) -> Result<Status, Error> {
        let arguments = Arguments::parse(words, if name == "tr" { "" } else { "ndfFv" });
        let (operands, skipped) =
            (&arguments.operands, [("tr", 2), ("awk", 1)].iter().find(|(own, _)| *own == name));
        let text =
            self.operands(operands.get(skipped.map_or(0, |(_, count)| *count)..).unwrap_or_default())?;
        let mut lines = text.lines();
        let count = arguments.value('n').unwrap_or(&arguments.flags).parse::<usize>().ok();
        let operand = |at: usize| operands.get(at).map(|text| unescaped(text)).unwrap_or_default();
        let program = operand(0).replace([' ', ';'], "");
        let field = match name {
            "awk" => program.strip_prefix("{print$").and_then(|rest| rest.strip_suffix('}')),
            _ => arguments.value('f'),
        };
        let field = field.and_then(|number| number.parse::<usize>().ok()?.checked_sub(1));
        let known = lines.iter_mut().filter(|line| !unknown::is_whole(&line.text));
        match (name, count, field) {
            _ if text.string().is_empty() => {}
            ("head", Some(count), _) => lines.truncate(count),
            ("tail", Some(count), _) => drop(lines.drain(..lines.len().saturating_sub(count))),
            ("cut" | "awk", _, Some(at)) => known.for_each(|line| {
                let found = match arguments.value('d').or(arguments.value('F')) {
                    Some(separator) => line.text.split(separator).nth(at),
                    None => line.text.split_whitespace().nth(at),
                };
                line.text = found.unwrap_or_default().to_owned();
            }),
            ("tr", ..)
                if operand(0).chars().count() == 1
                    && operand(1).len() <= 1
                    && !arguments.flags.contains('c') =>
            {
                return self.print(self.chunk(&text.string().replace(&operand(0), &operand(1))).into());
            }
            _ => return self.print_unknown(name),
        }
        self.print(text.with_lines(lines))
    }
}

fn unescaped(text: &str) -> String {
    text.replace("\\n", "\n").replace("\\t", "\t").replace("\\r", "\r")
}
