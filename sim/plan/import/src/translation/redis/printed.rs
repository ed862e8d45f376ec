//! Parses what `redis-cli` prints for `CONFIG GET`, `INFO`, `SENTINEL MASTERS`, `SENTINEL REPLICAS` and `ACL
//! LIST`, in each of its output formats.

use super::conf::words;
use super::line::{Line, Origin};
use super::options::is_option;
use super::release::FIELDS;
use crate::Error;
use firedrill_files::input::limits::{self, exceeded};
use firedrill_files::input::rules::is_listed;
use firedrill_files::input::{Ledger, Place};
use serde_json::Value;
use std::collections::BTreeSet;

/// Marks the lines that follow as printed by a running server.
pub(crate) const PRINTED: &str = "printed";
/// The field of INFO that tells how much data there is.
pub(crate) const USED_MEMORY: &str = "used_memory";
/// The field of INFO that tells how many replicas a primary has.
pub(crate) const CONNECTED: &str = "connected_slaves";
/// A line with the priorities of all replicas of a group.
pub(crate) const LISTED: &str = "replicas";

const STATE: &str = "the field reports the state of a server and sets nothing";

/// The fields of `SENTINEL MASTERS` that are options of `sentinel.conf`.
const OF_GROUP: [&str; 5] = [
    "down-after-milliseconds",
    "failover-timeout",
    "parallel-syncs",
    "notification-script",
    "client-reconfig-script",
];

/// The other fields of `SENTINEL MASTERS`, `SENTINEL REPLICAS` and `SENTINEL SENTINELS`.
const STATE_FIELDS: &str = "name ip port runid flags link-* last-* s-down-time o-down-time info-refresh role-reported* config-epoch num-* \
    quorum failover-state master-* slave-* replica-* voted-leader* down-after-milliseconds";

/// A printed value with its line.
type Item = (String, usize);

/// The addresses of the replicas and of the other sentinels that servers and sentinels list, as `host:port`.
#[derive(Debug, Default)]
pub(crate) struct Peers {
    pub replicas: BTreeSet<String>,
    pub sentinels: BTreeSet<String>,
}

impl Peers {
    /// Adds the peers in the output of one command. An earlier list stays if it is longer, because it may be another sentinel's view.
    pub fn add(&mut self, text: &str) {
        let mut new = Peers::default();
        let of_info = |line: &str| {
            let (ip, rest) = line.trim().strip_prefix("slave")?.split_once(":ip=")?.1.split_once(",port=")?;
            Some(format!("{ip}:{}", rest.split(',').next()?))
        };
        new.replicas.extend(text.lines().filter_map(of_info));
        let items = items(text).filter(|_| !is_info(text)).unwrap_or_default();
        let (pairs, _) = items.as_chunks::<2>();
        for instance in pairs.chunk_by(|_, next| next[0].0 != "name") {
            let value =
                |name: &str| instance.iter().find(|pair| pair[0].0 == name).map_or("", |pair| &*pair[1].0);
            let has = |flag: &str| value("flags").split(',').any(|own| own == flag);
            let address = format!("{}:{}", value("ip"), value("port"));
            new.replicas.extend(has("slave").then(|| address.clone()));
            new.sentinels.extend(has("sentinel").then_some(address));
        }
        for (known, new) in [(&mut self.replicas, new.replicas), (&mut self.sentinels, new.sentinels)] {
            if new.len() > known.len() {
                *known = new;
            }
        }
    }
}

/// Whether a line with this name comes from a field of INFO.
pub(crate) fn is_field(name: &str) -> bool {
    FIELDS.iter().any(|(field, _)| *field == name) || [USED_MEMORY, CONNECTED].contains(&name)
}

/// Whether a text is the output of one of these commands.
pub(crate) fn is_output(text: &str) -> bool {
    is_info(text) || items(text).is_some()
}

/// Returns the output of one command as lines of a configuration file. `first` is the place of the text's first line.
pub(crate) fn parse(ledger: &Ledger, text: &str, first: &Place) -> Result<Vec<Line>, Error> {
    let reader = Reader { ledger, first };
    let lines = match items(text).filter(|_| !is_info(text)) {
        None => reader.info(text)?,
        Some(items) if items.iter().all(|(value, _)| value.starts_with("user ")) => {
            let user =
                |(text, at): &Item| reader.line(*at, text.split_whitespace().map(str::to_owned).collect());
            return items.iter().map(user).collect();
        }
        Some(items)
            if items.iter().any(|(value, _)| {
                value == "link-refcount" || value == "num-other-sentinels" || value == "master-link-status"
            }) =>
        {
            reader.instances(&items)?
        }
        Some(items) => {
            let option = |pair: &[Item]| {
                reader.line(
                    pair[0].1,
                    vec![pair[0].0.clone(), pair.get(1).map(|item| item.0.clone()).unwrap_or_default()],
                )
            };
            items.chunks(2).map(option).collect::<Result<_, _>>()?
        }
    };
    Ok([Line::of(PRINTED)].into_iter().chain(lines).collect())
}

