//! Infers the number of servers and sentinels and their machines, from the number of files and from the addresses in them.

use super::machines::{Hosts, Machines, identifying};
use super::per_node::order;
use super::placement::Placement;
use crate::Error;
use crate::translation::deployment::Nodes;
use crate::translation::redis::line::Line;
use crate::translation::redis::options::present;
use crate::translation::redis::printed::{CONNECTED, LISTED, Peers};
use crate::translation::redis::sides::{is_of_sentinel, is_printed, servers};
use firedrill_contract::terms::CompactSort;
use std::collections::BTreeSet;

/// Where nothing names more of them.
const REPLICAS: usize = 2;
const SENTINELS: usize = 3;

/// The addresses that stand in other inputs than the options of servers and sentinels.
#[derive(Debug, Default)]
pub(crate) struct Elsewhere {
    pub printed: Peers,
    /// The servers of a proxy.
    pub behind_proxy: Vec<String>,
    /// The addresses at which that proxy listens.
    pub proxy: Hosts,
}

/// What the files show.
#[derive(Debug, Default)]
pub(crate) struct Seen {
    /// None if they show nothing.
    pub nodes: Option<Nodes>,
    /// What they leave open.
    pub assumed: Vec<String>,
    pub placement: Placement,
}

/// Returns the nodes that these files belong to, one list of options each.
pub(crate) fn seen(files: &[Vec<Line>], elsewhere: &Elsewhere) -> Result<Seen, Error> {
    let sentinels: Vec<&Vec<Line>> =
        files.iter().filter(|file| of_group(file, "monitor").next().is_some()).collect();
    let mut servers = servers(files);
    if files
        .iter()
        .any(|file| value(file, "cluster-enabled").is_some_and(|on| on == "yes") && !is_of_sentinel(file))
    {
        return Ok(of_cluster(&servers));
    }
    check_primaries(&sentinels)?;
    check_announced(&servers)?;
    check_ids(&sentinels)?;
    servers.compact_sort_by_key(|file| order(file));
    let stated =
        [count_replicas(files, &servers, &sentinels, elsewhere), count_sentinels(&sentinels, elsewhere)];
    let (replicas, watchers) = (stated[0].unwrap_or(REPLICAS), stated[1].unwrap_or(SENTINELS));
    let mut machines = Machines::default();
    let data: Vec<usize> = data_hosts(&servers, &sentinels, elsewhere, replicas)
        .iter()
        .map(|hosts| machines.of(hosts))
        .collect();
    let hosts = sentinel_hosts(&sentinels, elsewhere, watchers);
    let (mut arbiters, is_assumed) = machines.beside(&data, &hosts);
    let mut seen = Seen::default();
    let are_unknown = hosts.iter().all(Vec::is_empty) && addresses(&sentinels, "known-sentinel").is_empty();
    // Four files of two machines, or six of three, are the usual way to run few servers.
    if are_unknown && sentinels.len() == servers.len() && servers.len() > 1 {
        arbiters.iter_mut().zip(&data).for_each(|(own, machine)| *own = *machine);
        seen.assumed.push("a sentinel on the machine of each server: else leave out `placement`".to_owned());
    } else if is_assumed {
        let assumed = "where the files lack an address, a sentinel runs beside a data node, as others do";
        seen.assumed.push(assumed.to_owned());
    } else if stated != [None, None] && hosts.iter().any(Vec::is_empty) {
        seen.assumed.push("a separate machine for each sentinel whose address the files lack".to_owned());
    }
    seen.placement = Placement { data, arbiters, proxy: machines.find(&elsewhere.proxy) };
    if stated != [None, None] {
        for (stated, count, what) in [(stated[0], replicas, "replicas"), (stated[1], watchers, "sentinels")] {
            seen.assumed
                .extend(stated.is_none().then(|| format!("{count} {what}: the files name no others")));
        }
        seen.nodes =
            Some(Nodes { replicas: replicas as u32, sentinels: watchers as u32, ..Nodes::default() });
    }
    Ok(seen)
}

