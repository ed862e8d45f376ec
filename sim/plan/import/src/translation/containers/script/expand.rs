//! Expands words: variables, command output, arithmetic, ranges, fields and file names.

use super::values::{self, Cause};
use super::{Dialect, ROUNDS_MAX, Shell, Status, patterns};
use crate::Error;
use crate::translation::containers::files::Text;
use crate::translation::formats::interpolation::name_length;
use crate::translation::formats::shell::{Part, Piece, Script, Word};
use crate::translation::input::rules::is_listed;
use crate::translation::input::unknown;

/// Patterns are applied only to values up to this length, because matching takes quadratic time.
const PATTERN_INPUT_MAX: usize = 1_000;

/// The variables that the shell or the image sets.
const OF_THE_SHELL: &str = "PATH HOME PPID OLDPWD OPTIND LINENO REDIS_VERSION VALKEY_VERSION";
const OF_BASH: &str = "RANDOM SRANDOM SECONDS EPOCHSECONDS UID EUID BASHPID BASH BASH_VERSION BASH_SOURCE FUNCNAME PIPESTATUS OSTYPE SHLVL";

#[derive(Clone, Copy, PartialEq, Eq)]
enum Kind {
    /// Text of the script without quotes.
    Plain,
    Quoted,
    /// A value without quotes, which is split into fields.
    Value,
    /// The border between two elements of `$@` or of an array.
    Border,
}

/// A part of an expanded word.
type Segment = (Kind, String);

