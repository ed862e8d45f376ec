//! Resolves the files, folders, names and patterns on a command line to scenarios.

use crate::exit::Failure;
use firedrill_engine::backends::Backend;
use firedrill_engine::campaign::Job;
use firedrill_engine::scenario::{Loaded, Seeds, decode, load};
use firedrill_gallery as gallery;
use firedrill_gallery::scenarios as folder;
use std::path::{Path, PathBuf};

/// The folder of the known bugs.
const MUSEUM: &str = "museum";
/// The folders of the known bugs, of the scenarios that compare with measurements, and of those that must fail.
const NOT_RUN_BY_DEFAULT: [&str; 3] = [MUSEUM, "calibration", "canary"];

/// Beginnings of names that scenarios had in an earlier release, and those that they have now.
const RENAMED: [(&str, &str); 5] = [
    ("memgraph/rolling-update", "memgraph/upgrade-one-by-one"),
    ("cluster/slots-move-and-the-taker", "cluster/slots-move-and-the-target"),
    ("cluster/slots-move-atomically-and-the-taker", "cluster/slots-move-atomically-and-the-target"),
    ("cluster/slots-move-atomically-and-the-giver", "cluster/slots-move-atomically-and-the-source"),
    ("cluster/open-slot-dies-with-its-taker", "cluster/open-slot-dies-with-its-target"),
];

/// The name with one beginning in place of the other, if it has that.
fn exchange(name: &str, from: &str, to: &str) -> Option<String> {
    name.contains(from).then(|| name.replacen(from, to, 1))
}

/// The present name of a scenario that had this one in an earlier release.
pub fn present_name(name: &str) -> Option<String> {
    RENAMED.iter().find_map(|(old, new)| exchange(name, old, new))
}

/// The scenarios that the arguments name; all but the known bugs if there are none.
pub fn scenarios(gallery: &Path, names: &[String]) -> Result<Vec<Loaded>, Failure> {
    paths(gallery, names)?.iter().map(|path| Ok(load(path)?)).collect()
}

/// Warns of the faults that these scenarios cut short, and tells whether one of them does not allow that.
pub fn warn_if_shortened(scenarios: &[Loaded]) -> bool {
    let mut is_forbidden = false;
    for Loaded { scenario, .. } in scenarios {
        for how in scenario.shortened_faults() {
            eprintln!("warning: {}: {how}", firedrill_reports::text::printable(&scenario.name));
            is_forbidden |= !scenario.allows_shortened_faults();
        }
    }
    is_forbidden
}

/// Warns if these scenarios leave out something that breaks failovers, and tells whether they do.
pub fn warn_if_incomplete(scenarios: &[Loaded]) -> bool {
    let all = scenarios.iter().flat_map(|loaded| &loaded.scenario.not_simulated);
    let all: std::collections::BTreeSet<&str> = all.map(String::as_str).collect();
    if !all.is_empty() {
        let what =
            firedrill_reports::text::printable(&Vec::from_iter(all.iter().copied()).join("; ")).to_string();
        eprintln!("warning: the real deployment may do worse, because this is not simulated: {what}");
    }
    let stand_ins: std::collections::BTreeSet<String> =
        scenarios.iter().filter_map(|loaded| loaded.scenario.system.stand_in()).collect();
    stand_ins.iter().for_each(|text| eprintln!("warning: {text}"));
    !all.is_empty() || !stand_ins.is_empty()
}

/// Returns the files of the scenarios that the arguments name, in their order and each once. Without arguments, these
/// are all scenarios outside `NOT_RUN_BY_DEFAULT`. A name that matches nothing is an error, and so is a file of a
/// deployment.
pub fn paths(gallery: &Path, names: &[String]) -> Result<Vec<PathBuf>, Failure> {
    if names.is_empty() {
        return everything(gallery);
    }
    let mut paths = Vec::new();
    for name in names {
        if crate::inputs::drills::is_deployment_file(name) && Path::new(name).exists() {
            return Err(crate::inputs::drills::needs_drills(name, "this command"));
        }
        match named(gallery, name) {
            Ok(found) => paths.extend(found),
            Err(nothing @ Failure::Nothing(_)) => {
                return Err(only_described(gallery, name).unwrap_or(nothing));
            }
            Err(other) => return Err(other),
        }
    }
    // A scenario that is named twice, such as by its folder and by itself, runs once.
    let mut seen = std::collections::BTreeSet::new();
    paths.retain(|path| seen.insert(path.clone()));
    Ok(paths)
}

