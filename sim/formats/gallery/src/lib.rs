//! Reads the built-in scenarios (the gallery), which are embedded in the program for use outside a checkout. Paths that
//! begin with [`BUILT_IN`] refer to embedded files, and all other paths are read from the disk.

#[cfg_attr(not(feature = "servers"), allow(dead_code))]
pub mod profiles;

#[cfg(reads_checkout)]
mod listing;

use firedrill_contract::terms::CompactSort;
use std::io;
use std::path::{Path, PathBuf};

/// The folder that stands for the gallery inside the program.
pub const BUILT_IN: &str = "(built in)";

/// A system that the scenarios of its folder share, and no scenario itself.
pub const DEPLOYMENT: &str = "deployment.json";

/// The profile of a server.
pub const PRODUCT: &str = "product.yaml";

/// The file that says what a system promises, and what the search for bugs may do to it.
pub const SEARCH: &str = "search.yaml";

/// The runs of a campaign, in the folder of its results.
pub const RUNS: &str = "runs.jsonl";

/// Other files there that are JSON.
const RESULTS: [&str; 4] = ["campaign.json", "cover.json", "summary.json", "code-quality.json"];

/// Path below the gallery and text of every file, in order.
#[cfg(not(reads_checkout))]
static FILES: &[(&str, &str)] = include!(concat!(env!("OUT_DIR"), "/gallery.rs"));

/// The gallery's files, read from the checkout, so that an edit of a server's file needs no compiling.
#[cfg(reads_checkout)]
static FILES: std::sync::LazyLock<Vec<(&str, &str)>> = std::sync::LazyLock::new(|| {
    let files = listing::files(&Path::new(env!("CARGO_MANIFEST_DIR")).join("scenarios"));
    files.into_iter().map(|(name, text)| (&*name.leak(), &*text.leak())).collect()
});

/// A path inside the program: where it points to, below the gallery.
fn inside(path: &Path) -> Option<&str> {
    path.strip_prefix(BUILT_IN).ok()?.to_str()
}

/// Reads a file.
///
/// # Errors
/// It is not there or cannot be read.
pub fn read(path: &Path) -> io::Result<Vec<u8>> {
    let Some(name) = inside(path) else { return std::fs::read(path) };
    let mut names = Vec::new();
    for part in name.split('/') {
        match part {
            ".." => _ = names.pop(),
            _ => names.push(part),
        }
    }
    let file = FILES.iter().find(|(known, _)| known.split('/').eq(names.iter().copied()));
    file.map(|(_, text)| text.as_bytes().to_vec()).ok_or_else(|| io::ErrorKind::NotFound.into())
}

/// Whether this is a file, a pipe included.
pub fn is_file(path: &Path) -> bool {
    match inside(path) {
        Some(name) => FILES.iter().any(|(known, _)| *known == name),
        None => path.exists() && !path.is_dir(),
    }
}

/// Whether this is a folder.
pub fn is_folder(path: &Path) -> bool {
    match inside(path) {
        Some(name) => name.is_empty() || files_below(name).next().is_some(),
        None => path.is_dir(),
    }
}

/// The paths of the built-in folders that have a file of this name, in order.
pub fn folders_with(file: &str) -> Vec<&'static str> {
    let mut names: Vec<&str> =
        FILES.iter().filter_map(|(name, _)| name.strip_suffix(file)?.strip_suffix('/')).collect();
    names.compact_sort();
    names
}

fn files_below(folder: &str) -> impl Iterator<Item = &'static str> {
    let names = FILES.iter().map(|(name, _)| *name);
    names.filter(move |name| name.strip_prefix(folder).is_some_and(|rest| rest.starts_with('/')))
}

/// Returns the text of a file, for a first look at it.
fn rough_text(path: &Path) -> String {
    firedrill_files::input::encoding::decode_lossy(&read(path).unwrap_or_default()).into_owned()
}

/// Whether a file holds a system and no scenario: each scenario names its system.
fn is_deployment(path: &Path) -> bool {
    path.file_name().is_some_and(|name| name == DEPLOYMENT) && !rough_text(path).contains("\"system\"")
}

/// Whether a file is a capsule: a recorded run, with its scenario inside.
fn is_capsule(path: &Path) -> bool {
    #[derive(serde::Deserialize)]
    struct Capsule {
        #[serde(rename = "capsule")]
        _version: u32,
    }
    let text = rough_text(path);
    let json = text.trim_start_matches(|c: char| c != '{');
    // Most files are scenarios, which need no parsing here.
    json.contains("\"capsule\"") && serde_json::from_str::<Capsule>(json).is_ok()
}

/// Whether `run --out` wrote this file.
fn is_result(path: &Path) -> bool {
    RESULTS.iter().any(|name| path.file_name().is_some_and(|file| file == *name))
        && path.with_file_name(RUNS).is_file()
}

/// All scenario files below a folder, in order. Capsules and the results of campaigns are none.
pub fn scenarios(root: &Path) -> Vec<PathBuf> {
    let mut found = Vec::new();
    match inside(root) {
        Some("") => found.extend(FILES.iter().map(|(name, _)| Path::new(BUILT_IN).join(name))),
        Some(folder) => found.extend(files_below(folder).map(|name| Path::new(BUILT_IN).join(name))),
        None => collect(root, &mut found),
    }
    found.retain(|path| {
        path.extension().is_some_and(|extension| extension == "json")
            && path.file_name().is_none_or(|name| name != "schema.json")
            && !is_deployment(path)
            && !is_result(path)
            && !is_capsule(path)
    });
    found.compact_sort();
    found
}

/// Whether there are capsules below a folder.
pub fn has_capsules(root: &Path) -> bool {
    let mut found = Vec::new();
    collect(root, &mut found);
    found.iter().any(|path| is_capsule(path))
}

fn collect(folder: &Path, found: &mut Vec<PathBuf>) {
    let Ok(entries) = std::fs::read_dir(folder) else { return };
    for path in entries.flatten().map(|entry| entry.path()) {
        if path.is_dir() { collect(&path, found) } else { found.push(path) }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_deployment_is_no_scenario_but_a_scenario_may_be_called_so() {
        let temporary = tempfile::tempdir().expect("a temporary folder");
        let folder = temporary.path().to_owned();
        let listed = |text: &str| {
            std::fs::create_dir_all(&folder).expect("there is room");
            std::fs::write(folder.join(DEPLOYMENT), text).expect("there is room");
            scenarios(&folder).len()
        };
        let found =
            [r#"{"sentinel": {}}"#, r#"{"name": "deployment", "system": {"sentinel": {}}}"#].map(listed);
        std::fs::remove_dir_all(&folder).expect("it is there");
        assert_eq!(found, [0, 1]);
    }

    #[test]
    fn the_built_in_gallery_is_read_like_a_folder() {
        let root = Path::new(BUILT_IN);
        let all = scenarios(root);
        let sentinel = scenarios(&root.join("sentinel"));
        assert!(is_folder(root) && is_folder(&root.join("sentinel")) && !is_folder(&root.join("sent")));
        assert!(sentinel.len() > 20 && sentinel.len() < all.len());
        let one = root.join("sentinel/primary-crash.json");
        assert!(sentinel.contains(&one) && is_file(&one));
        let text = String::from_utf8(read(&one).expect("it is listed")).expect("it is text");
        assert!(text.contains("\"sentinel/primary-crash\""));
        assert_eq!(
            read(&root.join("nothing.json")).expect_err("no such file").kind(),
            io::ErrorKind::NotFound
        );
    }
}
