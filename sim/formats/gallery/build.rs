//! Embeds the folder `scenarios` in the program.

use std::fmt::Write;
use std::path::{Path, PathBuf};

fn main() {
    let here = PathBuf::from(std::env::var_os("CARGO_MANIFEST_DIR").expect("cargo sets it"));
    // A development build reads the checkout's folder itself, and would take minutes after each change of a scenario.
    if std::env::var("PROFILE").is_ok_and(|profile| profile == "release") {
        println!("cargo::rerun-if-changed=scenarios");
    }
    println!("cargo::rerun-if-changed=scenarios/recognised");
    let out = PathBuf::from(std::env::var_os("OUT_DIR").expect("cargo sets it"));
    std::fs::write(out.join("gallery.rs"), gallery(&here.join("scenarios"))).expect("OUT_DIR can be written");
}

/// Returns the files of the gallery as a Rust expression.
fn gallery(folder: &Path) -> String {
    let mut files = Vec::new();
    collect(folder, &mut files);
    files.sort();
    let mut source = String::from("&[\n");
    for file in files {
        // `firedrill new` reads a server's folder from the program, also in a development build.
        if file.with_file_name("server.yaml").is_file() || file.ends_with("product.yaml") {
            println!("cargo::rerun-if-changed={}", file.display());
        }
        let name = file.strip_prefix(folder).expect("it is below").to_string_lossy().replace('\\', "/");
        let text = std::fs::read_to_string(&file).expect("scenarios are text");
        writeln!(source, "({name:?}, {text:?}),").expect("a string takes all");
    }
    source + "]\n"
}

/// Hidden files and Python's caches are left out.
fn collect(folder: &Path, files: &mut Vec<PathBuf>) {
    let Ok(entries) = std::fs::read_dir(folder) else { return };
    for path in entries.flatten().map(|entry| entry.path()) {
        if path.file_name().is_some_and(|name| name.to_string_lossy().starts_with(['.', '_'])) {
            continue;
        }
        if path.is_dir() { collect(&path, files) } else { files.push(path) }
    }
}
