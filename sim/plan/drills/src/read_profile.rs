//! Reads a profile, and checks its times and its names of drills.

use crate::catalog::{is_reserved, is_standard};
use crate::profile::disasters::{Restore, Sites};
use crate::profile::{HELP, Profile};
use firedrill_input::{Error, Ledger, Place, yaml};
use firedrill_scenario::risks::Risk;
use firedrill_servers::{Catalog, Product};
use serde_json::{Map, Value};
use std::path::Path;
use std::time::Duration;

/// A drill lasts longer than each time, and a real run takes about as long as the time that it simulates.
const TIME_MAX: Duration = Duration::from_secs(3_600);

impl Profile {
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
        let profile: Profile =
            firedrill_deployments::read_unquoted(value).map_err(|error| error.inner().to_string())?;
        profile.check().map(|()| profile)
    }

    fn check(&self) -> Result<(), String> {
        let times = [self.detection, self.recovery, self.pause, self.rejoins, self.settles, self.round];
        if times
            .iter()
            .chain(&self.whole_within)
            .chain(&self.lag)
            .chain(&[
                self.unsynced,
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
        self.accept.values().try_for_each(Risk::check)?;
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
