//! Joins the servers of all containers into one deployment, and reports the servers that do not belong to it.

use super::calls::Call;
use super::image::Image;
use super::site::Site;
use super::{Launch, Program};
use crate::Error;
use crate::translation::deployment::machines::Machines;
use crate::translation::deployment::placement::Placement;
use crate::translation::deployment::{Deployment, Nodes, per_node};
use crate::translation::input::rules::is_listed;
use crate::translation::input::{Ledger, Place, unknown};
use crate::translation::redis::line::{Line, Origin, last};
use crate::translation::redis::options::SECRETS;
use crate::translation::redis::release::Release;
use crate::translation::redis::stated::Stated;
use firedrill_protocols::redis::config::access::is_loopback;
use firedrill_protocols::redis::version::Product;
use firedrill_terms::CompactSort;
use std::collections::BTreeSet;

/// The labels of values that are not known here, but that are addresses.
const OF_ADDRESSES: &str = "*_IP output_of_getent output_of_dig output_of_awk";

const UNRELATED: &str = "it belongs to a server that is not part of the simulated deployment";

/// Servers or sentinels that start with the same options.
#[derive(Clone, Debug)]
pub(crate) struct Process {
    /// The service or workload that runs them, and its position among all.
    pub service: String,
    pub owner: usize,
    /// The host names and addresses by which others reach them.
    pub hosts: BTreeSet<String>,
    /// The ports that they have on their machine.
    pub published: Vec<String>,
    pub count: u32,
    pub site: Site,
    pub image: Image,
    pub program: Program,
    pub is_valkey: bool,
    pub place: Place,
    pub lines: Vec<Line>,
    /// Whether a script chooses the role by asking other servers, so that the lines may not show it.
    pub asks_for_role: bool,
}

/// The deployment, and the processes that it consists of.
pub(crate) struct Group {
    pub deployment: Deployment,
    /// The primary comes first, and the sentinels come last.
    pub members: Vec<Process>,
}

impl Process {
    pub fn new(service: &str, owner: usize, image: &Image, launch: &Launch, lines: Vec<Line>) -> Process {
        Process {
            service: service.to_owned(),
            owner,
            hosts: BTreeSet::new(),
            published: Vec::new(),
            count: 1,
            site: Site::default(),
            image: image.clone(),
            program: launch.program,
            is_valkey: launch.is_valkey,
            place: launch.place.clone(),
            lines,
            asks_for_role: false,
        }
    }

    pub fn is_sentinel(&self) -> bool {
        self.program == Program::Sentinel
    }

    /// Returns the release in the tag of its image, if that is an image of the server.
    fn release(&self) -> Option<Stated> {
        let product = match self.program {
            Program::Pika => Product::Pika,
            _ if self.is_valkey || self.image.is_valkey() => Product::Valkey,
            _ => Product::Redis,
        };
        Stated::read(product, &self.image.tag).filter(|_| self.image.is_of_server())
    }

    fn is_of_cluster(&self) -> bool {
        !self.is_sentinel()
            && last(&self.lines, &["cluster-enabled"])
                .is_some_and(|line| line.word(1).eq_ignore_ascii_case("yes"))
    }

    /// Returns the host and port of the server that it follows or monitors.
    fn target(&self) -> Option<(&str, &str)> {
        match self.is_sentinel() {
            true => self
                .lines
                .iter()
                .find(|line| line.is_sentinel("monitor"))
                .map(|line| (line.word(3), line.word(4))),
            false => last(&self.lines, &["replicaof", "slaveof"])
                .filter(|line| line.is_of_replica())
                .map(|line| (line.word(1), line.word(2))),
        }
    }

    /// Whether a host name leads to it. A name in Kubernetes may be followed by its namespace and domain.
    pub fn has_host(&self, host: &str) -> bool {
        let is_address = host.parse::<std::net::IpAddr>().is_ok();
        self.hosts.contains(host)
            || !is_address && self.hosts.contains(host.split('.').next().unwrap_or(host))
    }

