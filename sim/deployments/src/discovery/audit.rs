//! Applies the field `audit` of a server's folder to the settings of its data nodes. Some weaknesses concern no write of the workload,
//! such as a login that only the first primary knows.

use firedrill_reports::cover::listed;
use firedrill_servers::{HELP, Product};
use regex_lite::Regex;
use serde::Deserialize;
use std::collections::{BTreeMap, BTreeSet};

/// The values of each option. A name has small letters, and hyphens in the place of underscores.
pub(super) type Options = BTreeMap<String, BTreeSet<String>>;

/// A warning names this many values.
const NAMED: usize = 3;

#[derive(Default, Deserialize)]
#[serde(default, deny_unknown_fields)]
pub(super) struct Audit {
    /// The options in which the data nodes should agree. Their values may be passwords, so no warning shows them.
    same: Vec<String>,
    /// The kinds of things that a successor needs too, if the primary has them.
    everywhere: Vec<String>,
    risks: Vec<Risk>,
}

#[derive(Deserialize)]
#[serde(deny_unknown_fields)]
struct Risk {
    option: String,
    /// A regular expression for the whole value.
    is: String,
    means: String,
}

fn normalised(name: &str) -> String {
    name.to_lowercase().replace('_', "-")
}

/// Reads lines of the forms `name value` and `name=value`.
pub(super) fn options_in<'a>(lines: impl Iterator<Item = &'a str>) -> Options {
    let mut options = Options::new();
    for line in lines.map(str::trim) {
        let (name, value) = line.split_once([' ', '\t', '=']).unwrap_or((line, ""));
        options
            .entry(normalised(name))
            .or_default()
            .insert(value.trim_matches([' ', '\t', '=', '"', '\'']).to_owned());
    }
    options
}

fn values<'a>(options: &'a Options, name: &str) -> impl Iterator<Item = &'a String> + use<'a> {
    options.get(&normalised(name)).into_iter().flatten()
}

impl Risk {
    fn pattern(&self) -> Result<Regex, String> {
        Regex::new(&format!("(?i)^(?:{})$", self.is))
            .map_err(|why| format!("`{}` is not a regular expression: {why}", self.is))
    }
}

impl Audit {
    pub(super) fn of(product: &Product) -> Result<Audit, String> {
        let Some(part) = &product.audit else { return Ok(Audit::default()) };
        let placed = |why: String| format!("{}: audit: {why}\n  help: {HELP}", part.place);
        let audit = Audit::deserialize(&part.value).map_err(|why| placed(why.to_string()))?;
        audit.risks.iter().try_for_each(|risk| risk.pattern().map(drop)).map_err(placed)?;
        Ok(audit)
    }

    /// Returns the warnings about these data nodes, of which the primary is the first.
    pub(super) fn warnings(&self, nodes: &[(String, Options)]) -> Vec<String> {
        let (Some((primary, first)), mut warnings) = (nodes.first(), Vec::new()) else { return Vec::new() };
        let those = |test: &dyn Fn(&Options) -> bool| {
            let names = Vec::from_iter(
                nodes.iter().filter(|(_, options)| test(options)).map(|(name, _)| name.clone()),
            );
            (!names.is_empty()).then(|| listed(&names))
        };
        let differs = |options: &Options, name: &str| values(options, name).ne(values(first, name));
        if let Some(others) = those(&|options| self.same.iter().any(|name| differs(options, name))) {
            let names =
                self.same.iter().filter(|name| nodes.iter().any(|(_, options)| differs(options, name)));
            let names = listed(&Vec::from_iter(names.map(|name| format!("`{name}`"))));
            warnings.push(format!(
                "{primary} differs from {others} in {names}, so a successor would not behave like it"
            ));
        }
        for kind in &self.everywhere {
            let lacks = values(first, kind)
                .filter_map(|it| Some((it, those(&|options| values(options, kind).all(|own| own != it))?)));
            warnings.extend(lacks.take(NAMED).map(|(name, others)| {
                format!(
                    "the {} `{name}` of {primary} is missing on {others}, so a failover loses it",
                    kind.replace('-', " ")
                )
            }));
        }
        for (risk, pattern) in self.risks.iter().filter_map(|risk| Some((risk, risk.pattern().ok()?))) {
            let found =
                |options: &Options| values(options, &risk.option).find(|it| pattern.is_match(it)).cloned();
            let place = nodes
                .iter()
                .find_map(|(_, options)| found(options))
                .zip(those(&|options| found(options).is_some()));
            warnings.extend(
                place.map(|(value, names)| format!("{} `{value}` on {names}: {}", risk.option, risk.means)),
            );
        }
        warnings
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn warnings(folder: &str, texts: [&str; 2]) -> Vec<String> {
        let nodes = [0, 1].map(|at| (["a", "b"][at].to_owned(), options_in(texts[at].split(';'))));
        Audit::of(firedrill_servers::Catalog::built_in().by_id(folder).unwrap()).unwrap().warnings(&nodes)
    }

    #[test]
    fn a_difference_is_named_without_its_values_and_only_the_primarys_logins_must_be_everywhere() {
        assert_eq!(warnings("redis", ["port 1;login x", "port 2;login x;login y"]), [""; 0]);
        assert_eq!(
            warnings("redis", ["rename-command flushall secret;login x", ""]),
            [
                "a differs from b in `rename-command`, so a successor would not behave like it",
                "the login `x` of a is missing on b, so a failover loses it"
            ]
        );
    }

    #[test]
    fn a_risk_needs_the_whole_value_in_any_spelling() {
        assert_eq!(warnings("mysql", ["slave_skip_errors OFF", "master-retry-count=86400"]), [""; 0]);
        assert!(
            warnings("mysql", ["", "Slave-Skip-Errors = all"])[0]
                .starts_with("slave_skip_errors `all` on b: ")
        );
    }
}
