//! Writes the part of the script that describes the deployment: its containers, their logins and their checks.

use super::super::deployment::{Compose, Deployment, Member, MemberIndex, Platform};
use super::super::survey::Survey;
use super::login;
use firedrill_checkers::text::shell_word;
use firedrill_engine::topology::NodeRole;
use firedrill_files::secrets::mask;
use firedrill_gallery::profiles::rollout::Step;
use std::collections::BTreeMap;
use std::path::Path;

pub(super) struct Members<'a> {
    pub(super) deployment: &'a Deployment,
    pub(super) survey: &'a Survey,
}

/// Returns the name of a server as a part of a variable's name.
fn identifier(member: &Member) -> String {
    member.node.product.replace(|letter: char| !letter.is_ascii_alphanumeric(), "_")
}

impl Members<'_> {
    pub(super) fn name(&self, member: MemberIndex) -> String {
        shell_word(self.deployment.members[member].name())
    }

    pub(super) fn names(&self, members: &[MemberIndex]) -> String {
        members.iter().map(|member| self.name(*member)).collect::<Vec<_>>().join(" ")
    }

    /// Returns a command as one word of the script, with the real name of the group.
    pub(super) fn command(&self, member: MemberIndex, command: &str) -> String {
        let group = self.survey.members[member].login.as_ref().map(|login| &login.group);
        let group = group.filter(|name| mask(name) == **name).map(|name| shell_word(name));
        shell_word(&command.replace("{group}", group.as_deref().unwrap_or("\"$FIREDRILL_GROUP\"")))
    }

    /// Returns the arguments of `shows` after the member.
    pub(super) fn check(&self, member: MemberIndex, step: &Step) -> String {
        let texts = step.until.iter().map(|text| format!(" {}", shell_word(text)));
        self.command(member, &step.command()) + &texts.collect::<String>()
    }

    /// Returns the definitions, and the variables that the user must set. The error says why no script can reach a member.
    pub(super) fn definitions(&self) -> Result<(String, Vec<(String, String)>), String> {
        let mut tools = BTreeMap::new();
        let mut variables = BTreeMap::new();
        let mut cases = String::new();
        for (at, member) in self.deployment.members.iter().enumerate() {
            let surveyed = &self.survey.members[at];
            let mut fields = self.place(member)?;
            if let Some(login) = &surveyed.login {
                let code = login::code_for(login, &member.container)
                    .map_err(|what| format!("it would reveal the {what} of {}", member.name()))?;
                let variable = format!("{}_ROLLOUT_PASSWORD", identifier(member).to_uppercase());
                if code.lacks_password && self.deployment.is_on_kubernetes() {
                    return Err(format!(
                        "no variable of {} has its password or names its file",
                        member.name()
                    ));
                } else if code.lacks_password {
                    variables.insert(variable.clone(), login.password.clone());
                }
                let name = format!("tools_of_{}", identifier(member).to_lowercase());
                fields += &format!(" tools=${name}");
                if let Platform::Compose(_) = self.deployment.platform {
                    fields += &format!(" password=${{{variable}:-}}");
                }
                if code.needs_arguments {
                    fields += " needs_arguments=yes";
                }
                fields += &format!("\n      login={}", shell_word(&code.text));
                tools.insert(name, &member.procedure.shell);
            }
            if surveyed.is_ready {
                for (field, step) in
                    [("ready", &member.procedure.ready), ("primary", &member.procedure.is_primary)]
                {
                    if let Some(step) = step {
                        fields += &format!("\n      {field}={}", quoted_twice(&self.check(at, step)));
                    }
                }
            }
            cases += &format!("    {})\n      {fields} ;;\n", self.name(at));
        }
        let mut text = String::new();
        for (name, shell) in tools {
            text += &format!("{name}={}\n\n", shell_word(shell));
        }
        text += "# member NAME: chooses a container, with its login and its checks.\nmember() {\n";
        text += "  tools='' login='' password='' needs_arguments='' ready='' primary=''\n";
        text += &format!("  case $1 in\n{cases}  esac\n}}\n\n{}", self.roles());
        Ok((text, variables.into_iter().collect()))
    }

    /// Returns the commands that fail if the deployment has more servers than the tested one.
    pub(super) fn checks_of_size(&self) -> Vec<String> {
        let deployment = self.deployment;
        let checked = self.survey.members_with(|member| member.is_ready);
        if deployment.is_on_hosts() {
            return Vec::new();
        } else if !deployment.is_on_kubernetes() {
            let check = |service| {
                format!("check_size {} {}", shell_word(service), deployment.containers_of(service).len())
            };
            return deployment.services_of(&checked).into_iter().map(check).collect();
        }
        let pod_of = |member: MemberIndex| deployment.members[member].node.machine.as_deref();
        let next_pod = |member: MemberIndex| {
            let (stem, number) = pod_of(member)?.rsplit_once('-')?;
            let next = format!("{stem}-{}", number.parse::<u32>().ok()? + 1);
            let is_tested = (0..deployment.members.len()).any(|other| pod_of(other) == Some(&next));
            (!is_tested).then(|| format!("check_absent {} {}", self.name(member), shell_word(&next)))
        };
        checked.into_iter().filter_map(next_pod).collect()
    }

    fn place(&self, member: &Member) -> Result<String, String> {
        if let Some(unit) = &member.container.unit {
            // `ssh` passes its words to another shell.
            let remote = |word: &str| shell_word(&shell_word(word));
            let mut copies = vec!["true".to_owned()];
            for (file, path) in &unit.changed_files {
                copies.push(format!("copy {} {}", shell_word(&from_working_folder(file)?), remote(path)));
            }
            let host = shell_word(member.node.machine.as_deref().unwrap_or_default());
            let copies = shell_word(&copies[usize::from(copies.len() > 1)..].join(" && "));
            return Ok(format!(
                "host={host} unit={} user={} copies={copies}",
                remote(&unit.name),
                remote(&unit.user)
            ));
        }
        Ok(match &self.deployment.platform {
            Platform::Compose(_) => {
                format!("service={} number={}", shell_word(&member.node.service), member.container.number)
            }
            Platform::Kubernetes(_) => {
                let namespace = member.node.service.split('/').next().unwrap_or_default();
                let pod = member.node.machine.as_deref().unwrap_or_default();
                let [namespace, pod, container] = [namespace, pod, &member.name_in_pod].map(shell_word);
                format!("namespace={namespace} pod={pod} container={container}")
            }
        })
    }

    fn roles(&self) -> String {
        let checked = self.survey.members_with(|member| member.is_ready);
        let data = self.deployment.members_with(|member| member.node.role == NodeRole::Data);
        let primaries = self.survey.members_with(|member| member.is_ready && member.is_primary).len();
        let [checked, data] =
            [checked, data].map(|members| shell_word(&self.deployment.names_of(&members).join(" ")));
        format!("checked={checked}\ndata={data}\nprimaries={primaries}\n")
    }
}

