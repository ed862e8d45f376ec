//! The flags of Memgraph's processes. The lists come from `src/flags` of releases 2.2 to 3.12.

use crate::Error;
use crate::translation::deployment::Deployment;
use crate::translation::deployment::known_bugs::Number;
use firedrill_files::input::rules::is_listed;
use firedrill_files::input::yaml::Cursor;
use firedrill_files::input::{Entry, Ledger, unknown};
use firedrill_systems::release::MEMGRAPH_RESTORES_ROLES_SINCE;
use serde_json::{Value, json};

/// The flags that decide names, ports, logs, logins and queries.
const HARMLESS: &str = "also-log-to-stderr allow-load-csv audit-* auth-* aws-* bolt-* ca-bundle-file cartesian-product-enabled cluster-ca-file \
    cluster-cert-file cluster-key-file coordinator-hostname coordinator-id coordinator-port data-directory debug-query-plans \
    delta-chain-cache-threshold experimental-config experimental-enabled file-download-conn-timeout-sec hops-limit-partial-results \
    init-data-file init-file isolation-level kafka-bootstrap-servers license-key log-* management-port memory-limit \
    memory-warning-threshold metrics-* monitoring-* nuraft-log-file organization-name password-encryption-algorithm pulsar-service-url \
    query-* schema-info-enabled storage-automatic-* storage-backup-dir-enabled storage-delta-on-identical-property-update storage-enable-* \
    storage-floating-point-resolution-bits storage-gc-* storage-items-per-batch storage-light-edge storage-parallel-* \
    storage-properties-on-edges storage-property-store-* storage-python-gc-cycle-sec storage-recovery-thread-count storage-rocksdb-* \
    storage-snapshot-interval* storage-snapshot-on-exit storage-snapshot-retention-count storage-snapshot-thread-count \
    storage-wal-file-size-kib stream-* strict-flag-check telemetry-enabled timezone";

const RECOVERS_DATA: &str = "data-recovery-on-startup";
const RESTORES_ROLE: &str = "replication-restore-state-on-startup";

/// The flags that decide what survives a restart. Each has its default, the setting that simulates another value if there is one, and
/// the consequence of that value.
const OF_RESTARTS: [(&str, &str, Option<&str>, &str); 5] = [
    (
        "storage-wal-enabled",
        "true",
        None,
        "replication needs the log, and newer data instances do not start without it",
    ),
    (RECOVERS_DATA, "true", Some(RECOVERS_DATA), "an instance that is started again has no data"),
    (
        "storage-recover-on-startup",
        "true",
        Some(RECOVERS_DATA),
        "an instance that is started again has no data",
    ),
    (
        RESTORES_ROLE,
        "true",
        Some(RESTORES_ROLE),
        "an instance that is started again has forgotten its role, and is MAIN",
    ),
    ("storage-mode", "IN_MEMORY_TRANSACTIONAL", None, "the other modes have no replication"),
];

/// Release 3.10 ignores the flags for the coordinators' timeouts, and 3.12 no longer has them.
const TIMEOUTS_IGNORED_SINCE: Number = [3, 10, 0];
const TIMEOUTS_REMOVED_SINCE: Number = [3, 12, 0];

#[derive(Debug)]
pub(super) struct Flag {
    /// With dashes between its words, which gflags treats like underscores.
    pub name: String,
    pub value: String,
    pub entry: Entry,
}

/// Parses arguments as gflags does. A flag and its value may be one word or two, and `--noname` means `--name=false`.
pub(super) fn parse(ledger: &Ledger, list: Cursor<'_>) -> Result<Vec<Flag>, Error> {
    let arguments: Vec<_> = list.items().filter_map(|item| Some((item.text()?, item.text_place()))).collect();
    let (mut flags, mut takes_value) = (Vec::<Flag>::new(), false);
    ledger.secrets().learn_words(&arguments.iter().flat_map(|(text, _)| text.split(' ')).collect::<Vec<_>>());
    for (text, place) in arguments.into_iter().filter(|(text, _)| !text.is_empty()) {
        let is_flag = text.starts_with(['-', '–', '—']);
        if let Some(flag) = flags.last_mut().filter(|_| !is_flag && takes_value) {
            (flag.value, takes_value) = (text.to_owned(), false);
            continue;
        }
        let (name, value) =
            text.split_once(['=', ' ']).map_or((text, None), |(name, value)| (name, Some(value)));
        let name = name.trim_start_matches(['-', '–', '—']).replace('_', "-");
        let entry =
            ledger.add(place, &if is_flag { format!("--{name}") } else { "an argument".to_owned() })?;
        if !is_flag {
            entry.reject(&if unknown::is_in(text) {
                unknown::explain(text)
            } else {
                "it is not a flag".to_owned()
            });
            continue;
        }
        if !text.starts_with('-') {
            entry.reject("Memgraph reads no flag here, because this is a typographic dash");
        } else if text.split('=').next().is_some_and(|name| name.contains(' ')) {
            entry.reject("Memgraph reads no flag here, because a space stands in place of `=`");
        }
        let negated = name
            .strip_prefix("no")
            .filter(|rest| is_listed(HARMLESS, rest) || OF_RESTARTS.iter().any(|(own, ..)| own == rest));
        takes_value = value.is_none() && negated.is_none();
        let value = value.unwrap_or(if negated.is_some() { "false" } else { "true" }).to_owned();
        flags.push(Flag { name: negated.unwrap_or(&name).to_owned(), value, entry });
    }
    Ok(flags)
}