    fn has_port(&self, port: &str) -> bool {
        let default = if self.program == Program::Pika { "9221" } else { "6379" };
        last(&self.lines, &["port"]).map_or(default, |line| line.word(1)) == port
    }
}

/// Returns the position of the server that a host and port mean.
fn resolve(servers: &[Process], (host, port): (&str, &str)) -> Option<usize> {
    let only = |fits: &dyn Fn(&Process) -> bool| {
        let mut found = (0..servers.len()).filter(|at| fits(&servers[*at]));
        found.next().filter(|_| found.next().is_none())
    };
    // An address that no container has is usually that of the machine, on which the port tells the servers apart.
    only(&|server| server.has_host(host) && server.has_port(port))
        .or_else(|| servers.iter().position(|server| server.has_host(host)))
        .or_else(|| only(&|server| server.published.iter().any(|own| own == port)))
        .or_else(|| only(&|server| server.has_port(port)))
}

/// Builds the deployment from processes of which at least one is a data node. `calls` are the commands that all containers send when they start, and `noun` says what runs the processes.
pub(crate) fn join(
    ledger: &Ledger,
    processes: Vec<Process>,
    calls: &[Call],
    noun: &'static str,
    release: Release,
) -> Result<Group, Error> {
    let total: u32 = processes.iter().map(|process| process.count).sum();
    if let Some(first) = processes.first().filter(|_| total > crate::translation::input::limits::REPLICAS) {
        return Err(crate::translation::input::limits::exceeded(
            &first.place,
            &format!("{} servers", crate::translation::input::limits::REPLICAS),
        ));
    }
    processes.iter().try_for_each(check_mode)?;
    let (sentinels, servers): (Vec<Process>, Vec<Process>) =
        processes.into_iter().partition(Process::is_sentinel);
    let mut notes = Deployment::default();
    let (mut members, others, nodes) = match servers.iter().any(Process::is_of_cluster) {
        true => cluster(ledger, servers, sentinels, calls, &mut notes)?,
        false => replicated(ledger, servers, sentinels, &mut notes)?,
    };
    for call in calls.iter().filter(|call| !call.is_harmless() && !call.is("--cluster create")) {
        ledger
            .add(call.place.clone(), &call.name())?
            .reject("commands that change a running server are not applied to the deployment");
    }
    others.iter().flat_map(|other| &other.lines).for_each(|line| line.ignore(UNRELATED));
    let (other_sentinels, other_servers): (Vec<&Process>, Vec<&Process>) =
        others.iter().partition(|other| other.is_sentinel());
    let names: BTreeSet<String> =
        other_sentinels.iter().map(|other| format!("`{}`", other.service)).collect();
    if !names.is_empty() {
        let names = Vec::from_iter(names).join(", ");
        notes.cannot.push(format!(
            "the other servers of {names} (only the deployment of `{}` is simulated)",
            members[0].service
        ));
    }
    members.iter_mut().for_each(drop_unused_names);
    members.iter_mut().for_each(drop_own_addresses);
    notes.assumed.extend(agree_on_unknown_passwords(&mut members));
    let releases = |of_sentinels: bool| {
        members.iter().filter(move |member| member.is_sentinel() == of_sentinels).filter_map(Process::release)
    };
    let primary = &members[0];
    let release = Release {
        // Valkey's image also starts its server under the name `redis-server`.
        is_valkey: release.is_valkey || primary.is_valkey || primary.image.is_valkey(),
        is_pika: primary.program == Program::Pika,
        of_sentinels: releases(true).min_by_key(|own| own.is_described()),
        ..release
    };
    let release = release.or_tag(if primary.image.is_of_server() { &primary.image.tag } else { "" });
    notes.warnings.extend(unresolved_name(&members, release));
    let files = members.iter().map(|member| files(ledger, member)).collect::<Result<Vec<_>, _>>()?.concat();
    let mut deployment =
        Deployment::of_files(crate::translation::redis::sides::arranged(files), noun, release, Some(nodes))?;
    deployment.warn_of_mixed(&Vec::from_iter(releases(false)), release);
    deployment.place(&placement(&members));
    deployment.warnings.extend(notes.warnings);
    deployment.assumed.extend(notes.assumed);
    deployment.cannot.extend(notes.cannot);
    for other in other_servers {
        deployment.leave_out(&other.service, "separate server");
    }
    Ok(Group { deployment, members })
}

