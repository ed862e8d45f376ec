//! Parses exact release numbers. For example, `"version": "redis-6.2.6"` selects the model of Redis 6.2 together with
//! the known bugs that were fixed after 6.2.6.

use firedrill_gallery::{BUILT_IN, read, scenarios};
use firedrill_protocols::memgraph::version::Version as Memgraph;
use firedrill_protocols::redis::version::{Product, Version};
use schemars::{JsonSchema, Schema, SchemaGenerator};
use serde::de::{DeserializeOwned, IntoDeserializer};
use serde::{Deserialize, Deserializer, Serialize, Serializer};
use serde_json::{Value, json};
use std::borrow::Cow;
use std::ops::Deref;
use std::path::Path;
use std::sync::LazyLock;

/// A release in full, such as 6.2.6.
pub type Number = [u32; 3];

/// The releases of Pika that are simulated. They form groups across major numbers: 3.5.5 fails over as 4.0.1 does.
const PIKA: std::ops::Range<Number> = [3, 5, 0]..[4, 1, 0];

/// The oldest Memgraph that scenarios can name.
const MEMGRAPH_SINCE: Number = [2, 0, 0];

/// The oldest Memgraph that the model describes.
const MEMGRAPH_DESCRIBED_SINCE: Number = [3, 12, 0];

/// The first Memgraph in which `--replication-restore-state-on-startup` is true by default.
pub const MEMGRAPH_RESTORES_ROLES_SINCE: Number = [2, 17, 0];

/// The `version` of a system: a release that is simulated, and the exact one if that was named.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub struct Release<V> {
    pub simulated: V,
    /// Its software, as known bugs name it, and its number.
    exact: Option<(&'static str, Number)>,
}

/// The releases of a kind of server that are simulated.
pub trait Simulated: Copy + Serialize + DeserializeOwned + JsonSchema {
    /// The form of an exact release's name, and an example.
    const EXACT: (&str, &str);

    /// The release that a number means, if it is simulated.
    fn numbered(text: &str) -> Option<Release<Self>>;
}

impl Simulated for Version {
    const EXACT: (&str, &str) = (r"^((redis|valkey|pika)-)?[0-9]+(\.[0-9]+){1,2}$", "redis-6.2.6");

    /// A number alone is one of Redis.
    fn numbered(text: &str) -> Option<Release<Version>> {
        let (name, digits) = text.rsplit_once('-').unwrap_or(("redis", text));
        let products = [Product::Redis, Product::Valkey, Product::Pika];
        let product = products.into_iter().find(|product| product.name().eq_ignore_ascii_case(name))?;
        let simulated = Version::of(product, digits);
        let given = parts(digits)?;
        // A newer minor release of Redis or Valkey fails over as the others of its major one do.
        let is_of = |known: Vec<u32>| given[0] == known[0] && (given[0] >= 8 || given.get(1) == known.get(1));
        let is_known = matches!(given.len(), 2 | 3)
            && (parts(simulated.number()).is_some_and(is_of)
                || product == Product::Pika && number(digits).is_some_and(|it| PIKA.contains(&it)));
        is_known.then(|| Release { simulated, exact: number(digits).map(|it| (product.name(), it)) })
    }
}

impl Simulated for Memgraph {
    const EXACT: (&str, &str) = (r"^(memgraph-)?[23](\.[0-9]+){1,2}$", "3.1.0");

    /// Older releases are 3.12 with their known bugs. `3.1` is 3.1.0.
    fn numbered(text: &str) -> Option<Release<Memgraph>> {
        let release = match *parts(text.trim_start_matches("memgraph-").trim_start_matches('v'))? {
            [major, minor] => [major, minor, 0],
            [major, minor, patch] => [major, minor, patch],
            _ => return None,
        };
        let simulated = if release < [3, 13, 0] { Memgraph::V3_12 } else { Memgraph::V3_13 };
        let is_known = (MEMGRAPH_SINCE..[3, 14, 0]).contains(&release);
        is_known.then_some(Release { simulated, exact: Some(("Memgraph", release)) })
    }
}

