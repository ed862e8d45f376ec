//! Describes a cluster of Patroni as the system `programs`, and writes the copies of its files.

use super::options::{Member, Options};
use super::placement::Placement;
use super::placement::{DB, STORE};
use super::risks;
use super::store::Store;
use crate::translation::deployment::Deployment;
use crate::translation::deployment::copies::{COPIES, HEADING};
use serde_json::{Value, json};

/// Sets the system and the copies, starting from the system that is `described` in the gallery. There is one member for all nodes, or one for each.
pub(super) fn describe(
    found: &mut Deployment,
    described: &Value,
    mut dynamic: Options,
    members: &[Member],
    (store, placement): (&Store, &Placement),
    has_checksums: bool,
) {
    // Numbers and switches become settings, so that `sweep` and `compare` can vary them.
    let mut settings = Options::new();
    for (name, default) in risks::defaults() {
        dynamic.entry(name).or_insert(default);
    }
    for (name, value) in dynamic.iter_mut().filter(|(_, value)| value.is_number() || value.is_boolean()) {
        settings.insert(name.clone(), std::mem::replace(value, format!("{{{{ {name} }}}}").into()));
    }
    let mut files = Options::new();
    for (member, number) in members.iter().zip(1..) {
        let name = if number == 1 { "patroni.yml".to_owned() } else { format!("patroni-{number}.yml") };
        let path = format!("{COPIES}/{name}");
        let (list, text) = (placement.set_list(STORE, STORE), yaml(&file(member, &dynamic, store), 0));
        found.copies.push((path.clone(), format!("{HEADING}{list}{text}")));
        files.insert(name, json!({ "from": path }));
    }
    let own = if members.len() > 1 {
        "patroni{% if number > 1 %}-{{ number }}{% endif %}.yml"
    } else {
        "patroni.yml"
    };
    let checksums = if has_checksums { " --data-checksums" } else { "" };
    let initdb = format!(
        "initdb --no-sync --auth=trust --username=postgres --wal-segsize=1{checksums} /data/postgres"
    );
    let mut programs = described["programs"].clone();
    let mut db = programs["machines"]["db"].take();
    let process = &mut db["processes"]["db"];
    let number = placement.set_number(DB, DB);
    process["set_up"] = json!([format!("{number}{{% if number == 1 %}}{initdb}{{% endif %}}")]);
    process["files"] = json!(files);
    let command = process["command"].as_str().unwrap_or_default().replace("patroni.yml", own);
    process["command"] = json!(format!("{number}{command}"));
    db["count"] = json!(found.nodes);
    (programs["machines"], programs["settings"]) = (json!({ "db": db }), json!(settings));
    // The store adds what it needs.
    programs["needs"].as_object_mut().and_then(|needs| needs.remove("etcd"));
    store.add_to(&mut programs, placement);
    found.system = json!({ "programs": programs });
}

/// Returns the `patroni.yml` of a node, with the simulation's addresses, paths and logins.
fn file(member: &Member, dynamic: &Options, store: &Store) -> Value {
    let mut postgresql = json!({
        "listen": "0.0.0.0:5432",
        "connect_address": "{{ name }}:5432",
        "data_dir": "/data/postgres",
        "authentication": { "superuser": { "username": "postgres" }, "replication": { "username": "postgres" } },
        "pg_hba": ["local all all trust", "host all all all trust", "host replication all all trust"],
        "basebackup": { "checkpoint": "fast" },
    });
    member.postgresql.iter().for_each(|(name, value)| postgresql[name] = value.clone());
    postgresql["parameters"]["unix_socket_directories"] = json!("/tmp");
    postgresql["parameters"]["shared_buffers"] = json!("16MB");
    let (name, section) = store.section();
    json!({
        "scope": "drill",
        "name": "{{ name }}",
        "restapi": { "listen": "0.0.0.0:8008", "connect_address": "{{ name }}:8008" },
        name: section,
        "bootstrap": { "dcs": dynamic },
        "postgresql": postgresql,
        "tags": member.tags,
    })
}

/// Writes mappings as blocks and all else as JSON, which is YAML too. A variable has no quotes, so that a number stays one.
fn yaml(mapping: &Value, indent: usize) -> String {
    let field = |(key, value): (&String, &Value)| {
        let is_plain = key.chars().all(|c| c.is_ascii_alphanumeric() || c == '_');
        let key = if is_plain { key.clone() } else { json!(key).to_string() };
        match value {
            Value::Object(fields) if !fields.is_empty() => {
                format!("{:indent$}{key}:\n{}", "", yaml(value, indent + 2))
            }
            Value::String(text) if text.starts_with("{{") && text.ends_with("}}") => {
                format!("{:indent$}{key}: {text}\n", "")
            }
            _ => format!("{:indent$}{key}: {value}\n", ""),
        }
    };
    mapping.as_object().into_iter().flatten().map(field).collect()
}