fn is_info(text: &str) -> bool {
    let is_known = |name: &str| is_field(name) || ["role", "sentinel_masters", "aof_enabled"].contains(&name);
    // A line of YAML or of a pika.conf has a space behind the colon.
    let mut fields = text.lines().filter_map(|line| line.trim().split_once(':'));
    fields.any(|(name, value)| is_known(name) && !value.starts_with(' ') && !value.is_empty())
}

struct Reader<'a> {
    ledger: &'a Ledger,
    first: &'a Place,
}

impl Reader<'_> {
    fn place(&self, at: usize) -> Place {
        self.first.at(self.first.line + at)
    }

    fn line(&self, at: usize, words: Vec<String>) -> Result<Line, Error> {
        Line::read(self.ledger, self.place(at), words, Origin::Printed)
    }

    fn info(&self, text: &str) -> Result<Vec<Line>, Error> {
        let written = text
            .lines()
            .map(str::trim)
            .enumerate()
            .filter(|(_, line)| !line.is_empty() && !line.starts_with('#'));
        let value =
            |name: &str| text.lines().find_map(|line| line.trim().strip_prefix(name)?.strip_prefix(':'));
        let (role, port, mut lines) = (value("role"), value("master_port").unwrap_or("6379"), Vec::new());
        // Pika 4.0.1 calls itself 4.0.0, but only it has this offset in the section on replication.
        let pika_4 = match (value("slave_repl_offset"), role) {
            (Some(_), _) => "4.0.1",
            (None, Some(_)) => "4.0.0",
            (None, None) => super::release::PIKA_4_UNDECIDED,
        };
        for (at, line) in written {
            let Some((name, value)) = line.split_once(':').filter(|(name, _)| !name.contains(' ')) else {
                self.ledger.add(self.place(at), "a line that is not a field of INFO")?;
                continue;
            };
            let yes_no = if value == "1" { "yes" } else { "no" };
            let words = match name {
                CONNECTED if role != Some("master") => Vec::new(),
                "pika_version" if value == "4.0.0" => vec![name, pika_4],
                "ReplicationID" => vec!["replication-id", value],
                _ if is_field(name) => vec![name, value],
                "slave_priority" => vec!["slave-priority", value],
                "maxmemory" => vec![name, value],
                "maxmemory_policy" => vec!["maxmemory-policy", value],
                "aof_enabled" => vec!["appendonly", yes_no],
                "cluster_enabled" => vec!["cluster-enabled", yes_no],
                "master_host" if role == Some("slave") => vec!["slaveof", value, port],
                _ if name.starts_with("master") && value.starts_with("name=") => {
                    lines.extend(self.group(&group_of_info(value, at))?);
                    continue;
                }
                _ => Vec::new(),
            };
            match words.is_empty() {
                true => self.ledger.add(self.place(at), name)?.ignore(STATE),
                false => lines.push(self.line(at, words.into_iter().map(str::to_owned).collect())?),
            }
        }
        Ok(lines)
    }

    /// Reads the primaries, replicas or other sentinels that a sentinel lists.
    fn instances(&self, items: &[Item]) -> Result<Vec<Line>, Error> {
        let pairs: Vec<(&str, &str, usize)> =
            items.as_chunks::<2>().0.iter().map(|pair| (&*pair[0].0, &*pair[1].0, pair[0].1)).collect();
        let (mut lines, mut priorities) = (Vec::new(), Vec::new());
        for instance in pairs.chunk_by(|_, next| next.0 != "name") {
            let is_group = instance.iter().any(|(name, ..)| *name == "num-other-sentinels");
            if is_group {
                lines.extend(self.group(instance)?);
            }
            for (name, value, at) in
                instance.iter().filter(|(name, ..)| !is_group || !OF_GROUP.contains(name))
            {
                let entry = self.ledger.add(self.place(*at), name)?;
                if ["slave-priority", "replica-priority"].contains(name) {
                    priorities.push(*value);
                    entry.mark_used();
                } else if is_listed(STATE_FIELDS, name) {
                    entry.ignore(STATE);
                }
            }
        }
        lines.extend((!priorities.is_empty()).then(|| Line::new([LISTED].into_iter().chain(priorities))));
        Ok(lines)
    }

    /// Returns a group that sentinels watch in the words of `sentinel.conf`.
    fn group(&self, fields: &[(&str, &str, usize)]) -> Result<Vec<Line>, Error> {
        let value =
            |name: &str| fields.iter().find(|(own, ..)| *own == name).map_or("", |(_, value, _)| value);
        let name = value("name");
        let mut lines =
            vec![Line::new(["sentinel", "monitor", name, value("ip"), value("port"), value("quorum")])];
        for (option, value, at) in fields.iter().filter(|(option, ..)| OF_GROUP.contains(option)) {
            lines.push(self.line(*at, ["sentinel", option, name, value].map(str::to_owned).into())?);
        }
        let count = |name: &str| value(name).parse::<u32>().unwrap_or(0);
        let replicas = count("num-slaves").max(count("num-replicas"));
        let sentinels = count("num-other-sentinels").max(count("num-sentinels").saturating_sub(1));
        if replicas.max(sentinels) > limits::REPLICAS {
            return Err(exceeded(self.first, &format!("{} replicas", limits::REPLICAS)));
        }
        self.ledger.charge_text((replicas + sentinels) as usize * 500, self.first)?;
        let known = (0..replicas)
            .map(|at| ("known-replica", at))
            .chain((0..sentinels).map(|at| ("known-sentinel", at)));
        lines.extend(known.map(|(option, at)| Line::new(["sentinel", option, name, &at.to_string()])));
        Ok(lines)
    }
}