/// Refuses two scenarios whose names give the same file name, because their results, records and capsules would collide.
pub(crate) fn must_have_distinct_names<'a>(
    scenarios: impl Iterator<Item = (&'a str, &'a str)>,
) -> Result<(), Failure> {
    let mut paths = std::collections::BTreeMap::new();
    for (name, path) in scenarios {
        if let Some((other, first)) = paths.insert(firedrill_engine::campaign::stem_of(name), (name, path)) {
            return Err(Failure::BadInput(format!(
                "{first} and {path} cannot be part of one test run: they are called `{other}` and `{name}`\n  help: give \
                 one of them another `name`, as `firedrill new --prefix` does, or run them separately"
            )));
        }
    }
    Ok(())
}

/// Loads the named scenarios, and gives each its seeds: `seeds` if the command line has any, or else the scenario's own.
pub fn jobs(
    gallery: &Path,
    names: &[String],
    seeds: Option<&Seeds>,
    backend: Backend,
) -> Result<Vec<Job>, Failure> {
    // One draw of `random:` serves all scenarios, so that they can be compared seed by seed.
    let entropy = entropy();
    let mut jobs = jobs_without_seeds(gallery, names, seeds.is_none(), backend)?;
    for job in &mut jobs {
        job.seeds = seeds.unwrap_or(&crate::inputs::fit_to_programs::seeds(job)).list(entropy)?;
    }
    Ok(jobs)
}

/// Returns the jobs with empty lists of seeds, for a part of a campaign that is too large to list.
pub(crate) fn jobs_without_seeds(
    gallery: &Path,
    names: &[String],
    own_seeds: bool,
    backend: Backend,
) -> Result<Vec<Job>, Failure> {
    let loaded = scenarios(gallery, names)?;
    must_have_distinct_names(
        loaded.iter().map(|loaded| (loaded.scenario.name.as_str(), loaded.path.as_str())),
    )?;
    Ok(loaded.into_iter().map(|loaded| Job { loaded, seeds: Vec::new(), own_seeds, backend }).collect())
}

#[expect(
    clippy::disallowed_methods,
    reason = "`random:N` is meant to differ between calls; the draw is printed"
)]
pub fn entropy() -> u64 {
    let now = std::time::SystemTime::now().duration_since(std::time::UNIX_EPOCH).unwrap_or_default();
    now.as_nanos() as u64
}

/// The known bugs.
pub fn museum(gallery: &Path, names: &[String]) -> Result<Vec<Loaded>, Failure> {
    let root = gallery.join(MUSEUM);
    if names.is_empty() {
        return folder(&root).into_iter().map(|path| Ok(load(&path)?)).collect();
    }
    let mut loaded = Vec::new();
    for name in names {
        let name = name.strip_prefix("museum/").unwrap_or(name);
        for path in named(&root, name)? {
            loaded.push(load(&path)?);
        }
    }
    Ok(loaded)
}

fn must_be_there(root: &Path) -> Result<(), Failure> {
    if gallery::is_folder(root) {
        return Ok(());
    }
    Err(Failure::Missing(format!(
        "no folder {} here; name a folder of scenarios with --scenarios",
        root.display()
    )))
}

fn everything(root: &Path) -> Result<Vec<PathBuf>, Failure> {
    must_be_there(root)?;
    let apart = |path: &PathBuf| {
        let inside = path.strip_prefix(root).unwrap_or(path);
        inside
            .components()
            .next()
            .is_some_and(|first| NOT_RUN_BY_DEFAULT.iter().any(|name| first.as_os_str() == *name))
    };
    let paths: Vec<PathBuf> = folder(root).into_iter().filter(|path| !apart(path)).collect();
    if paths.is_empty() { Err(Failure::Nothing(root.display().to_string())) } else { Ok(paths) }
}

fn no_scenarios(name: &str, folder: &Path) -> Failure {
    let what = match gallery::has_capsules(folder) {
        true => format!("a scenario in {name}, only reproducers: `firedrill replay FILE` runs one again"),
        false => name.to_owned(),
    };
    Failure::Nothing(what)
}

/// The advice for the name of a built-in server that has a description and no scenarios, such as `mysql`.
fn only_described(root: &Path, name: &str) -> Option<Failure> {
    let server = name.split('/').next()?;
    (gallery::profiles::described_servers().contains(&server) && folder(&root.join(server)).is_empty()).then(
        || {
            Failure::Nothing(format!(
                "`{name}`: `firedrill new --system {server} --out drills` writes the drills of that server"
            ))
        },
    )
}

