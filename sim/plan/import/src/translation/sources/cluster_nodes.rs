//! Parses the output of `redis-cli cluster nodes`, `--cluster check` and `cluster info`, to find how many
//! shards and replicas a cluster has and on which machines they run.

use crate::Error;
use crate::translation::deployment::cluster::{drill_order, shards_of_replicas};
use crate::translation::deployment::machines::{Machines, identifying, numbered, shared};
use crate::translation::deployment::{Deployment, Nodes};
use crate::translation::redis::line::Line;
use firedrill_checkers::text::{count, plural};
use firedrill_contract::terms::CompactSort;
use firedrill_files::input::{Ledger, Place, limits};

/// A cluster has so many slots.
const SLOTS: u32 = 16_384;

/// One node of the output.
#[derive(Clone, Debug, PartialEq, Eq)]
struct Member {
    id: String,
    address: String,
    /// The address without its port.
    host: String,
    /// The name that it announces, if it has one.
    name: String,
    /// The id of the primary that a replica follows.
    follows: Option<String>,
    /// How many slots it has.
    slots: u32,
    first_slot: u32,
    /// The node that printed this cannot reach it.
    failing: bool,
}

/// A cluster as one of its nodes sees it.
#[derive(Clone, Debug, Default)]
pub(crate) struct ClusterNodes {
    pub nodes: Nodes,
    /// Options that the nodes must have.
    pub lines: Vec<Line>,
    /// It is from `cluster info`, which says less than a list of the nodes.
    pub only_counts: bool,
    assumed: Vec<String>,
    used: Vec<String>,
    warnings: Vec<String>,
    /// Nodes that share a machine, as scenarios have them.
    machines: Vec<Vec<String>>,
}

/// The beginnings of the lines that `--cluster check` prints beside its nodes, and of the last line of a `nodes.conf`.
const REMARKS: [&str; 9] =
    [">>>", "[OK]", "[ERR]", "[WARNING]", "M: ", "S: ", "slots:", "replicates ", "vars "];

/// Whether a text is the output of one of these commands.
pub(crate) fn is_output(text: &str) -> bool {
    let is_node = |line: &str| {
        let words: Vec<&str> =
            line.split_whitespace().take(12).map(|word| word.trim_matches(['"', '\''])).collect();
        (0..words.len()).any(|at| begins(&words[at..]))
    };
    text.lines().any(|line| is_node(line) || line.starts_with("cluster_known_nodes:"))
}

/// Returns the cluster that an output describes. `first` is the place of its first line.
pub(super) fn read(ledger: &Ledger, text: &str, first: &Place) -> Result<ClusterNodes, Error> {
    if text.lines().count() + text.matches("\\n").count() > 4 * limits::REPLICAS as usize {
        return Err(limits::exceeded(first, &format!("{} nodes", limits::REPLICAS)));
    }
    for (at, line) in
        text.lines().map(str::trim).enumerate().filter(|(_, line)| !line.trim_matches('"').is_empty())
    {
        let field = line
            .split_once(':')
            .map(|(name, _)| name)
            .filter(|name| name.starts_with("cluster_") || name.starts_with("total_cluster"));
        let entry = ledger
            .add(first.at(first.line + at), field.unwrap_or("a line that is not a node of the cluster"))?;
        let is_remark = REMARKS.iter().any(|start| line.starts_with(start))
            || line.contains("replica(s)")
            || line.contains(" keys ");
        if is_output(line) || field.is_some() || is_remark {
            entry.mark_used();
        }
    }
    let (file, numbered) = (first.at(0), "\n".repeat(first.line.saturating_sub(1)) + text);
    let damaged = |why: String| file.error(&why, "copy the output again, as the server prints it");
    let mut members = members(&numbered).map_err(damaged)?;
    if members.is_empty() {
        members = checked(&numbered).map_err(damaged)?;
    }
    let complaints = text.lines().filter_map(|line| line.trim().strip_prefix("[ERR] ")).map(complaint);
    let found = if members.is_empty() { ClusterNodes::of_info(text) } else { ClusterNodes::of(&members) };
    let found = found.ok_or_else(|| {
        file.error("no primary of this cluster has slots", "give all lines that a node of the cluster prints")
    })?;
    Ok(found.with(complaints.collect()))
}

