//! Digests everything on which a run depends.

use crate::SystemConfig;
use firedrill_containers::compose::settings::RESULTS;
use firedrill_deployments::Inputs;
use firedrill_engine::run::Detail;
use firedrill_engine::scenario::Scenario;
use firedrill_engine::scenario::faults::Fault;
use firedrill_files::TemporaryFolder;
use hmac::Hmac;
use pbkdf2::pbkdf2_array;
use sha2::{Digest, Sha256};
use std::collections::BTreeMap;
use std::fs;
use std::io::{self, ErrorKind};
use std::os::unix::fs::MetadataExt;
use std::path::{Path, PathBuf};
use std::sync::{Mutex, PoisonError};
use std::time::{Duration, SystemTime};

/// Each run reads the mounted files twice more for its key, which must stay cheap beside it. Each entry counts as a page.
const BYTES_MAX: u64 = 64 << 20;
const BYTES_OF_ENTRY: u64 = 4 << 10;
/// The inputs hold passwords. With this many rounds, a guess at one costs as much as it does for a stored password.
const ROUNDS: u32 = 100_000;
/// These variables say only where things are kept.
const OF_PLACES: [&str; 3] = ["FIREDRILL_CACHE", "FIREDRILL_IMAGES", "FIREDRILL_NO_CACHE"];

pub(super) struct Key {
    pub(super) name: String,
    /// The project's files and mounted folders.
    pub(super) paths: Vec<PathBuf>,
    /// The last change of one of those that this command has not written itself.
    pub(super) changed_at: SystemTime,
}

impl Key {
    /// Returns `None` if the run may depend on something that no key can hold.
    pub(super) fn of(scenario: &Scenario, seed: u64, detail: &Detail, is_only_start: bool) -> Option<Key> {
        // An upgrade reads further images, and the operator of a rehearsal is code.
        let is_open = |fault: &Fault| match fault {
            Fault::Runbook(runbook) => runbook.operator.is_some(),
            other => matches!(other, Fault::Upgrade(_)),
        };
        if scenario.faults.iter().any(is_open) {
            return None;
        }
        let _masking = crate::backends::masking::begin(scenario);
        let (place, inputs) = match SystemConfig::of(scenario) {
            SystemConfig::Compose(config) => (&config.files, config.inputs()?),
            SystemConfig::Kubernetes(config) => (&config.files, config.inputs()?),
            _ => return None,
        };
        let Inputs { settings, texts, paths, hides_results_in } = inputs;
        let paths: Vec<PathBuf> = paths
            .iter()
            .map(|it| std::path::absolute(Path::new(".").join(it)))
            .collect::<io::Result<_>>()
            .ok()?;
        let files = Files::of(&paths, hides_results_in).ok()?;
        let of_host = files.digest.chain_update(format!("{texts:?}")).finalize().into();
        if has_changed(place, of_host) {
            return None;
        }
        let deployment = (stretched(of_host), settings);

        let mut drill = scenario.to_value();
        drill["system"].take();
        let mut variables = Vec::from_iter(std::env::vars_os());
        variables.retain(|(name, _)| {
            name.to_str().is_some_and(|it| it.starts_with("FIREDRILL_") && !OF_PLACES.contains(&it))
        });
        variables.sort();
        // Real programs always have a digest.
        let detail = Detail { no_digest: false, ..detail.clone() };
        let build = (env!("FIREDRILL_BUILD_ID"), firedrill_binary::cpu_fingerprint());
        let all =
            format!("{:?}", (build, variables, deployment, drill.to_string(), seed, detail, is_only_start));
        Some(Key { name: hex::encode(Sha256::digest(all)), paths, changed_at: files.changed_at })
    }

    pub(super) fn name_of_all(keys: &[Key], facts: &str) -> String {
        hex::encode(Sha256::digest(String::from_iter(
            keys.iter().map(|key| key.name.as_str()).chain([facts]),
        )))
    }
}

/// Whether this command has seen these files with other inputs. Its snapshots may still hold those.
fn has_changed(files: &[String], digest: [u8; 32]) -> bool {
    static FIRST: Mutex<BTreeMap<Vec<String>, Option<[u8; 32]>>> = Mutex::new(BTreeMap::new());
    let mut all = FIRST.lock().unwrap_or_else(PoisonError::into_inner);
    let first = all.entry(files.to_vec()).or_insert(Some(digest));
    first.take_if(|first| *first != digest);
    first.is_none()
}

fn stretched(digest: [u8; 32]) -> [u8; 32] {
    static KNOWN: Mutex<BTreeMap<[u8; 32], [u8; 32]>> = Mutex::new(BTreeMap::new());
    let mut known = KNOWN.lock().unwrap_or_else(PoisonError::into_inner);
    *known.entry(digest).or_insert_with(|| {
        pbkdf2_array::<Hmac<Sha256>, 32>(&digest, b"firedrill", ROUNDS).expect("HMAC takes any key")
    })
}

/// The names, modes, owners and contents of some files and folders.
struct Files {
    digest: Sha256,
    bytes: u64,
    hides_results_in: Option<PathBuf>,
    /// Containers see no difference between the files of this user and those of root.
    owner: u32,
    changed_at: SystemTime,
}

