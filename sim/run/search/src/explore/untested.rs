//! Reports what a sweep has not tested about the setting that it recommends, and gives the command that tests it.

use super::cut_short;
use super::points::Points;
use super::vary::{Values, find, set_text};
use firedrill_engine::scenario::faults::Fault;
use firedrill_engine::scenario::{Loaded, Scenario, Span, load};
use firedrill_gallery::{BUILT_IN, scenarios};
use firedrill_reports::sweep::{Sweep, Tested, Untested};
use firedrill_reports::text::shell_word;
use std::path::Path;

/// A sweep as it was asked for.
#[derive(Clone, Debug)]
pub struct Call {
    pub names: Vec<String>,
    pub vary: Vec<Values>,
    /// The other arguments, as typed.
    pub rest: String,
}

impl Call {
    /// The command line.
    pub fn command(&self) -> String {
        let one = |values: &Values| shell_word(&format!("{}={}", values.name, values.texts.join(",")));
        let vary: String = self.vary.iter().map(|values| format!(" --vary {}", one(values))).collect();
        format!("firedrill sweep {}{vary}{}", self.quoted_names(), self.rest)
    }

    fn quoted_names(&self) -> String {
        self.names.iter().map(|name| shell_word(name)).collect::<Vec<_>>().join(" ")
    }

    /// The same with other values for one name.
    fn with(&self, name: &str, texts: Vec<String>) -> Call {
        let mut call = self.clone();
        match call.vary.iter_mut().find(|values| values.name == name) {
            Some(values) => values.texts = texts,
            None => call.vary.insert(0, Values { name: name.to_owned(), texts }),
        }
        call
    }
}

/// What each scenario does, with the lengths of its faults as they are run. Descriptions tell of the faults that the `originals` have.
pub fn tested(points: &Points, originals: &[Loaded]) -> Vec<Tested> {
    let Some(first) = points.points.first() else { return Vec::new() };
    let scenario = |job: &usize| &points.jobs[*job].loaded.scenario;
    let is_changed = |job: &usize| {
        let faults = &scenario(job).faults;
        originals.iter().all(|original| original.scenario.faults != *faults)
    };
    let describe = |(column, job): (usize, &usize)| {
        let faults = faults(scenario(job));
        // Where faults vary from row to row, the rows say how.
        let same = points.points.iter().all(|point| self::faults(scenario(&point.jobs[column])) == faults);
        Tested {
            scenario: scenario(job).name.clone(),
            story: if is_changed(job) { String::new() } else { scenario(job).story.clone() },
            faults: if same { faults } else { String::new() },
        }
    };
    first.jobs.iter().enumerate().map(describe).collect()
}

/// `pause of primary for 1s`, fault by fault.
fn faults(scenario: &Scenario) -> String {
    let one = |fault: &Fault| {
        let mut text = fault.kind().replace('_', " ");
        if let Some((_, target)) = fault.names().first() {
            text += &format!(" of {target}");
        }
        match fault.over_after() {
            Some(length) if length.micros() > 0 => text + &format!(" for {length}"),
            _ => text,
        }
    };
    scenario.faults.iter().map(one).collect::<Vec<_>>().join(", ")
}

/// The limits of what was tried beside the best setting.
pub fn untested(points: &Points, sweep: &Sweep, call: &Call) -> Vec<Untested> {
    let closest = sweep.target.as_ref().and_then(|target| target.closest.as_ref());
    let Some(set) = sweep.best.as_ref().map(|best| &best.set).or(closest.map(|closest| &closest.set)) else {
        return Vec::new();
    };
    let Some(at) = sweep.points.iter().position(|point| point.set == *set) else { return Vec::new() };
    if sweep.best.is_none() {
        return nearer(sweep, at, call);
    }
    let mut found: Vec<Untested> = longer_fault(points, sweep, at, call).into_iter().collect();
    if sweep.only_failures {
        found.extend(disturbance(points, call));
    } else if !sweep.no_difference {
        found.extend(set.0.iter().filter_map(|(name, _)| beyond(sweep, at, name, call)));
    }
    found
}

/// Beyond the closest values, or if they are not at an end, what takes the time.
fn nearer(sweep: &Sweep, at: usize, call: &Call) -> Vec<Untested> {
    let set = &sweep.points[at].set;
    let mut found: Vec<Untested> =
        set.0.iter().filter_map(|(name, _)| beyond(sweep, at, name, call)).collect();
    if found.is_empty() {
        let what = "the longest phase shows what else to vary".to_owned();
        found.push(Untested { what, command: format!("firedrill run {}", call.quoted_names()) });
    }
    found
}

