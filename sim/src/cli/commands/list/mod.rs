//! Implements `firedrill list`, which lists scenarios and the targets, faults and metrics that they can use.

mod systems;
mod words;

use crate::cli::Cli;
use firedrill_engine::scenario::Loaded;
use firedrill_reports::table::Table;
use firedrill_reports::text::{plural, printable};
use firedrill_systems::SystemConfig;
use firedrill_workflow::console::terminal;
use firedrill_workflow::exit::{Exit, Failure};
use firedrill_workflow::inputs::select;
use serde::Serialize;
use serde_json::Value;
use std::fmt::Write;
use std::io::IsTerminal;

/// Arguments of `list`.
#[derive(Debug, clap::Args)]
pub(crate) struct Args {
    /// Scenarios, folders, patterns, or a word to search for in all names and descriptions. Without one, a terminal shows the systems, and
    /// a pipe gets all scenarios but the known bugs.
    names: Vec<String>,
    /// Print the systems and where to start, even in a pipe.
    #[arg(long, group = "form")]
    systems: bool,
    /// Print JSON, which is the default in a pipe.
    #[arg(long, group = "form")]
    json: bool,
    /// Print one line for each scenario, with its name and description, even in a pipe.
    #[arg(long, group = "form")]
    plain: bool,
    /// Print only the names.
    #[arg(long, group = "form")]
    names_only: bool,
    /// Print the targets, zones and host names that faults can use in the named scenarios, or in each
    /// system with its default settings.
    #[arg(long)]
    words: bool,
    /// Print the kinds of faults with their fields.
    #[arg(long)]
    faults: bool,
    /// Print the metrics that expectations can use.
    #[arg(long)]
    metrics: bool,
}

#[derive(Serialize)]
struct Listing {
    scenarios: Vec<Entry>,
}

#[derive(Serialize)]
struct Entry {
    name: String,
    path: String,
    system: String,
    tags: Vec<String>,
    story: String,
}

/// A single word that names no scenario selects those that mention it, including the known bugs.
fn named_or_searched(cli: &Cli, names: &[String]) -> Result<Vec<Loaded>, Failure> {
    select::scenarios(&cli.scenarios, names).or_else(|failure| {
        let [word] = names else { return Err(failure) };
        let word = word.to_lowercase();
        let mut found = Vec::new();
        if word.chars().all(|letter| letter.is_alphanumeric() || letter == '-') {
            found.extend(select::scenarios(&cli.scenarios, &[]).unwrap_or_default());
            found.extend(select::scenarios(&cli.scenarios, &["museum".to_owned()]).unwrap_or_default());
        }
        found.retain(|it| {
            let protocol =
                if matches!(SystemConfig::of(&it.scenario), SystemConfig::Memgraph(_)) { "Bolt" } else { "" };
            format!("{} {} {:?} {protocol}", it.scenario.name, it.scenario.story, it.scenario.tags)
                .to_lowercase()
                .contains(&word)
        });
        if found.is_empty() { Err(failure) } else { Ok(found) }
    })
}

pub(crate) fn main(cli: &Cli, args: &Args) -> Result<Exit, Failure> {
    if args.words {
        print!("{}", words::list(cli, &args.names)?);
        return Ok(Exit::Holds);
    }
    if args.faults {
        print!("{}", terminal::fitted(&faults()));
        return Ok(Exit::Holds);
    }
    if args.metrics {
        for metric in firedrill_checkers::expect::registry::METRICS {
            let aliases = if metric.aliases.is_empty() {
                String::new()
            } else {
                format!(" (also: {})", metric.aliases.join(", "))
            };
            print!("{}", terminal::fitted(&format!("{:<34} {}{aliases}\n", metric.name, metric.meaning)));
        }
        eprintln!(
            "Add .max, .min, .mean, .sum or a percentile such as .p99 to a name. `_max` means the same as `.max`."
        );
        return Ok(Exit::Holds);
    }
    let scenarios = named_or_searched(cli, &args.names)?.into_iter().map(|loaded| Entry {
        name: loaded.scenario.name,
        path: loaded.path,
        system: loaded.scenario.system.name().to_owned(),
        tags: loaded.scenario.tags,
        story: loaded.scenario.story,
    });
    let listing = Listing { scenarios: scenarios.collect() };
    if args.plain {
        listing
            .scenarios
            .iter()
            .for_each(|entry| println!("{:<44} {}", printable(&entry.name), printable(&entry.story)));
    } else if args.names_only {
        listing.scenarios.iter().for_each(|entry| println!("{}", printable(&entry.name)));
    } else if args.json || !args.systems && !std::io::stdout().is_terminal() {
        firedrill_workflow::console::stdout::data(
            &(serde_json::to_string_pretty(&listing).expect("a listing is JSON") + "\n"),
        );
    } else if args.systems || args.names.is_empty() && listing.scenarios.len() > WHOLE_STORIES {
        print!("{}", systems::overview(&listing.scenarios));
    } else {
        print!("{}", table(&listing.scenarios, terminal::width()));
    }
    Ok(Exit::Holds)
}

