//! Starts the harmless copy of a project, and removes it when it is dropped.

use crate::docker::agent::{Launcher, Place};
use crate::docker::api::{Api, text};
use crate::docker::compose::Compose;
use crate::docker::copies::Copies;
use crate::docker::events::{self, Known};
use crate::docker::leftovers::{self, NAME_PREFIX};
use crate::docker::{Container, Engine, Request, Result, StartError, harmless, locked};
use firedrill_files::TemporaryFolder;
use firedrill_simulator::activity::{self, Phase};
use serde_json::Value;
use std::hash::BuildHasher;
use std::net::Ipv4Addr;
use std::sync::{Arc, Mutex, mpsc};
use std::time::{Duration, Instant};

/// Docker's default pools have about 30 networks, and the user needs some of them.
const PROJECTS_MAX: usize = 6;
/// The addresses are read when no container has started or ended for the first time, and in any case after the second.
const SETTLED_AFTER: [Duration; 2] = [Duration::from_secs(1), Duration::from_secs(30)];

/// The places that the projects of this process have taken. One with a fixed subnet takes all.
static TAKEN: Mutex<usize> = Mutex::new(0);

struct Turn(usize);

impl Turn {
    fn wait(places: usize) -> Turn {
        loop {
            activity::leave_if_stopped();
            let mut taken = locked(&TAKEN);
            if *taken + places <= PROJECTS_MAX {
                *taken += places;
                return Turn(places);
            }
            drop(taken);
            std::thread::sleep(Duration::from_millis(100));
        }
    }
}

impl Drop for Turn {
    fn drop(&mut self) {
        *locked(&TAKEN) -= self.0;
    }
}

/// Whether this process has containers that it must still remove.
pub fn is_busy() -> bool {
    *locked(&TAKEN) > 0
}

pub(crate) struct Project {
    pub(crate) api: Api,
    pub(crate) launcher: Launcher,
    pub(crate) known: Arc<Mutex<Known>>,
    pub(crate) containers: Vec<Container>,
    /// The releases of the engine and of Compose.
    pub(crate) releases: String,
    compose: Compose,
    name: String,
    folder: TemporaryFolder,
    /// The project with the user's paths, and with those of their copies.
    original: Value,
    copy: Mutex<Value>,
    _turn: Turn,
}

fn random_name() -> String {
    format!("{:08x}", std::hash::RandomState::new().hash_one(Instant::now()) as u32)
}

fn prepare(request: &Request, name: &str) -> Result<(Api, Compose, Value), StartError> {
    let api = Api::find().map_err(StartError::Engine)?;
    let compose = Compose::find(&api, request).map_err(StartError::Compose)?;
    let original = compose.read(request).map_err(StartError::Compose)?;
    let project = harmless::rewrite(&original, request, name).map_err(StartError::UnfitProject)?;
    let system = api.get("/version").map_err(StartError::Engine)?;
    if system["Os"] != "linux" || !cfg!(target_os = "linux") {
        return Err(StartError::NotLinux);
    }
    for Container { image, service, .. } in &request.containers {
        let missing = |_| StartError::MissingImage { image: image.clone(), service: service.clone() };
        api.get(&format!("/images/{image}/json")).map_err(missing)?;
    }
    Ok((api, compose, project))
}

/// Checks all that can be checked without creating anything.
///
/// # Errors
/// There is no local engine or no Compose, an image is missing, or the project reaches into the host.
pub fn check(request: &Request) -> Result<(), StartError> {
    prepare(request, NAME_PREFIX).map(drop)
}

/// Starts a copy of the project and its clients, and returns when Compose has started every container.
///
/// # Errors
/// [`check`] fails, a fixed subnet is in use, or Compose fails.
pub fn start(request: &Request) -> Result<Engine, StartError> {
    let name = format!("{NAME_PREFIX}{}", random_name());
    let (api, compose, original) = prepare(request, &name)?;
    let subnets = Vec::from_iter(subnets_in(
        original["networks"].as_object().into_iter().flatten().map(|(_, it)| &it["ipam"]["config"]),
        "subnet",
    ));
    activity::enter(Phase::Starting(vec!["its turn on Docker".to_owned()]));
    let turn = Turn::wait(if subnets.is_empty() { 1 } else { PROJECTS_MAX });
    activity::enter(Phase::Starting(vec!["Docker".to_owned()]));
    leftovers::remove_abandoned(&api).map_err(StartError::Engine)?;
    check_subnets(&api, &subnets)?;
    let folder = TemporaryFolder::new("docker")
        .map_err(|source| StartError::Folder { folder: std::env::temp_dir(), source })?;
    let image = request.containers.first().map_or("", |first| &first.image);
    let project = Arc::new(Project {
        launcher: Launcher::new(&api, &name, image, &request.program),
        known: Arc::new(Mutex::new(Known::new(request.containers.len()))),
        containers: request.containers.clone(),
        releases: format!(
            "Docker {} with Compose {}",
            text(&api.get("/version").unwrap_or_default()["Version"]),
            compose.release
        ),
        copy: Mutex::new(original.clone()),
        _turn: turn,
        api,
        compose,
        name,
        folder,
        original,
    });
    let (sender, receiver) = mpsc::channel();
    // An engine on another machine would lack this folder, and so refuses here.
    let observer =
        project.launcher.start(&Place::Observer(project.folder.path())).map_err(StartError::Agent)?;
    let events = events::follow(&project.api, &project.name, request, project.known.clone(), sender.clone())
        .map_err(StartError::Engine)?;
    let mut engine = Engine::new(project.clone(), observer, events, (sender, receiver));
    let networks = project.up().map_err(StartError::Containers)?;
    engine.add_clients(&networks, request.clients).map_err(StartError::Agent)?;
    Ok(engine)
}

