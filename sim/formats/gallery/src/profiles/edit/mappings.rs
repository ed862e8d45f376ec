//! Sets keys in YAML mappings, and keeps a change away from the bystanders that share an anchor or a file.
//!
//! A mapping with a given key is found by its indentation, because it may lie inside a ConfigMap or a script.

use super::Step;
use super::containers::{Definition, Scope};
use super::draft::{Region, Splice};
use super::outline::as_json;
use regex_lite::Regex;

/// The key of a mapping with its colon, and its entries.
struct Mapping {
    head: Region,
    body: Region,
    is_flow: bool,
}

impl Step<'_> {
    /// Whether a bystander reads this place too.
    pub(super) fn is_shared(&self, place: &Region) -> bool {
        let reads = |scope: &Scope| {
            let regions = if self.context.syntax.is_some() { &scope.regions } else { &scope.whole };
            regions.iter().any(|it| it.contains(place))
        };
        self.bystanders.iter().any(reads)
    }

    /// Returns the splices if no bystander would notice them. For a shared command of one line, the service gets a
    /// changed copy instead.
    pub(super) fn unshared(&self, splices: Vec<Splice>) -> Option<Vec<Splice>> {
        if !splices.iter().any(|it| self.is_shared(&it.place)) {
            return Some(splices);
        }
        let definition = self.scope.definition.as_ref()?;
        let command = definition.get("command")?;
        let is_short = !self.texts.text(&command.region).contains('\n');
        let [splice] = &splices[..] else { return None };
        if !is_short || !command.region.contains(&splice.place) || splice.text.contains('\n') {
            return None;
        }
        let before = self.texts.text(&Region { end: splice.place.start, ..command.region });
        let after = self.texts.text(&Region { start: splice.place.end, ..command.region });
        Some(vec![self.own_entry(definition, "command", &[before, &splice.text, after].concat())?])
    }

    /// Gives the service or the container a key of its own, in the place of an inherited one.
    fn own_entry(&self, definition: &Definition, key: &str, value: &str) -> Option<Splice> {
        let splice = match definition.own().own(key) {
            Some(old) => old.written.becomes(value.to_owned()),
            None => definition.own().with_entry(self.texts, &format!("{key}: {value}"))?,
        };
        (!self.is_shared(&splice.place)).then_some(splice)
    }

    /// Sets a key of the service, the container or the pod.
    pub(super) fn set_key(&self, definition: &Definition) -> Option<Vec<Splice>> {
        let key = &self.edit.option;
        let Some(old) = definition.get(key) else {
            let is_needed = self.is_needed_without_line();
            return if is_needed {
                Some(vec![self.own_entry(definition, key, &self.edit.to)?])
            } else {
                Some(Vec::new())
            };
        };
        old.scalar()?;
        let quotes = usize::from(self.texts.text(&old.region).starts_with(['"', '\'']));
        let value = Region { start: old.region.start + quotes, end: old.region.end - quotes, ..old.region };
        let splices = self.replace_values(&[value])?;
        if splices.iter().any(|it| self.is_shared(&it.place)) {
            return Some(vec![self.own_entry(definition, key, &self.edit.to)?]);
        }
        Some(splices)
    }

    /// Sets the option in each mapping with this key.
    pub(super) fn set_within(&self, key: &str) -> Option<Vec<Splice>> {
        let regions = match &self.scope.definition {
            Some(of_container) if self.context.syntax.is_none() => of_container.regions(),
            _ => self.scope.regions.clone(),
        };
        let mappings = Vec::from_iter(regions.iter().flat_map(|region| self.mappings(region, key)));
        let mut splices = Vec::new();
        for mapping in &mappings {
            let values = self.values_in(&[mapping.body]);
            if !values.is_empty() {
                splices.extend(self.replace_values(&values)?);
            } else if self.is_needed_without_line() {
                splices.push(self.add_entry(mapping, &[]));
            }
        }
        // Without that key, there is nothing to change. An alias in its place cannot be followed.
        let is_named = regions.iter().any(|it| self.texts.code(it).contains(&format!("{key}:")));
        (!mappings.is_empty() || !is_named).then_some(splices)
    }

    /// Adds the option below these keys. The first one must exist, and the others are added where they are missing.
    pub(super) fn add_under(&self, path: &str) -> Option<Vec<Splice>> {
        let keys = Vec::from_iter(path.split('.'));
        let mut splices = Vec::new();
        for mut mapping in self.scope.regions.iter().flat_map(|region| self.mappings(region, keys[0])) {
            let mut missing = &keys[1..];
            while let Some(inner) = missing.first().and_then(|key| self.mappings(&mapping.body, key).pop()) {
                mapping = inner;
                missing = &missing[1..];
            }
            splices.push(self.add_entry(&mapping, missing));
        }
        (!splices.is_empty()).then_some(splices)
    }

    fn mappings(&self, region: &Region, key: &str) -> Vec<Mapping> {
        let code = self.texts.code(region);
        if !code.contains(key) {
            return Vec::new();
        }
        let key = regex_lite::escape(key);
        let head = format!(
            r#"(?m)(?:^|[\s{{,])(?<head>["']?{key}["']?(?::[ \t]*(?:&\S+[ \t]*)?(?:\{{|$)|[ \t]*\{{))"#
        );
        let pattern = Regex::new(&head).expect("the key is escaped");
        let heads = pattern.captures_iter(code).filter_map(|it| Some(region.part(it.name("head")?.range())));
        heads.map(|head| self.mapping(head, Region { start: head.end, ..*region })).collect()
    }

    fn mapping(&self, head: Region, rest: Region) -> Mapping {
        let is_flow = self.texts.code(&head).ends_with('{');
        let end = if is_flow {
            let mut depth = 1;
            let closes = |c: char| {
                depth += i32::from(c == '{') - i32::from(c == '}');
                depth == 0
            };
            self.texts.code(&rest).find(closes).map_or(rest.end, |at| rest.start + at)
        } else {
            let is_inner = |line: &Region| self.depth(line) > self.texts.column(&head);
            self.texts.lines(&rest).into_iter().take_while(is_inner).last().map_or(rest.start, |it| it.end)
        };
        Mapping { head, body: Region { end, ..rest }, is_flow }
    }

    fn depth(&self, line: &Region) -> usize {
        let code = self.texts.code(line);
        code.len() - code.trim_start().len()
    }

    /// `keys` are those of further mappings, which are added around the option.
    fn add_entry(&self, mapping: &Mapping, keys: &[&str]) -> Splice {
        let entry = format!("{}: {}", self.edit.name(), self.edit.to);
        if mapping.is_flow {
            let entry = if self.texts.code(&mapping.head).starts_with('"') { as_json(&entry) } else { entry };
            let nested = keys.iter().rev().fold(entry, |inner, key| format!("{key}: {{{inner}}}"));
            let glue = if self.texts.code(&mapping.body).trim().is_empty() { "" } else { ", " };
            return mapping.head.followed_by(nested + glue);
        }
        let first = self.texts.lines(&mapping.body).first().map(|line| self.depth(line));
        let depth = first.unwrap_or(self.texts.column(&mapping.head) + 2);
        let entries = keys.iter().map(|key| format!("{key}:")).chain([entry]).enumerate();
        let lines = Vec::from_iter(entries.map(|(level, entry)| " ".repeat(depth + 2 * level) + &entry));
        self.texts.line_below(&mapping.head, &lines.join("\n"))
    }
}