/// Up to so many scenarios are shown with their whole story; of more, as much as fits into one line.
const WHOLE_STORIES: usize = 10;

fn table(scenarios: &[Entry], width: usize) -> String {
    if scenarios.len() <= WHOLE_STORIES {
        let mut table = Table::new(&["scenario", "what happens"]);
        scenarios.iter().for_each(|entry| table.row([entry.name.as_str(), entry.story.as_str()]));
        return table.text(width, terminal::style());
    }
    let mut out = String::new();
    for entry in scenarios {
        let line = printable(&format!("{:<40}  {}", entry.name, entry.story));
        if line.chars().count() > width {
            out.extend(line.chars().take(width - 1).chain(['…']));
        } else {
            out += &line;
        }
        out.push('\n');
    }
    out + &format!(
        "{}; `firedrill list NAME` describes one in full\n",
        plural(scenarios.len() as u64, "scenario")
    )
}

/// What the schema says of faults, as text: each kind, and below it its fields, those in brackets optional.
fn faults() -> String {
    let schema: Value =
        serde_json::from_str(&firedrill_engine::scenario::schema()).expect("a schema is JSON");
    let mut out = format!("`at`: {}\n", described(&schema["definitions"]["At"]));
    for kind in items(&schema["definitions"]["Fault"]["oneOf"]) {
        let Some((name, fault)) = kind["properties"].as_object().and_then(|only| only.iter().next()) else {
            continue;
        };
        let fault = resolved(&schema, fault);
        let _ = writeln!(out, "{name:<18} {}", described(fault));
        let fields = fault["properties"].as_object().into_iter().flatten();
        let (needed, optional): (Vec<_>, Vec<_>) =
            fields.partition(|(field, _)| items(&fault["required"]).any(|needed| needed == field.as_str()));
        let needed = needed.into_iter().map(|(field, about)| (field.clone(), about));
        for (field, about) in needed.chain(optional.into_iter().map(|(f, about)| (format!("[{f}]"), about))) {
            let choices = choices(resolved(&schema, about));
            let _ = writeln!(out, "  {field:<16} {}{choices}", described(about));
        }
    }
    out
}

fn items(list: &Value) -> impl Iterator<Item = &Value> {
    list.as_array().into_iter().flatten()
}

/// The description, on one line.
fn described(about: &Value) -> String {
    about["description"].as_str().unwrap_or_default().replace('\n', " ")
}

/// The definition that a field refers to.
fn resolved<'a>(schema: &'a Value, about: &'a Value) -> &'a Value {
    let parts = [&about["allOf"][0], &about["anyOf"][0], about];
    let name = parts.into_iter().find_map(|part| part["$ref"].as_str()?.rsplit('/').next());
    name.map_or(about, |name| &schema["definitions"][name])
}

/// The words that may stand there, if they are few.
fn choices(definition: &Value) -> String {
    let word = |choice: &Value| {
        let object =
            || choice["properties"].as_object()?.keys().next().map(|key| format!("{{\"{key}\": ..}}"));
        choice["const"].as_str().map(|word| format!("\"{word}\"")).or_else(object)
    };
    let words: Vec<String> = items(&definition["oneOf"]).filter_map(word).collect();
    if words.is_empty() { String::new() } else { format!(" {}", words.join(" | ")) }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn many_scenarios_take_a_line_each_and_few_are_told_whole() {
        let entry = |at: usize| Entry {
            name: format!("raft/number-{at}"),
            path: String::new(),
            system: "raft".to_owned(),
            tags: Vec::new(),
            story: "The leader is killed; a new one is elected and serves writes again.".to_owned(),
        };
        let many: Vec<Entry> = (0..30).map(entry).collect();
        let text = table(&many, 60);
        assert!(text.lines().all(|line| line.chars().count() <= 60), "{text}");
        assert_eq!(text.lines().count(), 31);
        let text = table(&many[..2], 60);
        assert_eq!(text.matches("serves writes").count(), 2, "{text}");
    }
}