/// Converts `name=mymaster,status=ok,address=10.0.0.1:6379,slaves=2,sentinels=3` to the fields of `SENTINEL MASTERS`.
fn group_of_info(text: &str, at: usize) -> Vec<(&str, &str, usize)> {
    let fields =
        text.split(',').filter_map(|field| field.split_once('=')).flat_map(|(name, value)| match name {
            "address" => {
                value.rsplit_once(':').map_or(Vec::new(), |(host, port)| vec![("ip", host), ("port", port)])
            }
            "slaves" | "replicas" => vec![("num-slaves", value)],
            "sentinels" => vec![("num-sentinels", value)],
            _ => vec![(name, value)],
        });
    fields.map(|(name, value)| (name, value, at)).collect()
}

/// Returns the values of a reply, whatever its format.
fn items(text: &str) -> Option<Vec<Item>> {
    let items = numbered(text)
        .or_else(|| json_or_csv(text))
        .or_else(|| bare(text))
        .or_else(|| pasted_in_pairs(text))?;
    let is_known = |(name, _): &Item| {
        is_option(name)
            || name == "name"
            || name == "ip"
            || name.starts_with("user ")
            || super::pika::is_own_option(name)
    };
    items.iter().step_by(2).any(is_known).then_some(items)
}

/// On a terminal, values are numbered and quoted: `1) "maxmemory"`, in nested lists `1)  1) "name"`, and in RESP3 `1# "maxmemory" => "0"`.
fn numbered(text: &str) -> Option<Vec<Item>> {
    fn without_number(text: &str) -> Option<&str> {
        let end = text.find(|c: char| !c.is_ascii_digit()).filter(|end| *end > 0)?;
        text[end..].strip_prefix([')', '#']).map(str::trim_start)
    }
    let mut items = Vec::new();
    for (at, line) in text.lines().map(str::trim).enumerate().filter(|(_, line)| !line.is_empty()) {
        let rest = std::iter::successors(without_number(line), |rest| without_number(rest)).last()?;
        match rest.split_once(" => ").filter(|_| rest.starts_with('"')) {
            Some((name, value)) => items.extend([(words(name)?.concat(), at), (words(value)?.concat(), at)]),
            None => items.push((words(rest)?.join(" "), at)),
        }
    }
    Some(items)
}

