//! Implements `firedrill completions`, which prints a completion script for the user's shell.

use crate::cli::Cli;
use clap::{Command, CommandFactory};
use clap_complete::Shell;
use firedrill_workflow::exit::{Exit, Failure};

/// Arguments of `completions`.
#[derive(Debug, clap::Args)]
#[command(after_help = "bash: source <(firedrill completions bash)   zsh: the same, after compinit
fish: firedrill completions fish | source")]
pub(crate) struct Args {
    /// The shell to print completions for.
    shell: Shell,
}

pub(crate) fn main(args: &Args) -> Result<Exit, Failure> {
    let mut command = Cli::command();
    let mut script = Vec::new();
    clap_complete::generate(args.shell, &mut command, "firedrill", &mut script);
    let script = String::from_utf8(script).expect("a script is text");
    print!("{}", with_scenarios(args.shell, &script, &command));
    Ok(Exit::Holds)
}

/// Arguments that name scenarios, whatever the command.
const SCENARIOS: [&str; 2] = ["names", "name"];

const BASH: &str = r#"
_firedrill_scenarios() {
    [[ ${cur} == -* ]] || firedrill list --names-only '*' 2>/dev/null
}
"#;

const ZSH: &str = r#"
_firedrill_scenarios() {
    local -a names
    names=(${(f)"$(firedrill list --names-only '*' 2>/dev/null)"})
    compadd -a names
    _files
}
"#;

/// The generated script, in which the names of scenarios complete too: they are asked for when Tab is pressed, as every folder
/// has its own.
fn with_scenarios(shell: Shell, script: &str, command: &Command) -> String {
    let takes_scenarios = |command: &&Command| {
        command.get_positionals().any(|argument| SCENARIOS.contains(&argument.get_id().as_str()))
    };
    let commands: Vec<&str> =
        command.get_subcommands().filter(takes_scenarios).map(Command::get_name).collect();
    match shell {
        Shell::Bash => bash(script, &commands),
        Shell::Zsh => zsh(script),
        Shell::Fish => {
            let complete = commands.iter().map(|command| {
                format!(
                    "complete -c firedrill -n \"__fish_firedrill_using_subcommand {command}\" \
                     -a \"(firedrill list --names-only '*' 2>/dev/null)\"\n"
                )
            });
            script.to_owned() + &complete.collect::<String>()
        }
        _ => script.to_owned(),
    }
}

/// What may follow a command stands in `opts`, below the command's label.
fn bash(script: &str, commands: &[&str]) -> String {
    let labels: Vec<String> =
        commands.iter().map(|command| format!("firedrill-{command})").replace('-', "__subcmd__")).collect();
    let mut out = BASH.trim_start().to_owned();
    let mut names_follow = false;
    for line in script.lines() {
        match line.strip_suffix('"') {
            Some(options) if names_follow && line.trim_start().starts_with("opts=") => {
                out += &format!("{options} $(_firedrill_scenarios)\"\n")
            }
            _ => out += &format!("{line}\n"),
        }
        names_follow = labels.iter().any(|label| line.trim() == label);
    }
    out
}

fn zsh(script: &str) -> String {
    let takes_scenarios = |line: &str| {
        let argument = line.trim_start_matches(['\'', '*', ':']).split(' ').next();
        line.starts_with('\'') && argument.is_some_and(|argument| SCENARIOS.contains(&argument))
    };
    let fill = |line: &str| match takes_scenarios(line) {
        true => line.replace(":_default'", ":_firedrill_scenarios'"),
        false => line.to_owned(),
    };
    let script: String = script.lines().map(|line| fill(line) + "\n").collect();
    // `#compdef` must stay the first line.
    script.replacen('\n', &format!("\n{ZSH}"), 1)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn commands_that_take_scenarios_complete_their_names() {
        let command = Cli::command();
        let script = |shell| {
            let mut script = Vec::new();
            clap_complete::generate(shell, &mut command.clone(), "firedrill", &mut script);
            with_scenarios(shell, &String::from_utf8(script).expect("text"), &command)
        };
        let bash = script(Shell::Bash);
        assert!(
            bash.matches("$(_firedrill_scenarios)").count() >= 7,
            "run, replay, list, validate, doctor, .."
        );
        let known_bugs =
            bash.split(" firedrill__subcmd__known__subcmd__bugs)\n").nth(1).expect("it has a label");
        assert!(known_bugs.lines().next().is_some_and(|options| options.contains("_firedrill_scenarios")));
        let zsh = script(Shell::Zsh);
        assert!(zsh.starts_with("#compdef firedrill\n"));
        assert!(zsh.matches(":_firedrill_scenarios'").count() >= 7, "{zsh}");
        assert!(script(Shell::Fish).contains("using_subcommand run\" -a \"(firedrill list"));
    }
}
