//! Defines the file `server.yaml`, which says what the standard drills must know about a server beyond its description.

pub(crate) mod disasters;

use crate::catalog::{is_reserved, is_standard};
use disasters::{Restore, Sites};
use firedrill_input::Error;
use firedrill_input::yaml;
use firedrill_input::{Ledger, Place};
use firedrill_scenario::Span;
use firedrill_servers::{Catalog, Product};
use serde::Deserialize;
use serde_json::{Map, Value};
use std::collections::BTreeMap;
use std::path::Path;
use std::time::Duration;

pub(crate) const HELP: &str = firedrill_servers::HELP;

/// A drill lasts longer than each time, and a real run takes about as long as the time that it simulates.
const TIME_MAX: Duration = Duration::from_secs(3_600);

/// The content of a `server.yaml`. Drills are named as in `firedrill manual drills`.
#[derive(Clone, Debug, Deserialize)]
#[serde(default, deny_unknown_fields)]
#[non_exhaustive]
pub struct Profile {
    /// The deployment in a few words.
    pub about: String,
    pub(crate) workload: Workload,
    /// The shortest silence after which a node can be suspected. The short cut is shorter.
    pub detection: Span,
    /// The time that a failover may take. It is the default objective, and the long faults outlast it.
    pub recovery: Span,
    /// The time for which writes may stop without a failure of the primary, as in a switchover.
    pub pause: Span,
    /// The time that a node needs to catch up after a fault has healed.
    pub rejoins: Span,
    /// The time from the start of a run to the earliest fault.
    pub settles: Span,
    /// The period of the server's checks. Each seed strikes at another moment of one period.
    pub round: Span,
    /// Whether the server acknowledges writes that no replica has yet. The default objectives then allow a small loss.
    pub asynchronous: bool,
    /// Whether the server needs new space on its disk for the writes of a drill, and not only the space that it has reserved.
    pub fills_disk: bool,
    /// The command that uses up the reserved space of the primary when its disk is full.
    pub burst: Option<String>,
    /// The target that stands for the coordinator, if that is not `arbiters`.
    pub coordinator: Option<String>,
    /// The node through which clients connect.
    pub proxy: Option<String>,
    /// The command that hands the primary's role over. It runs on the primary.
    pub switchover: Option<String>,
    /// The time for which a drill waits until the deployment is whole again. The default follows from the other times.
    pub whole_within: Option<Span>,
    /// The time by which a copy is meant to be behind the primary.
    pub lag: Option<Span>,
    /// The command that an operator must run on each data node that returns, because it does not rejoin by itself.
    pub rejoin: Option<String>,
    /// The command that gives a member a new certificate. It adds the drill `certificate-expired`.
    pub renew: Option<String>,
    /// The time of that drill by which a certificate has expired. The first start of the containers sets it.
    pub(crate) expires_within: Option<Span>,
    /// The time that a managed database needs to fail over, and the time for which it or the name server is away.
    pub failover_takes: Span,
    pub away_for: Span,
    /// The time for which a name server keeps an old answer.
    pub old_answer_for: Span,
    /// The time after which a gateway drops an idle connection.
    pub idle_timeout: Span,
    /// The time for which a drill waits for the application when its database is back.
    pub application_within: Span,
    /// The command that lets a data node write its files anew. It runs before a rollback.
    pub(crate) checkpoint: Option<String>,
    pub(crate) restore: Option<Restore>,
    pub(crate) sites: Option<Sites>,
    #[serde(skip)]
    pub(crate) upgrade: Option<Upgrade>,
    /// The beginnings of the names of the drills that are written. By default all are.
    pub(crate) only: Vec<String>,
    /// For a drill, the command that an operator must run on the restarted node.
    pub repairs: BTreeMap<String, String>,
    /// For a drill, a merge patch (RFC 7396) of its scenario.
    pub drills: BTreeMap<String, Value>,
    /// For a drill that does not apply, the reason.
    pub without: BTreeMap<String, String>,
    pub(crate) unsafe_settings: Option<UnsafeSettings>,
    /// What a user must know before trusting the results.
    pub warnings: Vec<String>,
}

/// The kind of operations that the server's client can carry out.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Deserialize)]
#[serde(rename_all = "snake_case")]
pub(crate) enum Workload {
    Append,
    Register,
    Queue,
}

/// A standard drill that must lose writes after a change of the settings.
#[derive(Clone, Debug, Deserialize)]
#[serde(deny_unknown_fields)]
pub(crate) struct UnsafeSettings {
    pub drill: String,
    /// A merge patch of that drill's scenario.
    pub changes: Value,
}

/// The new image or program, and the members that get it.
#[derive(Clone, Debug, Default)]
pub(crate) struct Upgrade {
    pub to: String,
    pub members: Vec<String>,
}

impl Default for Profile {
    fn default() -> Profile {
        Profile {
            about: String::new(),
            workload: Workload::Append,
            detection: Span::secs(5),
            recovery: Span::secs(30),
            pause: Span::secs(10),
            rejoins: Span::secs(20),
            settles: Span::secs(3),
            round: Span::secs(1),
            asynchronous: false,
            fills_disk: false,
            burst: None,
            coordinator: None,
            proxy: None,
            switchover: None,
            whole_within: None,
            lag: None,
            rejoin: None,
            renew: None,
            expires_within: None,
            failover_takes: Span::secs(60),
            away_for: Span::secs(60),
            old_answer_for: Span::secs(30),
            idle_timeout: Span::secs(240),
            // Linux gives a dead connection up after about 16 minutes.
            application_within: Span::secs(1_200),
            checkpoint: None,
            restore: None,
            sites: None,
            upgrade: None,
            only: Vec::new(),
            repairs: BTreeMap::new(),
            drills: BTreeMap::new(),
            without: BTreeMap::new(),
            unsafe_settings: None,
            warnings: Vec::new(),
        }
    }
}

