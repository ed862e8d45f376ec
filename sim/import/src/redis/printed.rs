//! What `redis-cli` prints for `CONFIG GET *`, `INFO`, `SENTINEL MASTERS` and `SENTINEL REPLICAS`, on a terminal or into a file.

use crate::deployment::release::FIELDS;
use crate::redis::source::{Line, words};

/// The first line of what a server said of itself, which is seldom the only text about it.
pub(crate) const PRINTED: &str = "printed";
/// The field of INFO that tells how much data there is.
pub(crate) const USED_MEMORY: &str = "used_memory";
/// The field of INFO that tells how many replicas a primary has.
pub(crate) const CONNECTED: &str = "connected_slaves";
/// The priorities of all replicas of a group.
pub(crate) const LISTED: &str = "replicas";

/// The output of INFO, as far as it says the same as a configuration file, if the text is that.
pub(crate) fn info(text: &str) -> Option<Vec<Line>> {
    let fields: Vec<(&str, &str)> = text.lines().filter_map(|line| line.trim().split_once(':')).collect();
    let is_field = |name: &str| {
        FIELDS.iter().any(|(field, _)| *field == name)
            || ["role", USED_MEMORY, "sentinel_masters"].contains(&name)
    };
    // A line of YAML or of a pika.conf has a blank behind the colon.
    if !fields.iter().any(|(name, value)| is_field(name) && !value.starts_with(' ')) {
        return None;
    }
    let value = |name: &str| fields.iter().find(|(field, _)| *field == name).map(|(_, value)| *value);
    let line = |words: &[&str]| Line(words.iter().map(|word| (*word).to_owned()).collect());
    let mut lines = vec![line(&[PRINTED])];
    let same = FIELDS.iter().map(|(field, _)| (*field, *field));
    let others = [
        (USED_MEMORY, USED_MEMORY),
        ("slave_priority", "replica-priority"),
        ("maxmemory", "maxmemory"),
        ("maxmemory_policy", "maxmemory-policy"),
    ];
    lines.extend(same.chain(others).filter_map(|(field, option)| Some(line(&[option, value(field)?]))));
    let yes_no = [("aof_enabled", "appendonly"), ("cluster_enabled", "cluster-enabled")];
    lines.extend(yes_no.into_iter().filter_map(|(field, option)| {
        Some(line(&[option, if value(field)? == "1" { "yes" } else { "no" }]))
    }));
    match (value("role"), value("master_host"), value("master_port"), value(CONNECTED)) {
        (Some("slave"), Some(host), Some(port), _) => lines.push(line(&["replicaof", host, port])),
        (Some("master"), _, _, Some(count)) => lines.push(line(&[CONNECTED, count])),
        _ => {}
    }
    let groups =
        fields.iter().filter(|(name, value)| name.starts_with("master") && value.starts_with("name="));
    groups.for_each(|(_, group)| lines.extend(watched(&of_group(group))));
    Some(lines)
}

/// `name=mymaster,status=ok,address=10.0.0.1:6379,slaves=2,sentinels=3` in the words of SENTINEL MASTERS.
fn of_group(text: &str) -> Vec<String> {
    let mut entry = Vec::new();
    let mut say = |name: &str, value: &str| entry.extend([name.to_owned(), value.to_owned()]);
    for (name, value) in text.split(',').filter_map(|field| field.split_once('=')) {
        match name {
            "name" => say(name, value),
            "address" => {
                let (host, port) = value.rsplit_once(':').unwrap_or((value, ""));
                say("ip", host);
                say("port", port);
            }
            "slaves" => say("num-slaves", value),
            "sentinels" => {
                let all: u32 = value.parse().unwrap_or(1);
                say("num-other-sentinels", &all.saturating_sub(1).to_string());
            }
            _ => {}
        }
    }
    entry
}

