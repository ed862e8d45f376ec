//! Reads the logs of real Redis servers and sentinels, and quotes the words that are sent to them.

use crate::log_notes::{failover_blocked, with_every_line};
use firedrill_contract::{Ipv4Addr, Mark, Observation, Role, Shard, SocketAddrV4};
use firedrill_simulator::world::Log;

/// A text as one word of a configuration or a command.
pub fn quoted(text: &str) -> String {
    format!("\"{}\"", text.replace('\\', "\\\\").replace('"', "\\\""))
}

/// A line of a log, such as `71:M 22 Dec 2026 10:11:12.131 * Ready to accept connections`: the role of the process, and its words.
pub fn parse(line: &str) -> Option<(char, Vec<&str>)> {
    let mut words = line.split_whitespace();
    let (pid, role) = words.next()?.split_once(':')?;
    if role.len() != 1 || pid.parse::<u32>().is_err() {
        return None;
    }
    let role = role.chars().next()?;
    // Day, month, year, time, level.
    Some((role, words.skip(5).collect()))
}

/// Whether a sentinel or a replica of a cluster says why it does not fail over. Every election of a cluster begins with a
/// delay, so that is no reason.
fn blocks_failover(words: &str) -> bool {
    words.starts_with("-failover-abort-")
        || (words.starts_with("Currently unable to failover") && !words.contains("Waiting the delay"))
}

/// A line of the log without its process id, role, time and level.
fn message_of(line: &str) -> String {
    parse(line).map_or_else(|| line.trim().to_owned(), |(_, words)| words.join(" "))
}

/// Adds a note for each line of a server's or a sentinel's log.
pub fn with_notes(log: Log) -> Log {
    with_every_line(with_reasons(log), message_of)
}

/// Adds the notes that say why no failover takes place.
fn with_reasons(mut log: Log) -> Log {
    Box::new(move |line| {
        let mut facts = log(line);
        let message = message_of(line);
        facts.extend(blocks_failover(&message).then(|| (Shard(0), failover_blocked(&message))));
        facts
    })
}

/// Reads the log of a sentinel, whose lines are its events. `address_of` resolves the host names in them.
pub fn sentinel_log(
    groups: Vec<String>,
    address_of: impl Fn(&str) -> Option<Ipv4Addr> + Send + 'static,
) -> Log {
    // The replica that this sentinel promotes, while it leads a failover.
    let mut promoted = None;
    Box::new(move |line| {
        let Some(('X', words)) = parse(line) else { return Vec::new() };
        if words.starts_with(&["Sentinel", "ID", "is"]) {
            return vec![(Shard(0), Observation::Role(Role::Follower))];
        }
        let [event, rest @ ..] = &words[..] else { return Vec::new() };
        if !event.starts_with(['+', '-']) {
            return Vec::new();
        }
        let address = |host: &str, port: &str| {
            let ip = host.parse().ok().or_else(|| address_of(host))?;
            Some(SocketAddrV4::new(ip, port.parse().ok()?))
        };
        let (group, about) = match rest {
            ["master", group, ip, port, ..] => (*group, address(ip, port)),
            [_, _, ip, port, "@", group, ..] => (*group, address(ip, port)),
            [group, _, _, ip, port] => (*group, address(ip, port)),
            _ => ("", None),
        };
        let shard = Shard(groups.iter().position(|name| name == group).unwrap_or(0) as u16);
        let mark = |mark| (shard, Observation::Mark { mark, about });
        let role = |role| (Shard(0), Observation::Role(role));
        let mut facts = match *event {
            "+sdown" if rest.first() == Some(&"master") => vec![mark(Mark::Suspected)],
            "+odown" => vec![mark(Mark::Declared)],
            "+elected-leader" => vec![mark(Mark::Elected), role(Role::Leader)],
            "+failover-state-wait-promotion" => vec![mark(Mark::Promoting)],
            "+promoted-slave" => {
                promoted = about;
                vec![mark(Mark::Promoted)]
            }
            "+switch-master" if promoted.take().is_some() => {
                vec![mark(Mark::Routed), mark(Mark::Settled), role(Role::Follower)]
            }
            "+switch-master" => vec![mark(Mark::Routed)],
            abort if abort.starts_with("-failover-abort-") => {
                promoted = None;
                vec![mark(Mark::Aborted), role(Role::Follower)]
            }
            _ => Vec::new(),
        };
        facts.push((shard, Observation::Note(words.join(" "))));
        facts
    })
}