/// The nodes that a text lists, each once. Terminals and logs put a prompt, a time or a quote before a line, and some programs print `\n`.
/// A line that was damaged on its way is an error: without it this would be another cluster.
fn members(text: &str) -> Result<Vec<Member>, String> {
    let mut found: Vec<Member> = Vec::new();
    for (line, number) in text.replace("\\n", "\n").lines().zip(1..) {
        let words: Vec<&str> = line.split_whitespace().map(|word| word.trim_matches(['"', '\''])).collect();
        let at_line = |why: String| format!("line {number}: {why}");
        // `M: ID HOST:PORT` is a line of `--cluster check`.
        let begins =
            |at: &usize| begins(&words[*at..]) && !(*at > 0 && ["M:", "S:"].contains(&words[at - 1]));
        let Some(at) = (0..words.len()).find(begins) else { continue };
        let member = member(&words[at..]).map_err(at_line)?;
        found.extend(member.filter(|member| found.iter().all(|known| known.id != member.id)));
    }
    Ok(found)
}

/// The nodes that `redis-cli --cluster check` lists, each in several lines:
///
/// ```text
/// M: ID HOST:PORT
///    slots:[0-5460] (5461 slots) master
/// S: ID HOST:PORT
///    slots: (0 slots) slave
///    replicates ID
/// ```
fn checked(text: &str) -> Result<Vec<Member>, String> {
    let mut found: Vec<Member> = Vec::new();
    for (line, number) in text.lines().map(str::trim).zip(1..) {
        if let Some(node) = line.strip_prefix("M: ").or_else(|| line.strip_prefix("S: ")) {
            let Some((id, address)) = node.split_once(' ').filter(|(id, _)| is_id(id)) else {
                return Err(format!("line {number}: `{node}` is not a node with its address"));
            };
            found.push(Member::new(id, address));
        } else if let Some(node) = found.last_mut() {
            if let Some(slots) = line.strip_prefix("slots:") {
                let ranges = slots.split(" (").next().unwrap_or_default().split(',');
                let ranges = ranges.map(|range| range.trim().trim_matches(['[', ']']));
                node.own(ranges.filter(|range| !range.is_empty()))
                    .map_err(|why| format!("line {number}: {why}"))?;
            } else if let Some(primary) = line.strip_prefix("replicates ") {
                node.follows = Some(primary.to_owned());
            }
        }
    }
    Ok(found)
}

/// What a check found wrong.
fn complaint(text: &str) -> String {
    format!(
        "{}, says the check. The scenarios begin with a healthy cluster",
        text.trim_end_matches(['.', '!'])
    )
}

/// Whether these are the words of a node: its id, maybe damaged, then `HOST:PORT@BUS` and its flags, or the first of them.
fn begins(words: &[&str]) -> bool {
    let [id, address, rest @ ..] = words else { return false };
    let has_flags = rest.first().is_some_and(|flags| {
        flags.split(',').any(|flag| ["myself", "master", "slave", "handshake", "noaddr"].contains(&flag))
    });
    let is_hex = id.len() > 1 && id.bytes().all(|byte| byte.is_ascii_hexdigit());
    address.contains(':') && (is_id(id) || is_hex && has_flags)
}

fn is_id(word: &str) -> bool {
    word.len() == 40 && word.bytes().all(|byte| byte.is_ascii_hexdigit())
}

/// `ID HOST:PORT@BUS,NAME,more=.. FLAGS PRIMARY PING PONG EPOCH LINK SLOTS..`. Nodes that have not joined yet, or have no address any more, are
/// left out.
fn member(words: &[&str]) -> Result<Option<Member>, String> {
    let [id, address, flags, primary, _, _, _, _, slots @ ..] = words else {
        return Err("this node's line is truncated".to_owned());
    };
    if !is_id(id) {
        return Err(format!("`{id}` is not a node id: it has {} characters, not 40", id.len()));
    }
    if flags.split(',').any(|flag| ["handshake", "noaddr"].contains(&flag)) {
        return Ok(None);
    }
    let (address, more) = address.split_once(',').unwrap_or((address, ""));
    let address = address.split('@').next().unwrap_or(address);
    let mut node = Member {
        name: more.split(',').next().filter(|name| !name.contains('=')).unwrap_or("").to_owned(),
        follows: is_id(primary).then(|| (*primary).to_owned()),
        failing: flags.split(',').any(|flag| ["fail?", "fail"].contains(&flag)),
        ..Member::new(id, address)
    };
    // Slots that move stand in brackets.
    node.own(slots.iter().copied().filter(|range| !range.starts_with('[')))?;
    Ok(Some(node))
}

impl Member {
    fn new(id: &str, address: &str) -> Member {
        Member {
            id: id.to_owned(),
            host: address.rsplit_once(':').map_or(address, |(host, _)| host).to_owned(),
            address: address.to_owned(),
            name: String::new(),
            follows: None,
            slots: 0,
            first_slot: SLOTS,
            failing: false,
        }
    }

