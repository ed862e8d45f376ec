//! Copies the instances of VRRP in a `keepalived.conf`. The real keepalived interprets every line that is not changed here.

use super::{Changes, VARIABLES, has_variables, short};
use crate::Error;
use crate::translation::deployment::Deployment;
use crate::translation::deployment::machines::{Hosts, identifying};
use firedrill_contract::terms::CompactSort;
use firedrill_files::input::rules::is_listed;
use firedrill_files::input::{Entry, Ledger, Place};
use firedrill_simulator::layout::SIMULATED;
use std::cmp::Reverse;
use std::collections::BTreeSet;
use std::net::IpAddr;

/// No block of keepalived is nested this deeply.
const DEPTH_MAX: usize = 8;
/// Each machine costs two real programs.
const MACHINES_MAX: usize = 5;
/// The floating addresses are the last ones of the simulated network's first 256, which no machine has.
const FIRST_FLOATING: usize = 200;
const FLOATING_MAX: usize = 50;
/// The priority of an instance that states none.
const PRIORITY: u8 = 100;

/// The keywords about the process and its messages.
const OF_PROCESS: &str = "notification_email* smtp_* enable_script_security script_user user enable_snmp* enable_traps snmp_* enable_dbus \
    dbus_* max_auto_priority vrrp_priority vrrp_rt_priority vrrp_no_swap vrrp_rlimit_* *process_name* lvs_* use_pid_dir debug";

/// The keywords that need parts of the kernel that are not simulated.
const OF_KERNEL: &str = "virtual_server* virtual_routes virtual_rules static_* use_vmac vmac_* use_ipvlan *track_process *track_file \
    track_bfd bfd_instance net_namespace* vrrp_strict vrrp_iptables vrrp_ipsets nftables* no_accept";

const LEFT_OUT: &str = "lines about keepalived's process and its mails are left out";
const MAPPED: &str = "addresses are replaced";

pub(super) struct Copy {
    /// One template for all machines.
    pub text: String,
    /// The addresses of each machine, as far as the files have them.
    pub machines: Vec<Hosts>,
    /// The floating address to which clients connect.
    pub address: String,
}

/// A keyword with its values, and the block that follows them.
struct Item {
    words: Vec<String>,
    entry: Entry,
    block: Option<Vec<Item>>,
}

struct Copier<'a> {
    changes: &'a mut Changes,
    /// One file stands for all machines.
    is_shared: bool,
    /// The floating addresses and the passwords of all files, which get their replacements by their order.
    addresses: Vec<String>,
    passwords: Vec<String>,
}

/// Copies the files, one for each machine. `bound` is the address at which HAProxy listens.
pub(super) fn copy(
    ledger: &Ledger,
    files: &[(Place, String)],
    bound: &str,
    changes: &mut Changes,
    found: &mut Deployment,
) -> Result<Option<Copy>, Error> {
    let Some((first, _)) = files.first() else { return Ok(None) };
    if let Some((place, _)) = files.get(MACHINES_MAX) {
        return Err(
            place.error(&format!("more than {MACHINES_MAX} proxies are not simulated"), "give fewer files")
        );
    }
    let mut machines =
        files.iter().map(|(place, text)| parse(ledger, place, text)).collect::<Result<Vec<_>, _>>()?;
    // The drill `proxy-lost` begins with the first machine, which is the most likely to hold the address.
    machines.compact_sort_by_key(|items| Reverse(instance_of(items, bound).map(priority)));
    let mut copier =
        Copier { changes, is_shared: files.len() == 1, addresses: Vec::new(), passwords: Vec::new() };
    let texts: Vec<String> = machines.iter().map(|items| copier.block(items, "", 0)).collect();
    if copier.addresses.is_empty() {
        return Err(first.error(
            "no vrrp_instance has an IPv4 address in `virtual_ipaddress`",
            "add one, or leave this file out",
        ));
    }
    found.warnings.extend(machines.iter().filter_map(|items| unchecked(instance_of(items, bound)?)));
    let address = floating(copier.addresses.iter().position(|address| address == bound).unwrap_or_default());
    let hosts = hosts_of(&machines, bound);
    if hosts.len() > MACHINES_MAX {
        let what = format!("more than {MACHINES_MAX} proxies are not simulated");
        return Err(first.error(&what, "list fewer addresses in `unicast_peer`"));
    }
    if copier.is_shared {
        let others = if hosts.len() == 2 { "a second machine" } else { "each further machine" };
        let has = "has the same keepalived.conf with `state BACKUP` and a priority that is lower by 1";
        found.assumed.push(format!("{others} {has} (give the file of each machine)"));
        return Ok(Some(Copy { text: texts.concat(), machines: hosts, address }));
    }
    if hosts.len() > texts.len() {
        let has = "have the keepalived.conf with the lowest priority (give the file of each machine)";
        found.assumed.push(format!("the further machines in `unicast_peer` {has}"));
    }
    let own = |(text, number): (&String, usize)| {
        let is = if number == texts.len() && hosts.len() > number { ">=" } else { "==" };
        format!("{{% if number {is} {number} -%}}\n{text}{{% endif -%}}\n")
    };
    Ok(Some(Copy { text: texts.iter().zip(1..).map(own).collect(), machines: hosts, address }))
}