/// Returns the query that logs in and sends these commands.
pub(crate) fn exchange(
    port: u16,
    login: &firedrill_clients::Login,
    commands: &str,
) -> firedrill_binary::Query {
    let tls = login.tls.clone();
    let login = match (login.user.as_str(), login.password.as_str()) {
        (_, "") => String::new(),
        ("", password) => format!("AUTH {}\r\n", quoted(password)),
        (user, password) => format!("AUTH {} {}\r\n", quoted(user), quoted(password)),
    };
    // Sentinels of some releases do not know QUIT, so the answer to a PING ends the reply.
    firedrill_binary::Query::Exchange {
        port,
        request: format!("{login}{commands}\r\nPING\r\n").into_bytes(),
        is_complete: |reply| {
            reply.ends_with(b"+PONG\r\n")
                || reply.ends_with(b"in memory\r\n")
                || reply.ends_with(b"required.\r\n")
        },
    }
    .secured(tls)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_reasons_of_sentinels_and_replicas_are_quoted_without_their_times() {
        let mut log = with_reasons(Box::new(|_| Vec::new()));
        let mut is_quoted = |text: &str| {
            log(&format!("71:X 22 Dec 2026 10:11:12.131 # {text}"))
                .contains(&(Shard(0), failover_blocked(text)))
        };
        assert!(is_quoted("-failover-abort-no-good-slave master mymaster 10.1.0.0 6379"));
        assert!(is_quoted("Currently unable to failover: Failover attempt expired."));
        assert!(!is_quoted(
            "Currently unable to failover: Waiting the delay before I can start a new failover."
        ));
        assert!(!is_quoted("+try-failover master mymaster 10.1.0.0 6379"));
    }

    /// The marks of these events of the second group.
    fn marks(events: &[&str]) -> Vec<(Mark, u16)> {
        let hosts = |name: &str| (name == "data-9").then_some([127, 1, 0, 9].into());
        let mut log = sentinel_log(vec!["mymaster".into(), "other".into()], hosts);
        let mut found = Vec::new();
        for event in events {
            for (shard, fact) in log(&format!("71:X 22 Dec 2026 10:11:12.131 # {event}")) {
                if let Observation::Mark { mark, about } = fact {
                    assert_eq!(shard, Shard(1), "{event}");
                    found.push((mark, about.map_or(0, |about| about.port())));
                }
            }
        }
        found
    }

    #[test]
    fn the_events_of_a_sentinel_are_the_steps_of_a_failover() {
        let leader = [
            "+sdown slave 127.1.0.2:3 127.1.0.2 3 @ other 127.1.0.1 1",
            "+sdown master other 127.1.0.1 1",
            "+odown master other 127.1.0.1 1 #quorum 2/2",
            "+new-epoch 1",
            "+elected-leader master other 127.1.0.1 1",
            "+failover-state-wait-promotion slave 127.1.0.2:2 127.1.0.2 2 @ other 127.1.0.1 1",
            "+promoted-slave slave 127.1.0.2:2 127.1.0.2 2 @ other 127.1.0.1 1",
            "+failover-end master other 127.1.0.1 1",
            "+switch-master other 127.1.0.1 1 127.1.0.2 2",
        ];
        let steps = [
            (Mark::Suspected, 1),
            (Mark::Declared, 1),
            (Mark::Elected, 1),
            (Mark::Promoting, 2),
            (Mark::Promoted, 2),
            (Mark::Routed, 2),
            (Mark::Settled, 2),
        ];
        assert_eq!(marks(&leader), steps);
        assert_eq!(marks(&["+switch-master other 127.1.0.1 1 127.1.0.2 2"]), [(Mark::Routed, 2)]);
        assert_eq!(marks(&["+switch-master other data-1 1 data-9 9"]), [(Mark::Routed, 9)]);
        assert_eq!(marks(&["-failover-abort-no-good-slave master other 127.1.0.1 1"]), [(Mark::Aborted, 1)]);
        assert_eq!(marks(&["+sdown", "+"]), []);
    }
}
