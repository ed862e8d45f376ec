//! Lets a scenario hold, read and write a system whose type it does not know.

use super::SystemUnderTest;
use super::own::OnlyOwn;
use schemars::{JsonSchema, Schema, SchemaGenerator};
use serde::{Deserialize, Deserializer, Serialize, Serializer};
use std::any::Any;
use std::borrow::Cow;
use std::ops::Deref;
use std::sync::Arc;

/// The systems that scenarios can name. The crate that has them submits this to `inventory`, so a program knows them if it links that
/// crate. Any other program knows only the system `own`.
pub struct Registry {
    pub read: fn(&mut dyn erased_serde::Deserializer<'_>) -> Result<AnySystem, erased_serde::Error>,
    pub schema: fn(&mut SchemaGenerator) -> Schema,
    /// The systems that a scenario can give by their name alone.
    pub names_with_defaults: fn() -> Vec<&'static str>,
    /// Returns the value that a misspelt release stands for.
    pub release_meant: fn(&str) -> Option<String>,
    /// Frees the snapshots of the start with this seed, which no further run needs.
    pub drop_start: fn(u64),
    /// A digest of the sources of the systems and of all crates below them.
    pub build_id: &'static str,
}

inventory::collect!(Registry);

static WITHOUT_SYSTEMS: Registry = Registry {
    read: read_own,
    schema: OnlyOwn::json_schema,
    names_with_defaults: Vec::new,
    release_meant: |_| None,
    drop_start: |_| {},
    build_id: env!("FIREDRILL_BUILD_ID"),
};

fn read_own(from: &mut dyn erased_serde::Deserializer<'_>) -> Result<AnySystem, erased_serde::Error> {
    erased_serde::deserialize::<OnlyOwn>(from).map(AnySystem::new).map_err(|error| {
        if error.to_string().starts_with("unknown variant") {
            serde::de::Error::custom(
                "this program knows only the system `own`: give the crate firedrill the feature `systems`",
            )
        } else {
            error
        }
    })
}

pub(crate) fn registry() -> &'static Registry {
    inventory::iter::<Registry>().next().unwrap_or(&WITHOUT_SYSTEMS)
}

/// The system of a scenario.
#[derive(Clone, Debug)]
pub struct AnySystem(Arc<dyn SystemUnderTest>);

impl AnySystem {
    pub fn new(system: impl SystemUnderTest) -> AnySystem {
        AnySystem(Arc::new(system))
    }

    /// Returns the system as its own type.
    pub fn downcast<T: SystemUnderTest>(&self) -> Option<&T> {
        (&*self.0 as &dyn Any).downcast_ref()
    }
}

impl Deref for AnySystem {
    type Target = dyn SystemUnderTest;

    fn deref(&self) -> &Self::Target {
        &*self.0
    }
}

impl PartialEq for AnySystem {
    fn eq(&self, other: &AnySystem) -> bool {
        Arc::ptr_eq(&self.0, &other.0) || serde_json::json!(self) == serde_json::json!(other)
    }
}

impl Serialize for AnySystem {
    fn serialize<S: Serializer>(&self, to: S) -> Result<S::Ok, S::Error> {
        erased_serde::serialize(&*self.0, to)
    }
}

impl<'de> Deserialize<'de> for AnySystem {
    fn deserialize<D: Deserializer<'de>>(from: D) -> Result<AnySystem, D::Error> {
        (registry().read)(&mut <dyn erased_serde::Deserializer>::erase(from))
            .map_err(serde::de::Error::custom)
    }
}

impl JsonSchema for AnySystem {
    fn schema_name() -> Cow<'static, str> {
        "SystemConfig".into()
    }

    fn json_schema(generator: &mut SchemaGenerator) -> Schema {
        (registry().schema)(generator)
    }
}