    fn own<'r>(&mut self, ranges: impl Iterator<Item = &'r str>) -> Result<(), String> {
        for range in ranges {
            let (first, last) = slots_of(range)?;
            self.slots = (self.slots + last + 1 - first).min(SLOTS);
            self.first_slot = self.first_slot.min(first);
        }
        Ok(())
    }
}

/// `5461-10922`, or one number.
fn slots_of(range: &str) -> Result<(u32, u32), String> {
    let (first, last) = range.split_once('-').unwrap_or((range, range));
    let slot = |text: &str| text.parse::<u32>().map_err(|_| format!("`{range}` is not a range of slots"));
    let (first, last) = (slot(first)?, slot(last)?);
    match last {
        SLOTS.. => Err(format!("slot {last} does not exist: the last one is {}", SLOTS - 1)),
        _ if first > last => Err(format!("`{range}` is not a range of slots")),
        _ => Ok((first, last)),
    }
}

impl ClusterNodes {
    fn of(members: &[Member]) -> Option<ClusterNodes> {
        let mut found =
            ClusterNodes { lines: vec![Line::of("cluster-enabled yes")], ..ClusterNodes::default() };
        let (mut primaries, others): (Vec<&Member>, Vec<&Member>) =
            members.iter().partition(|node| node.slots > 0);
        primaries.compact_sort_by_key(|primary| primary.first_slot);
        let mut shards: Vec<Vec<&Member>> = primaries.iter().map(|primary| vec![*primary]).collect();
        let mut idle = 0;
        for node in others {
            let follows = |shard: &&mut Vec<&Member>| node.follows.as_ref() == Some(&shard[0].id);
            match shards.iter_mut().find(follows) {
                Some(shard) => shard.push(node),
                None => idle += 1,
            }
        }
        if shards.is_empty() {
            return None;
        }
        let replicas = |shard: &Vec<&Member>| shard.len() as u32 - 1;
        // Among equal shards, the drills strike one whose machine takes all its copies or the majority along.
        let survives = |shard: &Vec<&Member>| {
            let is_apart = |node: &&&Member| node.host != shard[0].host;
            shard.iter().any(|node| is_apart(&node))
                && primaries.iter().filter(is_apart).count() * 2 > primaries.len()
        };
        shards.compact_sort_by_key(|shard| (drill_order(replicas(shard)), survives(shard)));
        found.nodes = Nodes { shards: shards.iter().map(replicas).collect(), ..Nodes::default() };
        if idle > 0 {
            let nodes = plural(idle, "node");
            found.assumed.push(format!(
                "{nodes} left out: a primary without slots serves no keys and has no vote in a failover"
            ));
        }
        found.look_at_slots(&primaries);
        found.look_at_failures(&primaries);
        found.share_machines(&shards);
        let named = members.iter().find(|node| !node.name.is_empty());
        found.lines.extend(named.map(|node| Line::of(&format!("cluster-announce-hostname {}", node.name))));
        Some(found)
    }

    /// `cluster info` has only numbers: those of the primaries with slots, and of all nodes.
    fn of_info(text: &str) -> Option<ClusterNodes> {
        let number = |name: &str| {
            let value =
                |line: &str| line.trim().strip_prefix(name)?.strip_prefix(':')?.trim().parse::<u32>().ok();
            text.lines().find_map(value).filter(|number| *number <= SLOTS)
        };
        let (primaries, all) = (number("cluster_size")?.max(1), number("cluster_known_nodes")?);
        let spread =
            "the nodes without slots are replicas, spread evenly (add what `redis-cli cluster nodes` prints)";
        let mut found = ClusterNodes {
            nodes: Nodes::of_cluster(primaries, all),
            assumed: Vec::from_iter((all > primaries).then(|| spread.to_owned())),
            lines: vec![Line::of("cluster-enabled yes")],
            only_counts: true,
            ..ClusterNodes::default()
        };
        if let Some(served) = number("cluster_slots_ok").filter(|_| text.contains("cluster_state:fail")) {
            found.warnings.push(format!(
                "this cluster was down when this was printed, with {} of {} slots served. The scenarios begin with all nodes up",
                count(served.into()),
                count(SLOTS.into())
            ));
        }
        Some(found)
    }

    fn with(mut self, warnings: Vec<String>) -> ClusterNodes {
        self.warnings.extend(warnings);
        self
    }