impl Release<Memgraph> {
    /// Says that 3.12 stands in for this release, if the model does not describe it.
    pub fn stand_in(&self) -> Option<String> {
        let [major, minor, patch] = self.number().filter(|number| *number < MEMGRAPH_DESCRIBED_SINCE)?;
        Some(format!(
            "the model does not describe Memgraph {major}.{minor}.{patch}, and ran 3.12 with some known bugs of that release in its place. \
             Write \"version\": \"3.12\" to accept that"
        ))
    }

    pub(super) fn forgets_roles(&self) -> bool {
        self.number().is_some_and(|number| number < MEMGRAPH_RESTORES_ROLES_SINCE)
    }
}

impl<V> Release<V> {
    /// Its number, if it was named in full.
    pub fn number(&self) -> Option<Number> {
        self.exact.map(|(_, number)| number)
    }

    /// These quirks of a system, and the known bugs of the exact release.
    pub(super) fn quirks<Q: Serialize + DeserializeOwned>(&self, system: &str, named: Q) -> Q {
        let Some((software, number)) = self.exact else { return named };
        let mut quirks = json!(named);
        add_known_bugs(&mut quirks, system, software, number);
        serde_json::from_value(quirks).expect("the known bugs are valid scenarios")
    }
}

impl<V> From<V> for Release<V> {
    fn from(simulated: V) -> Self {
        Release { simulated, exact: None }
    }
}

impl<V> Deref for Release<V> {
    type Target = V;

    fn deref(&self) -> &V {
        &self.simulated
    }
}

impl<V: Simulated> Serialize for Release<V> {
    fn serialize<S: Serializer>(&self, serializer: S) -> Result<S::Ok, S::Error> {
        match self.exact {
            Some((software, number)) => serializer.serialize_str(&name(software, number)),
            None => self.simulated.serialize(serializer),
        }
    }
}

impl<'de, V: Simulated> Deserialize<'de> for Release<V> {
    fn deserialize<D: Deserializer<'de>>(deserializer: D) -> Result<Self, D::Error> {
        let text = String::deserialize(deserializer)?;
        let simulated = V::deserialize(text.as_str().into_deserializer());
        simulated.map(Release::from).or_else(|error| V::numbered(&text).ok_or(error))
    }
}

impl<V: Simulated> JsonSchema for Release<V> {
    fn schema_name() -> Cow<'static, str> {
        format!("Exact{}", V::schema_name()).into()
    }

    fn json_schema(generator: &mut SchemaGenerator) -> Schema {
        let mut schema = V::json_schema(generator);
        if let Some(Value::Array(names)) = schema.get_mut("oneOf") {
            let (pattern, example) = V::EXACT;
            let simulated: Vec<&Value> = names.iter().filter_map(|name| name.get("const")).collect();
            let about = format!("An exact release such as `{example}`, with its known bugs.");
            names.push(
                json!({ "type": "string", "pattern": pattern, "not": { "enum": simulated }, "description": about }),
            );
        }
        schema
    }
}

/// An exact release as scenarios name it.
pub fn name(software: &str, [major, minor, patch]: Number) -> String {
    format!("{}-{major}.{minor}.{patch}", software.to_lowercase())
}

/// The number at the beginning of a text, if it is whole.
pub fn number(text: &str) -> Option<Number> {
    let mut parts = text.trim_start_matches('v').split(['.', '-', '+']).map_while(|part| part.parse().ok());
    Some([parts.next()?, parts.next()?, parts.next()?])
}

fn parts(digits: &str) -> Option<Vec<u32>> {
    digits.split('.').map(|part| part.parse().ok()).collect()
}

