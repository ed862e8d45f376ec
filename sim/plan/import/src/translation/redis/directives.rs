//! Accepts and refuses configuration lines as `redis-server` does when it starts.

use super::line::{Line, Origin};
use super::options::{MODULES, SECRETS, is_option, present};
use super::release::Release;
use super::{pika, printed, sides};
use crate::Error;
use crate::translation::AS_PROGRAMS;
use firedrill_files::input::nearest::nearest;
use firedrill_files::input::rules::is_listed;
use firedrill_files::input::unknown;
use firedrill_protocols::redis::version::Version;
use std::collections::BTreeMap;
use std::sync::LazyLock;

/// The rows of `directives.txt` by the option's name. Each has the releases, the type, and the type's arguments.
static TABLE: LazyLock<BTreeMap<&str, Vec<Vec<&str>>>> = LazyLock::new(|| {
    let mut table: BTreeMap<&str, Vec<Vec<&str>>> = BTreeMap::new();
    for row in include_str!("directives.txt").lines().filter(|row| !row.starts_with('#')) {
        let mut words = row.split(' ');
        table.entry(words.next().unwrap_or_default()).or_default().push(words.collect());
    }
    table
});

/// The options after `sentinel`, with the number of words that follow each (`sentinelHandleConfiguration`).
const OF_SENTINELS: &str = "monitor:4 down-after-milliseconds:2 failover-timeout:2 parallel-syncs:2 notification-script:2 \
    client-reconfig-script:2 auth-pass:2 auth-user:2 config-epoch:2 leader-epoch:2 known-replica:3 known-sentinel:3 known-sentinel:4 \
    rename-command:3 master-reboot-down-after-period:2 current-epoch:1 myid:1 announce-ip:1 announce-port:1 deny-scripts-reconfig:1 \
    sentinel-user:1 sentinel-pass:1 resolve-hostnames:1 announce-hostnames:1";

/// The options whose exact value the simulation does not need: addresses, ids and logins.
const OF_IDENTITY: &str = "replicaof slaveof bind port tls-port *-announce-ip *-announce-port cluster-announce-* announce-ip announce-port \
    monitor known-* myid user masteruser primaryuser auth-user sentinel-user";

/// The reason why a line is invalid.
enum Fault {
    /// No release that we know has this option.
    Unknown,
    /// Only other releases have it.
    OtherRelease,
    /// It needs values of this kind.
    Expected(String),
}

/// Returns the lines that the simulation can use. A line that may be valid in a way that we cannot tell is reported and left out.
///
/// # Errors
/// The server refuses to start with one of the lines.
pub(crate) fn accepted(lines: Vec<Line>, release: Release) -> Result<Vec<Line>, Error> {
    let mut kept = Vec::new();
    for line in lines {
        // The marker of a sentinel's own options is no part of the line.
        let mut plain = line.clone();
        let is_of_sentinel = line[0] == sides::OWN || line[0] == "sentinel";
        if line[0] == sides::OWN {
            plain.remove(0);
        }
        let is_kept = match line.entry {
            None => true,
            Some(_) if release.version().is_pika() && !is_of_sentinel => pika::accept(&plain)?,
            Some(_) if is_of_sentinel => accept(&plain, release.for_sentinels(), true)?,
            Some(_) => accept(&plain, release, false)?,
        };
        kept.extend(is_kept.then_some(line));
    }
    check_together(&kept)?;
    Ok(kept)
}