impl Shell<'_> {
    /// Returns the characters at which values are split into words.
    pub(super) fn separators(&mut self) -> String {
        let value = self.scope.variables.get("IFS").and_then(|variable| variable.values.first()).cloned();
        if value.as_ref().is_some_and(|value| unknown::is_in(value) || value.len() > 32) {
            self.refuse("IFS", "its value is not known here");
            return String::new();
        }
        value.unwrap_or_else(|| " \t\n".to_owned())
    }

    /// Expands words into the arguments of a command.
    pub(super) fn fields(&mut self, words: &[Word]) -> Result<Vec<String>, Error> {
        let mut fields = Vec::new();
        for word in words {
            let (segments, separators) = (self.segments(word)?, self.separators());
            for segments in self.with_ranges(segments) {
                self.ledger.charge_text(segments.iter().map(|(_, text)| text.len()).sum(), &self.here)?;
                for (text, pattern) in split(&segments, &separators) {
                    self.ledger.charge_text(64, &self.here)?;
                    if self.is_on("noglob") || patterns::literal(&pattern).is_some() {
                        fields.push(text);
                        continue;
                    }
                    match self.matching_paths(&pattern)? {
                        Some(paths) if paths.is_empty() => fields.push(text),
                        Some(paths) => fields.extend(paths),
                        None => fields.push(values::result_of("a_wildcard")),
                    }
                }
            }
        }
        Ok(fields)
    }

    /// Expands `node-{1..6}:6379`. Other braces that bash expands are not known.
    fn with_ranges(&self, segments: Vec<Segment>) -> Vec<Vec<Segment>> {
        let plain: String =
            segments.iter().map(|(kind, text)| if *kind == Kind::Plain { text } else { "_" }).collect();
        let inside = plain
            .split_once('{')
            .and_then(|(_, rest)| rest.rsplit_once('}'))
            .map_or("", |(inside, _)| inside);
        if matches!(self.scope.dialect, Dialect::Dash | Dialect::BusyBox)
            || !inside.contains(',') && !inside.contains("..")
        {
            return vec![segments];
        }
        let range = || {
            let (first, last) = inside.split_once("..").filter(|_| self.scope.dialect == Dialect::Bash)?;
            let (first, last) = (whole_number(first)?, whole_number(last)?);
            let at = segments.iter().position(|(kind, text)| *kind == Kind::Plain && text.contains('{'))?;
            let with = |number: i64| {
                let mut segments = segments.clone();
                segments[at].1 = segments[at].1.replacen(&format!("{{{inside}}}"), &number.to_string(), 1);
                segments
            };
            let is_small =
                segments.iter().map(|(_, text)| text.len() + 32).sum::<usize>() < PATTERN_INPUT_MAX;
            (is_small && (0..ROUNDS_MAX as i64).contains(&last.checked_sub(first)?))
                .then(|| (first..=last).map(with).collect())
        };
        range().unwrap_or_else(|| vec![vec![(Kind::Quoted, values::result_of("braces"))]])
    }

    /// Expands a word into one text.
    pub(super) fn text(&mut self, word: &Word) -> Result<String, Error> {
        self.escaped(word, &str::to_owned)
    }

    /// Expands the file name of a redirection. Only bash splits it and matches it with the names of files.
    pub(super) fn target(&mut self, word: &Word) -> Result<String, Error> {
        if self.scope.dialect != Dialect::Bash {
            return self.text(word);
        }
        let mut fields = self.fields(std::slice::from_ref(word))?;
        Ok(fields.pop().filter(|_| fields.is_empty()).unwrap_or_default())
    }

    /// Expands a word into a pattern, in which quoted characters have no special meaning.
    pub(super) fn pattern(&mut self, word: &[Part]) -> Result<String, Error> {
        self.escaped(word, &patterns::quoted)
    }

    /// Expands a word into one text, and applies `escape` to its quoted parts.
    pub(super) fn escaped(
        &mut self,
        word: &[Part],
        escape: &dyn Fn(&str) -> String,
    ) -> Result<String, Error> {
        let text = |(kind, text): Segment| if kind == Kind::Quoted { escape(&text) } else { text };
        Ok(self.segments(word)?.into_iter().map(text).collect())
    }

    fn segments(&mut self, word: &[Part]) -> Result<Vec<Segment>, Error> {
        let mut segments = Vec::new();
        for (at, part) in word.iter().enumerate() {
            let kind = if part.is_quoted { Kind::Quoted } else { Kind::Value };
            let own = match &part.piece {
                Piece::Text(text) if part.is_quoted => vec![(kind, text.clone())],
                Piece::Text(text)
                    if at == 0 && (text.starts_with("~/") || text == "~" && word.len() == 1) =>
                {
                    vec![(Kind::Quoted, self.elements("HOME").concat()), (Kind::Plain, text[1..].to_owned())]
                }
                Piece::Text(text) => vec![(Kind::Plain, text.clone())],
                Piece::Output(script) => vec![(kind, self.output_of(script)?)],
                Piece::Arithmetic(word) => vec![(kind, self.arithmetic(word)?)],
                Piece::Parameter { name, index, operator, argument } => {
                    self.parameter(name, index.as_ref(), operator, argument, kind)?
                }
                Piece::Escapes => vec![(kind, values::result_of("an_escape"))],
                Piece::Process => {
                    self.refuse("a script", "we do not imitate `<(..)`");
                    vec![(kind, "/dev/null".to_owned())]
                }
            };
            self.ledger.charge_text(own.iter().map(|(_, text)| text.len() + 8).sum(), &self.here)?;
            segments.extend(own);
        }
        Ok(segments)
    }

    fn output_of(&mut self, script: &Script) -> Result<String, Error> {
        let here = self.here.clone();
        let (status, output) = self.capture(&|shell| {
            shell.nested(&|shell| {
                // Only dash keeps `set -e` here, and it does so even in a condition.
                match shell.scope.dialect {
                    Dialect::Dash => shell.context.is_condition = false,
                    _ => drop(shell.scope.settings.remove("errexit")),
                }
                shell.script(script)
            })
        })?;
        (self.substituted, self.here) = (Some(status), here);
        let text = output.text.string();
        Ok(match output.doubt.filter(|_| !values::has_result(&text)) {
            cause if output.text.is_conditional() => cause.unwrap_or(Cause::Other).choice("a_command"),
            _ => text.trim_end_matches('\n').to_owned(),
        })
    }

    /// Returns the elements of a variable or a special parameter. One that is not set has none.
    pub(super) fn elements(&mut self, name: &str) -> Vec<String> {
        let of_shell = || unknown::placeholder(&format!("{name}_of_the_shell"));
        let scope = &self.scope;
        vec![match name {
            "@" | "*" => return scope.arguments.clone(),
            "#" if scope.arguments.last().is_some_and(|last| values::has_result(last)) => {
                values::result_of("arguments")
            }
            "#" => scope.arguments.len().to_string(),
            "?" => match self.status {
                Status::Code(code) => code.to_string(),
                Status::Open(cause) => cause.choice("an_exit_code"),
            },
            "$" | "!" | "-" => of_shell(),
            "0" => scope.name.clone(),
            _ if name_length(name) == 0 => {
                return element(&scope.arguments, name.parse().map_or(0, |number: i64| number - 1));
            }
            _ => {
                self.started.read.insert(name.to_owned());
                match scope.variables.get(name) {
                    _ if name == "PWD" => scope.working_dir.clone(),
                    Some(variable) => return variable.values.clone(),
                    None if is_listed(OF_THE_SHELL, name)
                        || scope.dialect != Dialect::Dash && is_listed(OF_BASH, name) =>
                    {
                        of_shell()
                    }
                    None if scope.has_image_defaults && is_listed("REDIS_* VALKEY_*", name) => {
                        unknown::placeholder(name)
                    }
                    None if name == "IFS" => " \t\n".to_owned(),
                    None => return Vec::new(),
                }
            }
        }]
    }

    /// Expands `${name[index]operator argument}`.
    fn parameter(
        &mut self,
        name: &str,
        index: Option<&Word>,
        operator: &str,
        argument: &Word,
        kind: Kind,
    ) -> Result<Vec<Segment>, Error> {
        let index = index.map(|index| self.text(index)).transpose()?;
        let (prefix, name) = name.split_at(usize::from(name.len() > 1 && name.starts_with(['#', '!'])));
        let whole =
            [index.as_deref(), Some(name)].into_iter().flatten().find(|sign| ["@", "*"].contains(sign));
        let mut values = self.elements(name);
        if whole.is_none() {
            let at = index.as_deref().map_or(Some(0), |index| whole_number(&self.computed(index)));
            // Bash counts from the end only in an array, and a single element may be a plain variable.
            let at = at.filter(|at| *at >= 0 || values.len() > 1 || unknown::is_in(&values.concat()));
            values = at.map_or_else(|| vec![values::result_of(name)], |at| element(&values, at));
        }
        if prefix == "!" {
            values = match &*values.concat() {
                target if whole.is_none() && !target.is_empty() && name_length(target) == target.len() => {
                    element(&self.elements(target), 0)
                }
                target if unknown::is_in(target) => vec![values::derived(target, name)],
                _ => {
                    self.refuse(name, "its value is not the name of a variable");
                    Vec::new()
                }
            };
        }
        let is_default = operator.ends_with(['-', '=', '+', '?']);
        if values.is_empty() && whole.is_none() && !is_default && self.is_on("nounset") {
            self.refuse(name, "it is not set here, so `set -u` ends the script");
        }
        let value = values.join(" ");
        if prefix == "#" {
            let length = if whole.is_some() { values.len() } else { value.len() };
            let is_known = if whole.is_some() {
                !values.last().is_some_and(|last| unknown::is_whole(last))
            } else {
                value.is_ascii()
            };
            let is_plain = operator.is_empty() && name_length(name) > 0
                || whole.is_none()
                || self.scope.dialect == Dialect::Bash;
            return Ok(vec![(
                kind,
                if is_known && is_plain { length.to_string() } else { values::derived(&value, name) },
            )]);
        }
        if is_default {
            let lacks_value = match operator.starts_with(':') {
                _ if whole.is_some() && values.is_empty() && !operator.starts_with(':') => Status::UNKNOWN,
                true => self.is_empty(&value),
                false => Status::of(values.is_empty()),
            };
            match (operator.trim_start_matches(':'), lacks_value) {
                ("-", Status::OK) | ("+", Status::FAILED) => {
                    let inner = self
                        .segments(argument)?
                        .into_iter()
                        .map(|(own, text)| (if own == Kind::Plain { kind } else { own }, text));
                    return Ok([(kind, String::new())].into_iter().chain(inner).collect());
                }
                ("+", Status::OK) => return Ok(vec![(kind, String::new())]),
                ("+", Status::Open(cause)) => return Ok(vec![(kind, cause.choice(name))]),
                ("=", Status::OK) if name_length(name) > 0 && index.is_none() && prefix.is_empty() => {
                    values = vec![self.text(argument)?];
                    self.set(name, values.clone());
                }
                ("=" | "?", Status::OK) => drop(self.refuse(name, "it is not set here, so the script ends")),
                ("?", Status::UNKNOWN) => drop(self.refuse(name, "it may be empty, which ends the script")),
                (_, Status::Open(_)) if !argument.is_empty() => values = vec![values::derived(&value, name)],
                _ => {}
            }
        } else if !operator.is_empty() {
            values = vec![if whole.is_some() {
                values::result_of(name)
            } else {
                self.edited(name, &value, operator, argument)?
            }];
        }
        if whole == Some("*") && kind == Kind::Quoted || whole.is_none() {
            let separator: String = self.separators().chars().take(1).collect();
            return Ok(vec![(kind, values.join(&separator))]);
        }
        let border = if whole == Some("*") || self.scope.dialect == Dialect::Dash {
            self.separators().chars().take(1).collect()
        } else {
            " ".to_owned()
        };
        Ok(values
            .into_iter()
            .flat_map(|value| [(Kind::Border, border.clone()), (kind, value)])
            .skip(1)
            .collect())
    }

    /// Removes a prefix or a suffix, replaces a part, or changes the case.
    fn edited(&mut self, name: &str, value: &str, operator: &str, argument: &Word) -> Result<String, Error> {
        let slash = argument.iter().position(|part| {
            !part.is_quoted && matches!(&part.piece, Piece::Text(text) if text.contains('/'))
        });
        let (pattern, replacement) =
            match slash.filter(|_| operator.starts_with('/')).map(|at| (at, &argument[at].piece)) {
                Some((at, Piece::Text(text))) => {
                    let (end, start) = text.split_once('/').unwrap_or_default();
                    // Only newer releases of bash replace an `&` that has no quotes.
                    let rest = self.escaped(&argument[at + 1..], &|text| text.replace('&', "\0"))?;
                    (self.pattern(&argument[..at])? + end, start.to_owned() + &rest)
                }
                _ => (self.pattern(argument)?, String::new()),
            };
        let edit = |text: Text, fill: values::Fill<'_>| {
            let edited = edited(&text.string(), operator, &fill(&pattern), &fill(&replacement))?;
            Some(Text::from(text.chunks.first()?.with(&edited)))
        };
        let is_known =
            value.len() <= PATTERN_INPUT_MAX && !unknown::is_whole(value) && !unknown::is_in(&pattern);
        if is_known {
            self.ledger.charge_text(value.len() * (value.len() + replacement.len()), &self.here)?;
        }
        let result = is_known
            .then(|| values::apply(&self.chunk(value).into(), &format!("{pattern} {replacement}"), &edit))
            .flatten();
        Ok(result.map_or_else(|| values::derived(&format!("{value}{pattern}"), name), |text| text.string()))
    }

    /// Evaluates `$((..))`, and returns a number or a placeholder.
    pub(super) fn arithmetic(&mut self, word: &Word) -> Result<String, Error> {
        let text = self.text(word)?;
        Ok(self.computed(&text))
    }

    /// Evaluates sums and products of whole numbers. Anything else is not known, and neither are the variables that it may assign.
    pub(super) fn computed(&mut self, text: &str) -> String {
        if let Some(number) = self.sum(text) {
            return number.to_string();
        }
        // Loops that wait count their rounds in this way.
        let counter =
            text.trim().strip_suffix("++").filter(|name| !name.is_empty() && name_length(name) == name.len());
        if let Some(name) = counter.filter(|_| self.scope.dialect == Dialect::Bash) {
            let earlier = self.computed(name);
            let next = self.computed(&format!("{name} + 1"));
            self.set(name, vec![next]);
            return earlier;
        }
        let known = unknown::replaced(text, &|_| " ".to_owned());
        let words = known.split(|c: char| !c.is_ascii_alphanumeric() && c != '_');
        let names: Vec<&str> = words.filter(|word| name_length(word) > 0).collect();
        names.iter().for_each(|name| self.refuse_text_as_number(name));
        let inputs: String = names
            .iter()
            .flat_map(|name| self.elements(name))
            .filter(|value| unknown::is_in(value))
            .take(1)
            .collect();
        let result = values::derived(&(inputs + text), "arithmetic");
        let assignments = ["==", "!=", "<=", ">="]
            .iter()
            .fold(known.replace("<<=", "=").replace(">>=", "="), |text, other| text.replace(other, ""));
        if assignments.contains('=') || known.contains("++") || known.contains("--") {
            names.iter().for_each(|name| self.set(name, vec![values::result_of("arithmetic")]));
        }
        result
    }

    /// Reports a variable in arithmetic that holds text. Dash ends the script there, and bash evaluates the text as an expression.
    fn refuse_text_as_number(&mut self, name: &str) {
        let value = self.elements(name).into_iter().next().unwrap_or_default();
        if !value.is_empty() && !unknown::is_in(&value) && whole_number(value.trim()).is_none() {
            self.refuse(name, "its value is not a decimal number, so arithmetic with it may end the script");
        }
    }

    fn sum(&mut self, text: &str) -> Option<i64> {
        if text.contains("++") || text.contains("--") {
            return None;
        }
        let (mut rest, mut sum, mut product) = (text.trim(), 0_i64, 1_i64);
        if rest.is_empty() {
            return Some(0);
        }
        loop {
            let unsigned = rest.trim_start_matches(['+', '-', ' ', '\t', '\n']);
            let sign = if rest[..rest.len() - unsigned.len()].matches('-').count() % 2 == 1 { -1 } else { 1 };
            let (atom, after) = unsigned.split_at(
                unsigned.find(|c: char| !c.is_ascii_alphanumeric() && c != '_').unwrap_or(unsigned.len()),
            );
            let value = match name_length(atom) {
                0 => whole_number(atom)?,
                _ => self
                    .elements(atom)
                    .first()
                    .filter(|value| !value.is_empty())
                    .map_or(Some(0), |value| whole_number(value))?,
            };
            product = product.checked_mul(value)?.checked_mul(sign)?;
            rest = after.trim_start();
            match rest.chars().next() {
                None => return sum.checked_add(product),
                Some('*') => rest = &rest[1..],
                Some('+' | '-') => (sum, product) = (sum.checked_add(product)?, 1),
                Some(_) => return None,
            }
        }
    }
}

