//! Gives a real server the user's own configuration file, with as few changes as the simulation needs.

use super::quoted;
use firedrill_files::secrets::without_passwords;
use firedrill_protocols::redis::commands::operator::typed;
use firedrill_protocols::redis::config::settings::size;
use firedrill_protocols::sentinel::settings::Needed;
use std::collections::{BTreeMap, BTreeSet};

/// The options for addresses, paths, passwords, the process and its log, which are always ours. A `*` stands for any ending.
const REPLACED: &str = "bind bind-source-addr port protected-mode unixsocket* tls-* replicaof replica-announce-ip replica-announce-port \
    cluster-announce-* cluster-port cluster-config-file dir include aclfile pidfile daemonize supervised logfile loglevel log-* syslog-* \
    enable-debug-command requirepass masterauth masteruser user sentinel:monitor sentinel:announce-* sentinel:resolve-hostnames \
    sentinel:auth-* sentinel:sentinel-* sentinel:myid sentinel:known-* sentinel:*-epoch sentinel:*-script sentinel:rename-command";

/// These options of `sentinel.conf` name no group.
const OF_ALL_GROUPS: &str =
    "announce-* resolve-hostnames deny-scripts-reconfig sentinel-* myid current-epoch";

/// The options that together say what survives a restart, with their defaults.
const PERSISTENCE: [(&str, &str); 3] =
    [("appendonly", "no"), ("appendfsync", "everysec"), ("save", "3600 1 300 100 60 10000")];

/// One line of a configuration.
#[derive(Clone)]
struct Line {
    text: String,
    /// The line as its file has it, before its group was renamed.
    written: String,
    /// The name that its group had in the file, and the name that it got.
    renamed: Option<(String, String)>,
    /// The option by its present name, with its group or its class of clients if it has one.
    key: String,
    /// Its value, with sizes in bytes.
    value: String,
    is_replaced: bool,
}

fn is_among(patterns: &str, name: &str) -> bool {
    let fits = |pattern: &str| {
        pattern
            .split_once('*')
            .map_or(pattern == name, |(start, end)| name.starts_with(start) && name.ends_with(end))
    };
    patterns.split_whitespace().any(fits)
}

fn present_name(word: &str) -> String {
    word.to_lowercase()
        .replace("slave", "replica")
        .replace("primary", "master")
        .replace("lua-time-limit", "busy-reply-threshold")
}

fn names_group(words: &[String]) -> bool {
    words.len() > 2
        && words[0].eq_ignore_ascii_case("sentinel")
        && !is_among(OF_ALL_GROUPS, &words[1].to_lowercase())
}

/// A line with its words, or one such line for each class of clients. CONFIG GET prints the limits of all classes together.
fn by_class(text: &str, words: Vec<String>) -> Vec<(String, Vec<String>)> {
    let values: Vec<String> =
        words[1..].iter().flat_map(|word| word.split_whitespace()).map(str::to_owned).collect();
    if !words[0].eq_ignore_ascii_case("client-output-buffer-limit") {
        return vec![(text.to_owned(), words)];
    }
    values
        .chunks(4)
        .map(|limit| [&words[..1], limit].concat())
        .map(|words| (words.join(" "), words))
        .collect()
}

/// The lines of a file. The groups that a sentinel monitors get these names, in their order.
fn lines_of(text: &str, groups: &[String]) -> Vec<Line> {
    let split = |line: &str| {
        Some(typed(line)?.iter().map(|word| String::from_utf8_lossy(word).into_owned()).collect::<Vec<_>>())
    };
    let lines = text.lines().map(str::trim).filter(|line| !line.is_empty() && !line.starts_with('#'));
    // A line with a stray quote stays as it is, and the server refuses it.
    let lines: Vec<(String, Vec<String>)> =
        lines.flat_map(|line| by_class(line, split(line).unwrap_or_else(|| vec![line.to_owned()]))).collect();
    // A file that a start script completes may set options of a group without monitoring it.
    let mut monitored: Vec<&String> = Vec::new();
    let (monitors, options): (Vec<_>, Vec<_>) = lines
        .iter()
        .filter(|(_, words)| names_group(words))
        .partition(|(_, words)| words[1].eq_ignore_ascii_case("monitor"));
    for (_, words) in monitors.into_iter().chain(options) {
        if !monitored.contains(&&words[2]) {
            monitored.push(&words[2]);
        }
    }
    let line = |(text, words): &(String, Vec<String>)| {
        let written = text.clone();
        let mut text = text.clone();
        let mut words = words.clone();
        let mut renamed = None;
        let is_sentinels = words[0].eq_ignore_ascii_case("sentinel") && words.len() > 2;
        let name_length = if is_sentinels { 2 } else { 1 };
        let option = present_name(&words[..name_length].join(":"));
        let has_group = names_group(&words);
        let ours =
            words.get(2).and_then(|name| groups.get(monitored.iter().position(|known| *known == name)?));
        if let Some(ours) = ours.filter(|ours| has_group && **ours != words[2]) {
            renamed = Some((std::mem::replace(&mut words[2], ours.clone()), ours.clone()));
            text = words[..3]
                .iter()
                .cloned()
                .chain(
                    words[3..]
                        .iter()
                        .map(|word| if size(word).is_some() { word.clone() } else { quoted(word) }),
                )
                .collect::<Vec<_>>()
                .join(" ");
        }
        let has_subject =
            has_group || ["client-output-buffer-limit", "rename-command"].contains(&option.as_str());
        let key_length = if has_subject { name_length + 1 } else { name_length };
        let (key, value) = words.split_at(key_length.min(words.len()));
        let is_needed = option == "rename-command"
            && Needed::ALL
                .iter()
                .any(|it| key.last().is_some_and(|name| name.eq_ignore_ascii_case(it.name())));
        let value: Vec<String> = value
            .iter()
            .map(|word| size(word).map_or_else(|| word.to_lowercase(), |bytes| bytes.to_string()))
            .collect();
        // A sentinel refuses the options of a group that the scenario does not have.
        let is_of_other_group = has_group && ours.is_none() && !groups.is_empty();
        Line {
            text,
            written,
            renamed,
            key: present_name(&key.join(":")),
            value: value.join(" "),
            is_replaced: is_needed || is_of_other_group || is_among(REPLACED, &option),
        }
    };
    lines.iter().map(line).collect()
}

