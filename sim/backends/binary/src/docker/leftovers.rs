//! Removes the containers, networks and volumes of a run. Each has the run's name in a label, and nothing else is ever removed.

use crate::docker::Result;
use crate::docker::api::{Api, labelled, text};
use serde_json::Value;
use std::collections::BTreeSet;
use std::time::{Duration, Instant, SystemTime};

pub(crate) const RUN_LABEL: &str = "firedrill.run";
/// The agent with this label ends with the process that has started it, so it shows that a run is alive.
pub(crate) const OBSERVER_LABEL: &str = "firedrill.observer";
pub(crate) const NAME_PREFIX: &str = "firedrill-docker-";

/// The clean-up fails if the engine has removed no object of the run for this long.
const REMOVE_WITHIN: Duration = Duration::from_secs(30);
/// An observer that was created this long ago will never be started.
const STARTS_WITHIN: Duration = Duration::from_secs(120);

/// Returns the containers, the networks and the volumes with a label.
fn objects(api: &Api, label: &str) -> Result<[Vec<Value>; 3]> {
    let filter = labelled(label);
    let lists = [
        api.get(&format!("/containers/json?all=1&{filter}"))?,
        api.get(&format!("/networks?{filter}"))?,
        api.get(&format!("/volumes?{filter}"))?["Volumes"].take(),
    ];
    Ok(lists.map(|list| list.as_array().cloned().unwrap_or_default()))
}

pub(crate) fn remove(api: &Api, run: &str) -> Result<()> {
    let mut limit = Instant::now() + REMOVE_WITHIN;
    let mut fewest = usize::MAX;
    let mut refusal = String::new();
    loop {
        let [containers, networks, volumes] = objects(api, &format!("{RUN_LABEL}={run}"))?;
        let paths = |objects: &[Value], path: fn(&Value) -> String| Vec::from_iter(objects.iter().map(path));
        let groups = [
            paths(&containers, |it| format!("/containers/{}?force=1&v=1", text(&it["Id"]))),
            paths(&networks, |it| format!("/networks/{}", text(&it["Id"]))),
            paths(&volumes, |it| format!("/volumes/{}", text(&it["Name"]))),
        ];
        let left = groups.iter().map(Vec::len).sum();
        if left == 0 {
            return Ok(());
        } else if left < fewest {
            fewest = left;
            limit = Instant::now() + REMOVE_WITHIN;
        } else if Instant::now() > limit {
            return Err(format!(
                "Docker has not removed everything with the label {RUN_LABEL}={run}{refusal}. The next run tries again"
            ));
        }
        // A removal fails while the engine removes an agent by itself, so only the next list counts.
        let errors = groups.iter().flat_map(|group| {
            std::thread::scope(|scope| {
                let removals = Vec::from_iter(group.iter().map(|path| scope.spawn(|| api.delete(path))));
                Vec::from_iter(removals.into_iter().filter_map(|it| it.join().ok()?.err()))
            })
        });
        refusal = Vec::from_iter(errors).first().map(|error| format!(": {error}")).unwrap_or_default();
        std::thread::sleep(Duration::from_millis(50));
    }
}

/// Removes what killed processes have left.
pub(crate) fn remove_abandoned(api: &Api) -> Result<()> {
    let run_of = |object: &Value| text(&object["Labels"][RUN_LABEL]).to_owned();
    let mut runs = BTreeSet::from_iter(objects(api, RUN_LABEL)?.iter().flatten().map(run_of));
    // A run starts its observer first, so this later list has the observer of every living run in the earlier one.
    let observers = api.get(&format!("/containers/json?all=1&{}", labelled(OBSERVER_LABEL)))?;
    for observer in observers.as_array().into_iter().flatten() {
        let created = SystemTime::UNIX_EPOCH + Duration::from_secs(observer["Created"].as_u64().unwrap_or(0));
        let is_new = observer["State"] == "created" && created.elapsed().unwrap_or_default() < STARTS_WITHIN;
        if is_new || observer["State"] == "running" {
            runs.remove(&run_of(observer));
        }
    }
    let is_ours = |run: &&String| {
        run.strip_prefix(NAME_PREFIX).is_some_and(|id| id.chars().all(|it| it.is_ascii_hexdigit()))
    };
    runs.iter().filter(is_ours).try_for_each(|run| remove(api, run))?;
    // The containers of a killed run may have gone on writing into its folder.
    for folder in firedrill_files::remove_abandoned() {
        eprintln!(
            "warning: a killed run has left {}, which has files of other users. Remove it as root",
            folder.display()
        );
    }
    Ok(())
}