/// The script evaluates these words later. Double quotes keep them readable where they can.
fn quoted_twice(words: &str) -> String {
    if words.contains(['"', '$', '`', '\\']) { shell_word(words) } else { format!("\"{words}\"") }
}

fn from_working_folder(path: &Path) -> Result<String, String> {
    let here = Path::new(".").canonicalize().map_err(|error| error.to_string())?;
    // Compose takes the project's folder from the path of a link, and not from its target.
    let folder = path.parent().filter(|it| *it != Path::new("")).unwrap_or(&here).canonicalize();
    let path = folder.map_err(|error| error.to_string())?.join(path.file_name().unwrap_or_default());
    let relative =
        path.strip_prefix(&here).map_err(|_| "a file of the project is outside the working folder")?;
    Ok(relative.to_string_lossy().into_owned())
}

/// Returns the function that calls Compose with the files of the test.
pub(super) fn compose_function(compose: &Compose) -> Result<String, String> {
    let mut options = String::new();
    let files = compose.files.iter().map(|path| ("--file", path.as_path()));
    for (option, path) in
        files.chain(compose.old.env_files.iter().map(|path| ("--env-file", Path::new(path))))
    {
        options += &format!(" {option} {}", shell_word(&from_working_folder(path)?));
    }
    for profile in &compose.old.profiles {
        options += &format!(" --profile {}", shell_word(profile));
    }
    Ok(format!(
        "if docker compose version > /dev/null 2>&1; then program='docker compose'; else program=docker-compose; fi\n\
         compose() {{ $program{options} \"$@\"; }}\n"
    ))
}