fn is_persistence(key: &str) -> bool {
    PERSISTENCE.iter().any(|(option, _)| *option == key)
}

/// The value that a file gives an option. The options of persistence all have the value that they make together.
fn value_in(lines: &[Line], key: &str) -> Option<String> {
    let last = |key: &str| lines.iter().rfind(|line| line.key == key).map(|line| line.value.clone());
    if !is_persistence(key) {
        return last(key);
    }
    let [has_log, syncs, rules] =
        PERSISTENCE.map(|(option, usual)| last(option).unwrap_or_else(|| usual.to_owned()));
    let all_rules: Vec<&str> =
        lines.iter().filter(|line| line.key == "save").map(|line| line.value.as_str()).collect();
    let since_reset = all_rules.rsplit(|rule| rule.is_empty()).next().unwrap_or_default().join(" ");
    Some(match (has_log.as_str(), syncs.as_str()) {
        ("yes", "always") => "a log that is always synced".to_owned(),
        ("yes", _) => "a log".to_owned(),
        _ if all_rules.is_empty() => rules,
        _ => since_reset,
    })
}

/// The file that a server gets, and how it differs from the user's.
pub(super) struct Merged {
    pub(super) text: String,
    pub(super) changes: Vec<String>,
}

/// Merges the lines that the scenario's settings give, `ours`, into a user's file. `usual` are those lines for the default settings.
/// A setting overrides the file unless one of the files of this kind of node agrees with it, so that they may differ among themselves.
pub(super) fn merged(own: &str, of_its_kind: &[String], ours: &str, usual: &str) -> Merged {
    let ours = lines_of(ours, &[]);
    let usual = lines_of(usual, &[]);
    let group =
        |line: &Line| Some(line.text.strip_prefix("sentinel monitor ")?.split(' ').next()?.to_owned());
    let groups: Vec<String> = ours.iter().filter_map(group).collect();
    let own = lines_of(own, &groups);
    let all: Vec<Vec<Line>> = of_its_kind.iter().map(|text| lines_of(text, &groups)).collect();
    let agrees = |file: &[Line], key: &str| {
        value_in(file, key).or_else(|| value_in(&usual, key)) == value_in(&ours, key)
    };
    let is_overridden = |key: &&str| match *key {
        "replica-priority" | "cluster-replica-no-failover" => !agrees(&own, key),
        _ => !all.iter().any(|file| agrees(file, key)),
    };
    let overridden: BTreeSet<&str> = ours
        .iter()
        .filter(|line| !line.is_replaced)
        .map(|line| line.key.as_str())
        .filter(is_overridden)
        .collect();
    let has_other_persistence = overridden.iter().any(|key| is_persistence(key));
    let is_ours = |line: &&Line| {
        line.is_replaced
            || overridden.contains(line.key.as_str())
            || has_other_persistence && is_persistence(&line.key)
    };
    let mut by_key: BTreeMap<&str, [Vec<&Line>; 2]> = BTreeMap::new();
    for (side, lines) in [&own, &ours].into_iter().enumerate() {
        lines.iter().filter(is_ours).for_each(|line| by_key.entry(&line.key).or_default()[side].push(line));
    }
    // A sentinel must know a group before its options.
    let lines = ours.iter().filter(is_ours).chain(own.iter().filter(|line| !is_ours(line)));
    let renamed: BTreeSet<_> = own.iter().filter_map(|line| line.renamed.as_ref()).collect();
    let renamed =
        renamed.into_iter().map(|(before, after)| format!("the group `{before}` is renamed to `{after}`"));
    Merged {
        text: lines.flat_map(|line| [&line.text, "\n"]).collect(),
        changes: renamed.chain(by_key.values().filter_map(change)).collect(),
    }
}