    fn look_at_slots(&mut self, primaries: &[&Member]) {
        let all: u32 = primaries.iter().map(|primary| primary.slots).sum();
        if all < SLOTS {
            let missing = plural(u64::from(SLOTS - all), "slot");
            let comes = "the cluster refuses all keys, unless `cluster-require-full-coverage` is off";
            self.warnings.push(format!("{missing} without a primary: {comes}"));
        }
        let even = SLOTS / primaries.len().max(1) as u32;
        if primaries.iter().any(|primary| primary.slots.abs_diff(even) > even / 4) {
            self.assumed.push("the same number of slots for each primary".to_owned());
        }
    }

    /// The output may be that of a cluster in trouble.
    fn look_at_failures(&mut self, primaries: &[&Member]) {
        let failing: Vec<&str> =
            primaries.iter().filter(|node| node.failing).map(|node| &*node.address).collect();
        if !failing.is_empty() {
            let (of, all) = (failing.len(), primaries.len());
            let which = failing.join(", ");
            let down = if of * 2 >= all { ", too many for a failover" } else { "" };
            self.warnings.push(format!(
                "{of} of {all} primaries had failed when this was printed{down}: {which}. The scenarios begin with all nodes up"
            ));
        }
    }

    /// The simulated nodes are numbered by rounds: all primaries, then a replica of each, and so on.
    fn share_machines(&mut self, shards: &[Vec<&Member>]) {
        let mut left: Vec<_> = shards.iter().map(|shard| shard.iter().copied()).collect();
        let order = (0..shards.len()).chain(shards_of_replicas(&self.nodes.shards));
        let nodes: Vec<&Member> = order.filter_map(|shard| left[shard].next()).collect();
        let mut known = Machines::default();
        let hosts: Vec<usize> = nodes.iter().map(|node| known.of(&identifying([&*node.host]))).collect();
        let addresses: Vec<&str> = nodes.iter().map(|node| &*node.address).collect();
        self.used.push(format!("node-1 to node-{} are {}", addresses.len(), addresses.join(", ")));
        let machines = shared(numbered("node", &hosts));
        let zones = match nodes.len() - shards.len() {
            _ if !machines.is_empty() => Some("the machines in three zones, in turn"),
            0 => None,
            _ => Some("each replica in another zone than its primary"),
        };
        let zones = zones.map(|zones| format!("{zones}: else list the nodes of each zone in `zones`"));
        self.assumed.extend(zones);
        self.machines = machines;
        if self.machines.is_empty() {
            let machines = "a machine for each node: else list those that share one in `machines`";
            self.assumed.push(machines.to_owned());
        }
    }