impl Profile {
    /// Leaves out the drill `unsafe-settings`.
    pub fn keep_settings(&mut self) {
        self.unsafe_settings = None;
    }

    /// Takes the fields `restore`, `sites` and `only` of another profile.
    pub fn set_disasters(&mut self, from: Profile) {
        (self.restore, self.sites, self.only) = (from.restore, from.sites, from.only);
    }

    /// Reads a `server.yaml`, whose fields replace those in `usual`.
    pub(crate) fn parse(text: &str, place: &Place, mut usual: Map<String, Value>) -> Result<Profile, Error> {
        // Serde refuses unknown keys, so they need no entries in the ledger of the import.
        let documents = yaml::documents(&Ledger::default(), text, place)?;
        let [document] = &documents[..] else {
            return Err(place.error("it needs exactly one document", HELP));
        };
        // Each key is read alone first, so that an error has its line.
        for (key, value) in document.cursor().fields() {
            Profile::of_value(serde_json::json!({ key: value.peek_json() }))
                .map_err(|why| value.error(&why, HELP))?;
        }
        let Value::Object(own) = document.cursor().peek_json() else {
            return Err(place.error("expected fields, as in `recovery: 30s`", HELP));
        };
        usual.extend(own);
        Profile::of_value(usual.into()).map_err(|why| place.error(&why, HELP))
    }

    /// Checks the fields that follow from a `product.yaml`.
    ///
    /// # Errors
    /// A field has the wrong form, or names a drill that is not a standard one.
    pub fn of_product(product: &Product, fields: Map<String, Value>) -> Result<Profile, Error> {
        for (name, part) in &product.drills {
            Profile::of_value(serde_json::json!({ *name: part.value }))
                .map_err(|why| Error::BadInput(format!("{}: {name}: {why}\n  help: {HELP}", part.place)))?;
        }
        Profile::of_value(fields.into())
            .map_err(|why| Place::of(&product.folder.join(firedrill_gallery::PRODUCT)).error(&why, HELP))
    }

    pub fn of_value(value: Value) -> Result<Profile, String> {
        let profile: Profile = serde_json::from_value(value).map_err(|error| error.to_string())?;
        profile.check().map(|()| profile)
    }

    /// Returns the names of the drills that it changes or builds on.
    pub fn changed_drills(&self) -> impl Iterator<Item = &String> {
        self.repairs
            .keys()
            .chain(self.drills.keys())
            .chain(self.unsafe_settings.iter().map(|risk| &risk.drill))
    }

    /// Returns the merge patches of all drills.
    pub fn patches(&mut self) -> Vec<&mut Value> {
        self.drills.values_mut().chain(self.unsafe_settings.as_mut().map(|risk| &mut risk.changes)).collect()
    }

    fn check(&self) -> Result<(), String> {
        let times = [self.detection, self.recovery, self.pause, self.rejoins, self.settles, self.round];
        if times
            .iter()
            .chain(&self.whole_within)
            .chain(&self.lag)
            .chain(&[
                self.failover_takes,
                self.away_for,
                self.old_answer_for,
                self.idle_timeout,
                self.application_within,
            ])
            .any(|time| !(Duration::from_millis(1)..=TIME_MAX).contains(&time.0))
        {
            return Err("this time must be between 1ms and 1h".to_owned());
        }
        self.restore.iter().try_for_each(Restore::check)?;
        self.sites.iter().try_for_each(Sites::check)?;
        let risk = self.unsafe_settings.as_ref();
        if !self.drills.values().chain(risk.map(|risk| &risk.changes)).all(is_patch) {
            return Err(
                "the changes must be fields of a scenario, and a `name` must be a plain word".to_owned()
            );
        }
        let mut names: Vec<&str> = vec!["deployment", "unsafe-settings"];
        for (drill, name) in
            self.drills.iter().filter_map(|(drill, changes)| Some((drill, changes["name"].as_str()?)))
        {
            if names.contains(&name) || name != drill && is_reserved(name) {
                return Err(format!("another file has the name `{name}` already"));
            }
            names.push(name);
        }
        match self.changed_drills().chain(self.without.keys()).find(|name| !is_standard(name)) {
            Some(name) => Err(format!("`{name}` is not a standard drill")),
            None => Ok(()),
        }
    }
}

/// Reads the user's folders of servers beside a file, and finds their mistakes before any container starts.
pub(crate) fn checked_catalog(beside: &Path) -> Result<Catalog, Error> {
    let catalog = Catalog::beside(beside)?;
    catalog.own().try_for_each(|product| Profile::of_product(product, product.usual_drills()?).map(drop))?;
    Ok(catalog)
}

/// The name of a scenario becomes that of a file, which must stay in its folder.
fn is_patch(changes: &Value) -> bool {
    let is_word =
        |name: &str| !name.is_empty() && name.chars().all(|c| c.is_ascii_alphanumeric() || c == '-');
    changes.is_object() && changes.get("name").is_none_or(|name| name.as_str().is_some_and(is_word))
}

impl Workload {
    pub fn name(self) -> &'static str {
        match self {
            Workload::Append => "append",
            Workload::Register => "register",
            Workload::Queue => "queue",
        }
    }
}

pub(crate) fn millis(span: Span) -> u64 {
    span.0.as_millis() as u64
}
