//! Applies the field `audit` of a server's folder to the data nodes and the scripts. Some weaknesses concern no write of the workload,
//! such as a login that only the first primary knows.

use super::certificates::Texts;
use firedrill_checkers::text::listed;
use firedrill_contract::terms::CompactSort;
use firedrill_gallery::profiles::{HELP, Product};
use regex_lite::Regex;
use serde::Deserialize;
use std::collections::{BTreeMap, BTreeSet};

/// The values of each option. A name has small letters, and hyphens in the place of underscores.
pub(super) type Options = BTreeMap<String, BTreeSet<String>>;

/// A warning names this many values.
const NAMED: usize = 3;
/// The rows of this question are pairs of a name and a value. The option of this name lists those names.
const SETTINGS: &str = "settings";

#[derive(Default, Deserialize)]
#[serde(default, deny_unknown_fields)]
pub(super) struct Audit {
    /// The statements for each data node. Their rows become the values of the option with that name.
    pub(super) ask: BTreeMap<String, String>,
    /// The names of the settings in which the data nodes may differ. If it is given, they should agree in all others.
    own: Option<Pattern>,
    /// The further options in which they should agree. Values may be passwords, so no warning of a difference shows them.
    same: Vec<String>,
    /// The kinds of things that a successor needs too, if the primary has them.
    everywhere: Vec<String>,
    risks: Vec<Risk>,
    scripts: Vec<RiskInScript>,
}

#[derive(Deserialize)]
#[serde(deny_unknown_fields)]
struct Risk {
    option: String,
    /// It must match a whole value. If it has a group, the warning shows only that.
    is: Pattern,
    /// Another value of the option that removes the risk.
    unless: Option<Pattern>,
    means: String,
}

#[derive(Deserialize)]
#[serde(deny_unknown_fields)]
struct RiskInScript {
    has: Pattern,
    unless: Option<Pattern>,
    means: String,
}

/// A regular expression that ignores letter case.
#[derive(Deserialize)]
#[serde(try_from = "String")]
struct Pattern {
    anywhere: Regex,
    whole: Regex,
}

impl TryFrom<String> for Pattern {
    type Error = String;

    fn try_from(text: String) -> Result<Pattern, String> {
        let compiled = |form: String| {
            Regex::new(&form).map_err(|why| format!("`{text}` is not a regular expression: {why}"))
        };
        Ok(Pattern {
            anywhere: compiled(format!("(?im){text}"))?,
            whole: compiled(format!("(?i)^(?:{text})$"))?,
        })
    }
}

pub(super) fn normalised(name: &str) -> String {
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

/// Adds the rows with which a server has answered a question of `ask`.
pub(super) fn add_answer(options: &mut Options, name: &str, mut rows: Vec<String>) {
    if name == SETTINGS {
        let settings = options_in(rows.iter().map(String::as_str));
        rows = settings.keys().cloned().collect();
        options.extend(settings);
    }
    options.insert(normalised(name), rows.into_iter().collect());
}

fn values<'a>(options: &'a Options, name: &str) -> impl Iterator<Item = &'a String> + use<'a> {
    options.get(&normalised(name)).into_iter().flatten()
}

/// Removes the release from the options of a node that has the same image as the others. Servers add remarks on their
/// settings to it, such as MariaDB's `-log`, and those settings are compared anyway.
pub(super) fn forget_release(options: &mut Options) {
    options.remove("version");
}

/// Returns the words of a value, with each series of rules in a fixed order if their order has no effect. Redis lists the
/// commands of a user in an order that differs between processes. A category such as `-@all` overrides the rules before it.
fn canonical(value: &str) -> Vec<&str> {
    let group = |word: &str| match word.as_bytes() {
        [sign @ (b'+' | b'-'), b'@', ..] => Some([*sign, b'@']),
        [b'+' | b'-', ..] => Some(*b"+-"),
        [sign @ (b'~' | b'&' | b'#'), ..] => Some([*sign; 2]),
        _ => None,
    };
    let mut words = Vec::from_iter(value.split(' '));
    for series in words.chunk_by_mut(|a, b| group(a).is_some() && group(a) == group(b)) {
        series.compact_sort_by_key(|word| *word);
    }
    words
}

impl Risk {
    fn found_in<'a>(&self, options: &'a Options) -> Option<&'a str> {
        let is_fixed = self
            .unless
            .as_ref()
            .is_some_and(|fix| values(options, &self.option).any(|it| fix.whole.is_match(it)));
        if is_fixed {
            return None;
        }
        let found = values(options, &self.option).find_map(|it| self.is.whole.captures(it))?;
        Some(found.get(1).or(found.get(0))?.as_str())
    }
}

impl Audit {
    pub(super) fn ask_only_for_settings(&mut self) {
        self.ask.retain(|name, _| name == SETTINGS);
    }

    pub(super) fn of(product: &Product) -> Result<Audit, String> {
        let Some(part) = &product.audit else { return Ok(Audit::default()) };
        Audit::deserialize(&part.value).map_err(|why| format!("{}: audit: {why}\n  help: {HELP}", part.place))
    }