fn subnets_in<'a>(
    lists: impl Iterator<Item = &'a Value>,
    key: &str,
) -> impl Iterator<Item = (Ipv4Addr, u32)> {
    lists.filter_map(Value::as_array).flatten().filter_map(move |it| {
        let (address, prefix) = text(&it[key]).split_once('/')?;
        Some((address.parse().ok()?, prefix.parse().ok().filter(|prefix| *prefix <= 32)?))
    })
}

fn check_subnets(api: &Api, wanted: &[(Ipv4Addr, u32)]) -> Result<(), StartError> {
    for network in api.get("/networks").map_err(StartError::Engine)?.as_array().into_iter().flatten() {
        for (used, length) in subnets_in([&network["IPAM"]["Config"]].into_iter(), "Subnet") {
            let overlaps = |(own, prefix): &&(Ipv4Addr, u32)| {
                (own.to_bits() ^ used.to_bits()).leading_zeros() >= length.min(*prefix)
            };
            if let Some(&(address, prefix)) = wanted.iter().find(overlaps) {
                return Err(StartError::SubnetInUse {
                    address,
                    prefix,
                    network: text(&network["Name"]).to_owned(),
                });
            }
        }
    }
    Ok(())
}

impl Project {
    /// Returns the names of the networks.
    fn up(&self) -> Result<Vec<String>> {
        let mut copy = locked(&self.copy);
        Copies::below(self.folder.path().join("files")).replace_all(&mut copy)?;
        let started = self.compose.up(&copy, self.folder.path(), None);
        let began = Instant::now();
        while started.is_ok()
            && locked(&self.known).changed_at.elapsed() < SETTLED_AFTER[0]
            && began.elapsed() < SETTLED_AFTER[1]
        {
            activity::leave_if_stopped();
            std::thread::sleep(Duration::from_millis(50));
        }
        activity::leave_if_stopped();
        let keys = copy["networks"].as_object().into_iter().flatten();
        started.map(|()| keys.map(|(key, _)| format!("{}_{key}", self.name)).collect())
    }

    /// Starts a new container for a node, with new volumes in the place of those that no other container uses.
    pub(crate) fn replace(&self, node: usize) -> Result<()> {
        let service = &self.containers[node].service;
        let mut copy = locked(&self.copy);
        let id = std::mem::take(&mut locked(&self.known).ids[node]);
        self.api.delete(&format!("/containers/{id}?force=1&v=1"))?;
        for mount in copy["services"][service]["volumes"]
            .as_array()
            .into_iter()
            .flatten()
            .filter(|it| it["type"] == "volume")
        {
            // The engine keeps a volume that is in use.
            let _ = self.api.delete(&format!("/volumes/{}_{}", self.name, text(&mount["source"])));
        }
        Copies::below(self.folder.path().join(random_name())).renew(&mut copy, &self.original, service)?;
        self.compose.up(&copy, self.folder.path(), Some(service))
    }

    /// Ends the containers, so that none writes to the copies while those are removed.
    pub(crate) fn remove_containers(&self) {
        let ids = locked(&self.known).ids.clone();
        let remove = |id: &String| self.api.delete(&format!("/containers/{id}?force=1&v=1"));
        std::thread::scope(|scope| {
            ids.iter().filter(|id| !id.is_empty()).for_each(|id| _ = scope.spawn(move || remove(id)))
        });
    }
}

impl Drop for Project {
    fn drop(&mut self) {
        let removed = leftovers::remove(&self.api, &self.name);
        let left = self
            .folder
            .remove()
            .map_err(|error| format!("cannot remove {}: {error}", self.folder.path().display()));
        [removed, left]
            .into_iter()
            .filter_map(|result| result.err())
            .for_each(|why| eprintln!("warning: {why}"));
    }
}
