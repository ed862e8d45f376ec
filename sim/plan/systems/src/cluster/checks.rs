//! Validates the settings of a cluster, including the node names in them.

use super::{Config, Reshard};
use crate::Problem;
use firedrill_contract::units::Span;
use firedrill_engine::system::Mention;
use firedrill_protocols::cluster::settings::{EndpointType, HandOver};
use firedrill_protocols::cluster::slots::{SLOTS, Slot};
use firedrill_protocols::redis::client::library::Library;
use firedrill_protocols::redis::version::Version;

/// More nodes than anybody runs in one cluster: the specification speaks of 1000.
const NODES_MAX: u64 = 10_000;

impl Config {
    pub(super) fn find_problems(&self) -> Vec<Problem> {
        let shards = u64::from(self.shards);
        let by_shard = &self.extra_replicas_by_shard;
        let extra: u64 = by_shard
            .iter()
            .chain([&self.extra_replicas, &self.extra_primaries])
            .map(|count| u64::from(*count))
            .sum();
        let nodes = shards * (u64::from(self.replicas) + 1) + extra;
        let never_pauses = |pause: Option<Span>| pause.is_some_and(|pause| pause.0.is_zero());
        if never_pauses(self.client.retry_after) && never_pauses(self.client.refresh_timeout) {
            let what =
                "`client.retry_after` and `client.refresh_timeout` are 0: clients would ask without a pause";
            return vec![Problem::Impossible(what.to_owned())];
        }
        let shares = |library: Library| library.answer_timeout().is_none();
        if self.client.pool.is_some() && self.client.library.is_some_and(shares) {
            let what = "in a cluster, all threads of this `library` share one connection to each node: leave `client.pool` out";
            return vec![Problem::Impossible(what.to_owned())];
        }
        if self.version.is_pika() {
            return vec![Problem::Impossible(
                "Pika has no cluster mode: choose a Redis or Valkey".to_owned(),
            )];
        }
        if shards > SLOTS as u64 {
            let what = format!("{shards} shards exceed the number of slots: {SLOTS}");
            return vec![Problem::Impossible(what)];
        }
        if by_shard.len() > usize::from(self.shards) {
            let what = format!(
                "`extra_replicas_by_shard` has {} entries, but `shards` is {shards}: give at most one for each shard",
                by_shard.len()
            );
            return vec![Problem::Impossible(what)];
        }
        if nodes > NODES_MAX {
            return vec![Problem::Impossible(format!("{nodes} nodes exceed the limit of {NODES_MAX}"))];
        }
        let mut found: Vec<Problem> = self.reshard.iter().filter_map(|reshard| self.doubt(reshard)).collect();
        if shards == 0 {
            found.push(Problem::Hopeless("There is no shard: no client can be served.".to_owned()));
        }
        let fewest =
            (0..self.shards).map(|shard| self.replicas_of(shard)).min().unwrap_or(self.replicas.into());
        if self.replication.required_replicas() as usize > fewest {
            found.push(Problem::Hopeless(format!(
                "`min-replicas-to-write` is {}, with {fewest} replicas in a shard: every write is refused.",
                self.replication.min_replicas
            )));
        }
        if self.options.hand_over != HandOver::None && *self.version != Version::Valkey9 {
            let what = "No server before Valkey 9 can do what `hand_over` says: set `version` to valkey-9.";
            found.push(Problem::Hopeless(what.to_owned()));
        }
        found.extend(self.doubt_of_names());
        found
    }

    /// What is wrong with how clients are told of the nodes.
    fn doubt_of_names(&self) -> Option<Problem> {
        let announced = self.options.announce_hostname;
        let preferred = self.options.preferred_endpoint_type;
        if *self.version == Version::Redis6_2 && (announced || preferred != EndpointType::Ip) {
            let what =
                "`cluster-announce-hostname` and `cluster-preferred-endpoint-type` need Redis 7.0 or later";
            return Some(Problem::Impossible(what.to_owned()));
        }
        let what = match preferred {
            EndpointType::Hostname if !announced => {
                "`cluster-preferred-endpoint-type` is hostname, and no node announces one: clients are sent to `?`."
            }
            EndpointType::UnknownEndpoint => {
                "`cluster-preferred-endpoint-type` is unknown-endpoint: each node sends clients to its own host, and no other \
                 node is there."
            }
            EndpointType::Ip | EndpointType::Hostname => return None,
        };
        Some(Problem::Hopeless(what.to_owned()))
    }

    /// What is wrong with a move of slots; `redis-cli --cluster reshard` refuses these, too.
    fn doubt(&self, reshard: &Reshard) -> Option<Problem> {
        let Reshard { from, to, first, last, .. } = reshard;
        if first > last || usize::from(*last) >= SLOTS {
            let what = format!(
                "`reshard` moves slots {first} to {last}, which is not a range within 0 to {}",
                SLOTS - 1
            );
            return Some(Problem::Impossible(what));
        }
        if reshard.atomic && !self.version.migrates_slots_atomically() {
            let what = "`reshard.atomic` needs `version: valkey-9`: older servers move slots key by key";
            return Some(Problem::Impossible(what.to_owned()));
        }
        let members = self.members();
        let source = members.iter().find(|member| member.name == *from)?;
        if from == to {
            return Some(Problem::Hopeless(format!(
                "`reshard` moves slots from {from} to itself: nothing happens."
            )));
        }
        let foreign = (*first..=*last).find(|&slot| !source.slots.contains(Slot(slot)))?;
        Some(Problem::Hopeless(format!(
            "`reshard` moves what {from} has of slots {first} to {last}: slot {foreign} is another primary's."
        )))
    }

