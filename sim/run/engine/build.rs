//! Computes the build id. Two programs with the same one must produce the same run from the same seed.

mod build_id;

use std::path::PathBuf;

fn main() {
    let here = PathBuf::from(std::env::var_os("CARGO_MANIFEST_DIR").expect("cargo sets it"));
    let files = build_id::files(env!("CARGO_PKG_NAME"), &here, env!("CARGO_PKG_VERSION"));
    for file in &files {
        println!("cargo::rerun-if-changed={}", file.display());
    }
    println!("cargo::rustc-env=FIREDRILL_BUILD_ID={:016x}", build_id::digest(&files));
}
