//! Turns a service of a Compose project into a container.

use crate::Error;
use crate::translation::containers::dockerfile::Build;
use crate::translation::containers::files::{Chunk, Mount, Source, Text, Volume, Volumes};
use crate::translation::containers::image::Image;
use crate::translation::containers::{Container, Started};
use crate::translation::formats::dotenv::{self, Variables};
use crate::translation::formats::yaml::Cursor;
use crate::translation::input::secrets::is_secret_name;
use crate::translation::input::{Ledger, Place, text, unknown};
use crate::translation::redis::foreign;
use firedrill_compose::Loader;
use std::collections::BTreeSet;
use std::rc::Rc;

pub(super) struct Service<'a> {
    pub name: &'a str,
    pub node: Cursor<'a>,
    pub count: u32,
    pub container: Container,
    pub volumes: Volumes,
    pub started: Started,
    /// What is wrong with it. This matters only if it belongs to the deployment.
    pub problems: Vec<(Place, String, String)>,
}

impl<'a> Service<'a> {
    /// Reads a service and evaluates its start. `project` has the configs and secrets that it may mount.
    pub fn read(
        ledger: &Ledger,
        loader: &Loader<'_>,
        project: Cursor<'a>,
        name: &'a str,
        node: Cursor<'a>,
    ) -> Result<Self, Error> {
        let count = node.at("deploy/replicas").count()?.or(node.get("scale").count()?).unwrap_or(1);
        let (container, volumes, started) = Default::default();
        let mut service = Service { name, node, count, container, volumes, started, problems: Vec::new() };
        let variables = service.variables(ledger, loader)?;
        let reference = node.get("image").text().unwrap_or_default();
        foreign::check_name(reference, &format!("service `{name}`: "))?;
        let root = Mount { is_layer: true, ..service.volumes.mount("/", Volume::default()) };
        service.container = Container {
            place: node.place(),
            image: Image::of(reference, &variables),
            entrypoint: command(node.get("entrypoint"))?,
            command: command(node.get("command"))?,
            variables,
            hostname: node
                .get("hostname")
                .text()
                .map_or_else(|| unknown::placeholder("HOSTNAME"), str::to_owned),
            working_dir: node.get("working_dir").text().map(str::to_owned),
            ..Container::default()
        };
        service.build(ledger, loader)?;
        service.container.mounts.push(root);
        service.mount_volumes(loader);
        for (kind, folder) in [("configs", "/"), ("secrets", "/run/secrets")] {
            service.mount_files(loader, project.get(kind), node.get(kind), folder);
        }
        service.started = service.container.start(ledger, &mut service.volumes)?;
        Ok(service)
    }

    fn problem(&mut self, at: Cursor<'_>, why: String) {
        self.problems.push((at.place(), at.entry().map(|entry| entry.path()).unwrap_or_default(), why));
    }

    fn variables(&mut self, ledger: &Ledger, loader: &Loader<'_>) -> Result<Variables, Error> {
        let mut variables = Variables::new();
        for item in self.node.get("env_file").items() {
            let path = loader.path(item, item.text().or_else(|| item.get("path").text()).unwrap_or_default());
            let is_required = item.get("required").switch().unwrap_or(true);
            if path.is_file() {
                let text = text::read_referenced(ledger, &path)?;
                dotenv::parse(
                    ledger,
                    &text,
                    &Place::of(&path),
                    &|name| loader.variable(item, name),
                    &mut variables,
                )?;
            } else if is_required {
                self.problem(item, format!("{} is not here, so its variables are missing", path.display()));
            }
        }
        for (name, value) in self.node.at("environment").fields() {
            // A name without a value hands on the variable of the shell. A password is then taken to be set.
            let handed_on = || {
                loader
                    .variable(value, name)
                    .or_else(|| is_secret_name(name).then(|| unknown::placeholder(name)))
            };
            match value.peek().map(str::to_owned).or_else(|| if value.is_null() { handed_on() } else { None })
            {
                Some(text) => dotenv::set(&mut variables, name, text, value.entry().cloned()),
                None if value.is_null() => {
                    dotenv::set(&mut variables, name, unknown::placeholder(name), value.entry().cloned())
                }
                None => {}
            }
        }
        Ok(variables)
    }

    fn build(&mut self, ledger: &Ledger, loader: &Loader<'_>) -> Result<(), Error> {
        let build = self.node.get("build");
        if !build.is_map() {
            return Ok(());
        }
        let context = loader.path(
            if build.get("context").exists() { build.get("context") } else { build },
            build.get("context").text().unwrap_or("."),
        );
        let path = context.join(build.get("dockerfile").text().unwrap_or("Dockerfile"));
        let text = match Chunk::take(build.get("dockerfile_inline")) {
            Some(text) => text,
            None if path.is_file() => Chunk {
                has_own_lines: true,
                ..Chunk::new(&text::read_referenced(ledger, &path)?, &Place::of(&path).at(1))
            },
            None => {
                self.problem(
                    build,
                    format!("{} is not here, so what the image contains is not known", path.display()),
                );
                return Ok(());
            }
        };
        let mut arguments = Variables::new();
        for (name, value) in build.get("args").fields() {
            if let Some(text) = value.peek().map(str::to_owned).or_else(|| loader.variable(value, name)) {
                dotenv::set(&mut arguments, name, text, value.entry().cloned());
            }
        }
        let build = Build { text: &text, context: &context, arguments, target: build.get("target").text() };
        for (place, name) in build.apply(ledger, &mut self.container, &mut self.volumes)? {
            self.problems.push((
                place,
                name,
                "this instruction of the Dockerfile is not followed".to_owned(),
            ));
        }
        Ok(())
    }