/// Each file is a node of the cluster. One or two files are taken for samples, because `redis-cli` creates no such cluster.
fn of_cluster(servers: &[&Vec<Line>]) -> Seen {
    let all = servers.len() as u32;
    if all < 3 {
        return Seen::default();
    }
    let (mut machines, mut taken) = (Machines::default(), BTreeSet::new());
    let mut machine = |file: &&Vec<Line>| {
        let address = own_address(file).filter(|address| taken.insert(address.clone()));
        machines.of(&hosts_of(&address.unwrap_or_default()))
    };
    let placement = Placement { data: servers.iter().map(&mut machine).collect(), ..Placement::default() };
    let replicas = u32::from(all >= 6);
    let mut assumed = vec![format!(
        "{all} nodes with `--cluster-replicas {replicas}`: the files do not show the roles (add what `redis-cli cluster nodes` prints)"
    )];
    if taken.len() < servers.len() {
        assumed.push("a separate machine for each node whose address the files lack".to_owned());
    }
    Seen { nodes: Some(Nodes::of_cluster(all / (replicas + 1), all)), assumed, placement }
}

/// Whether a running sentinel has printed or rewritten this file, so that it lists all peers. A new file has no peer of any kind.
fn is_complete(file: &[Line]) -> bool {
    let knows_peers =
        ["known-replica", "known-sentinel"].iter().any(|option| of_group(file, option).count() > 0);
    is_printed(file) || knows_peers && file.iter().any(|line| line.is_sentinel("current-epoch"))
}

/// Returns the most peers of a kind that one sentinel knows, and the number that all know together.
fn known(sentinels: &[&Vec<Line>], option: &str) -> (usize, usize) {
    let most = sentinels.iter().map(|file| of_group(file, option).count()).max().unwrap_or(0);
    (most, addresses(sentinels, option).len())
}

fn count_replicas(
    files: &[Vec<Line>],
    servers: &[&Vec<Line>],
    sentinels: &[&Vec<Line>],
    elsewhere: &Elsewhere,
) -> Option<usize> {
    let connected: Option<usize> = files.iter().filter_map(|file| value(file, CONNECTED)?.parse().ok()).max();
    let listed = files.iter().flatten().filter(|line| line[0] == LISTED).map(|line| line.len() - 1);
    let (most, all) = known(sentinels, "known-replica");
    let others = servers.len().max(elsewhere.behind_proxy.len()).saturating_sub(1);
    let count =
        listed.chain(connected).chain([most, all, elsewhere.printed.replicas.len()]).fold(others, usize::max);
    (count > 0 || connected.is_some() || sentinels.iter().any(|file| is_complete(file))).then_some(count)
}

fn count_sentinels(sentinels: &[&Vec<Line>], elsewhere: &Elsewhere) -> Option<usize> {
    let (most, all) = known(sentinels, "known-sentinel");
    let count = (most.max(elsewhere.printed.sentinels.len()) + 1).max(all).max(sentinels.len());
    (count > 1 || sentinels.iter().any(|file| is_complete(file))).then_some(count)
}

/// Returns the hosts of the primary and of each of its `replicas`. `servers` has the order of the nodes.
fn data_hosts(
    servers: &[&Vec<Line>],
    sentinels: &[&Vec<Line>],
    elsewhere: &Elsewhere,
    replicas: usize,
) -> Vec<Hosts> {
    let followed = servers.iter().copied().flatten().find(|line| line.is_of_replica());
    let mut primary = addresses(sentinels, "monitor");
    if primary.is_empty() {
        primary.extend(followed.map(|line| format!("{}:{}", line.word(1), line.word(2))));
    }
    let leading: Vec<_> = servers.iter().filter(|file| !order(file).0).collect();
    let own: BTreeSet<String> = servers.iter().filter_map(|file| own_address(file)).collect();
    // The file of the primary may spell its address differently. One file alone may be that of any node.
    if primary.is_empty() || leading.len() == 1 && servers.len() > 1 && own.is_disjoint(&primary) {
        primary.extend(leading.first().and_then(|file| own_address(file)));
    }
    if primary.is_empty() {
        primary.extend(elsewhere.behind_proxy.first().cloned());
    }
    // Each source may spell the addresses in its own way, so only the most complete one counts.
    let behind_proxy = elsewhere.behind_proxy.iter().cloned().collect();
    let sources =
        [behind_proxy, elsewhere.printed.replicas.clone(), addresses(sentinels, "known-replica"), own];
    let lists = sources.iter().map(|source| source.difference(&primary).map(|address| hosts_of(address)));
    let lists = lists.map(|hosts| hosts.filter(|hosts| !hosts.is_empty()).collect::<Vec<Hosts>>());
    let mut hosts = lists.filter(|hosts| hosts.len() <= replicas).max_by_key(Vec::len).unwrap_or_default();
    hosts.insert(0, primary.iter().flat_map(|address| hosts_of(address)).collect());
    hosts.resize(replicas + 1, Hosts::new());
    hosts
}