/// What `redis-cli` printed, as lines of a configuration file; `None` if the text is something else. People paste the commands with it.
pub(crate) fn printed(text: &str) -> Option<Vec<Line>> {
    let mut outputs = vec![String::new()];
    for line in text.lines() {
        match outputs.last_mut() {
            Some(output) if !is_command(line) => *output += &format!("{line}\n"),
            _ => outputs.push(String::new()),
        }
    }
    let outputs = outputs.iter().filter(|output| !output.trim().is_empty());
    let lines: Vec<Vec<Line>> =
        outputs.map(|output| info(output).or_else(|| listed(output))).collect::<Option<_>>()?;
    // Several commands tell the same of a group.
    let mut said: Vec<Line> = Vec::new();
    for line in lines.concat() {
        if line.0[0] != "sentinel" || !said.contains(&line) {
            said.push(line);
        }
    }
    (!said.is_empty()).then_some(said)
}

/// Whether the line is a command behind a prompt, of a shell or of `redis-cli` itself.
fn is_command(line: &str) -> bool {
    let mut words = line.split_whitespace();
    let first = words.next().unwrap_or_default();
    let is_prompt = first.ends_with('>') && (first.contains(':') || first == "redis>");
    is_prompt || words.any(|word| ["redis-cli", "valkey-cli"].contains(&word)) || first == "redis-cli"
}

/// Names and values.
fn listed(text: &str) -> Option<Vec<Line>> {
    let values = numbered(text).or_else(|| bare(text))?;
    if values.iter().any(|value| value == "master-link-status") {
        let priorities = values.iter().zip(values.iter().skip(1));
        let priorities =
            priorities.filter(|(name, _)| ["slave-priority", "replica-priority"].contains(&&***name));
        return Some(vec![Line(
            [LISTED.to_owned()].into_iter().chain(priorities.map(|(_, value)| value.clone())).collect(),
        )]);
    }
    if !values.iter().any(|value| value == "num-other-sentinels") {
        let pairs = values.chunks(2).map(|pair| {
            let value = pair.get(1).map_or("", String::as_str);
            let words: Vec<String> = value.split_whitespace().map(str::to_owned).collect();
            let words = if words.is_empty() { vec![String::new()] } else { words };
            Line(std::iter::once(pair[0].to_lowercase()).chain(words).collect())
        });
        return Some([Line(vec![PRINTED.to_owned()])].into_iter().chain(pairs).collect());
    }
    let begins: Vec<usize> = (0..values.len()).step_by(2).filter(|at| values[*at] == "name").collect();
    let ends = begins.iter().skip(1).copied().chain([values.len()]);
    Some(begins.iter().zip(ends).flat_map(|(from, to)| watched(&values[*from..to])).collect())
}

/// An entry of SENTINEL MASTERS in the words of `sentinel.conf`.
fn watched(entry: &[String]) -> Vec<Line> {
    let value =
        |name: &str| entry.chunks(2).find(|pair| pair[0] == name).and_then(|pair| pair.get(1)).cloned();
    let name = value("name").unwrap_or_default();
    let line = |words: &[&str]| Line(words.iter().map(|word| (*word).to_owned()).collect());
    let text = |name: &str| value(name).unwrap_or_default();
    let mut lines = vec![line(&["sentinel", "monitor", &name, &text("ip"), &text("port"), &text("quorum")])];
    for option in ["down-after-milliseconds", "failover-timeout", "parallel-syncs"] {
        if let Some(value) = value(option) {
            lines.push(line(&["sentinel", option, &name, &value]));
        }
    }
    let count =
        |names: [&str; 2]| names.iter().find_map(|name| value(name)?.parse::<u32>().ok()).unwrap_or(0);
    let replicas = (0..count(["num-slaves", "num-replicas"])).map(|n| ("known-replica", n));
    let sentinels = (0..count(["num-other-sentinels", "num-other-sentinels"])).map(|n| ("known-sentinel", n));
    lines.extend(replicas.chain(sentinels).map(|(what, n)| line(&["sentinel", what, &name, &n.to_string()])));
    lines
}

