//! Builds the top-level help, which groups the commands by task.

use super::Cli;
use clap::{Command, CommandFactory};
use firedrill_workflow::exit::CODES;

/// Each task with its commands. Everyday ones come first.
pub const GROUPS: [(&str, &[&str]); 6] = [
    ("Test your deployment", &["test", "new", "run", "replay", "report", "list", "images", "doctor"]),
    ("Choose settings", &["sweep", "compare", "availability"]),
    ("Understand a failure", &["why", "shrink", "hunt", "known-bugs", "check"]),
    ("Write scenarios and run them elsewhere", &["validate", "schema", "export", "merge", "exec"]),
    ("Get help", &["manual", "completions"]),
    ("Check Firedrill itself", &["calibrate", "node"]),
];

/// `-h` shows only these.
const EVERYDAY: [&str; 8] = ["test", "run", "replay", "report", "new", "hunt", "doctor", "manual"];

const EXAMPLES: &str = "Examples:
  firedrill test                                          test the deployment in this folder
  firedrill test --rto 30s --rpo 1s                       test it against your objectives
  firedrill run sentinel/primary-crash                    try a built-in scenario
  firedrill new --from sentinel.conf --out drills         write scenarios for your deployment
  firedrill run drills --out results                      run them, and write results/report.html
  firedrill run drills --real                             run them on the installed servers
  firedrill help test                                     explain a command";

/// The options of `run` in groups. `-h` shows only the first group.
const RUN_OPTIONS: [(&str, &[&str]); 5] = [
    (
        "Options",
        &[
            "real",
            "check",
            "test",
            "rto",
            "rpo",
            "data_size",
            "drill",
            "out",
            "advise",
            "no_advice",
            "accept_remaining",
            "seeds",
            "pull",
            "format",
            "jobs",
        ],
    ),
    (
        "Where it runs",
        &[
            "run",
            "with",
            "backend",
            "images",
            "profile",
            "env_file",
            "namespace",
            "values",
            "set",
            "release",
            "version",
            "chart",
        ],
    ),
    (
        "Which runs it makes",
        &[
            "runs",
            "for",
            "fail_fast",
            "resume",
            "partition",
            "known",
            "upgrade_to",
            "write_rate",
            "invariant",
        ],
    ),
    ("Output", &["full", "title", "keep"]),
    ("Comparisons", &["accept", "baseline", "gate", "save_baseline", "twins"]),
];

const WHERE_IT_RUNS: &str = "What runs:
  no option        the containers of your files, or else Firedrill's model of the servers, in virtual time
  --real           the installed servers instead of a model, or the containers of stored drills
  --run PROGRAM    as --real, with this installation of the server

With the files of a deployment, each drill runs one seed, and up to two more where they can differ.
--runs 3 runs all three.";

/// `firedrill test -h` shows only these options.
const EVERYDAY_OF_TEST: [&str; 13] = [
    "rto",
    "rpo",
    "check",
    "test",
    "drill",
    "advise",
    "no_advice",
    "accept_remaining",
    "seeds",
    "pull",
    "out",
    "format",
    "jobs",
];

const ABOUT_TEST: &str =
    "Firedrill runs your real containers in virtual time, injects faults, and writes a report.
Objectives, checks, settings and accepted risks can be kept in firedrill.yaml. Options override them.

Examples:
  firedrill test --pull                               download missing images first
  firedrill test --rto 30s --rpo 1s                   test against your objectives
  firedrill test --check http://web:8000/orders       test your application with this request
  firedrill test --accept-remaining 'It is a cache'   accept the findings that remain
  firedrill test ./chart -f prod.yaml                 test a chart";

const SEEDS_OF_TEST: &str =
    "Seeds to run: 1..8, 3,9, random:5, @FILE, or 7 for only that seed. Default: up to three for each drill";

fn with_groups(mut command: Command) -> Command {
    for (order, (heading, id)) in
        RUN_OPTIONS.into_iter().flat_map(|(heading, ids)| ids.iter().map(move |id| (heading, id))).enumerate()
    {
        let is_rare = heading != RUN_OPTIONS[0].0;
        command = command.mut_arg(id, |arg| {
            arg.help_heading(is_rare.then_some(heading)).display_order(order).hide_short_help(is_rare)
        });
    }
    command
}

fn with_help_of_run(run: Command) -> Command {
    with_groups(run).after_help("`firedrill run --help` shows all options.").after_long_help(WHERE_IT_RUNS)
}

