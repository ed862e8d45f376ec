//! Checks that every name in a scenario refers to something. Otherwise a typo would silently change the test or make it
//! test nothing.

use super::{Checked, Invalid, refuse_if};
use crate::scenario::faults::Fault;
use crate::scenario::{Scenario, SteadyState};
use crate::system::Mention;
use firedrill_checkers::record::NodeIndex;
use firedrill_files::input::nearest::nearest;
use firedrill_simulator::view::View;
use firedrill_simulator::world::{HostIndex, Zones};
use std::collections::BTreeMap;

/// Longer lists of names are cut: `firedrill list --words` has them whole.
const LISTED_MAX: usize = 12;

/// What Redis, Memgraph and others call the targets, for suggestions.
const CALLED_ELSEWHERE: [(&str, &str); 9] = [
    ("master", "primary"),
    ("main", "primary"),
    ("masters", "primaries"),
    ("slave", "replica"),
    ("slaves", "replicas"),
    ("sentinels", "arbiters"),
    ("coordinators", "arbiters"),
    ("nodes", "data"),
    ("all", "everybody"),
];

pub(super) fn check(scenario: &Scenario, view: &View) -> Checked {
    check_shards(scenario, view)?;
    check_links(scenario, view)?;
    check_machines(scenario, view)?;
    let zones = check_places("zones", &scenario.zones, view)?;
    check_places("racks", &scenario.racks, view)?;
    check_racks(scenario, view, &zones)?;
    let settings = format!("system.{}.", scenario.system.name());
    for mention in scenario.system.mentions() {
        check_mention(&format!("{settings}{}", mention.place), &mention)?;
    }
    check_primary(scenario)?;
    check_steady_state(scenario, view)?;
    check_commands(scenario, view)
}

/// A fault can only strike a role that the programs announce.
fn check_primary(scenario: &Scenario) -> Checked {
    const ROLES: [&str; 7] =
        ["primary", "primaries", "old_primary", "replica", "replicas", "minority", "majority"];
    let is_role = |name: &str| name.split([':', '+']).any(|word| ROLES.contains(&word));
    let needs_one =
        scenario.faults.iter().position(|fault| fault.names().iter().any(|(_, name)| is_role(name)));
    if let Some(at) = needs_one
        && !scenario.system.shows_failovers()
    {
        return Err(Invalid::new(format!("faults[{at}]"), "no process reports when it is the primary")
            .help("add the events `primary` and `replica` to its `log` or its `status`, or name a node"));
    }
    Ok(())
}

fn check_steady_state(scenario: &Scenario, view: &View) -> Checked {
    let Some(settings) = &scenario.probe.steady_state else { return Ok(()) };
    refuse_if(!SteadyState::WATCHES.contains(&settings.watch), || {
        Invalid::new("probe.steady_state.watch", "a watch lasts between 30s and 6h")
    })?;
    let place = "probe.steady_state.containers";
    refuse_if(settings.containers.is_empty(), || Invalid::new(place, "name at least one container"))?;
    if let Some(name) = settings.containers.iter().find(|name| view.named(name).is_none()) {
        return Err(Invalid::new(place, format!("there is no container `{name}`"))
            .help("`firedrill list --words FILE` has the names"));
    }
    let mut accepted = settings.accept.keys().map(|key| SteadyState::container_of(key));
    match accepted.find(|name| settings.containers.iter().all(|watched| watched != name)) {
        Some(name) => {
            let what = format!("`{name}` is not watched");
            Err(unknown("probe.steady_state.accept", what, name, &settings.containers))
        }
        None => Ok(()),
    }
}

/// A complaint about a name, with the nearest right one or all of them.
pub(super) fn unknown(place: &str, what: String, wrong: &str, known: &[String]) -> Invalid {
    if known.iter().any(|known| known == wrong) {
        // The name is right, and something else is not.
        return Invalid::new(place, what);
    }
    if known.is_empty() {
        return Invalid::new(place, what);
    }
    Invalid::new(place, what).help(match meant(wrong, known) {
        Some(name) => format!("did you mean `{name}`?"),
        None => listed(known),
    })
}