/// Writes flags into the system, or says what comes of them. `release` is that of the image, if it is known.
pub(super) fn apply(
    flags: &[Flag],
    release: Option<Number>,
    has_coordinators: bool,
    system: &mut Value,
    found: &mut Deployment,
) -> Result<(), Error> {
    for Flag { name, value, entry } in flags {
        let number = || {
            value
                .parse::<u32>()
                .map_err(|_| entry.error("its value is not a number", "correct it; Memgraph refuses it too"))
        };
        let mut breaks = |comes: &str| {
            found.warnings.push(format!("--{name}={value}: {comes}"));
            found.not_simulated.push(format!("--{name}={value}"));
        };
        match (&**name, OF_RESTARTS.iter().find(|(own, ..)| own == name)) {
            _ if is_listed(HARMLESS, name) => found.ignored.push(name.clone()),
            _ if unknown::is_in(value) => entry.reject(&unknown::explain(value)),
            // Instances of a cluster always restore their role (`ReplicationStateRootPath`).
            (RESTORES_ROLE, _) if has_coordinators => found.ignored.push(name.clone()),
            (_, Some((_, default, setting, comes))) => {
                let is_one_of =
                    |words: [&str; 5]| *default == "true" && words.contains(&&*value.to_lowercase());
                match setting {
                    _ if is_one_of(["true", "1", "t", "yes", "y"]) || value.eq_ignore_ascii_case(default) => {
                        found.ignored.push(name.clone())
                    }
                    Some(setting) if is_one_of(["false", "0", "f", "no", "n"]) => {
                        system[setting] = json!(false);
                        found.used.push(format!("--{name}={value}"));
                        found.warnings.push(format!("--{name}={value}: {comes}. Remove the flag"));
                    }
                    Some(_) => {
                        return Err(entry.error(
                            "its value is neither true nor false",
                            "correct it; Memgraph refuses it too",
                        ));
                    }
                    None => breaks(&format!("{comes}. Remove the flag")),
                }
            }
            ("storage-wal-file-flush-every-n-tx", _) => {
                system[name] = json!(number()?);
                found.used.push(format!("--{name}={value}"));
            }
            ("instance-down-timeout-sec" | "instance-health-check-frequency-sec", _) => {
                let setting = name.replace('-', "_");
                let instead = format!(
                    "Run `SET COORDINATOR SETTING '{setting}' TO '{}'` instead, and write it into `settings` of deployment.json",
                    number()?
                );
                match release.unwrap_or(TIMEOUTS_REMOVED_SINCE) {
                    release if release >= TIMEOUTS_REMOVED_SINCE => {
                        breaks(&format!("Memgraph 3.12 and later do not start with this flag. {instead}"));
                    }
                    release if release >= TIMEOUTS_IGNORED_SINCE => found
                        .warnings
                        .push(format!("--{name}={value}: Memgraph 3.10 and 3.11 ignore it. {instead}")),
                    _ => {
                        system["settings"][setting] = json!(number()?);
                        found.used.push(format!("--{name}={value}"));
                    }
                }
            }
            // Every other flag stays unmarked.
            _ => continue,
        }
        entry.mark_used();
    }
    let restores_role = flags.iter().any(|flag| flag.name == RESTORES_ROLE);
    if release.is_some_and(|release| release < MEMGRAPH_RESTORES_ROLES_SINCE) && !restores_role {
        let comes = "a replica of this release forgets its role when it is started again, and is then MAIN";
        found.warnings.push(format!("no --{RESTORES_ROLE}=true: {comes}"));
        if !has_coordinators {
            system[RESTORES_ROLE] = json!(false);
        }
    }
    Ok(())
}