    fn mount_volumes(&mut self, loader: &Loader<'_>) {
        for item in self.node.get("tmpfs").items() {
            let path = item.text().and_then(|text| text.split(':').next()).unwrap_or_default();
            self.container.mounts.push(
                self.volumes
                    .mount(path, Volume { is_in_memory: true, place: item.place(), ..Volume::default() }),
            );
        }
        for item in self.node.get("volumes").items() {
            let short: Vec<&str> = item.text().map(|text| text.split(':').collect()).unwrap_or_default();
            let kind = item.get("type").text();
            let (source, target) = match short[..] {
                [] => (
                    item.get("source").text().unwrap_or_default(),
                    item.get("target").text().unwrap_or_default(),
                ),
                [target] => ("", target),
                [source, target, ..] => (source, target),
            };
            let is_bind = kind == Some("bind")
                || kind.is_none() && (source.starts_with(['.', '/', '~']) || source.contains('/'));
            // `$PWD` is the folder in which Compose is started.
            let source = source.replace(&unknown::placeholder("PWD"), ".");
            let source = if is_bind { Source::Disk(loader.path(item, &source)) } else { Source::Empty };
            let is_in_memory = kind == Some("tmpfs");
            let volume = Volume {
                source,
                place: item.place(),
                is_persistent: !is_bind && !is_in_memory,
                is_in_memory,
                ..Volume::default()
            };
            let is_read_only = item.get("read_only").peek_bool() == Some(true)
                || short.get(2).is_some_and(|modes| modes.split(',').any(|mode| mode == "ro"));
            let mount = Mount { is_read_only, ..self.volumes.mount(target, volume) };
            self.container.mounts.retain(|earlier| earlier.is_layer || earlier.path != mount.path);
            self.container.mounts.push(mount);
        }
    }

    /// Mounts the `configs` or `secrets` that the service uses, from their definitions.
    fn mount_files(&mut self, loader: &Loader<'_>, definitions: Cursor<'_>, used: Cursor<'_>, folder: &str) {
        for item in used.items() {
            let name = item.text().or_else(|| item.get("source").text()).unwrap_or_default();
            let definition = definitions.get(name);
            let mut volume = Volume { place: item.place(), ..Volume::default() };
            let variable = definition.get("environment").text().map(|name| {
                Chunk::new(
                    &loader.variable(definition, name).unwrap_or_else(|| unknown::placeholder(name)),
                    &definition.place(),
                )
            });
            match (Chunk::take(definition.get("content")).or(variable), definition.get("file").text()) {
                (Some(content), _) => {
                    drop(volume.files.insert(String::new(), Some((Rc::new(Text::from(content)), None))))
                }
                (None, Some(file)) => volume.source = Source::Disk(loader.path(definition, file)),
                (None, None) => {
                    volume.source =
                        Source::Absent(format!("`{name}` is external, so its content is not here"))
                }
            }
            let path = crate::translation::containers::files::absolute(
                folder,
                item.get("target").text().unwrap_or(name),
            );
            self.container.mounts.push(self.volumes.mount(&path, volume));
        }
    }

    /// Returns the names and addresses by which other containers reach it.
    pub fn hosts(&self) -> BTreeSet<String> {
        let own = ["container_name", "hostname"]
            .into_iter()
            .filter_map(|key| self.node.get(key).text())
            .chain([self.name]);
        let mut hosts: BTreeSet<String> = own.map(str::to_owned).collect();
        for (_, network) in self.node.get("networks").fields() {
            hosts.extend(
                network
                    .get("aliases")
                    .texts()
                    .into_iter()
                    .chain(network.get("ipv4_address").text().map(str::to_owned)),
            );
        }
        hosts
    }

    /// Returns the ports of the machine that lead to it.
    pub fn published(&self) -> Vec<String> {
        let port = |item: Cursor<'_>| {
            item.text()
                .and_then(|text| text.rsplit(':').nth(1))
                .or_else(|| item.get("published").text())
                .map(str::to_owned)
        };
        self.node.get("ports").items().filter_map(port).collect()
    }

    /// Returns the networks that it joins. `None` means that of the machine, which reaches all others.
    pub fn networks(&self) -> Option<BTreeSet<&'a str>> {
        let named: BTreeSet<&str> = self.node.get("networks").fields().map(|(name, _)| name).collect();
        Some(if named.is_empty() { BTreeSet::from(["default"]) } else { named })
            .filter(|_| !self.node.get("network_mode").exists())
    }

    /// Whether Docker starts it again after its process has been killed.
    pub fn restarts(&self) -> bool {
        let policy = self.node.at("deploy/restart_policy");
        let (restart, condition) = (self.node.get("restart").text(), policy.get("condition").text());
        // A policy without a condition means `any`.
        if policy.exists() {
            condition != Some("none")
        } else {
            restart.is_some_and(|restart| !["no", "false"].contains(&restart))
        }
    }
}

/// Returns the words of `command` or `entrypoint`.
fn command(node: Cursor<'_>) -> Result<Option<Vec<Chunk>>, Error> {
    let Some(text) = Chunk::take(node) else {
        return Ok(node.is_list().then(|| node.items().filter_map(Chunk::take).collect()));
    };
    let words = firedrill_compose::words(node, &text.text)?;
    Ok(Some(
        words
            .into_iter()
            .map(|(word, line)| Chunk { place: text.place_of(line), ..text.with(&word) })
            .collect(),
    ))
}