fn with_help_of_test(test: Command) -> Command {
    let mut test = with_groups(test);
    for id in RUN_OPTIONS[0].1 {
        let order = EVERYDAY_OF_TEST.iter().position(|own| own == id);
        test = test.mut_arg(id, |arg| {
            arg.display_order(order.unwrap_or(EVERYDAY_OF_TEST.len())).hide_short_help(order.is_none())
        });
    }
    test = test
        .mut_arg("backend", |arg| arg.help("Where to run, such as docker for a real engine. Default: binary"))
        .mut_arg("seeds", |arg| arg.help(SEEDS_OF_TEST));
    // These concern only models and installed servers.
    for id in ["real", "run", "with", "version", "chart"] {
        test = test.mut_arg(id, |arg| arg.hide(true));
    }
    let manual = "`firedrill manual compose` explains firedrill.yaml.";
    test.after_help(format!("{ABOUT_TEST}\n\n`firedrill test --help` shows all options, and {manual}"))
        .after_long_help(format!("{ABOUT_TEST}\n\n{manual}"))
}

/// The command line's definition with its grouped help.
pub fn command() -> Command {
    let command =
        Cli::command().mut_subcommand("test", with_help_of_test).mut_subcommand("run", with_help_of_run);
    let heading = command.get_styles().get_header();
    let group = |(task, names): (&str, &[&str])| {
        let mut lines = format!("{heading}{task}:{heading:#}");
        for one in names.iter().filter_map(|name| command.find_subcommand(name)) {
            let about = one.get_about().map(ToString::to_string).unwrap_or_default();
            lines += &format!("\n  {:<13} {about}", one.get_name());
        }
        lines
    };
    let few = group(("Commands", &EVERYDAY));
    let all = GROUPS.map(group).join("\n\n");
    let template = format!(
        "{{about-with-newline}}\n{{usage-heading}} {{usage}}\n\n{{before-help}}{heading}Options:{heading:#}\n{{options}}{{after-help}}"
    );
    let codes: Vec<String> = CODES.iter().map(|(code, name, _)| format!("{code} {name}")).collect();
    command
        .help_template(template)
        .before_help(few)
        .before_long_help(all)
        .after_help(format!("{EXAMPLES}\n\n`firedrill --help` shows all commands and the exit codes."))
        .after_long_help(format!("{EXAMPLES}\n\nExit codes: {}", codes.join(", ")))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_long_help_shows_every_command_once_and_the_short_one_a_few() {
        let mut command = command();
        let short = command.render_help().to_string();
        let help = command.render_long_help().to_string();
        assert!(short.contains("\n  run ") && !short.contains("\n  bench "), "{short}");
        let shown = command.get_subcommands().filter(|command| !command.is_hide_set());
        for name in shown.map(Command::get_name).filter(|name| *name != "help") {
            assert_eq!(help.matches(&format!("\n  {name} ")).count(), 1, "{name}: {help}");
        }
    }

    #[test]
    fn the_short_help_of_run_is_short_and_the_long_one_has_every_option_in_a_group() {
        let mut run = command().find_subcommand("run").expect("it exists").clone();
        let ids: Vec<String> = run
            .get_opts()
            .chain(run.get_arguments().filter(|it| it.get_long().is_some()))
            .map(|it| it.get_id().to_string())
            .collect();
        assert!(
            ids.iter().all(|id| RUN_OPTIONS.iter().any(|(_, own)| own.contains(&id.as_str()))),
            "{ids:?}"
        );
        let short = run.render_help().to_string();
        let long = run.render_long_help().to_string();
        assert!(
            short.contains("--rto") && !short.contains("--twins") && long.contains("Comparisons:"),
            "{short}"
        );
    }

    #[test]
    fn test_comes_first_and_takes_every_option_of_run_without_out() {
        assert!(command().render_help().to_string().contains("Commands:\n  test "));
        let options = |name: &str| {
            let command = command().find_subcommand(name).expect("it exists").clone();
            std::collections::BTreeSet::from_iter(command.get_arguments().map(|it| it.get_id().to_string()))
        };
        let own = Vec::from_iter(options("test").symmetric_difference(&options("run")).cloned());
        assert_eq!(own, ["no_cache"]);
        for option in ["--resume", "--keep=all", "--partition=slice:1/2"] {
            let parses = |name| command().try_get_matches_from(["firedrill", name, option]).is_ok();
            assert!(parses("test") && !parses("run"), "{option}");
        }
    }

    #[test]
    fn every_command_that_takes_many_seeds_takes_jobs() {
        let has =
            |command: &Command, flag: &str| command.get_arguments().any(|one| one.get_long() == Some(flag));
        for command in command().get_subcommands().filter(|command| has(command, "seeds")) {
            assert!(has(command, "jobs"), "{}", command.get_name());
        }
    }
}
