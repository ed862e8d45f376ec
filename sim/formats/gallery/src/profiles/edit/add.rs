//! Writes an option that no file mentions: beside a related option, on the command line, in a mounted file, or as a variable.

use super::Step;
use super::draft::{Region, Splice};
use super::values::pattern;
use regex_lite::{Captures, Regex};

fn regex(text: &str) -> Regex {
    Regex::new(text).expect("the pattern is a constant")
}

impl Step<'_> {
    /// Takes the first place that the files offer, and that no bystander reads.
    pub(super) fn add(&self) -> Option<Vec<Splice>> {
        let under = self.edit.under.as_ref().or(self.context.syntax.and_then(|it| it.under.as_ref()));
        let places: [&dyn Fn() -> Option<Vec<Splice>>; 6] = [
            &|| self.add_under(under?),
            &|| self.edit.beside.iter().find_map(|neighbour| self.add_beside(neighbour)),
            &|| self.add_to_existing_command(),
            &|| self.add_to_file(),
            &|| self.add_variable(),
            &|| self.add_new_command(),
        ];
        places.iter().find_map(|place| self.unshared(place()?))
    }

    /// Whether the line or its file belongs to another server, as that of a sentinel does among those of Redis.
    pub(super) fn is_excepted(&self, place: &Region, region: &Region) -> bool {
        self.edit.except.as_ref().is_some_and(|word| {
            self.texts.code(&self.texts.line_at(place.file, place.start)).contains(word)
                || self
                    .texts
                    .code(region)
                    .lines()
                    .any(|line| line.trim_start().starts_with(&format!("{word} ")))
        })
    }

    fn add_beside(&self, neighbour: &str) -> Option<Vec<Splice>> {
        let group = if self.edit.option.ends_with(" *") { " *" } else { "" };
        let pattern = pattern(&format!("{neighbour}{group}"));
        let mut splices = Vec::new();
        for region in &self.scope.regions {
            let mut last_line = None;
            for found in pattern.captures_iter(self.texts.code(region)) {
                let name = region.part(found.name("name")?.range());
                let line = self.texts.code(&Region { end: name.start, ..*region }).matches('\n').count();
                let Some(splice) = self.imitating(region, &found) else { continue };
                // Some options, such as `save`, stand in several lines in a row.
                let is_repeated =
                    splice.text.starts_with('\n') && last_line.is_some_and(|last| line <= last + 3);
                last_line = Some(line);
                if !is_repeated && !self.is_excepted(&name, region) {
                    splices.push(splice);
                }
            }
        }
        (!splices.is_empty()).then_some(splices)
    }

    /// Writes the option as its neighbour is written: in a line of its own, as a further flag, or by a script.
    fn imitating(&self, region: &Region, found: &Captures<'_>) -> Option<Splice> {
        let name = region.part(found.name("name")?.range());
        let value = region.part(found.name("value")?.range());
        let between = &found["between"];
        // An image reads only the variables that it knows, so a similar name would have no effect.
        if between.contains('\n') || !self.texts.code(&name).contains(char::is_lowercase) {
            return None;
        }
        let line = self.texts.line_at(name.file, name.start);
        let start = self.texts.code(&Region { end: name.start, ..line });
        let rest = Region { start: value.end, ..line };
        let before_flag = start.trim_end_matches("--");
        let opening = before_flag.chars().last().into_iter().chain(between.chars());
        let open =
            opening.filter(|c| matches!(c, '"' | '\'')).fold(None, |open: Option<char>, c| open.xor(Some(c)));
        let quote = String::from_iter(open);
        let option = format!("{}{between}{}", self.edit.name(), self.edit.to);
        let is_item = start.trim_start().starts_with("- ");
        if regex(r#"^\s*(?:- ["']?(?:--)?)?(?:sentinel )?$"#).is_match(start) {
            // In a list of arguments, the neighbour's value may be the next item.
            let is_complete = !is_item || !self.texts.code(&value).is_empty();
            return is_complete.then(|| self.texts.line_below(&line, &format!("{start}{option}{quote}")));
        }
        if !start.ends_with("--") {
            return self.imitating_script(start, &rest, &option);
        }
        let after = self.texts.code(&rest).strip_prefix(quote.as_str()).unwrap_or_default();
        let own_quote = &before_flag[before_flag.trim_end_matches(['"', '\'']).len()..];
        let is_list = between.contains(',')
            || after.starts_with([',', ']'])
                && before_flag.trim_end_matches(['"', '\'', ' ']).ends_with([',', '[']);
        let flag = Region { start: name.start - "--".len() - own_quote.len(), ..name };
        // The new flag goes first, because the neighbour's value may have further words, as in `--save 60 1`.
        let glue = if is_list { ", " } else { " " };
        let is_bare = !is_list && own_quote.is_empty();
        let text = match is_bare {
            true => {
                format!("--{}{}{} ", self.edit.name(), between.trim_end_matches(['"', '\'']), self.edit.to)
            }
            false if is_list && own_quote.is_empty() => return None,
            false => format!("{own_quote}--{option}{quote}{glue}"),
        };
        (is_bare || is_list).then(|| flag.preceded_by(text))
    }

    /// Adds a line to a file that a script writes with `printf` or `echo`.
    fn imitating_script(&self, start: &str, rest: &Region, option: &str) -> Option<Splice> {
        let lead = if start.ends_with("sentinel ") { "sentinel " } else { "" };
        let start = start.strip_suffix(lead)?;
        let code = self.texts.code(rest);
        let begins_line = start.ends_with(['"', '\'']) || start.ends_with("\\n");
        if begins_line && let Some(end) = code.find("\\n") {
            return Some(rest.part(end..end).becomes(format!("\\n{lead}{option}")));
        }
        let quote = regex(r#"\becho (\\?["']?)$"#).captures(start)?.get(1)?.as_str();
        let target = regex(r#"^[^>;&|]*>>?\s*((?:"[^"\s]+")|[^\s;&|"'\\]+)"#).captures(code)?.get(1)?;
        let command = format!(" && echo {quote}{lead}{option}{quote} >> {}", target.as_str());
        Some(rest.part(target.range()).followed_by(command))
    }

    fn add_to_file(&self) -> Option<Vec<Splice>> {
        let file = self.context.syntax?.file.as_ref()?;
        let is_named = Regex::new(&file.names).ok()?;
        let mut own = self.scope.files.iter().filter(|it| is_named.is_match(&it.name));
        own.find_map(|mounted| {
            let lines = self.texts.lines(&mounted.region);
            let is_section =
                |line: &&Region| file.sections.iter().any(|it| self.texts.code(line).trim() == it);
            let above =
                if file.sections.is_empty() { lines.last()? } else { lines.iter().find(is_section)? };
            // An entry of a ConfigMap is indented, and one in quotes has no room for a line.
            let first = self.texts.line_at(mounted.region.file, mounted.region.start);
            let indentation = self.texts.text(&Region { end: mounted.region.start, ..first });
            let has_room = indentation.trim().is_empty() && !self.is_excepted(above, &mounted.region);
            let line = format!("{indentation}{}", self.filled(&file.line)?);
            has_room.then(|| vec![self.texts.line_below(above, &line)])
        })
    }

    fn add_variable(&self) -> Option<Vec<Splice>> {
        let name = self.filled(self.context.syntax?.variable.as_ref()?)?.to_uppercase().replace('-', "_");
        let definition = self.scope.definition.as_ref()?;
        let value = &self.edit.to;
        let pair = format!("{name}: \"{value}\"");
        let in_pod = format!("{{name: {name}, value: \"{value}\"}}");
        let splice = match (&self.scope.pod, definition.get("env").or(definition.get("environment"))) {
            (Some(_), Some(list)) => list.with_items(self.texts, &[in_pod]),
            (Some(_), None) => definition.own().with_entry(self.texts, &format!("env: [{in_pod}]")),
            (None, Some(map)) if map.is_map() => map.with_entry(self.texts, &pair),
            (None, Some(list)) => list.with_items(self.texts, &[format!("{name}={value}")]),
            (None, None) => definition.own().with_entry(self.texts, &format!("environment: {{{pair}}}")),
        };
        Some(vec![splice?])
    }

    /// Puts the option and its value into a form of the profile. An option with a further word fits no such form.
    pub(super) fn filled(&self, form: &str) -> Option<String> {
        let is_simple = !self.edit.option.contains(' ');
        is_simple.then(|| form.replace("{option}", &self.edit.option).replace("{value}", &self.edit.to))
    }
}