/// The longest fault that the setting rode out: a longer one may cause a failover.
fn longer_fault(points: &Points, sweep: &Sweep, at: usize, call: &Call) -> Option<Untested> {
    let ridden_out = |column: &usize| sweep.points[at].scenarios[*column].failovers.max == Some(0);
    let jobs = points.points[at].jobs.iter().enumerate();
    let scenarios = jobs.filter(|(column, _)| ridden_out(column)).map(|(_, job)| *job);
    let faults = scenarios.flat_map(|job| {
        let scenario = &points.jobs[job].loaded.scenario;
        scenario.faults.iter().filter(|fault| !fault.planned()).filter_map(move |fault| {
            Some((fault.over_after().filter(|length| length.micros() > 0)?, fault.kind(), scenario))
        })
    });
    let (length, kind, scenario) = faults.max_by_key(|(length, ..)| length.micros())?;
    let mut tried = points.jobs.iter().flat_map(|job| &job.loaded.scenario.faults);
    if tried.any(|fault| fault.kind() == kind && fault.over_after().is_some_and(|other| other > length)) {
        return None;
    }
    let field = [format!("{kind}.for"), format!("{kind}.restart_after")]
        .into_iter()
        .find_map(|name| Some((find(scenario, &name).ok()?.path, name)));
    let (path, usual) = field?;
    let own = call.vary.iter().find(|values| find(scenario, &values.name).is_ok_and(|own| own.path == path));
    let name = own.map_or(usual, |values| values.name.clone());
    let mut texts = vec![length.to_string()];
    let longer = [3, 4].map(|halves| Span(length.0 * halves / 2));
    texts.extend(longer.iter().map(Span::to_string));
    let mut longer_call = call.with(&name, texts);
    let fits = longer.iter().all(|length| {
        set_text(scenario, &path, &length.to_string())
            .is_ok_and(|changed| cut_short(scenario, &changed.scenario).is_none())
    });
    if !fits {
        // All faults heal after two thirds of a run.
        let longest = points.jobs.iter().map(|job| job.loaded.scenario.duration.0).max()?;
        let duration = Span::secs((longest + length.0 * 3).as_secs() + 1);
        longer_call = longer_call.with("duration", vec![duration.to_string()]);
    }
    let what = format!(
        "no {} longer than {length} was tried, and this one may cause a failover",
        kind.replace('_', " ")
    );
    Some(Untested { what, command: longer_call.command() })
}

/// A scenario of the same system whose primary only stalls for a moment.
fn disturbance(points: &Points, call: &Call) -> Option<Untested> {
    let system = points.jobs.first()?.loaded.scenario.system.name();
    let stall = built_in_stall(system)?;
    let mut longer = call.with("pause.for", vec!["1s".to_owned()]);
    if !longer.names.contains(&stall) {
        longer.names.push(stall);
    }
    let what = "a stall of 1s shows what an aggressive setting costs".to_owned();
    Some(Untested { what, command: longer.command() })
}

/// The plainest built-in scenario of a system with a single fault, a pause: the one with the shortest name.
fn built_in_stall(system: &str) -> Option<String> {
    let folder = Path::new(BUILT_IN).join(system);
    let stalls = |path: &&std::path::PathBuf| {
        path.file_stem().is_some_and(|name| {
            let name = name.to_string_lossy();
            name.contains("frozen") || name.ends_with("-paused")
        })
    };
    let paths = scenarios(&folder);
    let loaded = paths.iter().filter(stalls).filter_map(|path| load(path).ok());
    let only_pauses = |scenario: &Scenario| matches!(scenario.faults.as_slice(), [Fault::Pause(_)]);
    let names = loaded.map(|loaded| loaded.scenario).filter(only_pauses).map(|scenario| scenario.name);
    names.min_by_key(String::len)
}

/// A time at the end of the values that were tried.
fn beyond(sweep: &Sweep, at: usize, name: &str, call: &Call) -> Option<Untested> {
    let time = |point: &firedrill_reports::sweep::Point| {
        let (_, value) = point.set.0.iter().find(|(other, _)| other == name)?;
        value.as_str()?.parse::<Span>().ok().map(Span::micros)
    };
    let tried: Vec<u64> = sweep.points.iter().map(time).collect::<Option<_>>()?;
    let low = *tried.iter().min()?;
    let high = *tried.iter().max()?;
    let best = tried[at];
    let span = |micros| Span(std::time::Duration::from_micros(micros));
    let (word, next) = match best {
        _ if low == high || best == 0 => return None,
        best if best == low => ("lowest", vec![span(best / 2), span(best)]),
        best if best == high => ("highest", vec![span(best), span(best * 2)]),
        _ => return None,
    };
    let texts = next.iter().map(Span::to_string).collect();
    let what = format!("{name}={} is the {word} value that was tried", span(best));
    Some(Untested { what, command: call.with(name, texts).command() })
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn each_system_has_a_stall_to_add() {
        for system in ["sentinel", "cluster", "raft", "memgraph", "agent"] {
            let name = built_in_stall(system).unwrap_or_else(|| panic!("{system} has none"));
            assert!(name.starts_with(system), "{name}");
        }
    }

    #[test]
    fn a_command_can_be_pasted() {
        let call = Call {
            names: vec!["a b.json".to_owned()],
            vary: vec!["pause.for=1s,2s".parse().expect("it has the form")],
            rest: " --target 'rto.max <= 1s'".to_owned(),
        };
        let longer = call.with("pause.for", vec!["3s".to_owned()]).command();
        assert_eq!(longer, "firedrill sweep 'a b.json' --vary pause.for=3s --target 'rto.max <= 1s'");
    }
}