/// Returns the hosts of each of `count` sentinels. The unknown ones come last.
fn sentinel_hosts(sentinels: &[&Vec<Line>], elsewhere: &Elsewhere, count: usize) -> Vec<Hosts> {
    let mut known = addresses(sentinels, "known-sentinel");
    known.extend(elsewhere.printed.sentinels.iter().cloned());
    let own: BTreeSet<String> = sentinels.iter().filter_map(|file| own_address(file)).collect();
    let all = known.iter().chain(own.difference(&known)).map(|address| hosts_of(address));
    let mut hosts: Vec<Hosts> = all.filter(|hosts| !hosts.is_empty()).collect();
    hosts.resize(count, Hosts::new());
    hosts
}

/// Returns the host of `host:port`, if it identifies a machine. Redis writes IPv6 addresses without brackets.
fn hosts_of(address: &str) -> Hosts {
    identifying([address.rsplit_once(':').map_or(address, |(host, _)| host).trim_matches(['[', ']'])])
}

/// Returns `host:port` of the process that reads this file, if the file identifies its machine.
fn own_address(file: &[Line]) -> Option<String> {
    let announced = |option: &str| {
        let words = file.iter().rev().map(|line| &line[usize::from(line[0] == "sentinel")..]);
        words
            .filter(|words| words.len() == 2 && words[0].to_lowercase().ends_with(option))
            .map(|words| &*words[1])
            .next()
    };
    let bound = file.iter().rev().find(|line| line[0] == "bind").into_iter().flat_map(|line| &line[1..]);
    let host = identifying(announced("announce-ip").into_iter().chain(bound.map(String::as_str)))
        .into_iter()
        .next()?;
    let usual = if is_of_sentinel(file) { "26379" } else { "6379" };
    Some(format!("{host}:{}", announced("announce-port").or(value(file, "port")).unwrap_or(usual)))
}

fn check_primaries(sentinels: &[&Vec<Line>]) -> Result<(), Error> {
    let primaries = addresses(sentinels, "monitor");
    if primaries.len() < 2 {
        return Ok(());
    }
    let all = Vec::from_iter(primaries).join(", ");
    let help = "let `sentinel monitor` name the same one in all files, or give the files of one deployment";
    Err(Error::BadInput(format!("these sentinels watch different primaries: {all}\n  help: {help}")))
}

/// The lines `sentinel OPTION GROUP ..` of the first group in a file.
fn of_group<'f>(file: &'f [Line], option: &'f str) -> impl Iterator<Item = &'f [String]> {
    let is = |words: &[String], option: &str| {
        words[0] == "sentinel" && words.len() > 3 && present(&words[1].to_lowercase()) == option
    };
    let group = file.iter().find(|words| is(words, "monitor")).map(|words| &words[2]);
    let of = move |words: &&[String]| is(words, option) && Some(&words[2]) == group;
    file.iter().map(|words| words.as_slice()).filter(of)
}

/// Hosts and ports that these lines name. Peers that a sentinel has only counted have none.
fn addresses(files: &[&Vec<Line>], option: &str) -> BTreeSet<String> {
    let address = |words: &[String]| words[3..].iter().take(2).cloned().collect::<Vec<_>>().join(":");
    files
        .iter()
        .flat_map(|file| of_group(file, option))
        .filter(|words| words.len() > 4)
        .map(address)
        .collect()
}

fn value<'f>(file: &'f [Line], option: &str) -> Option<&'f str> {
    file.iter().rev().find(|words| present(&words[0]) == option)?.get(1).map(String::as_str)
}

/// Sentinels take two servers with one address for the same one.
fn check_announced(servers: &[&Vec<Line>]) -> Result<(), Error> {
    let mut announced = BTreeSet::new();
    for file in servers {
        let Some(host) = value(file, "replica-announce-ip") else { continue };
        let port = value(file, "replica-announce-port").or(value(file, "port")).unwrap_or("6379");
        let address = format!("{host}:{port}");
        if !announced.insert(address.clone()) {
            let what =
                format!("two of these servers announce the address {address}: sentinels treat them as one");
            let help = "give each server a `replica-announce-ip` of its own";
            return Err(Error::BadInput(format!("{what}\n  help: {help}")));
        }
    }
    Ok(())
}

