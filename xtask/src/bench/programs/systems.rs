//! Defines the usual scenarios of the benchmark. `.ci/own_work.py` puts the same load on the same servers in real time.

use crate::bench::{Bench, Error};
use firedrill_deployments::compose;
use firedrill_engine::backends::Backend;
use firedrill_engine::scenario::{Scenario, load_at, load_text};
use firedrill_gallery::{BUILT_IN, DEPLOYMENT};
use serde_json::{Value, json};

pub(super) const NAMES: [&str; 7] = ["redis", "etcd", "patroni", "zookeeper", "mysql", "mongodb", "compose"];

/// It is found if the benchmark runs in a checkout.
const COMPOSE_FILE: &str = "examples/compose/compose.yaml";

/// Three servers and three sentinels under 200 writes a second.
const REDIS: &str = r#"{
  "name": "3 Redis servers and 3 sentinels", "system": {"sentinel": {"down-after-milliseconds": "5s", "data": {"repl-diskless-sync-delay": "0s"}}},
  "workload": {"append": {"clients": 1, "rate": "200/s", "reads": "0%", "value": "8B", "start": "1s"}}, "probe": {"every": "1s"},
  "duration": "90s", "heal_at": "89s", "faults": [{"crash": {"target": "primary", "at": "20s"}}]
}"#;

fn compose_project() -> Result<Value, Error> {
    let mut config = compose::Config::default();
    config.files.push(std::path::absolute(COMPOSE_FILE)?.to_string_lossy().into_owned());
    Ok(json!({ "compose": config.discover().map_err(|why| Error::BadInput(why.to_string()))?.config }))
}

/// Fails if the system is not installed.
pub(super) fn scenario(bench: &Bench<'_>, name: &str) -> Result<Scenario, Error> {
    let system = match name {
        "redis" => {
            let mut loaded = load_text(REDIS, "bench")?;
            (bench.prepare_programs)(&mut loaded).map_err(Error::Program)?;
            return Ok(loaded.scenario);
        }
        "compose" => compose_project()?,
        "mysql" | "mongodb" => json!(format!("{name}/{DEPLOYMENT}")),
        _ => json!(format!("{name}/built-in-client/{DEPLOYMENT}")),
    };
    let steady = json!({
        "name": name, "system": system, "duration": "20s", "probe": {"every": "1s", "deadline": "1s"},
        "workload": {"append": {"clients": 1, "rate": "20/s", "reads": "0%", "value": "8B", "op_timeout": "2s"}},
    });
    let scenario = load_at(&steady.to_string(), format!("{BUILT_IN}/bench.json").as_ref())?.scenario;
    Backend::Binary.check_support(&scenario).map_err(|why| Error::BadInput(why.to_string()))?;
    Ok(scenario)
}