/// Returns the machines of the members, with the data nodes in the order in which their options are numbered.
fn placement(members: &[Process]) -> Placement {
    let mut members: Vec<&Process> = members.iter().collect();
    members.compact_sort_by_key(|member| (per_node::order(&member.lines), &member.lines));
    let (mut machines, mut placement) = (Machines::default(), Placement::default());
    for member in members {
        let own = if member.is_sentinel() { &mut placement.arbiters } else { &mut placement.data };
        own.extend(member.site.machines(member.count, &mut machines));
    }
    placement
}

/// Returns the options of each of the processes.
fn files(ledger: &Ledger, process: &Process) -> Result<Vec<Vec<Line>>, Error> {
    ledger.charge_text(
        process.count as usize * process.lines.iter().map(|line| 200 + line.concat().len()).sum::<usize>(),
        &process.place,
    )?;
    // This line tells the side of a file, even if the file has no other one.
    let side = Line::of(if process.is_sentinel() {
        "sentinel"
    } else {
        crate::translation::redis::sides::OF_SERVER
    });
    Ok(vec![[&[side][..], &process.lines].concat(); process.count as usize])
}

fn check_mode(process: &Process) -> Result<(), Error> {
    match process
        .lines
        .iter()
        .find(|line| line[0] == "sentinel" && line.len() > 1)
        .filter(|_| !process.is_sentinel())
    {
        Some(line) => Err(line.error(
            "a server that is not a sentinel does not start with this line",
            "start it with `--sentinel`",
        )),
        None => Ok(()),
    }
}

type Sorted = (Vec<Process>, Vec<Process>, Nodes);

fn cluster(
    ledger: &Ledger,
    servers: Vec<Process>,
    sentinels: Vec<Process>,
    calls: &[Call],
    notes: &mut Deployment,
) -> Result<Sorted, Error> {
    let (members, mut others): (Vec<Process>, Vec<Process>) =
        servers.into_iter().partition(Process::is_of_cluster);
    others.extend(sentinels);
    let all: u32 = members.iter().map(|member| member.count).sum();
    let create = calls.iter().find(|call| call.is("--cluster create"));
    let named = create
        .map(|call| call.words.len() as u32 - 2)
        .filter(|named| (3..=all).contains(named))
        .unwrap_or(all);
    let replicas = match create
        .map(|call| (call, call.cluster_replicas.as_deref().unwrap_or("0").parse::<u32>()))
    {
        Some((_, Ok(replicas))) if replicas < named => replicas,
        Some((call, _)) => {
            ledger
                .add(call.place.clone(), "--cluster-replicas")?
                .reject("its value is not known here, or is too large");
            0
        }
        None => {
            let replicas = u32::from(all >= 6);
            notes.assumed.push(format!("`--cluster-replicas {replicas}`: nothing here creates the cluster (add what `redis-cli cluster nodes` prints)"));
            replicas
        }
    };
    if named < all {
        notes.assumed.push(format!(
            "{} of {all} nodes are left out: `--cluster create` does not name them",
            all - named
        ));
    }
    Ok((members, others, Nodes::of_cluster(named / (replicas + 1), named)))
}

