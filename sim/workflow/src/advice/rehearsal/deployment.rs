//! Describes the deployment of a rehearsal: its members, and what the changes do to each of them.

use super::super::Candidate;
use super::NO_CONTAINER;
use super::settings::{Group, groups_of};
use firedrill_deployments::compose::{self, ContainerChange, Node};
use firedrill_deployments::kubernetes::{self, ChangedObject};
use firedrill_engine::campaign::Job;
use firedrill_engine::scenario::Scenario;
use firedrill_engine::topology::NodeRole;
use firedrill_gallery::profiles::Catalog;
use firedrill_gallery::profiles::rollout::{Procedure, Setting};
use firedrill_systems::servers::Advisor;
use firedrill_systems::{SystemConfig, servers};
use std::path::{Path, PathBuf};

/// A position in [`Deployment::members`].
pub(super) type MemberIndex = usize;

pub(super) struct Deployment {
    /// The containers that keep running. A job does its work at the first start, so no change reaches it.
    pub(super) members: Vec<Member>,
    pub(super) groups: Vec<Group>,
    pub(super) changes: usize,
    pub(super) platform: Platform,
    /// A drill of the unchanged deployment, whose clients and network the rehearsal uses.
    pub(super) drill: Scenario,
}

pub(super) enum Platform {
    Compose(Box<Compose>),
    Kubernetes(Vec<ChangedObject>),
}

pub(super) struct Compose {
    pub(super) old: compose::Config,
    pub(super) new: compose::Config,
    pub(super) files: Vec<PathBuf>,
    pub(super) has_new_network: bool,
}

pub(super) struct Member {
    pub(super) node: Node,
    /// The name of the container in its pod. It is empty in Compose.
    pub(super) name_in_pod: String,
    pub(super) container: ContainerChange,
    pub(super) procedure: Procedure,
    /// For each edit that concerns this member, its change and the settings that it makes. Those may be unknown.
    pub(super) edits: Vec<(usize, Vec<Setting>)>,
}

impl Member {
    pub(super) fn name(&self) -> &str {
        &self.node.name
    }

    /// Whether the usual deployment replaces the container.
    pub(super) fn has_new_definition(&self) -> bool {
        self.container.has_new_command || self.container.has_new_settings
    }

    pub(super) fn is_changed(&self) -> bool {
        self.has_new_definition() || !self.edits.is_empty()
    }
}

impl Deployment {
    /// The error is the reason why there can be no rehearsal.
    pub(super) fn of(changes: &[&Candidate], before: &[Job], after: &[Job]) -> Result<Deployment, String> {
        let first = &before[0].loaded;
        // The user may have selected other drills than this one.
        let file = firedrill_engine::drills::catalog::name_for_store(
            SystemConfig::of(&first.scenario).store(),
            "planned-restart.json",
        );
        let restart = firedrill_engine::scenario::load(&Path::new(&first.path).with_file_name(file));
        let mut drill = restart.map_or_else(|_| first.scenario.clone(), |loaded| loaded.scenario);
        drill.system = first.scenario.system.clone();
        let catalog = servers::read_catalog(SystemConfig::of(&drill)).map_err(|error| error.to_string())?;
        let (mut members, platform) =
            match (SystemConfig::of(&drill), SystemConfig::of(&after[0].loaded.scenario)) {
                (SystemConfig::Compose(old), SystemConfig::Compose(new)) => of_compose(old, new, &catalog)?,
                (SystemConfig::Kubernetes(old), SystemConfig::Kubernetes(new)) => {
                    of_manifests(old, new, &catalog)?
                }
                _ => return Err("only containers can be rehearsed".to_owned()),
            };
        members.retain(|member| member.node.role != NodeRole::Job);
        let advisor = Advisor::of(SystemConfig::of(&drill));
        for (at, change) in changes.iter().enumerate() {
            add_edits(&mut members, at, change, &advisor);
        }
        let has_changed_objects = matches!(&platform, Platform::Kubernetes(objects) if !objects.is_empty());
        if !has_changed_objects && !members.iter().any(Member::is_changed) {
            return Err(NO_CONTAINER.to_owned());
        }
        Ok(Deployment { groups: groups_of(&members), members, changes: changes.len(), platform, drill })
    }

    pub(super) fn is_on_kubernetes(&self) -> bool {
        matches!(self.platform, Platform::Kubernetes(_))
    }

    pub(super) fn is_on_hosts(&self) -> bool {
        matches!(&self.platform, Platform::Compose(compose) if compose.old.hosts.is_some())
    }

    pub(super) fn members_with(&self, test: impl Fn(&Member) -> bool) -> Vec<MemberIndex> {
        (0..self.members.len()).filter(|at| test(&self.members[*at])).collect()
    }

    pub(super) fn containers_of(&self, service: &str) -> Vec<MemberIndex> {
        self.members_with(|member| member.node.service == service)
    }

