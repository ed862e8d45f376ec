//! Finds the files that can change a run: those of a crate and of all our crates below it, and `Cargo.lock`.

use std::collections::BTreeMap;
use std::path::{Path, PathBuf};

/// Returns the files in an order that does not depend on where they lie.
pub fn files(name: &str, top: &Path, version: &str) -> Vec<PathBuf> {
    let mut files = vec![top.join("../../../Cargo.lock"), top.join("Cargo.lock")];
    for folder in crates(name, top, version).values() {
        collect(&folder.join("src"), &mut files);
        collect(&folder.join("clients"), &mut files);
        // A scenario is the input of a run. The files that describe servers are read beside it.
        let mut gallery = Vec::new();
        collect(&folder.join("scenarios"), &mut gallery);
        files.extend(gallery.into_iter().filter(|file| file.extension().is_some_and(|end| end == "yaml")));
    }
    files.retain(|file| file.is_file());
    files
}

/// Returns the folders of a crate and of our crates that it depends on, by their names.
pub fn crates(name: &str, top: &Path, version: &str) -> BTreeMap<String, PathBuf> {
    let mut found = BTreeMap::new();
    let mut open = vec![(name.to_owned(), top.to_owned())];
    while let Some((name, folder)) = open.pop() {
        let manifest = std::fs::read_to_string(folder.join("Cargo.toml")).unwrap_or_default();
        if found.insert(name, folder).is_none() {
            open.extend(dependencies(&manifest).map(|name| (name.to_owned(), folder_of(name, top, version))));
        }
    }
    found
}

/// Reads both a manifest of the checkout and that of a package, in which each dependency has a table.
fn dependencies(manifest: &str) -> impl Iterator<Item = &str> {
    let mut is_needed = false;
    manifest.lines().filter_map(move |mut line| {
        if line.starts_with('[') {
            let rest = line.split_once("[dependencies").or(line.split_once(".dependencies"));
            is_needed = rest.is_some();
            line = rest?.1.trim_start_matches('.');
        }
        line.split(['.', ' ', ']']).next().filter(|name| is_needed && name.starts_with("firedrill-"))
    })
}

/// In a checkout, the workspace's manifest has the path. Packages are unpacked side by side.
fn folder_of(name: &str, top: &Path, version: &str) -> PathBuf {
    let root = top.join("../../..");
    let workspace = std::fs::read_to_string(root.join("Cargo.toml")).unwrap_or_default();
    let line = workspace.lines().find(|line| line.split(' ').next() == Some(name));
    let in_checkout =
        line.and_then(|line| line.split_once("path = \"")?.1.split('"').next()).map(|path| root.join(path));
    // `cargo vendor` leaves the version out.
    let unpacked = [format!("../{name}-{version}"), format!("../{name}")].map(|path| top.join(path));
    // Where the crate lies elsewhere, its version and the checksum in `Cargo.lock` stand for its files.
    in_checkout.into_iter().chain(unpacked).find(|folder| folder.is_dir()).unwrap_or_else(|| top.join(name))
}

/// Tests decide no run, and neither do hidden files or Python's caches.
fn collect(folder: &Path, files: &mut Vec<PathBuf>) {
    let mut paths: Vec<PathBuf> =
        std::fs::read_dir(folder).into_iter().flatten().flatten().map(|it| it.path()).collect();
    paths.sort();
    for path in paths {
        let name = path.file_name().unwrap_or_default().to_string_lossy();
        if name.starts_with(['.', '_']) || name == "tests" || name == "tests.rs" {
            continue;
        }
        if path.is_dir() { collect(&path, files) } else { files.push(path) }
    }
}

pub fn digest(files: &[PathBuf]) -> u64 {
    let mut digest: u64 = 0xcbf2_9ce4_8422_2325;
    for file in files {
        for byte in std::fs::read(file).expect("the sources can be read") {
            // FNV-1a tells builds apart, and needs no protection against attacks.
            digest = (digest ^ u64::from(byte)).wrapping_mul(0x0000_0100_0000_01b3);
        }
    }
    digest
}
