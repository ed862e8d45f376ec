//! Asks the API server for the Secrets that may have a login.

use super::readiness::get;
use crate::discovery::ClusterSecret;
use firedrill_binary::Startup;
use firedrill_kubelet::object::{Object, data_of};
use serde_json::Value;

/// All other types hold certificates, tokens, or the records of tools such as Helm.
const TYPES: [&str; 2] = ["Opaque", "kubernetes.io/basic-auth"];

fn secret_of(item: &Value) -> ClusterSecret {
    // The items of a list have no kind, which decides how their data is encoded.
    let data = data_of(&serde_json::json!({ "kind": "Secret", "data": item["data"] }));
    let text = |(key, bytes)| Some((key, String::from_utf8(bytes).ok()?.trim_end_matches('\n').to_owned()));
    ClusterSecret { name: item.name().to_owned(), values: data.into_iter().filter_map(text).collect() }
}

pub(super) fn read(world: &mut dyn Startup) -> Vec<ClusterSecret> {
    let list = get(world, "/api/v1/secrets");
    list["items"].items().iter().filter(|it| TYPES.contains(&it["type"].text())).map(secret_of).collect()
}
