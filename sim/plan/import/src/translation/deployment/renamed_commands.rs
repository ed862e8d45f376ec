//! Handles `rename-command`. It checks whether the sentinels use the same names as the servers for the
//! commands that they need. The new names are secrets, so they are only compared and are never written to a
//! scenario.

use crate::translation::deployment::{Deployment, Kind};
use firedrill_contract::terms::CompactSort;
use firedrill_protocols::sentinel::settings::Needed;
use serde_json::json;
use std::collections::BTreeMap;

/// Commands that replicas say to their primary in all releases, and cannot do without.
const OF_REPLICAS: [&str; 2] = ["ping", "replconf"];

/// Commands that clients of a cluster need to follow a failover.
const OF_CLUSTER_CLIENTS: [&str; 2] = ["cluster", "asking"];

/// The new names by the old ones, in lower case.
#[derive(Debug, Default)]
pub(crate) struct Renamed {
    servers: BTreeMap<String, String>,
    sentinels: BTreeMap<String, String>,
}

impl Renamed {
    /// Takes a line; false if it is about something else.
    pub fn take(&mut self, words: &[String]) -> bool {
        let (place, command, name) = match words {
            [option, command, name] if option == "rename-command" => (&mut self.servers, command, name),
            [sentinel, option, _, command, name]
                if sentinel == "sentinel" && option.eq_ignore_ascii_case("rename-command") =>
            {
                (&mut self.sentinels, command, name)
            }
            _ => return false,
        };
        place.insert(command.to_lowercase(), name.to_lowercase());
        true
    }

    /// An empty name takes the command away.
    fn is_gone(&self, command: &str) -> bool {
        self.servers.get(command).is_some_and(String::is_empty)
    }

    /// Whether sentinels and servers have the same name for it.
    fn agree(&self, command: &String) -> bool {
        let name = |names: &BTreeMap<String, String>| names.get(command).unwrap_or(command).clone();
        name(&self.servers) == name(&self.sentinels)
    }

    /// Writes down which commands have other names. `is_whole`: the sentinels' file was given.
    pub fn apply(&self, found: &mut Deployment, is_whole: bool) {
        let (mut known, mut missed, mut lost) = (Vec::new(), Vec::new(), Vec::new());
        let is_watched = found.kind == Kind::Sentinel && !found.is_unwatched;
        let mut all: Vec<&String> = self.servers.keys().chain(self.sentinels.keys()).collect();
        all.compact_sort();
        all.dedup();
        for command in all {
            let is_needed = is_watched && Needed::ALL.iter().any(|needed| needed.name() == command);
            let is_of_client = found.kind == Kind::Cluster && OF_CLUSTER_CLIENTS.contains(&&**command);
            if OF_REPLICAS.contains(&&**command) || is_of_client {
                lost.push(command.to_uppercase());
            } else if !is_needed {
                found.ignored.push(format!("rename-command {}", command.to_uppercase()));
            } else if !self.is_gone(command) && (self.agree(command) || !is_whole) {
                known.push(command);
            } else {
                missed.push(command);
            }
        }
        if !lost.is_empty() {
            let what = format!("rename-command {}", lost.join(", "));
            let comes = "replicas or clients still use the old name, so nothing fails over as it should";
            found.warnings.push(format!("{what}: {comes}"));
            // Real servers get the commands that sentinels need by the scenario's names, and all others by the copies.
            if !Needed::ALL.iter().any(|needed| lost.contains(&needed.name().to_uppercase())) {
                found.covered.push(what.clone());
            }
            found.breaks_unseen(what);
        }
        self.write(found, &known, &missed, is_whole);
    }

