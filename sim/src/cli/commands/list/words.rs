//! Implements `firedrill list --words`, which lists the targets, zones and hosts that a fault can name.

use crate::cli::Cli;
use firedrill_checkers::record::{NodeClass, SimTime};
use firedrill_engine::system::SystemUnderTest;
use firedrill_simulator::layout::Client;
use firedrill_simulator::view::{CAUSE, View, WORDS};
use firedrill_simulator::world::Zones;
use firedrill_systems::SystemConfig;
use firedrill_workflow::exit::Failure;
use firedrill_workflow::inputs::select;
use std::fmt::Write;

pub(super) fn list(cli: &Cli, names: &[String]) -> Result<String, Failure> {
    let mut out = String::new();
    for (word, meaning) in WORDS.into_iter().chain([CAUSE]) {
        let _ = writeln!(out, "{word:<12} {meaning}");
    }
    let _ = writeln!(out, "{:<12} all processes of a zone; `rack:` and `region:` work alike", "zone:NAME");
    let _ = writeln!(
        out,
        "{:<12} all processes of the zone that contains a target, as in `rack:primary`",
        "zone:TARGET"
    );
    let _ = writeln!(out, "{:<12} the pod of a target without its node, as in `pod:primary`", "pod:TARGET");
    let _ = writeln!(out, "{:<12} several targets at once, as in `primary+sentinel-1`", "A+B");
    if names.is_empty() {
        for system in SystemConfig::defaults() {
            describe(
                &mut out,
                &format!("{} (default settings)", system.name()),
                &system.view(&[Client::new("client-1", NodeClass::Client)], &Zones::default(), SimTime(0)),
            );
        }
        return Ok(out);
    }
    for loaded in select::scenarios(&cli.scenarios, names)? {
        describe(&mut out, &loaded.scenario.name, &firedrill_engine::scenario::view_of(&loaded.scenario));
    }
    Ok(out)
}

fn describe(out: &mut String, title: &str, view: &View) {
    let _ = writeln!(out, "\n{title}");
    let mut row = |what: &str, names: &[String]| {
        if !names.is_empty() {
            let _ = writeln!(out, "  {what:<12} {}", names.join(", "));
        }
    };
    row("nodes", &view.node_names());
    row("racks", &view.racks());
    row("zones", &view.zones());
    row("host names", view.host_names());
}
