//! Finds the command that starts a container's server, in a list of arguments or in a script, and extends it.

use super::Step;
use super::draft::{Region, Splice};
use super::outline::Node;
use regex_lite::Regex;
use yaml_rust2::scanner::TScalarStyle;

/// The words that may stand before a program in a shell command, such as `exec gosu redis`.
const LAUNCHERS: &str =
    r#"(?:(?:exec|env|tini|dumb-init|--|\w+=\S*|\S*entrypoint\S*|(?:gosu|su-exec)[ \t]+\S+)[ \t]+)*"#;
/// These flags of MySQL and MariaDB must come before all others.
const FIRST_FLAGS: [&str; 2] = ["--defaults", "--no-defaults"];

/// A place at which a script or a command line starts the server.
struct Start {
    /// The command, from its first word to the name of the program.
    head: Region,
    /// The script or the scalar in which it stands.
    script: Region,
    /// Whether a line break is a space there, as in most kinds of YAML scalars.
    is_folded: bool,
}

fn quoted(word: &str) -> String {
    serde_json::Value::from(word).to_string()
}

impl Step<'_> {
    /// Returns the values of the keys that make up the container's command line, in their order.
    fn command_line(&self) -> Vec<&Node> {
        let keys = if self.scope.pod.is_some() { ["command", "args"] } else { ["entrypoint", "command"] };
        keys.iter().filter_map(|key| self.scope.definition.as_ref()?.get(key)).collect()
    }

    fn is_program(&self, word: &str) -> bool {
        let name = word.rsplit('/').next().unwrap_or_default();
        self.context.syntax.is_some_and(|syntax| syntax.programs.iter().any(|it| it == name))
    }

    /// Whether the container's arguments go to the server without a shell. An image's entry point passes flags on to its server.
    fn starts_directly(&self) -> bool {
        let nodes = self.command_line();
        let words = Vec::from_iter(nodes.iter().flat_map(|node| match node.scalar() {
            Some(line) => Vec::from_iter(line.split_whitespace()),
            None => node.items().iter().filter_map(Node::scalar).collect(),
        }));
        let before_flags = || words.iter().take_while(|word| !word.starts_with('-'));
        words.first().is_some_and(|it| it.starts_with('-') || it.ends_with(".conf") && self.has_usual_image())
            || before_flags().any(|word| !word.contains(char::is_whitespace) && self.is_program(word))
    }

    fn has_usual_image(&self) -> bool {
        let image =
            self.scope.definition.as_ref().and_then(|it| it.get("image")?.scalar()).unwrap_or_default();
        let image = image.rsplit(":-").next().unwrap_or_default();
        let name =
            image.trim_start_matches("docker.io/").trim_start_matches("library/").split([':', '@']).next();
        self.context.syntax.is_some_and(|syntax| syntax.images.iter().any(|it| Some(it.as_str()) == name))
    }

    /// Returns the places at which the container's scripts start the server. If some use `exec`, the others only prepare for those.
    fn starts_in_scripts(&self) -> Vec<Start> {
        let Some(syntax) = self.context.syntax.filter(|it| !it.programs.is_empty()) else {
            return Vec::new();
        };
        let programs = Vec::from_iter(syntax.programs.iter().map(|it| regex_lite::escape(it))).join("|");
        let pattern = format!(
            r#"(?m)(?:^["']?|[;&|]|\b(?:then|else|do)[ \t]|[ \t]-\w*c\s+\\?["'])[ \t]*(?<head>{LAUNCHERS}(?:[\w./-]*/)?(?:{programs}))(?:[\s;"']|$)"#
        );
        let pattern = Regex::new(&pattern).expect("the names are escaped");
        let nodes = self.command_line().into_iter();
        let scalars =
            nodes.flat_map(|it| if it.scalar().is_some() { std::slice::from_ref(it) } else { it.items() });
        let inline = scalars.map(|it| (it.region, it.style() != Some(TScalarStyle::Literal)));
        let is_script = |name: &str| name.ends_with("sh") || !name.contains('.');
        let files = self.scope.files.iter().filter(|it| is_script(&it.name)).map(|it| (it.region, false));
        let mut starts = Vec::new();
        for (script, is_folded) in inline.chain(files) {
            let heads = pattern.captures_iter(self.texts.code(&script)).filter_map(|it| it.name("head"));
            starts.extend(heads.map(|it| Start { head: script.part(it.range()), script, is_folded }));
        }
        starts.retain(|it| !self.is_excepted(&it.head, &it.head));
        let is_final = |start: &Start| self.texts.code(&start.head).contains("exec ");
        if starts.iter().any(is_final) {
            starts.retain(is_final);
        }
        starts
    }

    /// Returns the command up to its first flag or its end. A configuration file must stay the first argument.
    fn up_to_flags(&self, start: &Start) -> Region {
        let space = if start.is_folded { r"(?:\s|\\\n)+" } else { r"(?:[ \t]|\\\n)+" };
        let word = format!(r#"^{space}(?<word>(?:"[^"\s]*"|'[^'\s]*'|[^\s;&|<>()"'\\])+)(?<next>>?)"#);
        let word = Regex::new(&word).expect("the pattern is a constant");
        let mut head = start.head;
        while let Some(found) = word.captures(self.texts.code(&Region { start: head.end, ..start.script })) {
            let text = found["word"].trim_start_matches(['"', '\'']);
            let is_flag = text.starts_with('-') && !FIRST_FLAGS.iter().any(|flag| text.starts_with(flag));
            if is_flag || !found["next"].is_empty() {
                break;
            }
            head.end += found[0].len();
        }
        head
    }

    fn flag(&self) -> Option<String> {
        self.filled(self.context.syntax?.flag.as_ref()?)
    }

    pub(super) fn add_to_command(&self) -> Option<Vec<Splice>> {
        self.add_to_existing_command().or_else(|| self.add_new_command())
    }

    pub(super) fn add_to_existing_command(&self) -> Option<Vec<Splice>> {
        let flag = self.flag()?;
        if !self.starts_directly() {
            let starts = self.starts_in_scripts();
            let splices = starts.iter().map(|it| self.up_to_flags(it).followed_by(format!(" {flag}")));
            return (!starts.is_empty()).then(|| splices.collect());
        }
        let last = self.command_line().pop()?;
        let splice = match last.style() {
            None => last.with_items(self.texts, &Vec::from_iter(flag.split(' ').map(quoted)))?,
            Some(TScalarStyle::SingleQuoted | TScalarStyle::DoubleQuoted) => {
                Region { end: last.region.end - 1, ..last.region }.followed_by(format!(" {flag}"))
            }
            Some(_) => last.region.followed_by(format!(" {flag}")),
        };
        Some(vec![splice])
    }

    /// Returns the key for the arguments of a container that has none, and whose image starts the server by default.
    fn key_of_new_command(&self) -> Option<(&'static str, &str)> {
        let key = if self.scope.pod.is_some() { "args" } else { "command" };
        let program = self.context.syntax?.programs.first()?;
        (self.command_line().is_empty() && self.has_usual_image()).then_some((key, program))
    }

    fn new_command(&self, key: &str, words: &[String]) -> Option<Vec<Splice>> {
        let entry = format!("{key}: [{}]", Vec::from_iter(words.iter().map(|it| quoted(it))).join(", "));
        Some(vec![self.scope.definition.as_ref()?.own().with_entry(self.texts, &entry)?])
    }

    pub(super) fn add_new_command(&self) -> Option<Vec<Splice>> {
        let (key, program) = self.key_of_new_command()?;
        let line = format!("{program} {}", self.flag()?);
        self.new_command(key, &Vec::from_iter(line.split(' ').map(str::to_owned)))
    }

    /// Lets a shell command run before the server. The command must have no quotes and no dollar signs.
    pub(super) fn run_before_start(&self, script: &str) -> Option<Vec<Splice>> {
        if self.scope.regions.iter().any(|it| self.texts.code(it).contains(script)) {
            return Some(Vec::new());
        }
        if !self.starts_directly() {
            let starts = self.starts_in_scripts();
            let splices = starts.iter().map(|it| it.head.preceded_by(format!("{script}; ")));
            return (!starts.is_empty()).then(|| splices.collect());
        }
        let first = *self.command_line().first()?;
        let program =
            first.scalar().or_else(|| first.items().first()?.scalar())?.split_whitespace().next()?;
        let definition = self.scope.definition.as_ref()?;
        // The entry point of the official images gives up its privileges only if it starts the server itself.
        let has_own_entry =
            definition.get(if self.scope.pod.is_some() { "command" } else { "entrypoint" }).is_some();
        let entry = if !has_own_entry && self.has_usual_image() { "docker-entrypoint.sh " } else { "" };
        let arguments = if self.scope.pod.is_some() { "$@" } else { "$$@" };
        let line = format!("{script}; exec {entry}\"{arguments}\"");
        let splice = match first.style() {
            _ if program.starts_with('-') => None,
            None => first.with_first_items(self.texts, &["sh", "-c", &line, "sh"].map(quoted)),
            Some(TScalarStyle::SingleQuoted | TScalarStyle::DoubleQuoted) => None,
            Some(_) => Some(first.region.preceded_by(format!("sh -c '{line}' sh "))),
        };
        Some(vec![splice?])
    }
}
