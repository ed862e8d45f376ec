//! Writes `rollout.sh`. Its steps set the options on the running servers, apply the patch, and then recreate one service after
//! another where that is needed. The shell files beside this one have the functions that the steps call.

mod login;
mod members;
mod recreation;

use super::super::Candidate;
use super::deployment::{Deployment, MemberIndex, Platform};
use super::judge::{self, Reported};
use super::live::Live;
use super::settings::{self, Group};
use super::survey::Survey;
use firedrill_checkers::text::{listed, shell_word};
use firedrill_engine::campaign::{PATCH, ROLLOUT_PATCH};
use firedrill_engine::topology::NodeRole;
use firedrill_files::secrets::mask;
use firedrill_gallery::profiles::rollout::{Addressee, Setting, Step};
use members::Members;
use std::path::PathBuf;

const RECREATE: &str = include_str!("recreate.sh");
const USAGE: &str = "\
# Run it in the folder in which you ran Firedrill, with the variables with which you start the deployment.
#
#   sh rollout.sh           takes all steps
#   sh rollout.sh 3         continues with step 3, which may have begun before
#   sh rollout.sh 3 3       takes only step 3
#   sh rollout.sh back 3    undoes the steps up to step 3
#
# Each step checks its result, and the script stops at the first problem. It may be interrupted at any time.
# shellcheck disable=SC2016,SC2034,SC2086,SC2089,SC2090,SC2317,SC2329
set -u
# The seconds between two steps, and the seconds for which a check is repeated. Raise the latter for much data.
: \"${PAUSE:=0}\" \"${PATIENCE:=600}\"
case $0 in */*) results=${0%/*} ;; *) results=. ;; esac
";

/// The script may need passwords, so it has no `Debug`.
#[derive(Clone)]
pub(super) struct Script {
    pub(super) text: String,
    /// Each step as an instruction.
    pub(super) titles: Vec<String>,
    /// The variables that the user must set, with their values in the test.
    pub(super) variables: Vec<(String, String)>,
}

/// The patch that the script applies.
pub(super) struct Patch {
    /// The files that it changes, from the working folder.
    pub(super) files: Vec<PathBuf>,
    /// Whether it is `rollout.patch`, because `fix.patch` lacks some of the changes.
    pub(super) is_own: bool,
}

impl Patch {
    fn definitions(&self) -> String {
        let mut text = if self.is_own {
            format!("patch=$results/{ROLLOUT_PATCH} other_patch=$results/{PATCH}\n")
        } else {
            format!("patch=$results/{PATCH} other_patch=\n")
        };
        text += "each_patched_file() {\n";
        for file in &self.files {
            let name = shell_word(&format!("./{}", file.display()));
            text += &format!("  \"$1\" {name} {} || return\n", shell_word(&name));
        }
        text + "  true\n}\n\n"
    }
}

/// One numbered step.
#[derive(Default)]
struct Stage {
    title: String,
    commands: Vec<String>,
    undo: Undo,
}

/// The way back has its own order: first the files, then the containers, and last the values of the running servers.
#[derive(Default)]
struct Undo {
    /// The checks that must pass before anything is undone.
    checks: Vec<String>,
    files: Vec<String>,
    containers: Vec<String>,
    values: Vec<String>,
}

/// A comparison of an option's value on one member.
struct ValueCheck {
    /// Whether the value is the new one. Otherwise it is the old one, which must be gone.
    is_exact: bool,
    /// The member, the command and the value, as words of the script.
    arguments: String,
}

impl ValueCheck {
    fn wait(&self) -> String {
        format!("await {} {}", if self.is_exact { "is" } else { "is_not" }, self.arguments)
    }
}

struct Writer<'a> {
    deployment: &'a Deployment,
    survey: &'a Survey,
    live: &'a Live,
    members: Members<'a>,
}

impl Script {
    /// The error says why there can be no safe steps.
    pub(super) fn write(
        changes: &[&Candidate],
        deployment: &Deployment,
        survey: &Survey,
        live: &Live,
        patch: &Patch,
    ) -> Result<Script, String> {
        let writer = Writer { deployment, survey, live, members: Members { deployment, survey } };
        let stages = writer.stages()?;
        let (definitions, variables) = writer.members.definitions()?;

        let mut text = "#!/bin/sh\n# Makes these changes in the running deployment. Firedrill has rehearsed this script.\n".to_owned();
        for change in changes {
            text += &format!("#   {}\n", mask(&change.advice.change).replace(char::is_control, " "));
        }
        text += &format!("#\n{USAGE}");
        text += &format!("steps={}\n\n{}{}", stages.len(), steps(&stages), way_back(&stages));
        text += &format!("\n# The deployment\n\n{}{definitions}", writer.check_variables(&variables));
        text += &patch.definitions();
        text += &writer.check_settings();
        text += &writer.platform()?;
        text += &format!("\n{}\nmain \"$@\"\n", include_str!("common.sh"));
        Ok(Script { text, titles: stages.into_iter().map(|stage| stage.title).collect(), variables })
    }
}

fn steps(stages: &[Stage]) -> String {
    let mut text = String::new();
    for (stage, number) in stages.iter().zip(1..) {
        text += &format!("step_{number}() {{\n  begin {}\n", shell_word(&stage.title.replace('`', "")));
        text.extend(stage.commands.iter().map(|command| format!("  {command}\n")));
        text += "}\n\n";
    }
    text
}

fn way_back(stages: &[Stage]) -> String {
    let parts: [fn(&Undo) -> &Vec<String>; 4] =
        [|undo| &undo.checks, |undo| &undo.files, |undo| &undo.containers, |undo| &undo.values];
    let mut text = "go_back() {\n".to_owned();
    for part in parts {
        for (at, stage) in stages.iter().enumerate().rev().filter(|(_, stage)| !part(&stage.undo).is_empty())
        {
            text += &format!("  if reached {}; then\n", at + 1);
            text.extend(part(&stage.undo).iter().map(|command| format!("    {command}\n")));
            text += "  fi\n";
        }
    }
    text + "  await is_healthy\n}\n"
}

impl Writer<'_> {
    fn stages(&self) -> Result<Vec<Stage>, String> {
        let services = match &self.deployment.platform {
            Platform::Compose(compose) if compose.has_new_network => {
                return Err("Compose stops all containers of a changed network at once".to_owned());
            }
            Platform::Compose(_) => recreation::services(self.deployment, self.survey, self.live)?,
            Platform::Kubernetes(_) if self.live.accepted.is_empty() => {
                return Err("no known command sets the options on the running servers".to_owned());
            }
            Platform::Kubernetes(_) => Vec::new(),
        };
        for member in self.live.accepted.iter().flat_map(|group| &self.deployment.groups[*group].members) {
            let described = &self.deployment.members[*member];
            if described.procedure.ready.is_some() && !self.survey.members[*member].is_ready {
                return Err(format!("the check of its health fails on {}", described.name()));
            }
        }
        let mut stages = vec![self.preconditions(&services)];
        stages.extend(
            self.live.accepted.iter().map(|group| self.live_setting(&self.deployment.groups[*group])),
        );
        let title = match self.deployment.platform {
            Platform::Compose(_) => "apply the patch",
            Platform::Kubernetes(_) => "apply the patch, which you then deploy as usual",
        };
        let commands = vec!["check_settings $checked".to_owned(), "apply_patch".to_owned()];
        stages.push(Stage { title: title.to_owned(), commands, ..Stage::default() });
        stages.extend(services.iter().map(|service| self.recreation(service)));
        Ok(stages)
    }

    fn preconditions(&self, services: &[&str]) -> Stage {
        let mut commands = vec!["check_patch".to_owned()];
        if !services.is_empty() {
            let words: Vec<String> = services.iter().map(|service| shell_word(service)).collect();
            commands.push(format!("check_containers {}", words.join(" ")));
        }
        commands.extend(self.members.checks_of_size());
        commands
            .push("is_healthy || fail \"the deployment is not healthy. $asked says: $answer\"".to_owned());
        // The user may have applied the patch before, and old values beside new files would not survive a restart.
        let mut undo = Undo { checks: vec!["check_patch".to_owned()], ..Undo::default() };
        if self.deployment.is_on_kubernetes() {
            let complaint =
                "the patched files may be deployed already, and the old values would not fit the new pods";
            undo.checks.push(format!("! is_patched || fail {}", shell_word(complaint)));
        } else {
            undo.files.push("revert_patch".to_owned());
        }
        Stage { title: "check the files and the health of the deployment".to_owned(), commands, undo }
    }

    /// Returns the function that notices if a restart has undone a step.
    fn check_settings(&self) -> String {
        let mut text = "# check_settings MEMBER...\ncheck_settings() {\n  watched=$*\n".to_owned();
        for (group, step) in self.live.accepted.iter().map(|at| &self.deployment.groups[*at]).zip(2..) {
            for check in self.checks_of(group, &group.members) {
                if check.is_exact {
                    text += &format!("  keeps {step} {}\n", check.arguments);
                }
            }
        }
        text + "}\n\n"
    }

    fn line(&self, member: MemberIndex, step: &Step) -> String {
        let name = self.members.name(member);
        let verb = if step.until.is_empty() { "run" } else { "await shows" };
        let line = format!("{verb} {name} {}", self.members.check(member, step));
        if step.on == Addressee::Primary { format!("if is_primary {name}; then {line}; fi") } else { line }
    }

    /// Returns the commands that give the servers of a group these values, and that make them last.
    fn commands_for(&self, group: &Group, steps: &[Step], members: &[MemberIndex]) -> Vec<String> {
        let mut commands = Vec::new();
        // One member finishes before the next begins, because a rewrite of its files may need much memory.
        for member in members {
            let own = steps.iter().filter(|step| group.addressees(step).contains(member));
            commands.extend(own.map(|step| self.line(*member, step)));
            if self.live.saving.contains(member) {
                let save = &self.deployment.members[*member].procedure.save;
                commands.extend(save.iter().map(|step| self.line(*member, step)));
            }
        }
        commands
    }

    fn live_setting(&self, group: &Group) -> Stage {
        let mut commands = vec!["await is_healthy".to_owned()];
        commands.extend(self.commands_for(group, &group.steps_for(&group.settings), &group.members));
        if judge::is_active(group, &self.survey.values, &self.live.values) {
            commands.extend(self.checks_of(group, &group.members).iter().map(ValueCheck::wait));
        }
        let spelt = |setting: &Setting| format!("`{}` to `{}`", group.rule.name_of(setting), setting.value);
        let settings: Vec<String> = group.settings.iter().map(spelt).collect();
        let title =
            format!("set {} on {}", listed(&settings), listed(&self.deployment.names_of(&group.members)));
        Stage { title, commands, undo: self.old_values(group) }
    }

    /// Returns the checks that these members report the new values.
    fn checks_of(&self, group: &Group, members: &[MemberIndex]) -> Vec<ValueCheck> {
        let mut checks = Vec::new();
        for setting in &group.settings {
            for read in group.reads_of(setting).iter().filter(|read| members.contains(&read.member)) {
                let (is_exact, value) =
                    match judge::reported(read, setting, &self.survey.values, &self.live.values) {
                        Reported::New(value) | Reported::Other(value) => (true, value),
                        // Only a restart gives the new value, so its spelling is unknown.
                        _ => match &self.survey.values[read] {
                            Ok(old) if !setting.has_value(old) => (false, old.as_str()),
                            _ => continue,
                        },
                    };
                if mask(value) == value {
                    let command = self.members.command(read.member, &read.command);
                    let arguments =
                        format!("{} {command} {}", self.members.name(read.member), shell_word(value));
                    checks.push(ValueCheck { is_exact, arguments });
                }
            }
        }
        checks
    }

    /// Restores the values that the unchanged files gave to each member.
    fn old_values(&self, group: &Group) -> Undo {
        let mut undo = Undo::default();
        for member in &group.members {
            let old_value = |setting: &Setting| {
                let reads = group.reads_of(setting);
                let read = reads.iter().find(|read| read.member == *member).or(reads.first())?;
                let old =
                    Setting { option: setting.option.clone(), value: self.survey.values[read].clone().ok()? };
                settings::is_printable(&old).then_some(old)
            };
            let Some(old) = group.settings.iter().map(old_value).collect::<Option<Vec<_>>>() else {
                let options: Vec<&str> = group.settings.iter().map(|setting| &*setting.option).collect();
                let complaint =
                    format!("the old value of {} is unknown, so there is no way back", options.join(", "));
                return Undo { checks: vec![format!("fail {}", shell_word(&complaint))], ..Undo::default() };
            };
            // The old value may have another rule than the new one.
            let procedure = &self.deployment.members[*member].procedure;
            let rule = procedure.rule_for(&old[0]).map_or(&group.rule, |at| &procedure.rules[at]);
            let steps: Vec<Step> = rule.set.iter().flat_map(|step| rule.commands(step, &old)).collect();
            undo.values.extend(self.commands_for(group, &steps, &[*member]));
        }
        undo
    }

    fn recreation(&self, service: &str) -> Stage {
        let containers = self.deployment.containers_of(service);
        let recreate = format!("recreate {} {}", shell_word(service), self.members.names(&containers));
        let mut commands =
            vec!["is_patched || fail 'the patch is not applied yet'".to_owned(), recreate.clone()];
        commands.extend(
            self.deployment
                .groups
                .iter()
                .flat_map(|group| self.checks_of(group, &containers))
                .map(|check| check.wait()),
        );

        let hands_over = !recreation::directors(self.deployment, self.survey).is_empty();
        let data = self.deployment.members_with(|member| member.node.role == NodeRole::Data);
        let mut undo = Undo { containers: vec![recreate], ..Undo::default() };
        if !hands_over && containers.iter().any(|member| data.contains(member)) {
            let complaint =
                format!("{service} has no successor, so a restart with the old files could lose data");
            let refusal = format!("fail {}", shell_word(&complaint));
            let has_peers = data.iter().any(|member| !containers.contains(member));
            let names = self.members.names(&containers);
            undo.checks.push(if has_peers { format!("has_primaries {names} || {refusal}") } else { refusal });
        }

        let mut title = match self.deployment.is_on_hosts() {
            true => format!("restart {service} with its patched files"),
            false => format!("recreate {service}"),
        };
        if containers.len() > 1 {
            title += &format!(", whose {} scaled containers stop together", containers.len());
        }
        if hands_over && containers.iter().any(|member| self.survey.members[*member].is_primary) {
            title += ", after a replica has taken over";
        }
        Stage { title, commands, undo }
    }

    /// Asks for the passwords that no container shows.
    fn check_variables(&self, passwords: &[(String, String)]) -> String {
        let mut text = "check_variables() {\n".to_owned();
        for (name, _) in passwords {
            text += &format!(
                "  [ -n \"${{{name}:-}}\" ] || fail \"set {name} to the password of that server\"\n"
            );
        }
        text + "  true\n}\n\n"
    }

    fn platform(&self) -> Result<String, String> {
        Ok(match &self.deployment.platform {
            Platform::Compose(_) if self.deployment.is_on_hosts() => format!(
                "{}conclusion='The rollout is complete. Give the patch to whatever writes these files on the hosts.'\n\n# The functions\n\n{}\n{RECREATE}",
                recreation::hand_over(&self.members),
                include_str!("hosts.sh")
            ),
            Platform::Compose(compose) => format!(
                "{}{}conclusion='The rollout is complete.'\n\n# The functions\n\n{}\n{RECREATE}",
                members::compose_function(compose)?,
                recreation::hand_over(&self.members),
                include_str!("compose.sh")
            ),
            Platform::Kubernetes(_) => format!(
                "conclusion='The servers have the new settings. Now deploy the patched files in your usual way.'\n\n# The functions\n\n{}",
                include_str!("kubernetes.sh")
            ),
        })
    }
}
