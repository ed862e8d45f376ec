//! Asks the unchanged deployment what a script needs to know about it.

use super::deployment::{Deployment, MemberIndex};
use super::run::Console;
use super::settings::{self, Values};
use firedrill_checkers::text::shell_word;
use firedrill_engine::scenario::faults::RunEnded;

/// The answers may hold passwords, so they have no `Debug`.
#[derive(Clone, Default)]
pub(super) struct Survey {
    /// One entry for each member.
    pub(super) members: Vec<SurveyedMember>,
    pub(super) values: Values,
}

#[derive(Clone, Default)]
pub(super) struct SurveyedMember {
    /// It is missing if the profile has no commands, or if the container has no shell.
    pub(super) login: Option<Login>,
    /// Whether the profile's step `ready` has succeeded.
    pub(super) is_ready: bool,
    pub(super) is_primary: bool,
}

#[derive(Clone, Default)]
pub(super) struct Login {
    pub(super) port: String,
    pub(super) user: String,
    pub(super) group: String,
    pub(super) password: String,
    /// The container's variables that contain one of these values.
    pub(super) variables: Vec<(String, String)>,
    /// The files that its variables with the ending `_FILE` name, with their contents.
    pub(super) files: Vec<(String, String)>,
}

const PRINT_LOGIN: &str =
    r#"printf '%s\n' "$FIREDRILL_PORT" "$FIREDRILL_USER" "$FIREDRILL_GROUP" "$FIREDRILL_PASSWORD""#;
/// The simulation keeps only the beginning of an answer, so the container selects the variables.
const PRINT_VARIABLES: &str = r#"env | while IFS= read -r line; do
  for value in "$FIREDRILL_PASSWORD" "$FIREDRILL_USER" "$FIREDRILL_GROUP" _FILE=; do
    case $line in FIREDRILL_*) ;; *"$value"*) [ -z "$value" ] || { printf '%s\n' "$line"; break; } ;; esac
  done
done"#;

impl Survey {
    pub(super) fn take(console: &mut Console<'_>, deployment: &Deployment) -> Result<Survey, RunEnded> {
        let mut members = Vec::new();
        for (at, member) in deployment.members.iter().enumerate() {
            let procedure = &member.procedure;
            let mut surveyed = SurveyedMember::default();
            if procedure.ready.is_some() || !procedure.rules.is_empty() {
                surveyed.login = login(console, at)?;
            }
            if let Some(step) = &procedure.ready {
                surveyed.is_ready = console.check(at, step)?.is_ok();
            }
            if let Some(step) = &procedure.is_primary {
                surveyed.is_primary = console.check(at, step)?.is_ok();
            }
            members.push(surveyed);
        }
        Ok(Survey { members, values: settings::read_all(console, deployment, &Values::new())? })
    }

    pub(super) fn members_with(&self, test: impl Fn(&SurveyedMember) -> bool) -> Vec<MemberIndex> {
        (0..self.members.len()).filter(|at| test(&self.members[*at])).collect()
    }
}

fn login(console: &mut Console<'_>, member: MemberIndex) -> Result<Option<Login>, RunEnded> {
    let Ok(answer) = console.run_plain(member, PRINT_LOGIN)? else { return Ok(None) };
    let lines: Vec<String> = answer.lines().map(str::to_owned).collect();
    let Ok([port, user, group, password]) = <[String; 4]>::try_from(lines) else { return Ok(None) };
    let mut login = Login { port, user, group, password, ..Login::default() };
    let variables = console.run_plain(member, PRINT_VARIABLES)?.unwrap_or_default();
    for (name, value) in variables.lines().filter_map(|line| line.split_once('=')) {
        login.variables.push((name.to_owned(), value.to_owned()));
        if name.ends_with("_FILE")
            && let Ok(content) = console.run_plain(member, &format!("cat {}", shell_word(value)))?
        {
            login.files.push((value.to_owned(), content));
        }
    }
    Ok(Some(login))
}