    pub(super) fn find_mentions(&self) -> Vec<Mention> {
        let members = self.members();
        let names = |primaries_only: bool| -> Vec<String> {
            let meant = members.iter().filter(|member| !primaries_only || member.replica_of.is_none());
            meant.map(|member| member.name.clone()).collect()
        };
        let all = names(false);
        let primaries = names(true);
        let targets = self.rolling.as_ref().map_or(&[][..], |rolling| &rolling.targets);
        let lists = [
            ("no_failover", &self.no_failover[..]),
            ("old_replicas", &self.old_replicas[..]),
            ("rolling.targets", targets),
        ];
        let listed = lists.into_iter().flat_map(|(list, names)| {
            names.iter().enumerate().map(move |(at, name)| (format!("{list}[{at}]"), name))
        });
        let node = |(place, name): (String, &String)| Mention {
            place,
            name: name.clone(),
            is: "node",
            known: all.clone(),
        };
        let ends = self.reshard.iter().flat_map(|reshard| [("from", &reshard.from), ("to", &reshard.to)]);
        let primary = |(end, name): (&str, &String)| Mention {
            place: format!("reshard.{end}"),
            name: name.clone(),
            is: "primary",
            known: primaries.clone(),
        };
        listed.map(node).chain(ends.map(primary)).collect()
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::release::Release;
    use firedrill_contract::units::Span;
    use firedrill_protocols::cluster::settings::Options;
    use firedrill_protocols::redis::config::settings::Replication;
    use firedrill_protocols::redis::version::Version;

    fn reshard(from: &str, to: &str, first: u16, last: u16) -> Config {
        let from = from.to_owned();
        let to = to.to_owned();
        let reshard =
            Reshard { from, to, first, last, begins_after: Span::secs(1), batch: 10, atomic: false };
        Config { reshard: Some(reshard), ..Config::default() }
    }

    fn atomic(version: Version) -> Config {
        let mut config = Config { version: Release::from(version), ..reshard("node-1", "node-2", 0, 9) };
        config.reshard.iter_mut().for_each(|reshard| reshard.atomic = true);
        config
    }

    #[test]
    fn settings_that_cannot_work_are_reported() {
        let impossible = [
            Config { shards: 20_000, ..Config::default() },
            Config { replicas: 5_000, ..Config::default() },
            Config { extra_replicas_by_shard: vec![0, 20_000], ..Config::default() },
            Config { extra_replicas_by_shard: vec![1; 4], ..Config::default() },
            reshard("node-1", "node-2", 9, 5),
            reshard("node-1", "node-2", 16_380, 16_384),
            atomic(Version::Valkey8),
            serde_json::from_str(r#"{"client": {"library": "lettuce", "pool": {}}}"#)
                .expect("the field is known"),
        ];
        for config in impossible {
            assert!(matches!(config.find_problems()[..], [Problem::Impossible(_)]), "{config:?}");
        }
        let hopeless = [
            Config { shards: 0, ..Config::default() },
            Config {
                replication: Replication { min_replicas: 2, ..Replication::default() },
                ..Config::default()
            },
            Config {
                options: Options { hand_over: HandOver::Force, ..Options::default() },
                ..Config::default()
            },
            reshard("node-1", "node-1", 5, 9),
            reshard("node-1", "node-2", 5_460, 5_461),
        ];
        for config in hopeless {
            assert!(matches!(config.find_problems()[..], [Problem::Hopeless(_)]), "{config:?}");
        }
        for config in [Config::default(), reshard("node-1", "node-2", 0, 5_460), atomic(Version::Valkey9)] {
            assert_eq!(config.find_problems(), []);
        }
    }

    #[test]
    fn shards_have_their_own_numbers_of_replicas_in_other_zones_than_their_primaries() {
        let config = Config { replicas: 0, extra_replicas_by_shard: vec![1, 0, 2], ..Config::default() };
        let places: Vec<_> = config.members().iter().map(|member| (member.shard, member.zone)).collect();
        assert_eq!(places, [(0, 1), (1, 2), (2, 3), (0, 2), (2, 1), (2, 2)]);
        assert_eq!(config.find_problems(), []);
    }

    #[test]
    fn each_name_is_looked_for_where_it_may_stand() {
        let config = Config { no_failover: vec!["node-4".to_owned()], ..reshard("node-1", "node-9", 0, 1) };
        let found: Vec<_> = (config.find_mentions().into_iter())
            .map(|mention| (mention.place, mention.known.contains(&mention.name), mention.known.len()))
            .collect();
        let expected = [("no_failover[0]", true, 6), ("reshard.from", true, 3), ("reshard.to", false, 3)];
        assert_eq!(found, expected.map(|(place, known, of)| (place.to_owned(), known, of)));
    }
}
