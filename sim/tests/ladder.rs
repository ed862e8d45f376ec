//! Tests that dependencies between crates, and between the modules of a crate, point one way.

use serde_json::Value;
use std::collections::{BTreeMap, BTreeSet};
use std::path::{Path, PathBuf};
use std::process::Command;

/// Each crate, with those that it may depend on. The names lack their `firedrill-`.
const ALLOWED: &[(&str, &str)] = &[
    ("contract", ""),
    ("protocols", "contract"),
    ("driver", "contract"),
    ("node", "contract protocols driver"),
    ("checkers", "contract"),
    ("reports", "contract checkers"),
    ("files", "contract"),
    ("gallery", "contract files"),
    ("containers", "contract files"),
    ("simulator", "contract driver checkers files"),
    ("libc", "simulator"),
    ("engine", "contract checkers reports files gallery simulator"),
    ("search", "contract checkers reports files gallery simulator engine"),
    ("clients", "driver"),
    ("binary", "contract driver checkers files containers simulator clients"),
    ("kubelet", "containers clients binary"),
    ("worlds", "protocols simulator"),
    ("deployments", "contract checkers files gallery containers simulator engine clients binary kubelet"),
    (
        "systems",
        "contract protocols driver node checkers files gallery containers simulator engine binary worlds deployments",
    ),
    ("import", "contract protocols checkers files gallery containers simulator engine deployments systems"),
    ("workflow", ANY_BELOW),
    ("firedrill", ANY_BELOW),
    ("features", ANY_BELOW),
    ("xtask", ANY_BELOW),
];
const ANY_BELOW: &str = "*";

fn metadata() -> Value {
    let output = Command::new(env!("CARGO"))
        .args(["metadata", "--format-version", "1", "--no-deps", "--offline"])
        .current_dir(env!("CARGO_MANIFEST_DIR"))
        .output()
        .expect("cargo runs");
    serde_json::from_slice(&output.stdout).expect("cargo metadata is JSON")
}

/// The normal dependencies of each member, by name.
fn edges(metadata: &Value) -> BTreeMap<String, Vec<String>> {
    let name = |value: &Value| value["name"].as_str().unwrap_or_default().to_owned();
    let packages = metadata["packages"].as_array().expect("a list of packages");
    packages
        .iter()
        .map(|package| {
            let all = package["dependencies"].as_array().expect("a list of dependencies");
            (name(package), all.iter().filter(|dep| dep["kind"].is_null()).map(name).collect())
        })
        .collect()
}

#[test]
fn arrows_between_our_crates_point_one_way() {
    let edges = edges(&metadata());
    assert_eq!(edges.len(), ALLOWED.len(), "a new crate needs its place on the ladder");
    for (from, dependencies) in &edges {
        let name = from.trim_start_matches("firedrill-");
        let at = ALLOWED.iter().position(|(own, _)| *own == name).expect("each crate is on the ladder");
        for dependency in dependencies.iter().filter_map(|it| it.strip_prefix("firedrill-")) {
            assert!(
                ALLOWED[at].1 == ANY_BELOW || ALLOWED[at].1.split(' ').any(|it| it == dependency),
                "{name} must not depend on {dependency}"
            );
            assert!(
                ALLOWED[..at].iter().any(|(own, _)| *own == dependency),
                "{dependency} must come before {name}"
            );
        }
    }
}

#[test]
fn real_programs_the_engine_and_the_search_need_no_model() {
    let edges = edges(&metadata());
    for (from, forbidden) in [
        ("deployments", "protocols"),
        ("engine", "protocols"),
        ("engine", "binary"),
        ("search", "protocols"),
        ("search", "binary"),
    ] {
        let mut open = vec![format!("firedrill-{from}")];
        while let Some(name) = open.pop() {
            assert_ne!(name, format!("firedrill-{forbidden}"), "{from} reaches it");
            open.extend(edges[&name].iter().filter(|it| it.starts_with("firedrill-")).cloned());
        }
    }
}