fn replicated(
    ledger: &Ledger,
    servers: Vec<Process>,
    sentinels: Vec<Process>,
    notes: &mut Deployment,
) -> Result<Sorted, Error> {
    let reject = |process: &Process, why: &str| {
        ledger.add(process.place.clone(), &process.service).map(|entry| entry.reject(why))
    };
    // A script may make the first pod a replica of itself, or of a server that answers only later.
    let follows =
        |at: usize| servers[at].target().map(|target| resolve(&servers, target).filter(|other| *other != at));
    let follows: Vec<Option<Option<usize>>> = (0..servers.len()).map(follows).collect();
    let root = |at: usize| {
        std::iter::successors(Some(at), |at| follows[*at].flatten()).take(servers.len()).last().unwrap_or(at)
    };
    let watched =
        |sentinel: &Process| sentinel.target().and_then(|target| resolve(&servers, target)).map(root);
    let size = |primary: usize| (0..servers.len()).filter(|at| root(*at) == primary).count();
    let candidates = (0..servers.len()).rev().filter(|at| follows[*at].is_none());
    let largest = candidates.max_by_key(|at| (servers[*at].asks_for_role, size(*at)));
    let primary = sentinels.iter().find_map(watched).or(largest).unwrap_or(0);
    // A name that leads to no container is taken to be the primary's.
    let is_member = |at: usize| {
        root(at) == primary
            || follows[root(at)].is_some()
            || servers[at].asks_for_role && servers[at].owner == servers[primary].owner
    };
    let (mut members, mut others) = (vec![servers[primary].clone()], Vec::new());
    for (at, server) in servers.iter().enumerate().filter(|(at, _)| *at != primary) {
        if follows[at].flatten().is_some_and(|other| other != primary && root(other) == primary) {
            reject(server, "it follows another replica, and such chains are not simulated")?;
        }
        if !is_member(at) && server.owner == servers[primary].owner {
            reject(
                server,
                "it runs several servers, but we found nothing that makes one the replica of another",
            )?;
        }
        if is_member(at) { &mut members } else { &mut others }.push(server.clone());
    }
    if members[0].count > 1 {
        reject(
            &members[0],
            "it runs several servers, but we found nothing that makes one the replica of another",
        )?;
        members[0].count = 1;
    }
    if follows[primary].is_some()
        && !members[0].asks_for_role
        && members[0].lines.iter().all(|line| line.origin == Origin::Written)
    {
        reject(&members[0], "every server follows another one, so the primary is not among these files")?;
    }
    members[0].lines.extract_if(.., |line| line.is_of_replica()).for_each(|line| line.mark_used());
    for member in members[1..].iter_mut().filter(|member| member.target().is_none()) {
        member.lines.push(Line::new(["replicaof", &unknown::placeholder("PRIMARY"), "6379"]));
    }
    let strangers = sentinels.iter().chain(&members[1..]).filter_map(Process::target);
    let is_stranger = |(host, _): &(&str, &str)| {
        !host.is_empty()
            && !unknown::is_in(host)
            && !is_loopback(host)
            && !servers.iter().any(|server| server.has_host(host))
    };
    for (host, port) in strangers.filter(is_stranger) {
        notes.assumed.push(format!(
            "{host}:{port} leads to `{}`: no container has that name or address",
            members[0].service
        ));
    }
    let replicas = members[1..].iter().map(|member| member.count).sum();
    let mut count = 0;
    for sentinel in &sentinels {
        let is_complete = last(&sentinel.lines, &["include"]).is_none();
        if sentinel.target().is_none() && is_complete {
            reject(
                sentinel,
                "it runs a sentinel without `sentinel monitor`, so something else configures what it monitors",
            )?;
        }
        let is_member = watched(sentinel).is_none_or(&is_member);
        count += if is_member { sentinel.count } else { 0 };
        if is_member { &mut members } else { &mut others }.push(sentinel.clone());
    }
    Ok((members, others, Nodes { replicas, sentinels: count, ..Nodes::default() }))
}

