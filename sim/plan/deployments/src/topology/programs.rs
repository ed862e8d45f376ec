//! Gives the topology of a description.

use crate::programs::Config;
use crate::programs::description::{ClientProgram, Command, Process, ProcessRole, Protocol};
use firedrill_engine::topology::NodeRole;
use firedrill_engine::topology::Topology;
use firedrill_engine::topology::{Member, Place, Route};
use regex_lite::Regex;
use std::sync::LazyLock;

/// Matches a template that compares the process's own number or name, or chooses from a list by that number.
static CHOICE: LazyLock<Regex> = LazyLock::new(|| {
    let compared = r"(number|name)\s*(==|!=|>|<)|(==|!=|>=?|<=?|\[)\s*number\b|\b(if|elif|and|or)\s+(number|name)\s+(not\s+)?in\b";
    Regex::new(&format!(r"\{{[{{%][^}}]*({compared})")).expect("it is valid")
});

/// Whether the templates of a process can give its copies different settings, and not only their own names and addresses.
fn has_unlike_copies(process: &Process) -> bool {
    let words = match &process.command {
        Command::Shell(line) => std::slice::from_ref(line),
        Command::Words(words) => words,
    };
    let files: Vec<String> = process.files.values().filter_map(|text| text.content().ok()).collect();
    let mut templates =
        words.iter().chain(process.environment.values()).chain(process.files.keys()).chain(&files);
    templates.any(|template| CHOICE.is_match(template))
}

impl From<&Config> for Topology {
    fn from(config: &Config) -> Topology {
        let has_proxy =
            matches!(&config.client, Some(ClientProgram::BuiltIn(client)) if !client.servers.is_empty());
        let mut topology = Topology {
            route: if has_proxy { Route::Proxy } else { Route::Direct },
            shards: config.shards().len(),
            application: config.tested_application.clone(),
            has_primary: config.recognises_primary(),
            has_built_in_client: matches!(&config.client, Some(ClientProgram::BuiltIn(client)) if client.protocol != Protocol::Http),
            warmup: config.warmup,
            ..Topology::default()
        };
        for (machine, group) in config.machines.iter().filter(|(_, group)| group.count > 0) {
            for (kind, process) in &group.processes {
                let role = match process.role {
                    ProcessRole::Data => NodeRole::Data,
                    ProcessRole::Arbiter => NodeRole::Arbiter,
                    ProcessRole::Service => NodeRole::Service,
                };
                let names: Vec<String> = (1..=group.count).map(|number| format!("{kind}-{number}")).collect();
                for (name, number) in names.iter().zip(1..) {
                    topology.members.push(Member::new(
                        name,
                        role,
                        Place::Machine(format!("{machine}-{number}")),
                    ));
                }
                match has_unlike_copies(process) {
                    true => topology.alike.extend(names.into_iter().map(|name| vec![name])),
                    false => topology.alike.push(names),
                }
            }
        }
        topology
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn copies_are_alike_unless_a_template_chooses_by_their_number_or_name() {
        for (line, is_unlike) in [
            ("db --id {{ number }} --name {{ name }}", false),
            ("db {% for name in peers %}{{ name }}{% endfor %}", false),
            ("echo number > file", false),
            ("db {% if number==1 %}--first{% endif %}", true),
            ("db {{ '--first' if 1 == number else '' }}", true),
            ("db {% if name in ['db-1'] %}--first{% endif %}", true),
            ("db --priority {{ priorities[number - 1] }}", true),
        ] {
            let process = Process { command: Command::Shell(line.to_owned()), ..Process::default() };
            assert_eq!(has_unlike_copies(&process), is_unlike, "{line}");
        }
    }
}
