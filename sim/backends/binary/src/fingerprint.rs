//! Computes digests of the inputs that a run depends on besides its seed: the files that it reads, and the CPU, which
//! a few instructions still show.

use std::collections::BTreeMap;
use std::io::Read;
use std::os::unix::fs::MetadataExt;
use std::path::{Path, PathBuf};
use std::sync::{LazyLock, Mutex, PoisonError};
use xxhash_rust::xxh3::{Xxh3, xxh3_64};

/// A digest of a file's bytes, or `None` if it cannot be read. Each file is read once in the life of this process.
pub fn file_fingerprint(path: &Path) -> Option<String> {
    static KNOWN: Mutex<BTreeMap<PathBuf, Option<String>>> = Mutex::new(BTreeMap::new());
    let digest = || {
        let mut file = std::fs::File::open(path).ok()?;
        let mut hasher = Xxh3::new();
        let mut piece = vec![0; 1 << 16];
        loop {
            match file.read(&mut piece).ok()? {
                0 => return Some(format!("{:016x}", hasher.digest())),
                length => hasher.update(&piece[..length]),
            }
        }
    };
    KNOWN.lock().unwrap_or_else(PoisonError::into_inner).entry(path.to_owned()).or_insert_with(digest).clone()
}

/// The permissions that a simulated program sees of a file, as `644`.
pub fn file_mode(path: &Path) -> Option<String> {
    Some(format!("{:03o}", path.metadata().ok()?.mode() & 0o777))
}

/// A field of the host's `/proc/cpuinfo`.
pub(crate) fn cpu_field(name: &str) -> &'static str {
    static INFO: LazyLock<String> =
        LazyLock::new(|| std::fs::read_to_string("/proc/cpuinfo").unwrap_or_default());
    let line = INFO.lines().filter_map(|line| line.split_once(':')).find(|(key, _)| key.trim() == name);
    line.map_or("unknown", |(_, value)| value.trim())
}

/// The CPU's name and a digest of its features.
pub fn cpu_fingerprint() -> &'static str {
    static CPU: LazyLock<String> = LazyLock::new(|| {
        let (name, features) = match std::env::consts::ARCH {
            "aarch64" => {
                (format!("Arm {}/{}", cpu_field("CPU implementer"), cpu_field("CPU part")), "Features")
            }
            _ => (cpu_field("model name").to_owned(), "flags"),
        };
        format!("{name} ({:08x})", xxh3_64(cpu_field(features).as_bytes()) >> 32)
    });
    &CPU
}