/// Takes out the options for host names if a sentinel monitors and announces addresses that a script has looked up.
fn drop_unused_names(process: &mut Process) {
    let is_address = |host: &str| unknown::label(host).is_some_and(|label| is_listed(OF_ADDRESSES, label));
    let announces_address =
        process.lines.iter().any(|line| line.is_sentinel("announce-ip") && is_address(line.word(2)));
    if announces_address && process.target().is_some_and(|(host, _)| is_address(host)) {
        let is_for_names =
            |line: &mut Line| line.is_sentinel("announce-hostnames") || line.is_sentinel("resolve-hostnames");
        process
            .lines
            .extract_if(.., is_for_names)
            .for_each(|line| line.ignore("the sentinel is given addresses, and no names"));
    }
}

/// Takes out the lines by which a container announces its own name, address or port. Simulated nodes do that anyway.
fn drop_own_addresses(process: &mut Process) {
    let own = process.clone();
    let is_own = |line: &mut Line| {
        let at = usize::from(line[0] == "sentinel");
        let (option, value) = (line.word(at).to_lowercase(), line.word(at + 1));
        let is_own_port = own.has_port(value)
            || value == "26379" && own.is_sentinel()
            || value == "16379" && option.contains("bus");
        let is_address = option.ends_with("announce-ip") && !option.starts_with("cluster");
        is_address && (unknown::is_in(value) || own.has_host(value))
            || option.contains("announce") && option.ends_with("port") && is_own_port
    };
    process
        .lines
        .extract_if(.., is_own)
        .for_each(|line| line.ignore("the node announces its own address or port"));
}

/// Takes passwords that are not known here to be the one that the servers ask for. Returns the assumption.
fn agree_on_unknown_passwords(members: &mut [Process]) -> Option<String> {
    let is_password = |line: &&mut Line| {
        SECRETS.contains(&&*line.word(usize::from(line[0] == "sentinel")).to_lowercase())
            && line.len() > 1
            && !line[line.len() - 1].is_empty()
    };
    let lines = members.iter_mut().flat_map(|member| &mut member.lines).filter(is_password);
    let mut passwords: Vec<(bool, &mut String)> =
        lines.filter_map(|line| Some((line[0] == "requirepass", line.last_mut()?))).collect();
    let first = passwords.iter().find(|(_, password)| unknown::is_in(password))?.1.clone();
    let differ = passwords.iter().any(|(_, password)| **password != first);
    let known = passwords
        .iter()
        .filter(|(_, password)| !unknown::is_in(password))
        .min_by_key(|(is_required, _)| !is_required);
    let right = known.map_or(first, |(_, password)| (*password).clone());
    passwords
        .iter_mut()
        .filter(|(_, password)| unknown::is_in(password))
        .for_each(|(_, password)| password.clone_from(&right));
    differ.then(|| "passwords from variables or files that are not here are the right ones".to_owned())
}

/// Warns of a sentinel that names its primary by a host name which it may not look up.
fn unresolved_name(members: &[Process], release: Release) -> Option<String> {
    let is_older = release.for_sentinels().stated.is_some_and(|own| own.is_redis_before([6, 2]));
    let resolves = |line: &Line| {
        line.is_sentinel("resolve-hostnames") && line.word(2).eq_ignore_ascii_case("yes")
            || line[0] == "include"
    };
    let sentinel = members
        .iter()
        .find(|member| member.is_sentinel() && !member.lines.iter().any(resolves) && !is_older)?;
    let (host, _) = sentinel.target().filter(|(host, _)| {
        host.parse::<std::net::IpAddr>().is_err() && !unknown::is_in(host) && !host.contains('$')
    })?;
    Some(format!(
        "sentinel monitor names the host {host}: since Redis 6.2 a sentinel starts with that only after `sentinel resolve-hostnames yes`"
    ))
}
