//! Compares how a small ext4 and a small tmpfs fill on Linux and in the simulation. `programs/space.c` has the calls.

use crate::containers::{output, sandbox_of};
use crate::stage::{compiled, script_output};
use firedrill_binary::{Mount, Source};

const ANSWERS: &str = concat!(env!("CARGO_MANIFEST_DIR"), "/tests/programs/space.txt");

#[test]
fn a_volume_and_a_tmpfs_fill_as_on_linux() {
    let mut sandbox = sandbox_of(&compiled("space", &[]));
    sandbox.mounts = vec![
        Mount::new(Source::Volume { name: "disk".into(), copies_image: false }, "/disk"),
        Mount::new(Source::Tmpfs { mode: 0o1777, user: 0, group: 0 }, "/memory"),
    ];
    sandbox.mounts.iter_mut().for_each(|mount| mount.size = Some(1 << 20));
    let simulated = output(&sandbox, &["disk", "memory"]);
    let recorded = std::fs::read_to_string(ANSWERS).unwrap();
    let differences: Vec<_> =
        (1..).zip(simulated.lines().zip(recorded.lines())).filter(|(_, (one, other))| one != other).collect();
    assert!(simulated == recorded, "{differences:#?}");
}

#[test]
#[ignore = "needs root, loop devices and the package e2fsprogs"]
fn linux_gives_the_recorded_answers() {
    let folder = tempfile::tempdir().unwrap();
    let arguments = [folder.path(), &compiled("space", &[])].map(|path| path.display().to_string());
    let answers =
        script_output("space", &["--mount"], &arguments, "root, loop devices and the package e2fsprogs");
    if std::env::var_os("FIREDRILL_WRITE_ANSWERS").is_some() {
        std::fs::write(ANSWERS, &answers).unwrap();
    }
    assert_eq!(answers, std::fs::read_to_string(ANSWERS).unwrap());
}
