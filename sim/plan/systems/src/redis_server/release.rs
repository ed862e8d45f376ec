//! Determines which options and commands a server supports from its version line, such as
//! `Redis server v=6.2.6 sha=..`.

use std::collections::BTreeMap;
use std::fmt;
use std::process::{Command, Stdio};
use std::sync::{Mutex, PoisonError};

/// Options and commands that not all servers have, with the first release of Redis and of Valkey that has them.
const SINCE: [(&str, Option<Number>, Option<Number>); 12] = [
    ("cluster-allow-reads-when-down", Some((6, 0)), Some((7, 2))),
    ("cluster-allow-replica-migration", Some((6, 2)), Some((7, 2))),
    ("bind-source-addr", Some((7, 0)), Some((7, 2))),
    ("enable-debug-command", Some((7, 0)), Some((7, 2))),
    ("waitaof", Some((7, 2)), Some((7, 2))),
    ("cluster-port", Some((7, 0)), Some((7, 2))),
    ("shutdown-timeout", Some((7, 0)), Some((7, 2))),
    ("master-reboot-down-after-period", Some((7, 0)), Some((7, 2))),
    ("cluster-manual-failover-timeout", None, Some((8, 1))),
    ("shutdown-on-sigterm failover", None, Some((9, 0))),
    ("cluster migrateslots", None, Some((9, 0))),
    ("cluster-config-save-behavior", None, Some((9, 1))),
];

type Number = (u32, u32);

/// A real server's product and release.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) struct Release {
    is_valkey: bool,
    number: Number,
    patch: u32,
}

impl fmt::Display for Release {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let (major, minor) = self.number;
        write!(f, "{} {major}.{minor}.{}", if self.is_valkey { "Valkey" } else { "Redis" }, self.patch)
    }
}

impl Release {
    /// Asks the program of a setting `run`, once in the life of this process; `None` if it says nothing that is known.
    pub(crate) fn of(run: &str) -> Option<Release> {
        static KNOWN: Mutex<BTreeMap<String, Option<Release>>> = Mutex::new(BTreeMap::new());
        let mut known = KNOWN.lock().unwrap_or_else(PoisonError::into_inner);
        *known.entry(run.to_owned()).or_insert_with(|| Release::ask(run))
    }

    fn ask(run: &str) -> Option<Release> {
        let words = super::program(run);
        let (program, arguments) = words.split_first()?;
        let mut command = Command::new(program);
        let output = command.args(arguments).arg("--version").stdin(Stdio::null()).stderr(Stdio::null());
        Release::read(&String::from_utf8_lossy(&output.output().ok()?.stdout))
    }

    pub(super) fn read(said: &str) -> Option<Release> {
        let (product, rest) = said.trim_start().split_once(" server v=")?;
        let mut parts = rest.split(|c: char| !c.is_ascii_digit()).map_while(|part| part.parse().ok());
        let is_valkey = match product {
            "Redis" => false,
            "Valkey" => true,
            _ => return None,
        };
        Some(Release { is_valkey, number: (parts.next()?, parts.next()?), patch: parts.next()? })
    }

    /// Whether it knows what this line begins with.
    pub(crate) fn has(self, line: &str) -> bool {
        let found = SINCE.iter().find(|(option, ..)| line.starts_with(option));
        found.is_none_or(|(_, redis, valkey)| {
            (if self.is_valkey { valkey } else { redis }).is_some_and(|since| self.number >= since)
        })
    }
}

/// A configuration without the options that the program of a setting `run` lacks: they say what it does anyway, or could not do.
pub fn written_for(run: &str, config: &str) -> String {
    let release = Release::of(run);
    let known = config.lines().filter(|line| release.is_none_or(|release| release.has(line)));
    known.flat_map(|line| [line, "\n"]).collect()
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_release_has_the_options_that_it_came_with() {
        let old =
            Release::read("Redis server v=6.2.6 sha=00000000:0 malloc=jemalloc-5.1.0 bits=64\n").unwrap();
        let new = Release::read("Valkey server v=9.0.3 sha=00000000:0 malloc=jemalloc bits=64").unwrap();
        let lines = ["bind-source-addr 127.0.0.1", "shutdown-on-sigterm failover", "port 1"];
        assert_eq!(lines.map(|line| old.has(line)), [false, false, true]);
        assert_eq!(lines.map(|line| new.has(line)), [true; 3]);
        assert!(!new.has("cluster-config-save-behavior best-effort"));
        assert_eq!(Release::read("KeyDB server v=6.3.4"), None);
        assert_eq!(Release::read("usage: server v=1"), None);
    }

    #[test]
    fn a_program_that_says_nothing_gets_every_option() {
        assert_eq!(written_for("/nowhere/redis-server", "cluster-port 1\n"), "cluster-port 1\n");
    }
}