#[test]
fn protocols_have_no_io_and_the_real_node_no_simulated_network() {
    let edges = edges(&metadata());
    let forbid = |from: &str, names: &[&str]| {
        for name in names {
            assert!(!edges[from].iter().any(|dependency| dependency == name), "{from} depends on {name}");
        }
    };
    forbid("firedrill-protocols", &["tokio", "rand", "turmoil", "serde_json"]);
    forbid("firedrill-contract", &["tokio", "rand", "turmoil", "serde_json"]);
    forbid("firedrill-driver", &["turmoil"]);
    forbid("firedrill-node", &["turmoil"]);
    forbid("firedrill-checkers", &["tokio", "turmoil"]);
}

#[test]
fn the_tests_compile_no_crate_of_the_program_with_other_features() {
    let crates = |arguments: &[&str]| -> BTreeSet<String> {
        let output = Command::new(env!("CARGO"))
            .args(["tree", "--offline", "--prefix", "none", "--format", "{p} with {f}"])
            .args(arguments)
            .current_dir(env!("CARGO_MANIFEST_DIR"))
            .output()
            .expect("cargo runs");
        String::from_utf8_lossy(&output.stdout).lines().map(|line| line.replace(" (*)", "")).collect()
    };
    let program = crates(&["--edges", "normal,build"]);
    let tests = crates(&["--workspace"]);
    assert!(program.len() > 100, "{program:?}");
    assert_eq!(Vec::from_iter(program.difference(&tests)), [""; 0]);
}

/// What a test of somebody's own server compiles along.
#[test]
fn the_library_alone_needs_no_command_line_cryptography_model_or_simulated_linux() {
    let output = Command::new(env!("CARGO"))
        .args(["tree", "--offline", "--no-default-features", "--edges", "normal,build", "--prefix", "none"])
        .current_dir(env!("CARGO_MANIFEST_DIR"))
        .output()
        .expect("cargo runs");
    let tree = String::from_utf8(output.stdout).expect("names are text");
    let names: Vec<&str> = tree.lines().filter_map(|line| line.split(' ').next()).collect();
    assert!(names.contains(&"tokio"), "{}", String::from_utf8_lossy(&output.stderr));
    for name in [
        "clap",
        "clap_builder",
        "ring",
        "rustls",
        "rcgen",
        "tracing-subscriber",
        "turmoil",
        "hyper",
        "firedrill-protocols",
        "firedrill-binary",
    ] {
        assert!(!names.contains(&name), "{name} is compiled with the library");
    }
}

#[test]
#[cfg(all(
    target_os = "linux",
    target_env = "gnu",
    target_arch = "x86_64",
    not(target_feature = "crt-static")
))]
fn only_programs_with_a_drill_replace_functions_of_the_c_library() {
    let replaced = |program: &Path| {
        let symbols =
            Command::new("nm").arg("--defined-only").arg(program).output().expect("nm comes with the linker");
        let is_replacement = |line: &&str| {
            [" getrandom", " syscall", " clock_gettime", " _Unwind_RaiseException"]
                .iter()
                .any(|name| line.ends_with(name))
        };
        String::from_utf8_lossy(&symbols.stdout).lines().filter(is_replacement).count()
    };
    assert_eq!(replaced(&std::env::current_exe().expect("the tests have a file")), 4);
    assert_eq!(replaced(Path::new(env!("CARGO_BIN_EXE_firedrill"))), 0);
}

#[test]
fn protocol_code_compiles_without_the_standard_library() {
    let lib =
        std::fs::read_to_string(concat!(env!("CARGO_MANIFEST_DIR"), "/../failover/protocols/src/lib.rs"))
            .expect("the crate is there");
    assert!(lib.contains("#![no_std]"), "hidden clocks and hash order must not compile");
}

/// The modules of a crate are the files and folders directly below its `src`.
#[test]
fn modules_of_a_crate_import_each_other_in_one_direction() {
    let root = Path::new(env!("CARGO_MANIFEST_DIR")).join("..");
    for member in [
        "failover/protocols",
        "failover/driver",
        "failover/node",
        "checkers",
        "reports",
        "sim/simulator",
        "sim/plan/deployments",
        "sim/run/engine",
        "sim/plan/import",
        "sim/workflow",
        "sim",
    ] {
        let mut imports = imports(&root.join(member).join("src"));
        // A scenario holds a system, whose trait in turn takes scenarios and returns runs.
        if member == "sim/run/engine" {
            imports.get_mut("system").expect("the engine has that module").clear();
        }
        // Whoever imports nothing that is left is in no circle.
        while let Some(module) = imports.iter().find(|(_, of)| of.is_empty()).map(|(name, _)| name.clone()) {
            imports.remove(&module);
            imports.values_mut().for_each(|of| _ = of.remove(&module));
        }
        assert!(imports.is_empty(), "{member}: these import each other, or from those that do: {imports:?}");
    }
}