fn accept(line: &Line, release: Release, is_of_sentinel: bool) -> Result<bool, Error> {
    let option = line.word(usize::from(line[0] == "sentinel")).to_lowercase();
    let is_identity = is_listed(OF_IDENTITY, &option) || SECRETS.contains(&&*option);
    let is_harmless = || super::options::is_harmless(&present(&line[0]));
    if is_listed(MODULES, &line[0]) {
        line.ignore("options of the bundled modules change only their own commands");
        return Ok(false);
    }
    if let Some(word) = line.iter().find(|word| unknown::is_in(word)) {
        // One value that is not known may stand for several words, of which the last one is the quorum.
        let lacks_quorum = option == "monitor" && (line.len() != 6 || unknown::is_in(line.word(5)));
        let needs_value = !is_identity && !is_harmless() || lacks_quorum;
        if needs_value {
            line.reject(&unknown::explain(line.iter().rfind(|word| unknown::is_in(word)).unwrap_or(word)));
        }
        return Ok(is_identity && (option != "monitor" || line.len() == 6) || !needs_value);
    }
    let Err(fault) = check(line, release) else {
        return Ok(true);
    };
    let looks_like_template = |word: &String| {
        word.contains(['$', '%', '<', '@']) || word.contains('_') && *word == word.to_uppercase()
    };
    match fault {
        Fault::Expected(_) if line.iter().skip(1).any(looks_like_template) && is_harmless() => {
            return Ok(true);
        }
        Fault::Expected(_) if line.iter().skip(1).any(looks_like_template) => {
            line.reject("its value looks like a placeholder; give the file as the server reads it");
            return Ok(is_identity);
        }
        Fault::Unknown
            if line.origin != Origin::Written || release.has_unknown_options() || line[0].contains('.') =>
        {
            line.reject(&format!(
                "the releases that we know have no such option{}",
                suggestion(line).unwrap_or_default()
            ));
        }
        // Redis 8 keeps an unknown option for its modules, and a sentinel never checks that a module has taken it.
        Fault::Unknown | Fault::OtherRelease
            if is_of_sentinel
                && line[0] != "sentinel"
                && line.len() > 1
                && release.version == Some(Version::Redis8) =>
        {
            line.reject(&format!(
                "Redis 8 has no such option, and its sentinels skip the line{}",
                suggestion(line).filter(|_| matches!(fault, Fault::Unknown)).unwrap_or_default()
            ));
        }
        // A running server accepts whatever it prints, and releases differ in how they print an empty value.
        _ if line.origin == Origin::Printed && (is_identity || is_harmless() || line.word(1).is_empty()) => {
            return Ok(true);
        }
        _ if line.origin != Origin::Written || release.undescribed().is_some() => {
            line.reject("its value is not one that we know")
        }
        fault => return Err(refusal(line, &fault, release)),
    }
    Ok(false)
}

fn refusal(line: &Line, fault: &Fault, release: Release) -> Error {
    let refuses = "the server does not start with this line";
    match fault {
        Fault::Unknown => {
            let (meant, mut help) = (suggestion(line), "correct or remove it".to_owned());
            if release.version.is_none() {
                help += ". If your release has this option, name that release with --version";
            }
            if meant.is_none() {
                help += &format!(". If this configures another server, {AS_PROGRAMS}");
            }
            line.error(&format!("there is no such option, and {refuses}{}", meant.unwrap_or_default()), &help)
        }
        Fault::OtherRelease => line.error(
            &format!("{} has no such option, and {refuses}", release.version()),
            "remove it, or name the right release with --version",
        ),
        Fault::Expected(expected) => {
            let has_comment = line.iter().skip(2).any(|word| word.starts_with('#'));
            let help = match line.iter().skip(2).any(|word| is_option(word)) {
                _ if has_comment => "give the comment a line of its own",
                true => {
                    "give each option a line of its own; in YAML, write `|` instead of `>` before the lines"
                }
                false if line.word(1) == "true" || line.word(1) == "false" => {
                    "write yes or no; in YAML, put quotes around it"
                }
                false => "correct the value",
            };
            line.error(&format!("expected {expected}, and {refuses}"), help)
        }
    }
}

fn suggestion(line: &Line) -> Option<String> {
    let of_sentinels = OF_SENTINELS.split_whitespace().filter_map(|option| option.split(':').next());
    let name = match line[0] == "sentinel" {
        true => nearest(line.word(1), of_sentinels),
        false => nearest(&line[0], TABLE.keys().copied()),
    };
    name.map(|name| format!(" (did you mean `{name}`?)"))
}

fn check(line: &Line, release: Release) -> Result<(), Fault> {
    let values = &line[1..];
    let expect =
        |is_valid: bool, what: &str| if is_valid { Ok(()) } else { Err(Fault::Expected(what.to_owned())) };
    match &*line[0] {
        "sentinel" => return check_sentinel(values),
        "include" => return expect(values.len() == 1, "one file"),
        "rename-command" => return expect(values.len() == 2, "a command and its new name"),
        "user" | "loadmodule" => return expect(!values.is_empty(), "a name"),
        name if line.origin == Origin::Printed && printed::is_field(name) => return Ok(()),
        _ => {}
    }
    // A directive that no list of ours classifies counts as unknown, so a new row of the table cannot pass as harmless.
    let rows = TABLE.get(&*line[0]).filter(|_| is_option(&line[0])).ok_or(Fault::Unknown)?;
    let has_column = line.origin != Origin::Printed && !release.is_valkey && release.undescribed().is_none();
    let column = match release.version.filter(|_| has_column) {
        Some(Version::Redis6_2) => Some("6.2"),
        Some(Version::Redis7_0) => Some("7.0"),
        Some(Version::Redis7_2) => Some("7.2"),
        Some(Version::Redis7_4) => Some("7.4"),
        Some(Version::Redis8) => Some("8"),
        Some(Version::Valkey8 | Version::Valkey9) => Some("valkey"),
        _ => None,
    };
    let applies = |row: &&Vec<&str>| {
        row[0] == "all" || column.is_none_or(|column| row[0].split(',').any(|own| own == column))
    };
    let results = rows.iter().filter(applies).map(|row| check_values(row[1], &row[2..], values));
    results.reduce(Result::or).unwrap_or(Err(Fault::OtherRelease))
}

