//! Records what a run of real programs may depend on beside its seed, so that a replay that differs can name the reason.

use firedrill_binary::{Report, cpu_fingerprint, file_fingerprint, file_mode, host};
use firedrill_checkers::record::programs::Fingerprints;
use firedrill_checkers::record::programs::MODE;
use firedrill_deployments::Findings;
use firedrill_engine::campaign::sum_of;
use std::collections::{BTreeMap, BTreeSet};
use std::path::{Path, PathBuf};

/// Returns the digests of the host's files that a run has loaded or read, their modes, and the host's CPU and kernel. A
/// file that cannot be read now gets an empty digest.
pub(super) fn of(report: &Report) -> Fingerprints {
    let digest =
        |path: &PathBuf| (path.to_string_lossy().into_owned(), file_fingerprint(path).unwrap_or_default());
    let mut prints = Fingerprints {
        files: report.loaded.iter().map(digest).collect(),
        read: report.read.iter().filter(|it| report.loaded.binary_search(it).is_err()).map(digest).collect(),
        modes: modes_of(&report.seen),
        ..Fingerprints::default()
    };
    let unusual = prints.modes.values().filter(|mode| !["644", "755"].contains(&mode.as_str()));
    // Some other set of files, or a file that becomes executable, changes only the first digest.
    let entries = prints.modes.iter().map(|(name, mode)| format!("{name} {}", mode.starts_with('7')));
    prints.of_read_files = Some([sum_of(prints.read.values().cloned().chain(entries)), sum_of(unusual)]);
    prints.cpu = cpu_fingerprint().to_owned();
    prints.kernel = host::kernel().to_owned();
    prints.surroundings.clone_from(host::surroundings());
    prints
}

/// Names each entry by its path within its mount, because another checkout is in another place.
fn modes_of(paths: &[PathBuf]) -> BTreeMap<String, String> {
    let all = BTreeSet::from_iter(paths.iter().map(PathBuf::as_path));
    let entry = |path: &&Path| {
        let mount = path.ancestors().take_while(|it| all.contains(it)).last()?;
        let name = path.strip_prefix(if mount.is_dir() { mount } else { mount.parent()? }).ok()?;
        Some((Path::new(".").join(name).to_string_lossy().into_owned(), file_mode(path)?))
    };
    all.iter().filter_map(entry).collect()
}

/// The scenario itself has the modes of a deployment's files.
pub(super) fn add_deployment(prints: &mut Fingerprints, findings: &Findings) {
    prints.files.extend(findings.digests.clone().into_iter().filter(|(name, _)| !name.starts_with(MODE)));
    prints.project.clone_from(&findings.project);
}
