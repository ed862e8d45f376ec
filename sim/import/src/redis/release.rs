//! Determines which server and release the files belong to, from `--version`, the output of `INFO` or the tag
//! of an image.

use crate::redis::line::Line;
use firedrill_engine::systems::release::{Number, Simulated};
use firedrill_protocols::memgraph::version as memgraph;
use firedrill_protocols::redis::version::{Product, Version};
use serde_json::json;

/// What is known of it.
#[derive(Clone, Copy, Debug, Default)]
pub(crate) struct Release {
    /// The two servers have the same options; these are Valkey's.
    pub is_valkey: bool,
    /// Options say that it is a Pika.
    pub is_pika: bool,
    pub version: Option<Version>,
    /// Images without a number are those of today, and files alone say nothing.
    pub is_newest: bool,
    /// `--version` names one of Memgraph.
    pub memgraph: Option<memgraph::Version>,
    /// Its full number, where the files say it.
    pub number: Option<Number>,
}

/// Fields of INFO. Valkey has a `redis_version` too, which says with what it is compatible.
pub(crate) const FIELDS: [(&str, Product); 3] =
    [("pika_version", Product::Pika), ("valkey_version", Product::Valkey), ("redis_version", Product::Redis)];

/// Stands for the number 4.0.0 in the INFO of a Pika if nothing else tells 4.0.0 from 4.0.1, which both report it.
pub(crate) const PIKA_4_UNDECIDED: &str = "4.0";

impl Release {
    /// With what the tag of an image says: `7.2.4-debian-12-r9`. Others, such as `latest`, say nothing.
    pub fn or_tag(self, tag: &str) -> Release {
        let product = match (self.is_pika, self.is_valkey) {
            (true, _) => Product::Pika,
            (_, true) => Product::Valkey,
            _ => Product::Redis,
        };
        let number = tag.trim_start_matches('v');
        // The tag `7` follows the newest release of Redis 7.
        let number =
            if product == Product::Redis && number.split('-').next() == Some("7") { "7.4" } else { number };
        let told = number.starts_with(|c: char| c.is_ascii_digit()).then(|| Version::of(product, number));
        Release { is_newest: true, ..self }.or(told, number)
    }

    /// Takes the fields of INFO out of the lines.
    pub fn or_info(self, lines: &mut Vec<Line>) -> Release {
        let value = |name: &str| lines.iter().rev().find(|words| words[0] == name)?.get(1).cloned();
        let told = FIELDS.iter().find_map(|(name, product)| Some((value(name)?, *product)));
        let is_release = |line: &Line| FIELDS.iter().any(|(name, _)| line[0] == *name);
        lines.extract_if(.., |line| is_release(line)).for_each(|line| line.mark_used());
        let Some((number, product)) = told else { return self };
        if product == Product::Pika && number == PIKA_4_UNDECIDED {
            return Release { is_pika: true, ..self };
        }
        self.or(Some(Version::of(product, &number)), &number)
    }

    /// What was said before counts more.
    fn or(self, version: Option<Version>, number: &str) -> Release {
        match self.version {
            Some(_) => self,
            None => Release { version, number: firedrill_engine::systems::release::number(number), ..self },
        }
    }

    /// Whether it may have options that we do not know, because it is newer or older than the releases that were examined.
    pub fn has_unknown_options(self) -> bool {
        let examined = match self.version() {
            _ if self.version.is_none() => return self.is_newest,
            Version::Redis6_2 => return self.number.is_some_and(|number| number < [6, 2, 0]),
            Version::Redis8 => [8, 9, 0],
            Version::Valkey9 => [9, 2, 0],
            _ => return false,
        };
        self.number.is_none_or(|number| number >= examined)
    }

    pub fn version(self) -> Version {
        let newest = match (self.is_pika, self.is_valkey) {
            (true, _) => Version::Pika4,
            (_, true) => Version::Valkey9,
            _ if self.is_newest => Version::Redis8,
            _ => Version::default(),
        };
        self.version.unwrap_or(newest)
    }
}