fn check_values(kind: &str, arguments: &[&str], values: &[String]) -> Result<(), Fault> {
    let is_one_of =
        |words: &[&str], value: &String| words.iter().any(|word| word.eq_ignore_ascii_case(value));
    let bound = |at: usize| arguments.get(at).and_then(|text| text.parse::<i128>().ok());
    let (least, most) = (bound(0).unwrap_or(0), bound(1).unwrap_or(u64::MAX.into()));
    let in_range = |number: Option<i128>| number.is_some_and(|number| (least..=most).contains(&number));
    let range =
        if arguments.len() > 1 { format!("from {least} to {most}") } else { format!("of at least {least}") };
    let one = if let [value] = values { Some(value) } else { None };
    let (is_valid, expected) = match kind {
        "bool" => (one.is_some_and(|value| is_one_of(&["yes", "no"], value)), "`yes` or `no`".to_owned()),
        "enum" => {
            (one.is_some_and(|value| is_one_of(arguments, value)), format!("one of {}", arguments.join(", ")))
        }
        "flags" => (
            !values.is_empty() && values.iter().all(|value| is_one_of(arguments, value)),
            format!("some of {}", arguments.join(", ")),
        ),
        "int" => (in_range(one.and_then(|value| integer(value))), format!("one whole number {range}")),
        "octal" => (
            in_range(one.filter(|value| !value.contains(['8', '9'])).and_then(|value| value.parse().ok())),
            "an octal mode".to_owned(),
        ),
        "octal-prefix" => (
            one.is_some_and(|value| !value.starts_with('-') && leading_number(value) <= 777),
            "an octal mode".to_owned(),
        ),
        "address" => (
            one.is_some_and(|value| value.is_empty() || value.parse::<std::net::IpAddr>().is_ok()),
            "an IP address".to_owned(),
        ),
        "letters" => (
            one.is_some_and(|value| value.chars().all(|c| arguments[0].contains(c))),
            format!("some of the letters {}", arguments[0]),
        ),
        "three-ints" => (
            values.len() == 3 && values.iter().all(|value| integer(value).is_some()),
            "three whole numbers".to_owned(),
        ),
        "percentiles" => {
            let is_percentile =
                |value: &str| value.parse().is_ok_and(|number: f64| (0.0..=100.0).contains(&number));
            (
                values.iter().flat_map(|value| value.split_whitespace()).all(is_percentile),
                "numbers from 0 to 100".to_owned(),
            )
        }
        "size" => (
            in_range(one.and_then(|value| bytes(value).or_else(|| integer(value)))),
            format!("one size such as 100mb, {range}"),
        ),
        "percent" => (
            in_range(one.and_then(|value| bytes(value.trim_end_matches('%')))),
            "a size or a percentage".to_owned(),
        ),
        "save" => {
            let is_rule = |rule: &[String]| {
                integer(&rule[0]) > Some(0) && rule.get(1).and_then(|changes| integer(changes)) >= Some(0)
            };
            (
                one.is_some_and(String::is_empty) || values.chunks(2).all(is_rule),
                "pairs of seconds and changes, or \"\"".to_owned(),
            )
        }
        "host-port" => {
            let is_port = |port: &String| {
                port.parse::<u16>().is_ok()
                    || values[0].eq_ignore_ascii_case("no") && port.eq_ignore_ascii_case("one")
            };
            (values.len() == 2 && is_port(&values[1]), "a host and a port".to_owned())
        }
        "buffer-limit" => {
            let is_limit = |limit: &[String]| {
                limit.len() == 4
                    && is_one_of(&["normal", "replica", "slave", "pubsub"], &limit[0])
                    && limit[1..].iter().all(|size| bytes(size).is_some())
            };
            (values.chunks(4).all(is_limit), "a class of clients, two sizes and seconds".to_owned())
        }
        "list" => (true, String::new()),
        _ => (one.is_some(), "one value".to_owned()),
    };
    if is_valid { Ok(()) } else { Err(Fault::Expected(expected)) }
}

