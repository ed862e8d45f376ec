//! Computes the build id.
//!
//! The build id is a digest of `Cargo.lock` and of the sources that can change a run. Two programs with the same build
//! id must produce the same run from the same seed.

use std::path::{Path, PathBuf};

fn main() {
    let here = PathBuf::from(std::env::var_os("CARGO_MANIFEST_DIR").expect("cargo sets it"));
    println!("cargo::rustc-env=FIREDRILL_ENGINE={:016x}", build_id(&here));
}

fn build_id(here: &Path) -> u64 {
    let root = here.join("../..");
    let mut files = vec![root.join("Cargo.lock"), here.join("Cargo.lock")];
    // A published package has its own sources only; its dependencies are fixed by their versions.
    for member in [
        "failover/terms",
        "failover/contract",
        "failover/protocols",
        "failover/driver",
        "failover/node",
        "checkers",
        "reports",
        "sim/input",
        "sim/compose",
        "sim/simulator",
        "sim/worlds",
        "sim/clients",
        "sim/binary",
        "sim/deployments",
        "sim/systems",
        "sim/scenario",
    ] {
        collect(&root.join(member).join("src"), "rs", &mut files);
    }
    collect(&here.join("src"), "", &mut files);
    collect(&root.join("sim/deployments/clients"), "", &mut files);
    // Tests decide no run.
    let decides = |file: &PathBuf| {
        let below = file.strip_prefix(&root).or(file.strip_prefix(here)).unwrap_or(file);
        !below.iter().any(|part| part == "tests" || part == "tests.rs")
    };
    files.retain(|file| file.is_file() && decides(file));
    files.sort();
    for file in &files {
        println!("cargo::rerun-if-changed={}", file.display());
    }
    let mut digest: u64 = 0xcbf2_9ce4_8422_2325;
    for bytes in files.iter().flat_map(std::fs::read) {
        for byte in bytes {
            // FNV-1a: it tells builds apart, and needs no protection against attacks.
            digest = (digest ^ u64::from(byte)).wrapping_mul(0x0000_0100_0000_01b3);
        }
    }
    digest
}

/// Adds the files with this extension, or all if it is empty. Hidden files and Python's caches are left out.
fn collect(folder: &Path, extension: &str, files: &mut Vec<PathBuf>) {
    let Ok(entries) = std::fs::read_dir(folder) else { return };
    for path in entries.flatten().map(|entry| entry.path()) {
        if path.file_name().is_some_and(|name| name.to_string_lossy().starts_with(['.', '_'])) {
            continue;
        }
        if path.is_dir() {
            collect(&path, extension, files);
        } else if extension.is_empty() || path.extension().is_some_and(|found| found == extension) {
            files.push(path);
        }
    }
}