/// A sentinel takes what another one with its id says for its own words.
fn check_ids(sentinels: &[&Vec<Line>]) -> Result<(), Error> {
    let mut ids = BTreeSet::new();
    let id = |file: &Vec<Line>| {
        let is_id = |words: &[String]| words.len() == 3 && words[0] == "sentinel" && words[1] == "myid";
        file.iter().rev().find(|words| is_id(words)).map(|words| words[2].clone())
    };
    let twice = sentinels.iter().filter_map(|file| id(file)).find(|id| !ids.insert(id.clone()));
    let Some(id) = twice else { return Ok(()) };
    let what = format!(
        "two of these sentinels have the id {id}: they never find each other, and no majority of them promotes a replica"
    );
    let help = "remove the line `sentinel myid` from the copied files: each sentinel makes an id of its own";
    Err(Error::BadInput(format!("{what}\n  help: {help}")))
}

#[cfg(test)]
mod tests {
    use super::*;

    fn seen(files: &[&str]) -> Result<Seen, Error> {
        let line = Line::of;
        super::seen(
            &files.iter().map(|text| text.lines().map(line).collect()).collect::<Vec<_>>(),
            &Elsewhere::default(),
        )
    }

    fn counted(files: &[&str]) -> Option<(u32, u32, bool)> {
        let Seen { nodes, placement, .. } = seen(files).expect("they agree");
        let together = placement.arbiters.iter().all(|machine| placement.data.contains(machine));
        nodes.map(|nodes| (nodes.replicas, nodes.sentinels, together))
    }

    const MONITOR: &str = "sentinel monitor m 10.0.0.1 6379 1\n";

    #[test]
    fn each_file_is_a_node_and_each_node_counts_once() {
        assert_eq!(counted(&[MONITOR, "port 6379"]), None);
        assert_eq!(counted(&["port 6379", "replicaof a 6379", MONITOR, MONITOR]), Some((1, 2, true)));
        assert_eq!(counted(&["port 6379", MONITOR, MONITOR]), Some((2, 2, false)));
        let wrote = |other: &str| {
            format!(
                "{MONITOR}sentinel known-replica m 10.0.0.2 6379\nsentinel known-sentinel m {other} 26379 a"
            )
        };
        let (one, two) = (wrote("10.0.0.2"), wrote("10.0.0.1"));
        assert_eq!(counted(&[&one]), Some((1, 2, true)));
        assert_eq!(counted(&[&one, &two]), Some((1, 2, true)));
        assert_eq!(counted(&[&wrote("10.0.0.3")]), Some((1, 2, false)));
    }

    #[test]
    fn sentinels_share_machines_with_data_nodes_where_their_addresses_say_so() {
        let file = |own: &str| {
            format!(
                "{own}{MONITOR}sentinel known-replica m 10.0.0.2 6379\nsentinel known-sentinel m 10.0.0.2 26379 a\n\
                 sentinel known-sentinel m 10.0.0.3 26379 b"
            )
        };
        // The data nodes have the machines 0 and 1.
        let machines = |own: &str| seen(&[&file(own)]).expect("it agrees with itself").placement.arbiters;
        assert_eq!(machines(""), [1, 2, 0], "two machines with both, and one for a vote");
        assert_eq!(machines("bind 10.0.0.1 127.0.0.1\n"), [1, 2, 0]);
        assert_eq!(machines("sentinel announce-ip 10.0.0.4\n"), [1, 2, 3]);
    }

    #[test]
    fn files_that_contradict_each_other_are_refused() {
        let why = |files: &[&str]| format!("{:?}", seen(files).expect_err("they do not fit"));
        let other = MONITOR.replace("10.0.0.1", "10.0.0.2");
        assert!(why(&[MONITOR, &other]).contains("watch different primaries: 10.0.0.1:6379, 10.0.0.2:6379"));
        let announces = "replica-announce-ip redis1";
        assert!(why(&[announces, announces]).contains("announce the address redis1:6379"));
        let copied = format!("{MONITOR}sentinel myid 0a1b");
        assert!(why(&[&copied, MONITOR, &copied]).contains("have the id 0a1b"));
    }
}