    /// Adds what the output says to the deployment.
    pub fn apply(self, found: &mut Deployment) {
        found.assumed.extend(self.assumed);
        found.used.extend(self.used);
        found.warnings.extend(self.warnings);
        found.machines.extend(self.machines);
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    /// A line of the output; nodes are told apart by one digit.
    fn node(id: char, host: &str, primary: char, slots: &str) -> String {
        let name = |id: char| id.to_string().repeat(if id == '-' { 1 } else { 40 });
        let role = if primary == '-' { "master" } else { "slave" };
        format!("{} {host} {role} {} 0 1426238317239 4 connected {slots}", name(id), name(primary))
    }

    fn read(lines: &[String]) -> ClusterNodes {
        let members = members(&lines.join("\n")).expect("no line is damaged");
        ClusterNodes::of(&members).expect("some primary has slots")
    }

    #[test]
    fn shards_replicas_names_and_machines_are_in_the_output() {
        let found = read(&[
            node('a', "10.0.0.1:6379@16379,one,shard-id=x", '-', "0-8191"),
            node('b', "10.0.0.2:6379@16379,two", '-', "8192-16383 [5461->-cccc]"),
            node('c', "10.0.0.2:6380@16380,", 'a', ""),
            node('d', "10.0.0.1:6380", 'b', ""),
        ]);
        assert_eq!(found.nodes.shards, [1, 1]);
        assert_eq!(found.machines, [["node-1", "node-4"], ["node-2", "node-3"]]);
        assert_eq!(found.lines[1], Line::of("cluster-announce-hostname one"));
        assert!(found.assumed.len() == 1 && found.warnings.is_empty(), "{found:?}");
        assert_eq!(
            found.used,
            ["node-1 to node-4 are 10.0.0.1:6379, 10.0.0.2:6379, 10.0.0.2:6380, 10.0.0.1:6380"]
        );
    }

    #[test]
    fn prompts_times_and_quotes_before_a_line_do_not_matter() {
        let (a, b) = (node('a', "h:1", '-', "0-16383"), node('b', "i:1", 'a', ""));
        let logged = [
            "127.0.0.1:6379> cluster nodes".to_owned(),
            format!("2026-12-23 04:00:00 {a}"),
            format!("\"{b}\\n"),
        ];
        assert_eq!(read(&logged).nodes.shards, [1]);
        let escaped = members(&format!("\"{a}\\n{b}\\n\"")).expect("no line is damaged");
        assert_eq!(escaped.len(), 2, "one line of a client that escapes");
    }

    #[test]
    fn a_damaged_line_is_named_and_makes_no_smaller_cluster() {
        let whole = node('a', "h:1@2", '-', "0-8191");
        let damaged = |line: &str| members(&format!("{whole}\n{line}")).expect_err("it is damaged");
        let other = node('b', "i:1@2", '-', "8192-16383");
        assert_eq!(
            damaged(&other[1..]),
            format!("line 2: `{}` is not a node id: it has 39 characters, not 40", "b".repeat(39))
        );
        assert_eq!(
            damaged(&other.replace("16383", "163838")),
            "line 2: slot 163838 does not exist: the last one is 16383"
        );
        assert_eq!(damaged(&other[..60]), "line 2: this node's line is truncated");
        assert_eq!(
            damaged(&other.replace("8192-", "8192--")),
            "line 2: `8192--16383` is not a range of slots"
        );
        assert_eq!(members("port 6379\nbind 10.0.0.1:1 master\n# abc is: not master"), Ok(Vec::new()));
    }

    #[test]
    fn nodes_that_had_failed_are_named() {
        let failed = node('b', "i:1", '-', "8192-16383").replace("master", "master,fail?");
        let found = read(&[node('a', "h:1", '-', "0-8191"), failed]);
        assert!(
            found.warnings[0].starts_with(
                "1 of 2 primaries had failed when this was printed, too many for a failover: i:1."
            ),
            "{found:?}"
        );
    }

    #[test]
    fn what_is_uneven_or_missing_is_said() {
        let found = read(&[
            node('a', "h:1", '-', "0-100"),
            node('b', "i:1", 'a', ""),
            node('c', "j:1", '-', "101-9999"),
        ]);
        assert_eq!(found.nodes.shards, [1, 0]);
        assert_eq!((found.assumed.len(), found.warnings.len()), (3, 1), "{found:?}");
    }

    #[test]
    fn a_check_lists_the_same_in_other_words() {
        let id = |id: char| id.to_string().repeat(40);
        let check = |slots: &str| {
            format!(
                "h:1 (aaaaaaaa...) -> 5 keys | 8192 slots | 1 slaves.\n>>> Performing Cluster Check (using node h:1)\n\
                 M: {a} h:1\n   slots:{slots} (8192 slots) master\n   1 additional replica(s)\n\
                 S: {c} i:1\n   slots: (0 slots) slave\n   replicates {a}\n\
                 M: {b} j:1\n   slots:[8192-16383] (8192 slots) master\n[ERR] Nodes don't agree about configuration!",
                a = id('a'),
                b = id('b'),
                c = id('c')
            )
        };
        for slots in ["[0-8191]", "0-5,6-8191"] {
            assert_eq!(members(&check(slots)), Ok(Vec::new()));
            let members = checked(&check(slots)).expect("no line is damaged");
            let found = ClusterNodes::of(&members).expect("some primary has slots");
            assert_eq!(found.nodes.shards, [1, 0], "one of them has a replica");
            assert!(found.warnings.is_empty(), "all slots are there: {found:?}");
        }
        assert!(
            checked(&check("[0-81910]"))
                .expect_err("no such slot")
                .starts_with("line 4: slot 81910 does not")
        );
        assert_eq!(checked("port 6379"), Ok(Vec::new()));
    }

    #[test]
    fn the_numbers_of_cluster_info_are_enough() {
        let info = "cluster_state:ok\r\ncluster_known_nodes:10\r\ncluster_size:5\r\n";
        let nodes = ClusterNodes::of_info(info).expect("it is one").nodes;
        assert_eq!(nodes.shards, [1; 5]);
        assert!(ClusterNodes::of_info("port 6379").is_none());
        let down = info.replace(":ok", ":fail") + "cluster_slots_ok:5461\r\n";
        let warnings = ClusterNodes::of_info(&down).expect("it is one").warnings;
        assert!(warnings[0].contains("with 5,461 of 16,384 slots served"), "{warnings:?}");
    }
}
