//! Prints whether this machine can run real programs.

use firedrill_binary::host;
use firedrill_reports::text::printable;
use firedrill_simulator::activity;

/// Returns false if the machine has an obstacle.
pub(super) fn check() -> bool {
    // The checks start processes, which an interrupt must wait for.
    let _listed = activity::begin(Default::default());
    println!("this machine: {} on {}", printable(host::kernel()), std::env::consts::ARCH);
    let mut is_fit = true;
    for host::Check { subject, findings, .. } in host::examine() {
        let has_obstacle = findings.iter().any(|it| it.is_obstacle);
        let word = match findings.is_empty() {
            true => "ok",
            false if has_obstacle => "OBSTACLE",
            false => "warning",
        };
        println!("{subject:<58} {word}");
        for it in findings {
            println!("  {}\n  help: {}", printable(&it.trouble.cause), printable(&it.trouble.cure));
        }
        is_fit &= !has_obstacle;
    }
    match is_fit {
        true => println!("This machine can run real programs and models.\n"),
        false => println!("This machine cannot run real programs (--real). It can still run the models.\n"),
    }
    is_fit
}