/// The known name that a wrong one probably stands for.
fn meant<'a>(wrong: &str, known: &'a [String]) -> Option<&'a str> {
    let names = || known.iter().map(String::as_str);
    let lower = wrong.to_lowercase();
    let elsewhere = CALLED_ELSEWHERE.iter().find(|(word, _)| *word == lower).map(|(_, ours)| *ours);
    // `zone-1` for `zone:zone-1`.
    let without_kind = |name: &&str| name.split_once(':').is_some_and(|(_, rest)| rest == lower);
    names()
        .find(|name| Some(*name) == elsewhere)
        .or_else(|| names().find(without_kind))
        .or_else(|| nearest(wrong, names()))
}

/// The names, with `data-1 to data-3` for each series of numbers.
fn listed(known: &[String]) -> String {
    let numbered = |name: &str| {
        let (stem, number) = name.rsplit_once('-')?;
        Some((stem.to_owned(), number.parse::<usize>().ok()?))
    };
    let mut series: Vec<(&str, &str)> = Vec::new();
    for name in known {
        let goes_on = series.last().and_then(|(_, last)| numbered(last)).map(|(stem, at)| (stem, at + 1));
        match series.last_mut() {
            Some((_, last)) if goes_on.is_some() && goes_on == numbered(name) => *last = name,
            _ => series.push((name, name)),
        }
    }
    let more = if series.len() > LISTED_MAX { "; `firedrill list --words FILE` has all" } else { "" };
    let shown: Vec<String> = series
        .iter()
        .take(LISTED_MAX)
        .map(|(first, last)| if first == last { (*first).to_owned() } else { format!("{first} to {last}") })
        .collect();
    format!("choose from: {}{more}", shown.join(", "))
}

fn check_mention(place: &str, Mention { name, known, is, .. }: &Mention) -> Checked {
    let there = known.iter().any(|known| known == name);
    refuse_if(!there, || unknown(place, format!("`{name}` matches no {is} of this system"), name, known))
}

fn check_shards(scenario: &Scenario, view: &View) -> Checked {
    let load = format!("workload.{}.shard", scenario.workload.kind());
    let places = [(load, scenario.workload.load().shard), ("probe.shard".to_owned(), scenario.probe.shard)];
    for (place, shard) in places {
        if let Some(shard) = shard.filter(|shard| !view.owns_keys(*shard)) {
            let what = match view.shards() {
                shards if shard < shards => {
                    format!("shard {shard} has no keys to ask for: its slots move away")
                }
                shards => format!("there is no shard {shard}: the system has {shards}, counted from 0"),
            };
            return Err(Invalid::new(place, what));
        }
    }
    Ok(())
}

fn check_links(scenario: &Scenario, view: &View) -> Checked {
    let known = view.zones_and_regions();
    let network = &scenario.network;
    refuse_if(network.link_bandwidth.is_some_and(|it| it.0 == 0 || network.links.is_empty()), || {
        Invalid::new("network.link_bandwidth", "a bandwidth must be above 0, and applies only to `links`")
            .help("name the two zones in `network.links`")
    })?;
    for (at, link) in scenario.network.links.iter().enumerate() {
        for (side, name) in link.between.iter().enumerate() {
            if !known.contains(name) {
                let place = format!("network.links[{at}].between[{side}]");
                let what = format!("`{name}` is not a zone or region of this system");
                return Err(unknown(&place, what, name, &known));
            }
        }
    }
    Ok(())
}

fn check_machines(scenario: &Scenario, view: &View) -> Checked {
    let known = view.node_names();
    let mut placed = Vec::new();
    for (at, names) in scenario.machines.iter().enumerate() {
        for (nth, name) in names.iter().enumerate() {
            let place = format!("machines[{at}][{nth}]");
            refuse_if(!known.contains(name), || {
                unknown(&place, format!("`{name}` is not a node of this system"), name, &known)
            })?;
            refuse_if(placed.contains(&name), || {
                Invalid::new(&place, format!("`{name}` is on another machine already"))
            })?;
            placed.push(name);
        }
    }
    Ok(())
}

/// The place of each machine that is named.
type Placed<'s> = BTreeMap<HostIndex, (&'s String, &'s String)>;

