//! Selects the options of Patroni and PostgreSQL that go into the copies of the user's files. The real
//! programs interpret these options.

use crate::Error;
use crate::translation::deployment::Deployment;
use firedrill_files::input::rules::is_listed;
use firedrill_files::input::yaml::Cursor;
use serde_json::{Map, Value};

pub(super) type Options = Map<String, Value>;

/// The times that the drills depend on, in seconds.
pub(super) const TIMES: [&str; 3] = ["ttl", "loop_wait", "retry_timeout"];

/// A real run takes about as long as the time that it simulates, and a drill waits for the leader key to expire.
const TIME_MAX_S: u32 = 3_600;

/// The other options of the dynamic configuration.
const DYNAMIC: &str = "maximum_lag_on_failover maximum_lag_on_syncnode max_timelines_history master_start_timeout \
    primary_start_timeout master_stop_timeout primary_stop_timeout synchronous_mode synchronous_mode_strict synchronous_node_count \
    failsafe_mode check_timeline member_slots_ttl slots ignore_slots";

/// The switches among them.
const SWITCHES: &str = "synchronous_mode synchronous_mode_strict failsafe_mode check_timeline";

/// Those below `postgresql`, in the dynamic configuration and in the file of a node.
const OF_POSTGRESQL: &str = "use_pg_rewind use_slots remove_data_directory_on_rewind_failure \
    remove_data_directory_on_diverged_timelines pg_ctl_timeout";

const TAGS: &str = "nofailover nosync noloadbalance clonefrom nostream failover_priority sync_priority";

/// The parameters of PostgreSQL that a copy leaves out, by the reason.
const LEFT_OUT: [(&str, &str); 3] = [
    (
        "listen_addresses port unix_socket_* ssl ssl_* krb_* *_file *_directory cluster_name password_encryption primary_conninfo",
        "addresses, paths, logins and TLS are replaced",
    ),
    ("log_* logging_collector syslog_* lc_* *.*", "it sets the log, the locale or an extension"),
    (
        "*_buffers *_mem effective_cache_size huge_page* max_connections superuser_reserved_connections max_stack_depth",
        "it sizes the server for its machine and load",
    ),
];

/// Extensions that only observe, or run jobs. This machine may not have them.
const OBSERVERS: &str =
    "pg_stat_* auto_explain pg_wait_sampling pg_qualstats pgaudit pg_cron bg_mon pg_auth_mon";

/// What the file of one node says about that node.
#[derive(Default, PartialEq)]
pub(super) struct Member {
    pub postgresql: Options,
    pub tags: Options,
    /// Whether it refuses to lead without a watchdog.
    pub requires_watchdog: bool,
}

impl Member {
    pub fn of(file: Cursor<'_>, found: &mut Deployment) -> Member {
        let watchdog = file.at("watchdog/mode");
        if watchdog.text().is_some_and(|mode| mode != "off") && watchdog.peek_bool() != Some(false) {
            found
                .cannot
                .push("watchdog: no device resets the machine of a primary whose Patroni hangs".to_owned());
        }
        Member {
            postgresql: postgresql(file.get("postgresql"), found),
            tags: listed(file.get("tags"), TAGS, found),
            requires_watchdog: watchdog.peek().is_some_and(|mode| mode.to_lowercase().starts_with("require")),
        }
    }
}

/// Reads `bootstrap.dcs`, or what `patronictl show-config` prints. The result has all [`TIMES`].
pub(super) fn dynamic(section: Cursor<'_>, found: &mut Deployment) -> Result<Options, Error> {
    let mut options = Options::new();
    for name in TIMES {
        let given = section.get(name).number()?;
        if given.is_some_and(|seconds| !(1..=TIME_MAX_S).contains(&seconds)) {
            return Err(section
                .get(name)
                .error("this time is not simulated", &format!("write 1 to {TIME_MAX_S} seconds")));
        }
        found.used.extend(given.map(|seconds| format!("{name} {seconds}")));
        options.insert(
            name.to_owned(),
            given.map_or_else(|| super::product().settings[name].clone(), Value::from),
        );
    }
    for (name, value) in listed(section, DYNAMIC, found) {
        let value = typed(&name, value, section.get(&name));
        options.insert(name, value);
    }
    let standby = super::standby::section(section.get(super::standby::KEY), found);
    options.extend(standby.map(|section| (super::standby::KEY.to_owned(), section.into())));
    options.insert("postgresql".to_owned(), postgresql(section.get("postgresql"), found).into());
    Ok(options)
}

