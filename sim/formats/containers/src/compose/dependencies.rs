//! Resolves the references between services: `depends_on`, `links`, `volumes_from` and `network_mode`.

use crate::compose::project::{Condition, Dependency, Link, NetworkMode, Service, VolumesFrom};
use crate::compose::values::{distinct, flag, parsed};
use firedrill_files::input::Error;
use firedrill_files::input::yaml::Cursor;
use std::collections::{BTreeMap, BTreeSet};

/// The targets that references can name.
struct Names<'a> {
    /// All services, including those that are not active.
    defined: Cursor<'a>,
    /// The number of containers of each active service.
    replicas: BTreeMap<String, u32>,
    /// The service of each `container_name`.
    containers: BTreeMap<String, String>,
}

/// Removes the services without containers, and adds the references to the others. It fails for a duplicate
/// `container_name`, an unknown service or a cycle of dependencies.
pub(crate) fn resolve(root: Cursor<'_>, services: &mut Vec<Service>) -> Result<(), Error> {
    let defined = root.get("services");
    let replicas = services.iter().map(|service| (service.name.clone(), service.replicas)).collect();
    for service in services.extract_if(.., |service| service.replicas == 0) {
        defined.get(&service.name).ignore("the service has no containers");
    }
    let mut names = Names { defined, replicas, containers: BTreeMap::new() };
    for service in services.iter() {
        let Some(name) = &service.container_name else { continue };
        if let Some(other) = names.containers.insert(name.clone(), service.name.clone()) {
            let at = defined.get(&service.name).get("container_name");
            return Err(at.error(&format!("`{other}` has this name too"), "give each container its own"));
        }
    }
    for service in services.iter_mut() {
        names.add_declared(service)?;
        names.add_implied(service)?;
    }
    check_order(defined, services)
}

impl Names<'_> {
    /// Adds the entries of `depends_on`. It skips a service with no replicas, and an optional one whose profile is not
    /// active.
    fn add_declared(&self, service: &mut Service) -> Result<(), Error> {
        for (name, at) in self.defined.get(&service.name).get("depends_on").fields() {
            let form = "`service_started`, `service_healthy` or `service_completed_successfully`";
            let condition = parsed(at.get("condition"), form, |text| match text {
                "service_started" => Some(Condition::Started),
                "service_healthy" => Some(Condition::Healthy),
                "service_completed_successfully" => Some(Condition::CompletedSuccessfully),
                _ => None,
            })?;
            let condition = condition.unwrap_or(Condition::Started);
            let required = flag(at.get("required"), true)?;
            if self.runs(at, name, required)? {
                service.depends_on.push(Dependency { service: name.to_owned(), condition, required });
            }
        }
        Ok(())
    }

    /// Adds `links`, `volumes_from` and a shared network. Each service that these or a shared namespace name must also
    /// have started first, unless `depends_on` already gives a condition for it.
    fn add_implied(&self, service: &mut Service) -> Result<(), Error> {
        let node = self.defined.get(&service.name);
        let mut implied = BTreeSet::new();
        for item in distinct(node.get("links").items(), |item| item.text()) {
            let text = item.text().unwrap_or_default();
            let (name, alias) = text.split_once(':').unwrap_or((text, text));
            if self.runs(item, name, true)? {
                service.links.push(Link { service: name.to_owned(), alias: alias.to_owned() });
                implied.insert(name.to_owned());
            }
        }
        for item in node.get("volumes_from").items() {
            let text = item.text().unwrap_or_default();
            let owner = self.owner(item, text.trim_end_matches(":ro").trim_end_matches(":rw"))?;
            service
                .volumes_from
                .push(VolumesFrom { service: owner.clone(), read_only: text.ends_with(":ro") });
            implied.insert(owner);
        }
        if let Some(mode) = node.get("network_mode").text().filter(|mode| mode.contains(':')) {
            let owner = self.owner(node.get("network_mode"), mode)?;
            service.network_mode = NetworkMode::Service(owner.clone());
            implied.insert(owner);
        }
        for at in ["ipc", "pid", "uts", "cgroup"].map(|key| node.get(key)) {
            // The value stays unmarked, because only the order of the starts is simulated.
            if let Some(shared) = at.peek().filter(|mode| mode.starts_with("service:")) {
                implied.insert(self.owner(at, shared)?);
            }
        }
        service.depends_on.iter().for_each(|declared| _ = implied.remove(&declared.service));
        let started = |service| Dependency { service, condition: Condition::Started, required: true };
        service.depends_on.extend(implied.into_iter().map(started));
        Ok(())
    }

    /// Returns whether a service that another one names has containers. An unknown name is an error, and so is a
    /// required service whose profile is not active.
    fn runs(&self, at: Cursor<'_>, name: &str, required: bool) -> Result<bool, Error> {
        match self.replicas.get(name) {
            Some(replicas) => Ok(*replicas > 0),
            None if !self.defined.get(name).exists() => {
                Err(at.error(&format!("there is no service `{name}`"), "correct the name"))
            }
            None if required => {
                Err(at.error(&format!("the profile of `{name}` is not active"), "choose it with --profile"))
            }
            None => Ok(false),
        }
    }

    /// Returns the service of a reference such as `db`, `service:db` or `container:shop-db`.
    fn owner(&self, at: Cursor<'_>, reference: &str) -> Result<String, Error> {
        let name = reference.strip_prefix("service:").unwrap_or(reference);
        let owner = match reference.strip_prefix("container:") {
            Some(container) => self.containers.get(container).cloned(),
            None => self.runs(at, name, true)?.then(|| name.to_owned()),
        };
        owner.ok_or_else(|| at.error("this is not a container of the project", "name a service that runs"))
    }
}

/// Fails if the services cannot be started one after another.
fn check_order(defined: Cursor<'_>, services: &[Service]) -> Result<(), Error> {
    let mut waiting: BTreeMap<&str, _> =
        services.iter().map(|service| (&*service.name, service.depends_on.iter())).collect();
    let mut path: Vec<&str> = Vec::new();
    for service in services {
        path.push(&service.name);
        while let Some(last) = path.last() {
            let Some(next) = waiting.get_mut(last).and_then(Iterator::next) else {
                path.pop();
                continue;
            };
            if let Some(start) = path.iter().position(|name| *name == next.service) {
                let what = format!("these services wait for each other: {}", path[start..].join(", "));
                return Err(defined.get(last).error(&what, "remove one entry of `depends_on` or `links`"));
            }
            path.push(&next.service);
        }
    }
    Ok(())
}