/// Returns the addresses of each machine: first those of the files, and then the peers that have no file.
fn hosts_of(files: &[Vec<Item>], bound: &str) -> Vec<Hosts> {
    let read = |items: &Vec<Item>| -> (Hosts, Hosts) {
        let lines =
            || instance_of(items, bound).into_iter().flat_map(|instance| instance.block.iter().flatten());
        let own = lines()
            .filter(|item| item.words[0].ends_with("cast_src_ip"))
            .filter_map(|item| item.words.get(1));
        let peers = lines()
            .filter(|item| item.words[0] == "unicast_peer")
            .flat_map(|item| item.block.iter().flatten());
        let peers = peers.flat_map(|item| &item.words).filter(|word| word.parse::<IpAddr>().is_ok());
        (identifying(own.map(String::as_str)), identifying(peers.map(String::as_str)))
    };
    let files: Vec<(Hosts, Hosts)> = files.iter().map(read).collect();
    let mut others: BTreeSet<&String> =
        files.iter().flat_map(|(own, peers)| own.iter().chain(peers)).collect();
    let mut count = others.len().max(files.len()).max(2);
    let mut hosts: Vec<Hosts> = Vec::new();
    for (own, peers) in &files {
        // A machine is the only one that its file does not list as a peer.
        let unlisted: Hosts = others.iter().copied().filter(|host| !peers.contains(host)).cloned().collect();
        hosts.push(if own.is_empty() && unlisted.len() == 1 { unlisted } else { own.clone() });
        count = count.max(peers.iter().filter(|peer| !own.contains(peer)).count() + 1);
    }
    others.retain(|host| hosts.iter().all(|own| !own.contains(host)));
    hosts.extend(others.into_iter().map(|host| vec![host.clone()]));
    hosts.resize(count, Hosts::new());
    hosts
}

/// The addresses of an instance, without the lengths of their prefixes.
fn addresses_of(instance: &Item) -> impl Iterator<Item = &str> {
    let lists = instance.block.iter().flatten().filter(|item| item.words[0].starts_with("virtual_ipaddress"));
    lists.flat_map(|list| list.block.iter().flatten()).filter_map(|item| item.words[0].split('/').next())
}

/// The instance whose address clients use: the one at which HAProxy listens, or else the first.
fn instance_of<'a>(items: &'a [Item], bound: &str) -> Option<&'a Item> {
    let mut instances = items.iter().filter(|item| item.words[0] == "vrrp_instance");
    instances
        .clone()
        .find(|instance| addresses_of(instance).any(|address| address == bound))
        .or_else(|| instances.next())
}

fn priority(instance: &Item) -> u8 {
    let line = instance.block.iter().flatten().find(|item| item.words[0] == "priority");
    line.and_then(|item| item.words.get(1)?.parse().ok()).unwrap_or(PRIORITY)
}

fn unchecked(instance: &Item) -> Option<String> {
    let is_checked =
        instance.block.iter().flatten().any(|item| is_listed("track_script track_process", &item.words[0]));
    let comes = "the address stays on a machine whose HAProxy has stopped";
    (!is_checked).then(|| {
        format!("{}: this vrrp_instance has no `track_script`: {comes}", short(&instance.entry.place()))
    })
}

