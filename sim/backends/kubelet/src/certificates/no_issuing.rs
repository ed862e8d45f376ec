//! Takes the place of `issuing.rs` in a build without the feature `tls`.

use super::{Authority, Files};
use serde_json::Value;
use std::time::Duration;

pub(super) fn issue(
    _: &Value,
    _: &Authority,
    _: (Duration, Duration),
    _: Duration,
) -> Result<(Files, Vec<String>), String> {
    Err("that needs a build of Firedrill with the feature `tls`".to_owned())
}