fn change([before, after]: &[Vec<&Line>; 2]) -> Option<String> {
    // In a file, the name of a group stands between `auth-pass` and the password.
    let quoted = |line: &&Line| match line.key.strip_prefix("sentinel:auth-pass:") {
        Some(group) => {
            format!("`sentinel auth-pass {} ***`", line.renamed.as_ref().map_or(group, |(before, _)| before))
        }
        None => format!("`{}`", without_passwords(&line.written)),
    };
    let shown = |lines: &[&Line]| lines.iter().map(quoted).collect::<Vec<_>>().join(", ");
    match (before.is_empty(), after.is_empty()) {
        _ if before.iter().map(|line| &line.value).eq(after.iter().map(|line| &line.value)) => None,
        (true, _) => Some(format!("{} {} added", shown(after), if after.len() > 1 { "are" } else { "is" })),
        (_, true) => {
            Some(format!("{} {} left out", shown(before), if before.len() > 1 { "are" } else { "is" }))
        }
        _ => Some(format!("{} becomes {}", shown(before), shown(after))),
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    const USUAL: &str = "repl-timeout 60\nmaxmemory 0\nsave \"\"\nsave 3600 1\nsave 300 100\nsave 60 10000\n";

    fn merge(own: &str, ours: &str) -> Merged {
        merged(own, &[own.to_owned()], ours, USUAL)
    }

    #[test]
    fn only_the_process_and_the_overridden_settings_change() {
        let own = "# mine\ndir /var/lib/redis\nPORT 6379\ndaemonize yes\nhz 50\nmaxmemory 1gb\nrepl-timeout 30\nslaveof db1 6379\n";
        let ours = "port 6379\ndir /data\nrepl-timeout 5\nmaxmemory 1073741824\nsave \"\"\nsave 3600 1\nsave 300 100\nsave 60 10000\n";
        let Merged { text, changes } = merge(own, ours);
        assert_eq!(text, "port 6379\ndir /data\nrepl-timeout 5\nhz 50\nmaxmemory 1gb\n");
        let expected = [
            "`daemonize yes` is left out",
            "`dir /var/lib/redis` becomes `dir /data`",
            "`repl-timeout 30` becomes `repl-timeout 5`",
            "`slaveof db1 6379` is left out",
        ];
        assert_eq!(changes, expected);
    }

    #[test]
    fn persistence_is_kept_or_replaced_as_a_whole() {
        let own = "appendonly yes\nappendfsync no\nsave 900 1\n";
        let log = "save \"\"\nappendonly yes\nappendfsync everysec\n";
        assert_eq!(merge(own, log).text, own);
        assert_eq!(merge(own, "save \"\"\n").text, "save \"\"\n");
        assert_eq!(
            merge("save 900 1\nsave 300 10\n", "save \"\"\nsave 900 1\nsave 300 10\n").changes,
            [""; 0]
        );
    }

    #[test]
    fn a_group_gets_our_name_and_no_password_is_shown() {
        let own = "sentinel monitor cache db1 6379 2\nsentinel auth-pass cache secret\nsentinel parallel-syncs cache 3\nsentinel myid 12\n";
        let Merged { text, changes } =
            merge(own, "sentinel monitor mymaster 10.1.0.0 6379 2\nsentinel parallel-syncs mymaster 3\n");
        assert_eq!(text, "sentinel monitor mymaster 10.1.0.0 6379 2\nsentinel parallel-syncs mymaster 3\n");
        let expected = [
            "the group `cache` is renamed to `mymaster`",
            "`sentinel auth-pass cache ***` is left out",
            "`sentinel monitor cache db1 6379 2` becomes `sentinel monitor mymaster 10.1.0.0 6379 2`",
            "`sentinel myid 12` is left out",
        ];
        assert_eq!(changes, expected);
    }

    #[test]
    fn options_of_groups_that_the_scenario_lacks_are_left_out() {
        let own = "sentinel parallel-syncs first 3\nsentinel parallel-syncs second 4\n";
        let ours = "sentinel monitor mymaster 10.1.0.0 6379 2\nsentinel parallel-syncs mymaster 3\n";
        let Merged { text, changes } = merge(own, ours);
        assert_eq!(text, ours);
        assert!(
            changes.contains(&"`sentinel parallel-syncs second 4` is left out".to_owned()),
            "{changes:?}"
        );
    }

    #[test]
    fn a_setting_overrides_one_class_in_a_line_with_all_classes() {
        let own = "client-output-buffer-limit \"normal 0 0 0 slave 256mb 64mb 60\"\n";
        let ours = "client-output-buffer-limit replica 1024 0 0\n";
        assert_eq!(merge(own, ours).text, format!("{ours}client-output-buffer-limit normal 0 0 0\n"));
    }

    #[test]
    fn files_of_one_kind_may_differ_among_themselves() {
        let files = ["repl-timeout 30\n".to_owned(), "repl-timeout 20\n".to_owned()];
        assert_eq!(merged(&files[1], &files, "repl-timeout 30\n", USUAL).text, files[1]);
    }
}