/// The zones or racks of a scenario: a machine stands in one.
fn check_places<'s>(field: &str, places: &'s Zones, view: &View) -> Result<Placed<'s>, Invalid> {
    let known = view.node_names();
    let kind = field.trim_end_matches('s');
    let mut placed = BTreeMap::new();
    for (zone, names) in places {
        refuse_if(zone.is_empty() || zone.contains(['+', ':']), || {
            Invalid::new(field, format!("`{zone}` is not a valid name for the target of a fault"))
        })?;
        for (nth, name) in names.iter().enumerate() {
            let place = format!("{field}.{zone}[{nth}]");
            let Some(at) = known.iter().position(|known| known == name) else {
                return Err(unknown(&place, format!("`{name}` is not a node of this system"), name, &known));
            };
            for host in view.hosts_of(&[NodeIndex(at as u16)]) {
                let (other, neighbour) = *placed.entry(host).or_insert((zone, name));
                refuse_if(other != zone, || {
                    let what = if neighbour == name {
                        format!("`{name}` is in {kind} `{other}` already")
                    } else {
                        format!("`{name}` shares the machine of `{neighbour}`, which is in {kind} `{other}`")
                    };
                    Invalid::new(&place, what)
                })?;
            }
        }
    }
    Ok(placed)
}

/// A rack stands in one zone.
fn check_racks(scenario: &Scenario, view: &View, zones: &Placed<'_>) -> Checked {
    let zone = |name: &String| {
        let hosts = view.hosts_of(&view.named(name).into_iter().collect::<Vec<_>>());
        hosts.iter().find_map(|host| zones.get(host)).map(|(zone, _)| *zone)
    };
    for (rack, names) in &scenario.racks {
        let other = names.iter().position(|name| zone(name) != zone(&names[0]));
        if let Some(at) = other {
            let what = format!("`{}` is in another zone than `{}`", names[at], names[0]);
            return Err(Invalid::new(format!("racks.{rack}[{at}]"), what)
                .help("all nodes of a rack must be in one zone"));
        }
    }
    Ok(())
}

fn check_commands(scenario: &Scenario, view: &View) -> Checked {
    let words = |fault: &Fault| match fault {
        Fault::Command(command) => Some(command.words.clone()),
        _ => None,
    };
    let all: Vec<String> = scenario.faults.iter().filter_map(words).collect();
    for (at, fault) in scenario.faults.iter().enumerate() {
        let Fault::Command(command) = fault else { continue };
        if command.is_for_real_redis() {
            continue;
        }
        let place = format!("faults[{at}].command.words");
        // What the fault itself refuses has a better explanation.
        if let Some((what, help)) = scenario.system.refuses_command(&command.as_sent(view))
            && fault.is_nothing().is_none()
        {
            return Err(Invalid::new(place, what).help(help));
        }
        for mention in scenario.system.mentions_in_command(&command.words, &all) {
            check_mention(&place, &mention)?;
        }
    }
    Ok(())
}

#[cfg(test)]
mod tests {
    use super::*;

    fn names(text: &str) -> Vec<String> {
        text.split(' ').map(str::to_owned).collect()
    }

    #[test]
    fn people_find_the_name_for_what_they_call_otherwise() {
        let known = names("data-1 probe-1 primary replica same zone:zone-1");
        let cases =
            [("master", "primary"), ("Slave", "replica"), ("zone-1", "zone:zone-1"), ("data1", "data-1")];
        for (wrong, right) in cases {
            assert_eq!(meant(wrong, &known), Some(right), "{wrong}");
        }
        assert_eq!(meant("node-1", &known), None);
        assert_eq!(meant("main", &names("data-1")), None);
    }

    #[test]
    fn a_list_of_names_shows_series_as_ranges() {
        assert_eq!(
            listed(&names("data-1 data-2 data-3 probe-1 a b-2")),
            "choose from: data-1 to data-3, probe-1, a, b-2"
        );
        let many = names("a b c d e f g h i j k l m");
        assert!(listed(&many).ends_with("k, l; `firedrill list --words FILE` has all"));
    }
}