/// Parses a decimal number in its shortest form. With a leading zero, the shell would read it as an octal one.
pub(super) fn whole_number(text: &str) -> Option<i64> {
    text.parse().ok().filter(|number: &i64| number.to_string() == text)
}

/// Returns one element, or none if it is not set. A last element that is not known may stand for several.
fn element(values: &[String], at: i64) -> Vec<String> {
    let own = usize::try_from(if at < 0 { at.saturating_add(values.len() as i64) } else { at })
        .ok()
        .and_then(|at| values.get(at));
    let stands_in = |last: &&String| unknown::is_whole(last) && unknown::labels(last).any(values::is_shared);
    own.or(values.last().filter(stands_in)).cloned().into_iter().collect()
}

/// Splits an expanded word into fields. Each comes with its form as a pattern.
fn split(segments: &[Segment], separators: &str) -> Vec<(String, String)> {
    let (mut fields, mut open, mut is_after_space) = (Vec::new(), None::<(String, String)>, false);
    let add = |open: &mut Option<(String, String)>, text: &str, pattern: &str| {
        let field = open.get_or_insert_default();
        field.0 += text;
        field.1 += pattern;
    };
    for (kind, text) in segments {
        match kind {
            Kind::Border => fields.extend(open.take()),
            Kind::Quoted => add(&mut open, text, &patterns::quoted(text)),
            Kind::Plain => add(&mut open, text, text),
            Kind::Value => {
                for c in text.chars() {
                    if !separators.contains(c) {
                        let text = c.encode_utf8(&mut [0; 4]).to_owned();
                        add(&mut open, &text, if c == '\\' { "\\\\" } else { &text });
                    } else if " \t\n".contains(c) {
                        is_after_space |= open.is_some();
                        fields.extend(open.take());
                    } else {
                        // White space around another separator belongs to it, and two such separators enclose an empty field.
                        fields.extend(open.take().or_else(|| (!is_after_space).then(Default::default)));
                        is_after_space = false;
                    }
                }
            }
        }
    }
    fields.extend(open);
    fields
}