    /// Returns the services of these members, each once.
    pub(super) fn services_of(&self, members: &[MemberIndex]) -> Vec<&str> {
        let mut services = Vec::new();
        for service in members.iter().map(|at| self.members[*at].node.service.as_str()) {
            if !services.contains(&service) {
                services.push(service);
            }
        }
        services
    }

    pub(super) fn names_of(&self, members: &[MemberIndex]) -> Vec<String> {
        members.iter().map(|at| self.members[*at].name().to_owned()).collect()
    }
}

/// A server without the section `rollout` has no rules.
fn member(node: Node, container: ContainerChange, catalog: &Catalog) -> Result<Member, String> {
    let read = catalog.by_name(&node.product).map(|product| Procedure::of(product, catalog)).transpose();
    let procedure = read.map_err(|error| {
        let lines: Vec<String> = error.to_string().lines().map(|line| line.trim().to_owned()).collect();
        format!("a server profile is invalid: {}", lines.join("; "))
    })?;
    let procedure = procedure.flatten().unwrap_or_default();
    Ok(Member { node, name_in_pod: String::new(), container, procedure, edits: Vec::new() })
}

/// Leaves out the standby that Firedrill gives to an application's database, because the user's deployment has none.
fn without_standby(config: &compose::Config) -> compose::Config {
    let mut config = config.clone();
    if let Some(managed) = config.managed.take() {
        config.containers.retain(|it| Some(&it.name) != managed.standby.as_ref());
        config.has_primary = true;
    }
    config
}

fn of_compose(
    old: &compose::Config,
    new: &compose::Config,
    catalog: &Catalog,
) -> Result<(Vec<Member>, Platform), String> {
    let old = without_standby(old);
    let new = without_standby(new);
    let change = old.change_to(&new)?;
    if old.hosts.is_some() && !change.files.is_empty() {
        return Err("the hosts are generated, and `hosts` in firedrill.yaml would describe yours".to_owned());
    }
    let mut members = Vec::new();
    for mut container in change.containers {
        container.has_new_settings |= change.has_new_network;
        if let Some(node) = old.containers.iter().find(|node| node.name == container.name) {
            members.push(member(node.clone(), container, catalog)?);
        }
    }
    let compose = Compose { old, new, files: change.files, has_new_network: change.has_new_network };
    Ok((members, Platform::Compose(compose.into())))
}

fn of_manifests(
    old: &kubernetes::Config,
    new: &kubernetes::Config,
    catalog: &Catalog,
) -> Result<(Vec<Member>, Platform), String> {
    if old.managed.is_some() {
        return Err("Firedrill has added a standby to the database".to_owned());
    }
    let objects = old.changed_objects(new)?;
    let mut members = Vec::new();
    for container in old.containers.iter().filter(|container| container.group.contains('/')) {
        let (_, workload) = container.group.split_once('/').unwrap_or_default();
        let owns =
            |name: &str| workload == name || workload.rsplit_once('-').is_some_and(|(stem, _)| stem == name);
        let mut change = ContainerChange::default();
        for object in &objects {
            match object.workload.as_ref().and_then(|name| name.split_once('/')) {
                Some((_, name)) if !owns(name) => continue,
                Some(_) => change.has_new_command = true,
                None => {}
            }
            change.old_text += &object.old_text;
            change.new_text += &object.new_text;
        }
        let member = member(container.as_node(), change, catalog)?;
        members.push(Member { name_in_pod: container.container.clone(), ..member });
    }
    Ok((members, Platform::Kubernetes(objects)))
}

/// Gives the edits of a change to the members whose texts have them. Containers often share a folder of files, so the servers
/// for which the change is meant take precedence.
fn add_edits(members: &mut [Member], at: usize, change: &Candidate, advisor: &Advisor) {
    let reach = advisor.reach(&change.advice, &change.member);
    let is_meant = |member: &Member| {
        let service = member.node.service.rsplit('/').next().unwrap_or_default();
        let mut containers = reach.containers.iter().chain(&reach.bystanders);
        containers.any(|it| it.service == service && it.name == member.name_in_pod)
    };
    let edits_of = |member: &Member| -> Vec<Vec<Setting>> {
        let ContainerChange { old_text, new_text, .. } = &member.container;
        let made_by = |edit| Setting::made_by(edit, reach.syntax.as_ref(), old_text, new_text);
        change.advice.edits.iter().filter_map(made_by).collect()
    };
    let has_new_text = |member: &Member| member.container.old_text != member.container.new_text;
    let is_known = members.iter().any(|member| !edits_of(member).is_empty());
    let is_edited =
        |member: &Member| if is_known { !edits_of(member).is_empty() } else { has_new_text(member) };
    let has_own = members.iter().any(|member| is_meant(member) && is_edited(member));
    // An edit of the platform shows in the definitions of the containers.
    if !is_known && advisor.is_of_platform(&change.advice) {
        return;
    }
    for member in members.iter_mut().filter(|member| is_edited(member) && (is_meant(member) || !has_own)) {
        let edits = if is_known { edits_of(member) } else { vec![Vec::new()] };
        member.edits.extend(edits.into_iter().map(|settings| (at, settings)));
    }
}