/// On a terminal values are numbered and quoted: `1) "maxmemory"`, in nested lists ` 1)  1) "name"`, in RESP3 `1# "maxmemory" => "0"`.
fn numbered(text: &str) -> Option<Vec<String>> {
    let mut values = Vec::new();
    for line in text.lines().map(str::trim).filter(|line| !line.is_empty()) {
        let mut rest = line;
        while let Some(after) = without_number(rest) {
            rest = after;
        }
        if rest.len() == line.len() {
            return None;
        }
        match rest.split_once(" => ") {
            Some((name, value)) if rest.starts_with('"') => {
                values.extend([words(name)?.concat(), words(value)?.concat()]);
            }
            _ => values.push(words(rest)?.join(" ")),
        }
    }
    (!values.is_empty()).then_some(values)
}

fn without_number(text: &str) -> Option<&str> {
    let end = text.find(|c: char| !c.is_ascii_digit()).filter(|end| *end > 0)?;
    text[end..].strip_prefix([')', '#']).map(str::trim_start)
}

/// In a pipe names and values stand alone on their lines. An empty value is an empty line.
fn bare(text: &str) -> Option<Vec<String>> {
    let mut lines: Vec<String> = text.lines().map(|line| line.trim().to_owned()).collect();
    while lines.len() % 2 == 1 && lines.last().is_some_and(String::is_empty) {
        lines.pop();
    }
    let is_name = |line: &String| {
        line.starts_with(|c: char| c.is_ascii_lowercase())
            && line.chars().all(|c| c.is_ascii_lowercase() || c.is_ascii_digit() || "-_".contains(c))
    };
    let all = lines.len() >= 4 && lines.len().is_multiple_of(2) && lines.iter().step_by(2).all(is_name);
    all.then_some(lines)
}

#[cfg(test)]
mod tests {
    use super::*;

    fn lines(text: &str) -> Vec<String> {
        printed(text).expect("it was printed").into_iter().map(|Line(words)| words.join("|")).collect()
    }

    #[test]
    fn commands_that_were_pasted_with_their_output_do_not_matter() {
        let text = "laptop:~ me$ redis-cli -p 26379 sentinel master m\n 1) \"name\"\n 2) \"m\"\n 3) \"ip\"\n 4) \"10.0.0.1\"\n\
                    \x20 5) \"port\"\n 6) \"6379\"\n 7) \"num-other-sentinels\"\n 8) \"1\"\n 9) \"quorum\"\n10) \"2\"\n127.0.0.1:26379> info sentinel\n\
                    # Sentinel\nsentinel_masters:1\nmaster0:name=m,status=ok,address=10.0.0.1:6379,slaves=1,sentinels=2\n";
        let wanted = [
            "sentinel|monitor|m|10.0.0.1|6379|2",
            "sentinel|known-sentinel|m|0",
            "printed",
            "sentinel|monitor|m|10.0.0.1|6379|",
            "sentinel|known-replica|m|0",
        ];
        assert_eq!(lines(text), wanted);
        assert!(printed("# `redis-cli ping` asks it\nport 6379\n").is_none());
    }

    #[test]
    fn info_says_what_configuration_files_say() {
        let replica =
            "# Replication\r\nrole:slave\r\nmaster_host:10.0.0.1\r\nmaster_port:6379\r\nslave_priority:0\r\n";
        assert_eq!(lines(replica), ["printed", "replica-priority|0", "replicaof|10.0.0.1|6379"]);
        let primary = "role:master\nconnected_slaves:2\naof_enabled:1\n";
        assert_eq!(lines(primary), ["printed", "appendonly|yes", "connected_slaves|2"]);
        assert!(info("role: master\n").is_none(), "that is YAML");
    }

    #[test]
    fn sentinels_tell_the_priorities_of_all_replicas() {
        let entry = |ip: &str| {
            format!(
                "1) 1) \"ip\"\n2) \"{ip}\"\n3) \"master-link-status\"\n4) \"ok\"\n5) \"slave-priority\"\n6) \"0\"\n"
            )
        };
        assert_eq!(lines(&(entry("a") + &entry("b"))), ["replicas|0|0"]);
    }
}
