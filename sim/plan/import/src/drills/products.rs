//! Derives the profile of the drills from a server's `product.yaml`.

use firedrill_checkers::text::listed;
use firedrill_deployments::derived_times::settings_behind;
use firedrill_engine::drills::profile::{HELP, InvalidProfile, Profile};
use firedrill_engine::scenario::Span;
use firedrill_files::input::{Error, Place};
use firedrill_gallery::profiles::{Catalog, Product};
use serde_json::{Map, Value};
use std::path::Path;

/// Checks the fields that follow from a `product.yaml`.
///
/// # Errors
/// A field has the wrong form, or names a drill that is not a standard one.
pub fn profile_of_product(product: &Product, fields: Map<String, Value>) -> Result<Profile, Error> {
    for (name, part) in &product.drills {
        Profile::of_fields(serde_json::json!({ *name: part.value }))
            .map_err(|why| Error::BadInput(format!("{}: {name}: {why}\n  help: {HELP}", part.place)))?;
    }
    Profile::of_fields(fields.into()).map_err(|why| {
        if let InvalidProfile::Time { field, time } = why
            && let Some(settings) = settings_behind(product, field).filter(|all| !all.is_empty())
        {
            return derived_time_error(field, time, &settings);
        }
        Place::of(&product.folder.join(firedrill_gallery::PRODUCT)).error(&why.to_string(), HELP)
    })
}

/// Returns the error for a time that the user has not written, and that follows from these settings of the servers.
pub(crate) fn derived_time_error(field: &str, time: Span, settings: &[String]) -> Error {
    let names = Vec::from_iter(settings.iter().map(|name| format!("`{name}`")));
    let cause = if names.is_empty() { "settings".to_owned() } else { listed(&names) };
    Error::BadInput(format!(
        "with your servers' {cause}, the drills would need {time} for `{field}`, but their times must be between 1ms and 1h\n  \
         help: change your servers' {cause}"
    ))
}

/// Reads the user's folders of servers beside a file, and finds their mistakes before any container starts.
pub(crate) fn checked_catalog(beside: &Path) -> Result<Catalog, Error> {
    let catalog = Catalog::beside(beside)?;
    catalog.own().try_for_each(|product| profile_of_product(product, product.usual_drills()?).map(drop))?;
    Ok(catalog)
}
