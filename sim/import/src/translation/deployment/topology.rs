//! Infers the number of servers and sentinels from the peers that a sentinel recorded in its configuration
//! file, and from the number of files.

use crate::Error;
use crate::translation::deployment::Nodes;
use crate::translation::redis::line::Line;
use crate::translation::redis::options::present;
use crate::translation::redis::printed::{CONNECTED, LISTED};
use crate::translation::redis::sides::servers;
use firedrill_terms::CompactSort;
use std::collections::BTreeSet;
use std::net::IpAddr;

/// Where nothing names more of them.
const REPLICAS: u32 = 2;
const SENTINELS: u32 = 3;

/// What the files show.
#[derive(Debug, Default)]
pub(crate) struct Seen {
    /// None if they show nothing.
    pub nodes: Option<Nodes>,
    /// What they leave open.
    pub assumed: Vec<String>,
    /// Nodes that share a machine, where some sentinels do and others do not.
    pub machines: Vec<Vec<String>>,
}

/// The nodes under sentinels that these files belong to, one list of options each. `behind`: so many servers are behind a proxy.
pub(crate) fn seen(files: &[Vec<Line>], behind: usize) -> Result<Seen, Error> {
    let sentinels: Vec<&Vec<Line>> =
        files.iter().filter(|file| of_group(file, "monitor").next().is_some()).collect();
    let servers = servers(files);
    if servers.iter().any(|file| value(file, "cluster-enabled").is_some_and(|on| on == "yes")) {
        return Ok(Seen::default());
    }
    let primaries = addresses(&sentinels, "monitor");
    if primaries.len() > 1 {
        let all = primaries.into_iter().collect::<Vec<_>>().join(", ");
        let help =
            "let `sentinel monitor` name the same one in all files, or give the files of one deployment";
        return Err(Error::BadInput(format!(
            "these sentinels watch different primaries: {all}\n  help: {help}"
        )));
    }
    check_announced(&servers)?;
    check_ids(&sentinels)?;
    let replicas = addresses(&sentinels, "known-replica");
    let others = addresses(&sentinels, "known-sentinel");
    let named = |file: &&Vec<Line>| of_group(file, "known-sentinel").count() + 1;
    let most = sentinels.iter().map(named).max().unwrap_or(0);
    // What a primary and what its sentinels print.
    let connected = files.iter().filter_map(|file| value(file, CONNECTED)?.parse().ok()).max().unwrap_or(0);
    let is_listed = |line: &&Line| line[0] == LISTED;
    let listed = files.iter().flatten().filter(is_listed).map(|line| line.len() - 1).max().unwrap_or(0);
    let counts = [
        replicas.len().max(servers.len().max(behind).saturating_sub(1)).max(connected).max(listed),
        others.len().max(most).max(sentinels.len()),
    ];
    let [count_replicas, count_sentinels] = counts.map(|count| count as u32);
    if count_replicas == 0 && count_sentinels < 2 {
        return Ok(Seen::default());
    }
    let mut assumed = Vec::new();
    let mut or = |count: u32, least: u32, default: u32, what: &str| {
        if count >= least {
            return count;
        }
        assumed.push(format!("{default} {what}: the files name no others"));
        default
    };
    // Four files of two machines, or six of three: the usual way to run few servers.
    let in_pairs = others.is_empty() && sentinels.len() == servers.len() && servers.len() > 1;
    let nodes = Nodes {
        replicas: or(count_replicas, 1, REPLICAS, "replicas"),
        sentinels: or(count_sentinels, 2, SENTINELS, "sentinels"),
        together: in_pairs || share_machines(&primaries, &replicas, &others),
        ..Nodes::default()
    };
    if in_pairs {
        assumed.push("a sentinel on the machine of each server: else leave out `placement`".to_owned());
    }
    let machines = match nodes.together {
        true => Vec::new(),
        false => machines(&sentinels, &primaries, &replicas, &others, nodes.sentinels, &mut assumed),
    };
    Ok(Seen { nodes: Some(nodes), assumed, machines })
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

/// Hosts and ports that these lines name.
fn addresses(files: &[&Vec<Line>], option: &str) -> BTreeSet<String> {
    let address = |words: &[String]| words[3..].iter().take(2).cloned().collect::<Vec<_>>().join(":");
    files.iter().flat_map(|file| of_group(file, option)).map(address).collect()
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
                format!("two of these servers announce the address {address}: sentinels take them for one");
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

/// The machines on which a sentinel runs beside a data node, where other sentinels have machines of their own.
fn machines(
    files: &[&Vec<Line>],
    primaries: &BTreeSet<String>,
    replicas: &BTreeSet<String>,
    others: &BTreeSet<String>,
    sentinels: u32,
    assumed: &mut Vec<String>,
) -> Vec<Vec<String>> {
    let host = |address: &String| address.rsplit_once(':').map(|(host, _)| host.to_owned());
    let servers: Vec<String> = primaries.iter().chain(replicas).filter_map(host).collect();
    let mut watch: BTreeSet<String> = others.iter().filter_map(host).collect();
    watch.extend(files.iter().filter_map(|file| own_host(file)));
    let is_apart = servers.iter().collect::<BTreeSet<_>>().len() == servers.len();
    let mut shared: Vec<usize> = (0..servers.len()).filter(|at| watch.contains(&servers[*at])).collect();
    if !is_apart || shared.is_empty() {
        return Vec::new();
    }
    // No sentinel writes down its own address: where others run beside data nodes, it does too.
    let free = (0..servers.len()).find(|at| !shared.contains(at));
    if let Some(at) = free.filter(|_| watch.len() < sentinels as usize) {
        shared.push(at);
        assumed.push(format!("the sentinel of this file runs on the machine of {}", servers[at]));
    }
    // The first sentinel with the first data node, and so on, as far as there are so many.
    let (mut numbers, mut found): (Vec<u32>, Vec<Vec<String>>) = ((1..=sentinels).collect(), Vec::new());
    shared.compact_sort_by_key(|at| *at >= sentinels as usize);
    for at in shared {
        let same = numbers.iter().position(|number| *number == at as u32 + 1);
        let Some(nth) = same.or(numbers.len().checked_sub(1)) else { break };
        found.push(vec![format!("data-{}", at + 1), format!("sentinel-{}", numbers.remove(nth))]);
    }
    found.compact_sort();
    found
}

/// The address of this sentinel's machine, if its file has it.
fn own_host(file: &[Line]) -> Option<String> {
    let announced = |words: &Line| {
        (words.len() == 3 && words[0] == "sentinel" && words[1].eq_ignore_ascii_case("announce-ip"))
            .then(|| words[2].clone())
    };
    let bound = || {
        let addresses = &file.iter().rev().find(|words| words[0] == "bind")?[1..];
        let is_own = |address: &&String| {
            address.parse::<IpAddr>().is_ok_and(|ip| !ip.is_loopback() && !ip.is_unspecified())
        };
        addresses.iter().find(is_own).cloned()
    };
    file.iter().rev().find_map(announced).or_else(bound)
}

/// Whether each other sentinel has the address of a server.
fn share_machines(
    primaries: &BTreeSet<String>,
    replicas: &BTreeSet<String>,
    others: &BTreeSet<String>,
) -> bool {
    let host = |address: &String| address.rsplit_once(':').map(|(host, _)| host.to_owned());
    let servers: BTreeSet<_> = primaries.iter().chain(replicas).filter_map(host).collect();
    let watch: BTreeSet<_> = others.iter().filter_map(host).collect();
    // With one address for all there is no machine to tell apart.
    servers.len() > replicas.len() && !watch.is_empty() && watch.is_subset(&servers)
}

#[cfg(test)]
mod tests {
    use super::*;

    fn seen(files: &[&str]) -> Result<Seen, Error> {
        let line = Line::of;
        super::seen(&files.iter().map(|text| text.lines().map(line).collect()).collect::<Vec<_>>(), 0)
    }

    fn counted(files: &[&str]) -> Option<(u32, u32, bool)> {
        seen(files).expect("they agree").nodes.map(|nodes| (nodes.replicas, nodes.sentinels, nodes.together))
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
        let machines = |own: &str| seen(&[&file(own)]).expect("it agrees with itself").machines;
        let both = [["data-1", "sentinel-1"], ["data-2", "sentinel-2"]];
        assert_eq!(machines(""), both, "two machines with both, and one for a vote");
        assert_eq!(machines("bind 10.0.0.1 127.0.0.1\n"), both);
        assert_eq!(machines("sentinel announce-ip 10.0.0.4\n"), [["data-2", "sentinel-2"]]);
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