/// Applies an operator of `${..}` to a value. In `replacement`, a zero byte stands for an `&` in quotes.
fn edited(value: &str, operator: &str, pattern: &str, replacement: &str) -> Option<String> {
    if operator.starts_with(['^', ',']) {
        let (start, rest) =
            value.split_at_checked(if operator.len() == 2 { value.len() } else { value.len().min(1) })?;
        let start =
            if operator.starts_with('^') { start.to_ascii_uppercase() } else { start.to_ascii_lowercase() };
        return pattern.is_empty().then(|| start + rest);
    }
    if operator.starts_with('/') {
        let from =
            patterns::literal(pattern).filter(|from| !from.is_empty() && !pattern.starts_with(['#', '%']))?;
        let edited = value.replacen(
            &from,
            &replacement.replace('\0', "&"),
            if operator == "//" { usize::MAX } else { 1 },
        );
        return (!replacement.contains('&') || !value.contains(&from)).then_some(edited);
    }
    let regex = patterns::wildcards(pattern).filter(|_| operator != ":")?;
    let cuts = (0..=value.len()).filter(|at| value.is_char_boundary(*at)).map(|at| value.split_at(at));
    let mut rests = cuts.filter_map(|(start, end)| match operator.starts_with('#') {
        true => regex.is_match(start).then_some(end),
        false => regex.is_match(end).then_some(start),
    });
    Some(
        if matches!(operator, "#" | "%%") { rests.next() } else { rests.next_back() }
            .unwrap_or(value)
            .to_owned(),
    )
}
