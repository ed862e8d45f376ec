//! Reads the Dockerfile of an image that a Compose service builds, to find its base image, variables, files
//! and command.

use super::Container;
use super::files::{Chunk, Mount, Source, Volume, Volumes, absolute};
use super::image::Image;
use crate::Error;
use crate::translation::formats::dotenv::{Variable, Variables};
use crate::translation::formats::interpolation::Interpolation;
use crate::translation::input::rules::is_listed;
use crate::translation::input::{Ledger, Place};
use crate::translation::redis::conf;
use std::collections::BTreeMap;
use std::path::Path;

/// The instructions that change nothing about a failover.
const HARMLESS: &str = "LABEL MAINTAINER EXPOSE USER VOLUME HEALTHCHECK";

/// What `build` of a service names.
pub(crate) struct Build<'a> {
    pub text: &'a Chunk,
    /// The folder from which `COPY` takes files.
    pub context: &'a Path,
    pub arguments: Variables,
    /// The stage to build, or `None` for the last one.
    pub target: Option<&'a str>,
}

impl Build<'_> {
    /// Applies the image to a container that has its own variables and commands already. Returns the instructions that are not understood.
    pub fn apply(
        self,
        ledger: &Ledger,
        container: &mut Container,
        volumes: &mut Volumes,
    ) -> Result<Vec<(Place, String)>, Error> {
        let (mut built, mut base, mut unknown) = (Container::default(), String::new(), Vec::new());
        let (mut arguments, mut stage) = (BTreeMap::new(), None::<String>);
        let mut shell = default_shell();
        for (line, text) in instructions(&self.text.text) {
            let place = self.text.place_of(line);
            ledger.charge_step(&place)?;
            let (name, rest) = text.split_once([' ', '\t']).unwrap_or((&text, ""));
            let (name, rest) = (name.to_uppercase(), rest.trim());
            let lookup = |name: &str| {
                Some(
                    built
                        .variables
                        .get(name)
                        .map(|variable| &variable.value)
                        .or(arguments.get(name))
                        .cloned()
                        .unwrap_or_default(),
                )
            };
            let words = match is_listed("FROM ARG ENV COPY ADD WORKDIR", &name) {
                true => {
                    let text = Interpolation { ledger, place: &place, lookup: &lookup }
                        .apply(rest)
                        .unwrap_or_else(|_| rest.to_owned());
                    serde_json::from_str(&text).ok().or_else(|| conf::words(&text)).unwrap_or_default()
                }
                false => Vec::new(),
            };
            let words: Vec<String> = words.into_iter().filter(|word| !word.starts_with("--")).collect();
            let working_dir = built
                .working_dir
                .clone()
                .unwrap_or_else(|| Image::of(&base, &built.variables).working_dir().to_owned());
            match (&*name, &words[..]) {
                ("FROM", _) if stage.is_some() && stage.as_deref() == self.target => break,
                ("FROM", [image, rest @ ..]) => {
                    if stage.as_ref() != Some(image) {
                        (built, base, unknown) = (Container::default(), image.clone(), Vec::new());
                        shell = default_shell();
                    }
                    stage = rest.last().cloned();
                }
                ("ARG", _) => {
                    for (name, default) in words.iter().map(|word| word.split_once('=').unwrap_or((word, "")))
                    {
                        let given = self.arguments.get(name);
                        given.iter().flat_map(|given| &given.entry).for_each(|entry| entry.mark_used());
                        let value = given
                            .map(|given| &given.value)
                            .or(arguments.get(name))
                            .map_or(default, String::as_str)
                            .to_owned();
                        arguments.insert(name.to_owned(), value);
                    }
                }
                ("ENV", [first, rest @ ..]) => {
                    let value = rest.join(" ");
                    let pairs: Vec<(&str, &str)> = match first.contains('=') {
                        true => words.iter().filter_map(|word| word.split_once('=')).collect(),
                        false => vec![(first, &value)],
                    };
                    for (name, value) in pairs {
                        ledger.secrets().learn_pair(name, value);
                        built
                            .variables
                            .insert(name.to_owned(), Variable { value: value.to_owned(), entry: None });
                    }
                }
                ("COPY" | "ADD", [sources @ .., target])
                    if !rest.contains("--from") && !rest.contains("<<") =>
                {
                    for source in sources {
                        built.mounts.push(self.layer(
                            source,
                            &absolute(&working_dir, target),
                            target,
                            &place,
                            volumes,
                        ));
                    }
                }
                ("WORKDIR", [path]) => built.working_dir = Some(absolute(&working_dir, path)),
                ("RUN", _) => {
                    // Build arguments are variables only while the image is built.
                    let variables = arguments.iter().map(|(name, value)| format!("{name}={value}"));
                    let env: Vec<Chunk> = ["env".to_owned()]
                        .into_iter()
                        .chain(variables)
                        .map(|word| Chunk::new(&word, &place))
                        .collect();
                    ledger.charge_text(env.iter().map(|word| word.text.len() + 64).sum(), &place)?;
                    built.build.push([env, command(&shell, rest, &place)].concat());
                }
                ("CMD", _) => built.command = Some(command(&shell, rest, &place)),
                ("ENTRYPOINT", _) => built.entrypoint = Some(command(&shell, rest, &place)),
                ("SHELL", _) => match serde_json::from_str(rest) {
                    Ok(words) => shell = words,
                    Err(_) => unknown.push((place, name)),
                },
                _ if is_listed(HARMLESS, &name) => {}
                _ => unknown.push((
                    place,
                    if words.is_empty() && rest.is_empty() { "a line".to_owned() } else { name },
                )),
            }
        }
        for (name, variable) in built.variables {
            container.variables.entry(name).or_insert(variable);
        }
        container.image = Image::of(&base, &container.variables);
        if container.entrypoint.is_none() {
            container.entrypoint = built.entrypoint;
            container.command = container.command.take().or(built.command);
        }
        container.working_dir = container.working_dir.take().or(built.working_dir);
        container.build = built.build;
        container.mounts.extend(built.mounts);
        Ok(unknown)
    }

    /// Returns the layer that copies a file or a folder. `written` is the target as the Dockerfile has it.
    fn layer(
        &self,
        source: &str,
        target: &str,
        written: &str,
        place: &Place,
        volumes: &mut Volumes,
    ) -> Mount {
        // A pattern brings files of its folder, and the others do no harm.
        let source = if source.contains('*') {
            source.rsplit_once('/').map_or(".", |(folder, _)| folder)
        } else {
            source
        };
        let path = self.context.join(source.trim_start_matches("./").trim_start_matches('/'));
        let name = source.rsplit('/').next().unwrap_or(source);
        let is_into_folder = written.ends_with(['/', '.'])
            || name.contains('.') && !target.rsplit('/').next().unwrap_or_default().contains('.');
        let target =
            if !path.is_dir() && is_into_folder { format!("{target}/{name}") } else { target.to_owned() };
        let volume = Volume { source: Source::Disk(path), place: place.clone(), ..Volume::default() };
        Mount { is_layer: true, ..volumes.mount(&target, volume) }
    }
}

/// Returns each instruction on one line, with the number of lines before it.
fn instructions(text: &str) -> Vec<(usize, String)> {
    let (mut all, mut continues) = (Vec::<(usize, String)>::new(), false);
    for (at, line) in
        text.lines().map(str::trim).enumerate().filter(|(_, line)| !line.is_empty() && !line.starts_with('#'))
    {
        let piece = line.trim_end_matches('\\');
        match all.last_mut().filter(|_| continues) {
            Some((_, text)) => *text += &format!(" {piece}"),
            None => all.push((at, piece.to_owned())),
        }
        continues = line.ends_with('\\');
    }
    all
}

fn default_shell() -> Vec<String> {
    vec!["sh".to_owned(), "-c".to_owned()]
}

/// Returns the words of a command, which is either a JSON list or a script.
fn command(shell: &[String], text: &str, place: &Place) -> Vec<Chunk> {
    let words: Vec<String> =
        serde_json::from_str(text).unwrap_or_else(|_| [shell, &[text.to_owned()]].concat());
    words.iter().map(|word| Chunk::new(word, place)).collect()
}