fn floating(index: usize) -> String {
    format!("{}.{}.0.{}", SIMULATED[0], SIMULATED[1], FIRST_FLOATING + index)
}

/// Returns the index of a value in a list, to which a new one is added.
fn index_in(list: &mut Vec<String>, value: &str) -> usize {
    list.iter().position(|known| known == value).unwrap_or_else(|| {
        list.push(value.to_owned());
        list.len() - 1
    })
}

/// Splits a line as keepalived does: `#` and `!` begin a comment, except between quotes. Words keep their quotes.
fn words(line: &str) -> Vec<String> {
    let (mut spaced, mut is_quoted) = (String::new(), false);
    for c in line.chars() {
        is_quoted ^= c == '"';
        match c {
            _ if is_quoted => spaced.push(c),
            '#' | '!' => break,
            '{' | '}' => spaced.extend(['\n', c, '\n']),
            _ => spaced.push(if c.is_whitespace() { '\n' } else { c }),
        }
    }
    spaced.split('\n').filter(|word| !word.is_empty()).map(str::to_owned).collect()
}

fn parse(ledger: &Ledger, file: &Place, text: &str) -> Result<Vec<Item>, Error> {
    let unbalanced = |place: &Place| {
        place.error(
            "the braces of this keepalived.conf do not match",
            "check it with `keepalived --config-test`",
        )
    };
    // The blocks that are open, the outermost first.
    let mut open: Vec<Vec<Item>> = vec![Vec::new()];
    for (line, number) in text.lines().zip(1..) {
        let (place, words) = (file.at(number), words(line));
        if has_variables(line.split(['#', '!']).next().unwrap_or_default())
            || words.iter().any(|word| has_variables(word))
        {
            return Err(place.error(VARIABLES, "copy it from one of the machines"));
        }
        for part in words.split_inclusive(|word| word == "{" || word == "}") {
            let (brace, depth) = (part.last().filter(|word| *word == "{" || *word == "}"), open.len());
            let words = part[..part.len() - usize::from(brace.is_some())].to_vec();
            if let Some(keyword) = words.first() {
                let entry = ledger.add(place.clone(), keyword)?;
                open[depth - 1].push(Item { words, entry, block: None });
            }
            match brace.map(String::as_str) {
                Some("{") if depth < DEPTH_MAX && !open[depth - 1].is_empty() => open.push(Vec::new()),
                Some("}") if depth > 1 => {
                    let block = open.pop();
                    open[depth - 2].last_mut().expect("a block follows an item").block = block;
                }
                Some(_) => return Err(unbalanced(&place)),
                None => {}
            }
        }
    }
    open.pop().filter(|_| open.is_empty()).ok_or_else(|| unbalanced(file))
}

