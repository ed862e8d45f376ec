//! Collects what an auditor needs to repeat a campaign.

use super::distinct;
use firedrill_checkers::record::programs::{MODE, SHELL};
use firedrill_engine::campaign::{Job, Plan, build_id};
use firedrill_engine::passwords::Passwords;
use firedrill_reports::result::cover::{Cover, Provenance};
use firedrill_reports::text::shell_word;
use firedrill_systems::SystemConfig;

/// These options of `run` take a value and change no result. Reports omit them, so that equal campaigns have equal reports.
const OMITTED_OPTIONS: [&str; 7] =
    ["--out", "--jobs", "--partition", "--format", "--keep", "--progress-every", "--save-baseline"];
/// Reports omit these flags, which take no value, for the same reason.
const OMITTED_FLAGS: [&str; 6] = ["--resume", "--full", "--verbose", "-v", "-vv", "-vvv"];
/// A set of seeds is shown up to this many ranges.
const RANGES_MAX: usize = 8;

/// Returns the build, the seeds, and the digests of the input files of Compose projects and manifests. Images and file
/// modes are left out, and [`add_command`] adds the command.
pub(super) fn of(jobs: &[Job]) -> Provenance {
    let mut it = Provenance {
        version: format!("{}, build {}", env!("CARGO_PKG_VERSION"), build_id()),
        ..Provenance::default()
    };
    set_seeds(&mut it, &Plan::of(jobs, None));
    for job in jobs {
        add_inputs(
            &mut it,
            match SystemConfig::of(&job.loaded.scenario) {
                SystemConfig::Compose(config) => config.digests.clone(),
                SystemConfig::Kubernetes(config) => config.digests.clone(),
                _ => continue,
            },
        );
    }
    let of_shell = it.inputs.remove(SHELL).map(|digest| ("variables of the shell".to_owned(), digest));
    it.inputs.extend(of_shell);
    // The report has a line of its own for the images.
    it.inputs.retain(|name, _| !name.starts_with(MODE) && !name.starts_with("image "));
    it
}

/// Several deployments can have files of one name, which then gets all their digests.
pub(super) fn add_inputs(to: &mut Provenance, inputs: impl IntoIterator<Item = (String, String)>) {
    for (name, digest) in inputs {
        let known = to.inputs.entry(name).or_insert_with(|| digest.clone());
        if !known.contains(&digest) {
            *known += &format!(" and {digest}");
        }
    }
}

/// The seeds come from the plan, because the jobs of a part have only their share of them.
pub fn set_seeds(it: &mut Provenance, plan: &Plan) {
    it.seeds = distinct(plan.jobs.iter().map(|job| first_ranges(&job.seeds.to_string())));
    it.planned_runs = plan.jobs.iter().map(|job| job.seeds.iter(0).map_or(0, Iterator::count) as u64).sum();
}

fn first_ranges(seeds: &str) -> String {
    match seeds.match_indices(',').nth(RANGES_MAX - 1) {
        Some((end, _)) => format!("{} and others", &seeds[..end]),
        None => seeds.to_owned(),
    }
}

/// Records the command of this process.
pub fn add_command(cover: &mut Cover, jobs: &[Job]) {
    let words = Vec::from_iter(std::env::args_os().skip(1).map(|word| word.to_string_lossy().into_owned()));
    let text = command(&Vec::from_iter(words.iter().map(String::as_str)));
    let hide = |text: String, job: &Job| Passwords::of(&job.loaded.scenario).hide(&text);
    cover.provenance.get_or_insert_default().command = jobs.iter().fold(text, hide);
}

/// Returns the command line for a report, quoted for a shell, with passwords masked and without the options that change
/// no result.
fn command(words: &[&str]) -> String {
    let mut kept = vec!["firedrill".to_owned()];
    let mut rest = words.iter();
    let mut passwords = firedrill_files::secrets::known();
    passwords.learn_command(words);
    while let Some(word) = rest.next() {
        let name = word.split('=').next().unwrap_or_default();
        if OMITTED_OPTIONS.contains(word) {
            // The next word is the value of this option.
            rest.next();
        } else if !OMITTED_OPTIONS.contains(&name) && !OMITTED_FLAGS.contains(&name) {
            kept.push(shell_word(&passwords.hide(word)));
        }
    }
    kept.join(" ")
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_command_has_no_password_and_no_option_that_changes_no_result() {
        let words = [
            "run",
            "a b.yaml",
            "--out",
            "x",
            "--jobs=2",
            "--resume",
            "--test",
            "psql postgres://u:s3cret99@db",
        ];
        assert_eq!(command(&words), "firedrill run 'a b.yaml' --test 'psql postgres://u:***@db'");
    }

    #[test]
    fn a_long_list_of_seeds_is_cut() {
        let eight = "1..3,5,7,9,11,13,15,17";
        assert_eq!(first_ranges(eight), eight);
        assert_eq!(first_ranges(&format!("{eight},19")), format!("{eight} and others"));
    }
}