    fn write(&self, found: &mut Deployment, known: &[&String], missed: &[&String], is_whole: bool) {
        let shown = |commands: &[&String]| {
            commands.iter().map(|command| command.to_uppercase()).collect::<Vec<_>>().join(", ")
        };
        if !known.is_empty() && is_whole {
            found.used.push(format!("rename-command {} (the sentinels know it)", shown(known)));
        } else if !known.is_empty() {
            found.assumed.push(format!(
                "each sentinel.conf has `sentinel rename-command` for {}: else no failover succeeds",
                shown(known)
            ));
        }
        let (gone, renamed): (Vec<&String>, Vec<&String>) =
            missed.iter().partition(|command| self.is_gone(command));
        let reasons = [
            (
                gone,
                "sentinels need it, and the servers no longer have it, so no failover succeeds: remove the line",
            ),
            (
                renamed,
                "the sentinels call it by another name than the servers have, so no failover succeeds: each \
                 sentinel.conf needs the same name in `sentinel rename-command`",
            ),
        ];
        for (commands, comes) in reasons.iter().filter(|(commands, _)| !commands.is_empty()) {
            found.warnings.push(format!("rename-command {}: {comes}", shown(commands)));
        }
        let (by_servers, by_sentinels): (Vec<&String>, Vec<&String>) =
            missed.iter().partition(|command| self.servers.contains_key(**command));
        for (names, of_servers) in [(by_sentinels, false), (by_servers, true)] {
            let names = [known, &names].concat();
            // A place that is only looked at would be made.
            if !names.is_empty() {
                let sentinel = &mut found.system["sentinel"];
                let place = if of_servers { &mut sentinel["data"] } else { sentinel };
                place["rename-command"] = json!(names);
            }
        }
    }
}

#[cfg(test)]
mod tests {
    use crate::translation::deployment::tests::of;
    use serde_json::{Value, json};

    const MONITOR: &str = "sentinel monitor m 10.0.0.1 6379 2\n";

    #[test]
    fn a_command_that_sentinels_do_not_know_prevents_failovers() {
        let found = of(&format!("{MONITOR}rename-command CONFIG geheim\nrename-command FLUSHALL geheim"));
        assert_eq!(found.system["sentinel"]["data"]["rename-command"], json!(["config"]));
        assert!(found.system["sentinel"]["rename-command"].is_null(), "{found:?}");
        assert!(found.warnings[0].starts_with("rename-command CONFIG: ") && found.cannot.is_empty());
        assert_eq!(found.ignored, ["rename-command FLUSHALL"]);
    }

    #[test]
    fn a_name_that_both_sides_have_changes_nothing() {
        let both = "rename-command CONFIG Geheim\nsentinel rename-command m CONFIG geheim";
        let found = of(&format!("{MONITOR}{both}"));
        let sentinel = &found.system["sentinel"];
        assert_eq!(
            (&sentinel["rename-command"], &sentinel["data"]["rename-command"]),
            (&json!(["config"]), &json!(["config"]))
        );
        assert!(found.warnings.is_empty() && !format!("{found:?}").contains("eheim"), "{found:?}");
    }

    #[test]
    fn a_name_that_only_sentinels_have_is_unknown_to_the_servers() {
        let found = of(&format!("{MONITOR}sentinel rename-command m SLAVEOF geheim"));
        assert_eq!(found.system["sentinel"]["rename-command"], json!(["slaveof"]));
        assert_eq!(
            (found.warnings.len(), &found.system["sentinel"]["data"]["rename-command"]),
            (1, &Value::Null)
        );
    }

    #[test]
    fn without_a_file_of_the_sentinels_they_are_taken_to_know_it() {
        let found = of("rename-command CONFIG x");
        assert!(
            found.warnings.is_empty() && found.assumed.iter().any(|text| text.contains("CONFIG")),
            "{found:?}"
        );
    }

    #[test]
    fn a_command_without_a_name_is_missed_whatever_the_sentinels_call_it() {
        let gone = "rename-command CONFIG ";
        for file in [gone.to_owned(), format!("{MONITOR}{gone}\nsentinel rename-command m CONFIG ")] {
            let found = of(&file);
            assert!(found.warnings[0].ends_with("remove the line"), "{found:?}");
            assert_eq!(found.system["sentinel"]["data"]["rename-command"], json!(["config"]));
        }
    }

    #[test]
    fn a_cluster_needs_no_sentinels_commands_but_its_clients_need_their_own() {
        let found = of("cluster-enabled yes\nrename-command CONFIG x\nrename-command CLUSTER x");
        assert_eq!((found.cannot, found.warnings.len()), (vec!["rename-command CLUSTER".to_owned()], 1));
    }
}