/// Converts a quoted number or switch as Patroni does (`_safe_copy_dynamic_configuration`, `parse_bool`), so that it becomes a setting.
fn typed(name: &str, value: Value, given: Cursor<'_>) -> Value {
    if !is_listed(SWITCHES, name) {
        let number = value.as_str().and_then(|text| text.trim().parse::<i64>().ok());
        return number.map_or(value, Value::from);
    }
    let text = given.peek().unwrap_or_default().to_lowercase();
    let is_on = is_listed("on true yes 1", &text);
    if !is_on && !is_listed("off false no 0", &text) {
        return value;
    }
    // Patroni 3.0 fails on a word in `check_timeline`, and some of its code takes every text in the synchronous modes for true.
    let is_ambiguous =
        if name == "check_timeline" { text.len() > 1 } else { !is_on && name != "failsafe_mode" };
    if value.is_string() && is_ambiguous {
        given.reject("Patroni does not read this switch reliably if it has quotes; write it without them");
    }
    is_on.into()
}

fn postgresql(section: Cursor<'_>, found: &mut Deployment) -> Options {
    let mut options = listed(section, OF_POSTGRESQL, found);
    for name in ["parameters", "recovery_conf"] {
        let kept: Options =
            section.get(name).fields().filter_map(|(name, value)| parameter(name, value, found)).collect();
        options.extend((!kept.is_empty()).then(|| (name.to_owned(), kept.into())));
    }
    for method in
        ["create_replica_methods", "create_replica_method"].iter().flat_map(|name| section.get(name).texts())
    {
        if method != "basebackup" {
            section.get(&method).ignore("new replicas are made with pg_basebackup");
            found
                .cannot
                .push(format!("create_replica_methods {method}: new replicas are made with pg_basebackup"));
        }
    }
    options
}

fn parameter(name: &str, value: Cursor<'_>, found: &mut Deployment) -> Option<(String, Value)> {
    if let Some((_, reason)) = LEFT_OUT.iter().find(|(names, _)| is_listed(names, name)) {
        value.ignore(reason);
    } else if is_listed("*_command archive_library", name) {
        // A command may hold a password, so its text is neither copied nor shown.
        let Some(command) = super::archive::command(name) else {
            value.ignore("it only tidies up after a recovery");
            return None;
        };
        value.mark_used();
        let name = if name == "archive_library" { "archive_command" } else { name };
        return (!value.is_empty()).then(|| (name.to_owned(), command.into()));
    } else if name.ends_with("_preload_libraries") {
        let mut libraries = value.peek()?.split([',', ' ']).filter(|library| !library.is_empty());
        match libraries.all(|library| is_listed(OBSERVERS, library)) {
            true => value.ignore("these extensions do not take part in a failover"),
            false => value.reject("extensions are not loaded; add them to the copy in the folder `real`"),
        }
    } else {
        return used(name, value, found);
    }
    None
}

/// Takes the fields of a section that a list names.
pub(super) fn listed(section: Cursor<'_>, names: &str, found: &mut Deployment) -> Options {
    let fields = section.fields().filter(|(name, _)| is_listed(names, name));
    fields.filter_map(|(name, value)| used(name, value, found)).collect()
}

fn used(name: &str, value: Cursor<'_>, found: &mut Deployment) -> Option<(String, Value)> {
    let field = taken((name, value))?;
    found.used.push(value.peek().map_or_else(|| name.to_owned(), |text| format!("{name} {text}")));
    Some(field)
}

/// The copy is a template, so a brace of the input must not get into it.
fn taken((name, value): (&str, Cursor<'_>)) -> Option<(String, Value)> {
    if name.contains('{') || value.peek().is_some_and(|text| text.contains('{')) {
        value.reject("it looks like a template; give the file as Patroni reads it");
        return None;
    }
    let copy = match () {
        () if value.is_map() => Value::Object(value.fields().filter_map(taken).collect()),
        () if value.is_list() => value.items().filter_map(|item| Some(taken(("", item))?.1)).collect(),
        () => {
            value.mark_used();
            value.peek_json()
        }
    };
    Some((name.to_owned(), copy))
}