/// Returns the files that one argument names: a file, a folder, a scenario by name, a pattern over names, or with `-`
/// the standard input. A path in the working folder wins over one below `root`. It fails if nothing matches.
fn named(root: &Path, name: &str) -> Result<Vec<PathBuf>, Failure> {
    let direct = Path::new(name);
    if name == "-" {
        return Ok(vec![direct.to_owned()]);
    }
    for path in [direct.to_owned(), root.join(name), root.join(format!("{name}.json"))] {
        if gallery::is_file(&path) {
            return Ok(vec![path]);
        }
        if gallery::is_folder(&path) {
            let found = folder(&path);
            return if found.is_empty() { Err(no_scenarios(name, &path)) } else { Ok(found) };
        }
    }
    if name.ends_with(".json") || name.starts_with(['.', '/']) {
        if let Some(name) = present_name(name) {
            return named(root, &name);
        }
        return Err(Failure::Missing(format!("cannot read {name}: no such file or folder")));
    }
    must_be_there(root)?;
    if name.contains(['*', '?', '[']) { by_pattern(root, name) } else { Ok(vec![by_name(root, name)?]) }
}

fn by_pattern(root: &Path, name: &str) -> Result<Vec<PathBuf>, Failure> {
    let pattern = glob::Pattern::new(name).map_err(|error| Failure::Usage(format!("{name}: {error}")))?;
    let matching = |path: &PathBuf| names_of(root, path).iter().any(|name| pattern.matches(name));
    let found: Vec<PathBuf> = folder(root).into_iter().filter(matching).collect();
    if found.is_empty() { Err(Failure::Nothing(name.to_owned())) } else { Ok(found) }
}

/// Finds the scenario that has this name. The error suggests the nearest name that exists.
fn by_name(root: &Path, name: &str) -> Result<PathBuf, Failure> {
    let known: Vec<(String, PathBuf)> = folder(root)
        .into_iter()
        .flat_map(|path| names_of(root, &path).into_iter().map(move |name| (name, path.clone())))
        .collect();
    if let Some((_, path)) = known.iter().find(|(known, _)| known == name) {
        return Ok(path.clone());
    }
    match firedrill_files::input::nearest::nearest(name, known.iter().map(|(name, _)| name.as_str())) {
        Some(near) => Err(Failure::Nothing(format!("`{name}`; did you mean `{near}`?"))),
        None => Err(Failure::Nothing(format!("`{name}`"))),
    }
}

/// A scenario's names: that of its place, the one it gives itself, which lists and reports show, and an earlier one.
fn names_of(root: &Path, path: &Path) -> Vec<String> {
    #[derive(serde::Deserialize)]
    struct Named {
        name: String,
    }
    let place =
        path.strip_prefix(root).unwrap_or(path).with_extension("").to_string_lossy().replace('\\', "/");
    let bytes = gallery::read(path).unwrap_or_default();
    let text = decode(&bytes, &place).unwrap_or_default();
    let own = serde_json::from_str(&text).map(|Named { name }| name).ok().filter(|own| *own != place);
    let earlier = RENAMED.iter().find_map(|(old, new)| exchange(&place, new, old));
    [Some(place), own, earlier].into_iter().flatten().collect()
}

pub fn has_model(job: &Job) -> bool {
    !job.loaded.scenario.system.needs_real_programs()
}

/// Returns the jobs that their backend can run, and reports the others on stderr as skipped. It fails if no job is
/// left. It also fails at the first unsupported job that must not be skipped, such as a drill of
/// containers with `--real`.
pub fn skip_or_refuse_unsupported(jobs: Vec<Job>) -> Result<Vec<Job>, Failure> {
    let mut kept = Vec::new();
    let mut reasons = Vec::new();
    for job in jobs {
        match job.backend.check_support(&job.loaded.scenario) {
            Ok(()) => kept.push(job),
            // Skipping this job would let a CI job pass although its programs are missing.
            Err(why) if must_not_be_skipped(&job) => {
                return Err(Failure::Usage(format!("{}: {why}", job.loaded.scenario.name)));
            }
            Err(why) => reasons.push(format!("{}: skipped, {why}", job.loaded.scenario.name)),
        }
    }
    reasons.iter().for_each(|reason| eprintln!("{reason}"));
    if kept.is_empty() { Err(Failure::AllSkipped) } else { Ok(kept) }
}

/// Whether the job is meant for its backend: on `binary` it has no model, or on Docker it is of a kind that Docker runs.
fn must_not_be_skipped(job: &Job) -> bool {
    match job.backend {
        Backend::Docker => firedrill_systems::backends::docker::why_unfit(&job.loaded.scenario).is_none(),
        other => other == Backend::Binary && !has_model(job),
    }
}

#[cfg(test)]
mod tests {
    use super::must_have_distinct_names;

    #[test]
    fn scenarios_of_one_campaign_need_names_that_differ_as_file_names_too() {
        assert!(must_have_distinct_names([("a/b", "1.json"), ("a/c", "2.json")].into_iter()).is_ok());
        for twin in ["a/b", "a-b"] {
            let refused = must_have_distinct_names([("a/b", "1.json"), (twin, "2.json")].into_iter());
            let text = refused.expect_err("they share a file name").to_string();
            assert!(text.contains("1.json") && text.contains("2.json") && text.contains(twin), "{text}");
        }
    }
}