#[test]
fn the_folders_of_redis_import_only_earlier_ones() {
    let order = [
        "version",
        "wire",
        "store",
        "commands",
        "auth",
        "persistence",
        "replication",
        "config",
        "client",
        "server",
    ];
    let redis = Path::new(env!("CARGO_MANIFEST_DIR")).join("../failover/protocols/src/redis");
    for (at, folder) in order.iter().enumerate().filter(|(_, folder)| redis.join(folder).is_dir()) {
        let mut files = Vec::new();
        rust_files(&redis.join(folder), &mut files);
        for file in files.iter().filter(|file| {
            !file.ends_with("tests.rs") && !file.parent().is_some_and(|folder| folder.ends_with("tests"))
        }) {
            let text = std::fs::read_to_string(file).expect("it was listed");
            let code = text.split("#[cfg(test)]\nmod ").next().unwrap_or_default();
            let later =
                order[at + 1..].iter().find(|later| code.contains(&format!("use crate::redis::{later}")));
            assert_eq!(later, None, "{}", file.display());
        }
    }
}

/// Which modules each one names after `crate::`, its tests left out.
fn imports(source: &Path) -> BTreeMap<String, BTreeSet<String>> {
    let module = |path: &Path| {
        let first = path.strip_prefix(source).expect("it is below").iter().next().expect("a name");
        first.to_string_lossy().trim_end_matches(".rs").to_owned()
    };
    let mut files = Vec::new();
    rust_files(source, &mut files);
    files.retain(|path| !["lib", "main"].contains(&module(path).as_str()));
    let mut found: BTreeMap<String, BTreeSet<String>> =
        files.iter().map(|path| (module(path), BTreeSet::new())).collect();
    let known: BTreeSet<String> = found.keys().cloned().collect();
    let is_test = |path: &Path| {
        let below = path.strip_prefix(source).expect("it is below");
        below.iter().any(|part| part == "tests" || part == "tests.rs")
    };
    for path in files.iter().filter(|path| !is_test(path)) {
        let text = std::fs::read_to_string(path).expect("it was listed");
        let code = text.split("#[cfg(test)]\nmod ").next().unwrap_or_default();
        let lines = code.lines().filter(|line| !line.trim_start().starts_with("//"));
        let own = module(path);
        for after in lines.collect::<Vec<_>>().join("\n").split("crate::").skip(1) {
            let name = after.split(|c: char| !c.is_alphanumeric() && c != '_').next().unwrap_or_default();
            if name != own && known.contains(name) {
                found.get_mut(&own).expect("each has a place").insert(name.to_owned());
            }
        }
    }
    found
}

fn rust_files(folder: &Path, found: &mut Vec<PathBuf>) {
    for path in std::fs::read_dir(folder).expect("a folder").flatten().map(|entry| entry.path()) {
        if path.is_dir() {
            rust_files(&path, found);
        } else if path.extension().is_some_and(|kind| kind == "rs") {
            found.push(path);
        }
    }
}

/// Cargo finds no test by itself where a crate has one test program: a file that nobody names would never be run.
#[test]
fn every_file_of_tests_is_named_by_its_program() {
    let root = Path::new(env!("CARGO_MANIFEST_DIR")).join("..");
    for member in
        ["sim", "sim/plan/import", "sim/run/engine", "checkers", "failover/node", "failover/protocols"]
    {
        let folder = root.join(member).join("tests");
        let program = std::fs::read_to_string(folder.join("main.rs")).expect("each has one");
        for entry in std::fs::read_dir(&folder).expect("the folder of that file") {
            let path = entry.expect("it can be listed").path();
            let name = path.file_stem().and_then(|name| name.to_str()).expect("a plain name");
            let is_module = path.extension().is_some_and(|kind| kind == "rs") || path.join("mod.rs").exists();
            let is_named = name == "main" || program.contains(&format!("\nmod {name};"));
            assert!(is_named || !is_module, "{member}/tests/main.rs does not name `{name}`");
        }
    }
}