/// Adds to a system's `quirks` the known bugs of a release that are switches, and gives the names of their scenarios.
pub fn add_known_bugs(quirks: &mut Value, system: &str, software: &str, release: Number) -> Vec<String> {
    static BUGS: LazyLock<Vec<Value>> = LazyLock::new(|| {
        let files = scenarios(&Path::new(BUILT_IN).join("museum"));
        files.iter().filter_map(|path| serde_json::from_slice(&read(path).ok()?).ok()).collect()
    });
    let has = |affected: &Value| {
        affected["software"] == software
            && affected["versions"].as_str().is_some_and(|versions| contains(versions, release))
    };
    let mut names = Vec::new();
    for bug in BUGS.iter().filter(|bug| bug["affects"].as_array().is_some_and(|all| all.iter().any(has))) {
        match (&bug["system"][system]["quirks"], &mut *quirks) {
            (Value::Array(more), Value::Array(all)) => {
                let new: Vec<Value> = more.iter().filter(|name| !all.contains(name)).cloned().collect();
                all.extend(new);
            }
            (Value::Object(more), Value::Object(all)) => all.extend(more.clone()),
            (more @ (Value::Array(_) | Value::Object(_)), Value::Null) => *quirks = more.clone(),
            _ => continue,
        }
        names.extend(bug["name"].as_str().map(str::to_owned));
    }
    names
}

/// Whether a release is in a range as `6.2.0 to 6.2.6` or `3.0.0 and later`, or is the one that is named.
fn contains(versions: &str, release: Number) -> bool {
    let (first, last) = versions.split_once(" to ").unwrap_or_else(|| {
        versions.split_once(" and later").map_or((versions, versions), |(first, _)| (first, ""))
    });
    let is_open = last.is_empty();
    number(first).is_some_and(|first| first <= release)
        && (is_open || number(last).is_some_and(|last| release <= last))
}

#[cfg(test)]
mod tests {
    use super::*;
    use firedrill_protocols::{cluster, memgraph, sentinel};

    #[test]
    fn a_release_is_within_the_range_that_has_a_bug_or_it_is_not() {
        let has = |versions, release| contains(versions, number(release).expect("a release"));
        assert!(has("6.2.0 to 6.2.6", "6.2.6-debian-10-r49") && !has("6.2.0 to 6.2.6", "6.2.7"));
        assert!(has("3.0.0 and later", "v7.2.4") && !has("3.0.0 and later", "2.8.24"));
        assert!(
            has("3.1.0", "3.1.0") && !has("3.1.0", "3.1.1") && !has("unreleased, November 2013", "9.0.0")
        );
        assert_eq!((number("6.2"), number("latest")), (None, None));
    }

    fn release<V: Simulated>(text: &str) -> Result<Release<V>, serde_json::Error> {
        serde_json::from_value(json!(text))
    }

    #[test]
    fn an_exact_release_has_its_known_bugs_and_those_that_are_named() {
        let named = sentinel::quirks::Quirks { votes_twice: true, ..Default::default() };
        let quirks = |text| release::<Version>(text).expect("it is simulated").quirks("sentinel", named);
        assert!(quirks("redis-6.2.6").denies_unresolved && quirks("redis-6.2.6").votes_twice);
        assert!(!quirks("6.2.7").denies_unresolved && quirks("6.2.7").repeats_unresolved);
        assert_eq!((quirks("redis-6.2"), quirks("7.2.4")), (named, named));
    }

    #[test]
    fn so_have_clusters_and_memgraph() {
        let redis = release::<Version>("redis-7.0.12").expect("it is simulated");
        assert!(redis.quirks("cluster", cluster::quirks::Quirks::default()).lost_slots_stay_guarded);
        let old = release::<Memgraph>("3.1").expect("it is simulated");
        assert!(old.quirks("memgraph", memgraph::quirks::Quirks::default()).registration_fails_promotion);
    }

    #[test]
    fn a_release_is_written_so_that_it_is_read_the_same() {
        for text in ["redis-6.2.6", "7.4", "valkey-8.0.1", "valkey9", "pika-3.5.4", "pika-3.5.3"] {
            let read = release::<Version>(text).expect("it is simulated");
            assert_eq!(serde_json::from_value(json!(read)).ok(), Some(read), "{text}");
        }
        for text in ["3.12", "3.12.0", "v2.20"] {
            let read = release::<Memgraph>(text).expect("it is simulated");
            assert_eq!(serde_json::from_value(json!(read)).ok(), Some(read), "{text}");
        }
        assert!(release::<Version>("redis-5.0.7").is_err() && release::<Memgraph>("3.14.0").is_err());
    }
}