    /// Returns one warning for each risk, with the first script that has it. It quotes nothing, because a script may have passwords.
    pub(super) fn warnings_of_scripts(&self, scripts: &Texts) -> Vec<String> {
        let code = |text: &str| {
            Vec::from_iter(text.lines().filter(|it| !it.trim_start().starts_with('#')))
                .join("\n")
                .replace("\\\n", " ")
        };
        let scripts = Vec::from_iter(scripts.iter().map(|(name, text)| (name, code(text))));
        let warning = |risk: &RiskInScript| {
            let is_fixed = |text| risk.unless.as_ref().is_some_and(|fix| fix.anywhere.is_match(text));
            let (name, _) =
                scripts.iter().find(|(_, text)| risk.has.anywhere.is_match(text) && !is_fixed(text))?;
            Some(format!("{name} {}", risk.means))
        };
        self.scripts.iter().filter_map(warning).collect()
    }

    /// Returns the options in which the nodes should agree. A setting that only some releases have is not among them.
    fn compared<'a>(&'a self, nodes: &'a [(String, Options)]) -> BTreeSet<&'a String> {
        let is_shared = |name: &&String| {
            self.own.as_ref().is_some_and(|own| !own.whole.is_match(name))
                && nodes
                    .iter()
                    .all(|(_, options)| options.get(SETTINGS).is_some_and(|told| told.contains(*name)))
        };
        values(&nodes[0].1, SETTINGS).filter(is_shared).chain(&self.same).collect()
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
        let differs = |options: &Options, name: &str| {
            let [own, usual] =
                [options, first].map(|it| BTreeSet::from_iter(values(it, name).map(|it| canonical(it))));
            own != usual
        };
        let mut names = self.compared(nodes);
        names.retain(|name| nodes.iter().any(|(_, options)| differs(options, name)));
        if let Some(others) = those(&|options| names.iter().any(|name| differs(options, name))) {
            let names = listed(&Vec::from_iter(names.iter().map(|name| format!("`{name}`"))));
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
        for risk in &self.risks {
            let value = nodes.iter().find_map(|(_, options)| risk.found_in(options));
            let place = value.zip(those(&|options| risk.found_in(options).is_some()));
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
        audit(folder).warnings(&nodes)
    }

    fn audit(folder: &str) -> Audit {
        Audit::of(firedrill_gallery::profiles::Catalog::built_in().by_id(folder).unwrap()).unwrap()
    }

    #[test]
    fn every_setting_is_compared_unless_it_belongs_to_one_node_or_one_release() {
        let node = |(name, rows): (&str, &str)| {
            let mut options = Options::new();
            add_answer(&mut options, SETTINGS, rows.split(';').map(str::to_owned).collect());
            (name.to_owned(), options)
        };
        let nodes = [("a", "port 1;maxclients 9;hz 1;novel 1"), ("b", "port 2;maxclients 8;hz 1")].map(node);
        assert_eq!(
            audit("redis").warnings(&nodes),
            ["a differs from b in `maxclients`, so a successor would not behave like it"]
        );
    }

    #[test]
    fn permissions_differ_only_if_their_order_has_an_effect() {
        let differ = |a: &str, b: &str| {
            !warnings("redis", [&format!("permissions user x {a}"), &format!("permissions user x {b}")])
                .is_empty()
        };
        assert!(!differ("~a ~b -@all +get -del +info", "~b ~a -@all +info +get -del"));
        assert!(differ("-@all +get +info", "-@all +get"));
        assert!(differ("+@read -get", "-get +@read"));
    }

    #[test]
    fn another_value_can_remove_a_risk() {
        let set = "command cmdstat_config|set:calls=1";
        let saved = format!("{set};command cmdstat_config|rewrite:calls=1");
        assert!(warnings("redis", [&saved, set])[0].starts_with("command `config|set` on b: "));
    }

    #[test]
    fn a_script_has_a_risk_only_outside_its_comments_and_without_the_fix() {
        let wipe = "rm -rf $PGDATA/*\npg_basebackup -R -D $PGDATA";
        for (folder, risky, sound) in [
            ("postgresql", wipe, &*format!("if [ ! -s $PGDATA/PG_VERSION ]; then\n{wipe}\nfi")),
            ("postgresql", "pg_dump shop \\\r\n | gzip > x", "set -o pipefail\npg_dump shop | gzip > x"),
            ("postgresql", "pg_resetwal -f .", "  # pg_resetwal -f ."),
            (
                "mysql",
                "mysqldump --skip-lock-tables a > x",
                "mysqldump --skip-lock-tables --single-transaction a > x",
            ),
            (
                "galera",
                "sed -i 's/safe_to_bootstrap: 0/safe_to_bootstrap: 1/' x",
                "grep 'safe_to_bootstrap: 1' x",
            ),
            (
                "redis",
                "redis-cli bgsave; cp dump.rdb x",
                "redis-cli bgsave; redis-cli lastsave; cp dump.rdb x",
            ),
            ("etcd", "cp /data/member/snap/db x", "etcdctl snapshot save x"),
            (
                "etcd",
                "--advertise-client-urls http://localhost:2379",
                "--advertise-client-urls http://localhost:2379,http://a:2379",
            ),
            ("postgresql", "PGOPTIONS=-c synchronous_commit=off", "PGOPTIONS=-c synchronous_commit=on"),
            ("sentinel", "redis-cli SENTINEL RESET shop", "redis-cli SENTINEL MASTERS"),
            ("patroni", "use_slots: false", "use_slots: true"),
        ] {
            let count = |text: &str| {
                audit(folder).warnings_of_scripts(&vec![("x.sh".to_owned(), text.to_owned())]).len()
            };
            assert_eq!([count(risky), count(sound)], [1, 0], "{risky}");
        }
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