/// `--json` prints a list or an object, and `--csv` prints the items of a list without its brackets.
fn json_or_csv(text: &str) -> Option<Vec<Item>> {
    fn flatten(value: Value, items: &mut Vec<Item>) -> Option<()> {
        match value {
            Value::String(text) => items.push((text, 0)),
            Value::Array(all) => all.into_iter().try_for_each(|item| flatten(item, items))?,
            Value::Object(mut fields) => {
                // The field `name` begins each instance that a sentinel lists.
                for (name, value) in fields.remove_entry("name").into_iter().chain(fields) {
                    items.extend([(name, 0), (value.as_str()?.to_owned(), 0)]);
                }
            }
            _ => return None,
        }
        Some(())
    }
    let text = text.trim();
    // A reply has a few hundred values. A much longer text is left to the YAML parser, which has limits.
    if !text.starts_with(['[', '{', '"']) || text.len() > 1 << 20 {
        return None;
    }
    let mut items = Vec::new();
    flatten(serde_json::from_str(&format!("[{text}]")).ok()?, &mut items).map(|()| items)
}

/// In a pipe, names and values stand alone on their lines, and an empty value is an empty line.
fn bare(text: &str) -> Option<Vec<Item>> {
    let lines = text.lines().take(limits::ENTRIES).enumerate().map(|(at, line)| (line.trim().to_owned(), at));
    let mut items: Vec<Item> = lines.skip_while(|(line, _)| line.is_empty()).collect();
    while items.last().is_some_and(|(line, _)| line.is_empty()) {
        items.pop();
    }
    let is_name = |(line, _): &Item| {
        line.starts_with(|c: char| c.is_ascii_lowercase())
            && line.chars().all(|c| c.is_ascii_alphanumeric() || "-_.".contains(c))
    };
    let is_whole = text.lines().nth(limits::ENTRIES).is_none();
    (is_whole && items.len() >= 2 && items.iter().step_by(2).all(is_name)).then_some(items)
}

/// `redis-cli config get '*' | paste - -` puts a tab between each name and its value.
fn pasted_in_pairs(text: &str) -> Option<Vec<Item>> {
    let pair = |(at, line): (usize, &str)| {
        line.split_once('\t').map(|(name, value)| [(name.to_owned(), at), (value.to_owned(), at)])
    };
    let items =
        text.lines().enumerate().map(pair).take(limits::ENTRIES + 1).collect::<Option<Vec<_>>>()?.concat();
    // A configuration file may use tabs too, but it has no option without a value.
    items.iter().skip(1).step_by(2).any(|(value, _)| value.is_empty()).then_some(items)
}

#[cfg(test)]
mod tests {
    use super::*;

    fn lines(text: &str) -> Vec<String> {
        assert!(is_output(text), "{text}");
        let lines = parse(&Ledger::default(), text, &Place::default()).expect("it is below the limits");
        lines.iter().skip(1).map(|line| line.join("|")).collect()
    }

    #[test]
    fn options_are_read_in_each_format_of_the_client() {
        for text in [
            "1) \"appendonly\"\n2) \"no\"\n3) \"logfile\"\n4) \"\"\n5) \"save\"\n6) \"3600 1\"\n",
            "1# \"appendonly\" => \"no\"\n2# \"logfile\" => \"\"\n3# \"save\" => \"3600 1\"\n",
            "appendonly\nno\nlogfile\n\nsave\n3600 1\n",
            "appendonly\tno\nlogfile\t\nsave\t3600 1\n",
            r#""appendonly","no","logfile","","save","3600 1""#,
            r#"{"appendonly":"no","logfile":"","save":"3600 1"}"#,
        ] {
            assert_eq!(lines(text), ["appendonly|no", "logfile|", "save|3600|1"]);
        }
    }

    #[test]
    fn info_says_what_configuration_files_say() {
        let replica = "# Replication\nrole:slave\nmaster_host:10.0.0.1\nmaster_port:6380\nslave_priority:0\n";
        assert_eq!(lines(replica), ["slaveof|10.0.0.1|6380", "slave-priority|0"]);
        assert_eq!(
            lines("role:master\nconnected_slaves:2\naof_enabled:1\n"),
            ["connected_slaves|2", "appendonly|yes"]
        );
        assert!(!is_output("role: master\n"), "that is YAML");
    }

    #[test]
    fn what_a_sentinel_lists_becomes_lines_of_its_file() {
        let group = "name\nm\nip\n10.0.0.1\nport\n6379\nnum-slaves\n1\nnum-other-sentinels\n0\nquorum\n2\nfailover-timeout\n9\n";
        let wanted = [
            "sentinel|monitor|m|10.0.0.1|6379|2",
            "sentinel|failover-timeout|m|9",
            "sentinel|known-replica|m|0",
        ];
        assert_eq!(lines(group), wanted);
        assert_eq!(
            lines(&"name\na\nmaster-link-status\nok\nslave-priority\n0\n".repeat(2)),
            ["replicas|0|0"]
        );
    }
}