impl Files {
    fn of(paths: &[PathBuf], hides_results_in: Option<PathBuf>) -> io::Result<Files> {
        let owner = paths.first().and_then(|it| it.metadata().ok()).map_or(0, |it| it.uid());
        let changed_at = SystemTime::UNIX_EPOCH;
        let mut files = Files { digest: Sha256::new(), bytes: 0, hides_results_in, owner, changed_at };
        let real = Vec::from_iter(paths.iter().map(|it| it.canonicalize().unwrap_or_else(|_| it.clone())));
        for (path, own) in paths.iter().zip(&real) {
            // The mounts of one folder share their writes, and so do those that lie in each other.
            files
                .digest
                .update(format!("{:?}", Vec::from_iter(real.iter().map(|it| own.strip_prefix(it).ok()))));
            if let Ok(link) = fs::symlink_metadata(path)
                && link.is_symlink()
            {
                files.note_change(path, &link);
            }
            match fs::metadata(path) {
                Ok(metadata) => files.add(path, &metadata)?,
                Err(error) if error.kind() == ErrorKind::NotFound => files.digest.update("absent"),
                Err(error) => return Err(error),
            }
        }
        Ok(files)
    }

    fn note_change(&mut self, path: &Path, metadata: &fs::Metadata) {
        if !TemporaryFolder::holds(path) {
            let changed = Duration::new(metadata.ctime().max(0) as u64, metadata.ctime_nsec() as u32);
            self.changed_at = self.changed_at.max(SystemTime::UNIX_EPOCH + changed);
        }
    }

    fn add(&mut self, path: &Path, metadata: &fs::Metadata) -> io::Result<()> {
        self.bytes += BYTES_OF_ENTRY + if metadata.is_file() { metadata.len() } else { 0 };
        if self.bytes > BYTES_MAX {
            return Err(ErrorKind::FileTooLarge.into());
        }
        // The results appear in the project's folder during the first command.
        let has_results = metadata.is_dir() && self.hides_results_in == Some(path.canonicalize()?);
        if !has_results {
            self.note_change(path, metadata);
        }
        let is_chosen = ![0, self.owner].contains(&metadata.uid());
        let owner = is_chosen.then(|| (metadata.uid(), metadata.gid()));
        self.digest.update(format!("{:?}", (metadata.mode(), owner)));
        if metadata.is_dir() {
            let mut entries = fs::read_dir(path)?.collect::<io::Result<Vec<_>>>()?;
            entries.retain(|it| !has_results || it.file_name() != RESULTS);
            entries.sort_by_key(fs::DirEntry::file_name);
            self.digest.update(format!("{:?}", Vec::from_iter(entries.iter().map(fs::DirEntry::file_name))));
            entries.iter().try_for_each(|it| self.add(&it.path(), &it.metadata()?))
        } else if metadata.is_symlink() {
            self.digest.update(format!("{:?}", fs::read_link(path)?));
            Ok(())
        } else if metadata.is_file() {
            self.digest.update(Sha256::digest(fs::read(path)?));
            Ok(())
        } else {
            Err(ErrorKind::Unsupported.into())
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use std::collections::BTreeSet;
    use std::os::unix::fs::{PermissionsExt, symlink};

    #[test]
    fn each_change_of_a_mounted_folder_gives_another_digest_and_its_place_does_not() {
        let root = tempfile::tempdir().unwrap();
        let at = |name: &str| root.path().join(name);
        let digest = |name: &str| {
            Files::of(&[at(name)], at(name).canonicalize().ok()).unwrap().digest.finalize().to_vec()
        };
        let changes: [&dyn Fn() -> io::Result<()>; 9] = [
            &|| Ok(()),
            &|| fs::create_dir(at("a")),
            &|| fs::create_dir(at("a/inner")),
            &|| fs::write(at("a/inner/file"), ""),
            &|| fs::write(at("a/inner/file"), "1"),
            &|| fs::set_permissions(at("a/inner/file"), fs::Permissions::from_mode(0o700)),
            &|| fs::rename(at("a/inner/file"), at("a/inner/other")),
            &|| symlink("inner", at("a/link")),
            &|| fs::remove_file(at("a/link")).and_then(|()| symlink("outer", at("a/link"))),
        ];
        let mut seen = BTreeSet::new();
        for (number, change) in changes.into_iter().enumerate() {
            change().unwrap();
            assert!(seen.insert(digest("a")), "{number}");
        }
        let before = digest("a");
        fs::rename(at("a"), at("b")).unwrap();
        fs::create_dir(at("b").join(RESULTS)).unwrap();
        assert_eq!(digest("b"), before);
    }

    #[test]
    fn two_mounts_of_one_folder_differ_from_those_of_two_equal_folders() {
        let root = tempfile::tempdir().unwrap();
        let [a, b, link] = ["a", "b", "link"].map(|name| root.path().join(name));
        [&a, &b].into_iter().for_each(|folder| fs::create_dir(folder).unwrap());
        symlink("a", &link).unwrap();
        let digest = |other: PathBuf| Files::of(&[a.clone(), other], None).unwrap().digest.finalize();
        assert_ne!(digest(b), digest(link));
    }

    #[test]
    fn inputs_that_have_changed_once_stay_unusable() {
        let files = ["of this test".to_owned()];
        assert_eq!([1, 1, 2, 1].map(|byte| has_changed(&files, [byte; 32])), [false, false, true, true]);
    }
}