/// The consequence of running servers of different releases, if these numbers differ so much.
pub(crate) fn mixed(product: Product, numbers: &[&str]) -> Option<String> {
    let mut releases: Vec<Version> = numbers.iter().map(|number| Version::of(product, number)).collect();
    releases.sort_unstable();
    releases.dedup();
    let comes =
        "a server of a lower release cannot copy from one of a higher: it has no data once such a one leads";
    (releases.len() > 1).then(|| {
        let mut numbers = numbers.to_vec();
        numbers.sort_unstable();
        numbers.dedup();
        format!(
            "the servers have different releases ({}), and all are simulated with one: {comes}",
            numbers.join(", ")
        )
    })
}

/// What `--version` names.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum Named {
    /// A release of Redis, Valkey or Pika, and its full number if that was given.
    Server(Version, Option<Number>),
    Memgraph(memgraph::Version),
}

/// The value of `--version`, as scenarios write it.
pub(crate) fn parse(text: &str) -> Result<Named, String> {
    let memgraph = text.strip_prefix("memgraph-").map(|number| serde_json::from_value(json!(number)));
    if let Some(Ok(version)) = memgraph {
        return Ok(Named::Memgraph(version));
    }
    if let Some(named) = numbered(text) {
        return Ok(named);
    }
    serde_json::from_value(json!(text)).map(|version| Named::Server(version, None)).map_err(|error| {
        let error = error.to_string();
        let known = error.rsplit_once("expected one of ").map_or("", |(_, known)| known);
        format!(
            "this release is not simulated: take the nearest of {known}, `memgraph-3.12`, `memgraph-3.13`"
        )
    })
}

/// A number alone may be one of Memgraph, unless it is larger.
const ONLY_OF_REDIS: u32 = 5;

/// A number such as `redis-7.2.4` or `7.2`, which stands for the release that is simulated.
fn numbered(text: &str) -> Option<Named> {
    let major = text.split('.').next().and_then(|major| major.parse::<u32>().ok());
    if major.is_some_and(|major| major < ONLY_OF_REDIS) {
        return None;
    }
    Version::numbered(text).map(|release| Named::Server(release.simulated, release.number()))
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::input::{Ledger, Place};
    use crate::redis::printed;

    #[test]
    fn the_output_of_info_tells_the_release_of_each_server() {
        let of = |text: &str| {
            let mut lines = printed::parse(&Ledger::default(), text, &Place::default()).expect("it is small");
            Release::default().or_info(&mut lines).version()
        };
        assert_eq!(of("# Server\r\nredis_version:6.2.16\r\nredis_mode:standalone\r\n"), Version::Redis6_2);
        assert_eq!(of("redis_version:7.2.4\r\nvalkey_version:8.1.3\r\n"), Version::Valkey8);
        assert!(!printed::is_output("port 6379\nmaxmemory 0\n"));
    }

    #[test]
    fn releases_of_memgraph_can_be_named_too() {
        assert_eq!(parse("memgraph-3.13"), Ok(Named::Memgraph(memgraph::Version::V3_13)));
        assert_eq!(parse("valkey-9"), Ok(Named::Server(Version::Valkey9, None)));
        assert_eq!(parse("redis-6.2.6"), Ok(Named::Server(Version::Redis6_2, Some([6, 2, 6]))));
        assert_eq!(parse("7.2"), Ok(Named::Server(Version::Redis7_2, None)));
        assert!(["redis-2.8", "redis-99.9", "valkey-10.0"].iter().all(|text| parse(text).is_err()));
        assert_eq!(parse("pika-3.5.3"), Ok(Named::Server(Version::Pika3_5_4, Some([3, 5, 3]))));
        let known = parse("2.22").expect_err("there is none");
        assert!(known.ends_with("`pika-3.5.4`, `memgraph-3.12`, `memgraph-3.13`"), "{known}");
    }

    #[test]
    fn the_tag_of_an_image_tells_the_release_unless_it_is_a_word() {
        assert_eq!(Release::default().or_tag("7.4.1-debian-12-r0").version, Some(Version::Redis7_4));
        let latest = Release::default().or_tag("latest");
        assert_eq!((latest.version, latest.version()), (None, Version::Redis8));
        let valkey = Release { is_valkey: true, ..Release::default() };
        assert_eq!(valkey.or_tag("8.1.3").version, Some(Version::Valkey8));
    }
}