fn check_sentinel(words: &[String]) -> Result<(), Fault> {
    // `sentinel` alone comes from the argument `--sentinel`.
    let Some((option, values)) = words.split_first() else { return Ok(()) };
    let option = present(&option.to_lowercase());
    let forms = OF_SENTINELS.split_whitespace().filter_map(|form| form.split_once(':'));
    let counts: Vec<&str> = forms.filter(|(name, _)| *name == option).map(|(_, count)| count).collect();
    if !counts.contains(&&*values.len().to_string()) {
        return Err(if counts.is_empty() {
            Fault::Unknown
        } else {
            Fault::Expected(format!("{} values", counts.join(" or ")))
        });
    }
    // Sentinels read numbers with `atoi`, so `5s` is 5 ms and not an error.
    let last = values.last().map_or("", String::as_str);
    let (is_valid, expected) = match &*option {
        "monitor" => (
            leading_number(&values[2]) > 0 && leading_number(last) > 0,
            "a name, a host, a port and a quorum of at least 1",
        ),
        "down-after-milliseconds" | "failover-timeout" => {
            (leading_number(last) > 0, "a positive number of milliseconds")
        }
        "myid" => (last.len() == 40, "an id of 40 characters"),
        "resolve-hostnames" | "announce-hostnames" | "deny-scripts-reconfig" => {
            (["yes", "no"].contains(&&*last.to_lowercase()), "`yes` or `no`")
        }
        _ => (true, ""),
    };
    if is_valid { Ok(()) } else { Err(Fault::Expected(expected.to_owned())) }
}

/// Refuses lines that are valid alone but not together.
fn check_together(lines: &[Line]) -> Result<(), Error> {
    let monitored: std::collections::BTreeSet<&str> =
        lines.iter().filter(|line| line.is_sentinel("monitor")).map(|line| line.word(2)).collect();
    let is_stray = |line: &&Line| {
        line[0] == "sentinel"
            && line.len() > 3
            && line.entry.is_some()
            && !monitored.contains(line.word(2))
            && !unknown::is_in(line.word(2))
    };
    let is_checkable = !monitored.is_empty() && !monitored.iter().any(|group| unknown::is_in(group));
    if let Some(line) = lines.iter().find(is_stray).filter(|_| is_checkable) {
        let help =
            format!("use the name that `sentinel monitor` has: {}", Vec::from_iter(monitored).join(", "));
        return Err(line.error(
            "no `sentinel monitor` names this group, and the sentinel does not start with this line",
            &help,
        ));
    }
    let is_cluster = super::line::last(lines, &["cluster-enabled"])
        .is_some_and(|line| line.word(1).eq_ignore_ascii_case("yes"));
    match lines
        .iter()
        .find(|line| line.is_of_replica() && line.origin == Origin::Written && line.entry.is_some())
    {
        Some(line) if is_cluster => Err(line.error(
            "a server with `cluster-enabled yes` does not start with this line",
            "remove it; `cluster replicate` chooses the primary of a cluster node",
        )),
        _ => Ok(()),
    }
}

/// Returns the number with which a text begins, or 0.
pub(crate) fn leading_number(text: &str) -> u32 {
    text.split(|c: char| !c.is_ascii_digit()).next().and_then(|digits| digits.parse().ok()).unwrap_or(0)
}

/// Parses as `string2ll` does, which allows no plus sign and no leading zero.
fn integer(text: &str) -> Option<i128> {
    text.parse().ok().filter(|number: &i128| number.to_string() == text)
}

/// Parses as `memtoull` does.
pub(crate) fn bytes(text: &str) -> Option<i128> {
    let (digits, unit) = text.split_at(text.find(|c: char| !c.is_ascii_digit()).unwrap_or(text.len()));
    let scale: i128 = match &*unit.to_lowercase() {
        "" | "b" => 1,
        "k" => 1_000,
        "kb" => 1 << 10,
        "m" => 1_000_000,
        "mb" => 1 << 20,
        "g" => 1_000_000_000,
        "gb" => 1 << 30,
        _ => return None,
    };
    Some(i128::from(if digits.is_empty() { 0 } else { digits.parse::<u64>().ok()? }) * scale)
}

/// Whether some release of Redis or Valkey has this option.
pub(crate) fn exists(name: &str) -> bool {
    TABLE.contains_key(name)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn every_option_of_the_servers_is_used_harmless_or_listed_as_not_simulated() {
        assert_eq!(TABLE.keys().filter(|name| !is_option(name)).collect::<Vec<_>>(), [&""; 0]);
    }
}