impl Copier<'_> {
    /// Returns the copy of the items in a block with the keyword `parent`.
    fn block(&mut self, items: &[Item], parent: &str, depth: usize) -> String {
        let (mut text, indent) = (String::new(), "    ".repeat(depth));
        for item in items {
            item.entry.mark_used();
            match (self.line(item, parent), &item.block) {
                (Some(line), Some(_)) if item.words[0] == "unicast_peer" => {
                    let peers = "{% for peer in vrrp if peer.name != name %}\n{{ peer.ip }}{% endfor %}";
                    text += &format!(
                        "{indent}{line} {{ {}\n{indent}}}\n",
                        peers.replace('\n', &format!("\n{indent}    "))
                    );
                    skip(item);
                }
                (Some(line), Some(block)) => {
                    let lacks_priority = item.words[0] == "vrrp_instance"
                        && block.iter().all(|inner| inner.words[0] != "priority");
                    let priority = match self.is_shared && lacks_priority {
                        true => format!("{indent}    priority {{{{ {PRIORITY} + 1 - number }}}}\n"),
                        false => String::new(),
                    };
                    text += &format!(
                        "{indent}{line} {{\n{priority}{}{indent}}}\n",
                        self.block(block, &item.words[0], depth + 1)
                    );
                }
                (Some(line), None) => text += &format!("{indent}{line}\n"),
                (None, _) => skip(item),
            }
        }
        text
    }

    /// Returns what an item becomes in the copy, without its block.
    fn line(&mut self, item: &Item, parent: &str) -> Option<String> {
        let Item { words, entry, .. } = item;
        let (keyword, value) = (&*words[0], words.get(1).map_or("", String::as_str));
        let mut replace = |by: &str, shown: &str| {
            self.changes.add(entry, shown, MAPPED);
            Some(by.to_owned())
        };
        let why = match keyword {
            _ if words[1..].iter().any(|word| word == "auth_pass") => {
                "it holds a password among other keywords; write one keyword on each line"
            }
            _ if parent.starts_with("virtual_ipaddress") => return self.address(item),
            // These blocks list names, which may look like keywords.
            _ if is_listed("track_script group", parent) => return Some(words.join(" ")),
            _ if parent == "track_interface" => return replace("eth0", &format!("{keyword} is eth0")),
            "interface" if value != "eth0" => return replace("interface eth0", &format!("{value} is eth0")),
            "unicast_src_ip" | "mcast_src_ip" => return replace(&format!("{keyword} {{{{ ip }}}}"), keyword),
            "unicast_peer" => return replace(keyword, keyword),
            "auth_pass" => return Some(self.password(entry, value)),
            "script" => return Some(self.script(item)),
            "state" if self.is_shared => {
                return Some(format!("state {{% if number == 1 %}}{value}{{% else %}}BACKUP{{% endif %}}"));
            }
            "priority" if self.is_shared && value.parse::<u8>().is_ok_and(|priority| priority > 1) => {
                return Some(format!(
                    "priority {{{{ {} + 1 - number }}}}",
                    value.trim_start_matches(['+', '0'])
                ));
            }
            _ if is_listed(OF_PROCESS, keyword) => {
                self.changes.add(entry, keyword, LEFT_OUT);
                return None;
            }
            _ if is_listed("notify* *_script vrrp_notify_*", keyword) && item.block.is_none() => {
                "the script is not run"
            }
            _ if is_listed(OF_KERNEL, keyword) => {
                "only addresses and their checks are simulated, so the copy lacks this line"
            }
            _ if keyword.starts_with("include") => "that file is not read; put its lines here",
            _ if keyword.starts_with(['@', '~']) || words.iter().any(|word| word.starts_with('$')) => {
                VARIABLES
            }
            _ => return Some(words.join(" ")),
        };
        entry.reject(why);
        None
    }

    fn address(&mut self, item: &Item) -> Option<String> {
        let given = item.words[0].split('/').next().unwrap_or_default();
        if given.parse::<std::net::Ipv4Addr>().is_err() || self.addresses.len() >= FLOATING_MAX {
            item.entry.reject(&format!("only {FLOATING_MAX} IPv4 addresses can float"));
            return None;
        }
        let address = floating(index_in(&mut self.addresses, given));
        self.changes.add(&item.entry, &format!("{given} is {address}"), MAPPED);
        Some(address)
    }

    /// Passwords that differ stay different, because such machines ignore each other. keepalived compares only 8 characters.
    fn password(&mut self, entry: &Entry, value: &str) -> String {
        entry.ledger().secrets().learn(value);
        self.changes.add(entry, "auth_pass", "passwords are replaced");
        format!(
            "auth_pass drill-{}",
            1 + index_in(&mut self.passwords, &value.chars().take(8).collect::<String>())
        )
    }

    /// The simulated processes of a machine do not see each other, as in the containers of a pod.
    fn script(&mut self, item: &Item) -> String {
        let command = item.words[1..].join(" ");
        let has = |names: &str| command.split([' ', '/', '"']).any(|word| is_listed(names, word));
        match has("killall pkill pgrep pidof systemctl service")
            && has("haproxy haproxy.service")
            && !["&&", "||", ";"].iter().any(|join| command.contains(join))
        {
            true => self.changes.add(
                &item.entry,
                "script",
                "a check that HAProxy runs is replaced by a connection to its port",
            ),
            false => {
                item.entry.reject("the script is not run; a connection to HAProxy's port takes its place")
            }
        }
        "script /data/check-haproxy".to_owned()
    }
}

/// Accounts for the lines in a block that is not copied. The block's first line is reported for them.
fn skip(item: &Item) {
    for inner in item.block.iter().flatten() {
        inner.entry.mark_used();
        skip(inner);
    }
}
