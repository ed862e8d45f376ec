//! This module turns each query that changes the cluster into a Raft entry, or into the reason for refusing it.

use super::super::settings::ClusterSettings;
use super::super::state::{Address, Mode, Status as InstanceStatus};
use super::*;
use alloc::format;
use alloc::string::{String, ToString};
use firedrill_contract::terms::CompactSort;

const NO_INSTANCE: &str = "no instance of this name is registered";

impl Coordinator {
    /// The entry that a query makes.
    pub(super) fn delta_of(&self, split: &[&str], words: &str) -> Result<Delta, String> {
        match split {
            ["DEMOTE", "INSTANCE", name] => self.clear_main(instance(name)?),
            ["REGISTER", "INSTANCE", name, rest @ ..] => self.register(instance(name)?, rest, words),
            ["UNREGISTER", "INSTANCE", name] => self.unregister(instance(name)?),
            ["UPDATE", "CONFIG", "FOR", "INSTANCE", name, ..] => {
                self.readdress_instance(instance(name)?, address(words)?)
            }
            ["UPDATE", "CONFIG", "FOR", "COORDINATOR", id, ..] => {
                self.readdress_coordinator(number(id)? as u16, address(words)?)
            }
            ["SET", "COORDINATOR", "SETTING", key, "TO", value] => {
                self.set_setting(key.trim_matches(['\'', '"']), value.trim_matches(['\'', '"']))
            }
            _ => Err(format!("unknown query: {words}")),
        }
    }

    pub(super) fn set_main(&self, cx: &mut Cx<'_, Memgraph>, id: InstanceId) -> Result<Delta, String> {
        if self.cluster.instance(id).is_none() {
            return Err(NO_INSTANCE.to_string());
        }
        if self.cluster.instances.iter().any(|instance| instance.status == InstanceStatus::Main) {
            return Err("there is a MAIN already: demote it first".to_string());
        }
        let uuid = self.new_uuid(cx);
        Ok(Delta {
            instances: Some(self.cluster.with_main(id, uuid)),
            main_uuid: Some(uuid),
            ..Delta::default()
        })
    }

    /// Only removes the status: no other instance becomes MAIN, until the leader changes or the state is reset.
    fn clear_main(&self, id: InstanceId) -> Result<Delta, String> {
        if self.cluster.instance(id).is_some_and(|instance| instance.status == InstanceStatus::Replica) {
            return Err(format!("instance_{} is a replica already", id.0));
        }
        self.edit(id, |instance| instance.status = InstanceStatus::Replica)
    }

    fn register(&self, id: InstanceId, rest: &[&str], words: &str) -> Result<Delta, String> {
        if self.cluster.instance(id).is_some() {
            return Err("an instance of this name already exists".to_string());
        }
        let template = self.config.directory.iter().find(|instance| instance.id == id);
        let mut instance = template.ok_or_else(|| NO_INSTANCE.to_string())?.clone();
        instance.status = InstanceStatus::Replica;
        instance.uuid = self.cluster.main_uuid;
        let given = |key, or: Address| config(words, key).map(|given| given.unwrap_or(or));
        instance.bolt = given("bolt_server", instance.bolt)?;
        instance.management = given("management_server", instance.management)?;
        instance.replication = given("replication_server", instance.replication)?;
        let same = |other: &DataInstance| {
            other.management == instance.management || other.replication == instance.replication
        };
        if self.cluster.instances.iter().any(same) {
            return Err("another instance has this management or replication server".to_string());
        }
        instance.mode = match rest {
            ["AS", "ASYNC", ..] => Mode::Async,
            ["AS", "STRICT_SYNC", ..] => Mode::StrictSync,
            [] | ["WITH", ..] => Mode::Sync,
            _ => return Err("expected AS ASYNC or AS STRICT_SYNC".to_string()),
        };
        let clash = |other: &DataInstance| {
            matches!(
                (other.mode, instance.mode),
                (Mode::Sync, Mode::StrictSync) | (Mode::StrictSync, Mode::Sync)
            )
        };
        if self.cluster.instances.iter().any(clash) {
            return Err("SYNC and STRICT_SYNC replicas do not mix".to_string());
        }
        let mut instances = self.cluster.instances.clone();
        instances.push(instance);
        instances.compact_sort_by_key(|instance| instance.id);
        Ok(Delta { instances: Some(instances), ..Delta::default() })
    }

    pub(super) fn unregister(&self, id: InstanceId) -> Result<Delta, String> {
        let alive = self.connectors.get(&id).is_some_and(|connector| connector.alive);
        if self.cluster.is_main(id) && alive {
            return Err("it is MAIN and alive: demote it first".to_string());
        }
        if self.cluster.instance(id).is_none() {
            return Err(NO_INSTANCE.to_string());
        }
        let instances = self.cluster.instances.iter().filter(|instance| instance.id != id).cloned().collect();
        Ok(Delta { instances: Some(instances), ..Delta::default() })
    }

    fn set_setting(&self, key: &str, value: &str) -> Result<Delta, String> {
        let settings = setting(self.cluster.settings, key, value)?;
        if settings.instance_health_check_frequency_sec == 0 && !self.config.version.takes_no_health_checks()
        {
            return Err("instance_health_check_frequency_sec must be at least 1".to_string());
        }
        Ok(Delta { settings: Some(settings), ..Delta::default() })
    }

    fn readdress_instance(&self, id: InstanceId, bolt: Address) -> Result<Delta, String> {
        self.edit(id, |instance| instance.bolt = bolt)
    }

    fn readdress_coordinator(&self, id: u16, bolt: Address) -> Result<Delta, String> {
        let mut coordinators = self.cluster.coordinators.clone();
        let coordinator = coordinators.iter_mut().find(|coordinator| coordinator.id == id);
        coordinator.ok_or_else(|| "no such coordinator".to_string())?.bolt = bolt;
        Ok(Delta { coordinators: Some(coordinators), ..Delta::default() })
    }

    fn edit(&self, id: InstanceId, change: impl FnOnce(&mut DataInstance)) -> Result<Delta, String> {
        let mut instances = self.cluster.instances.clone();
        let instance = instances.iter_mut().find(|instance| instance.id == id);
        change(instance.ok_or_else(|| NO_INSTANCE.to_string())?);
        Ok(Delta { instances: Some(instances), ..Delta::default() })
    }

    /// The coordinators after one was added: with the address that was given, or the one that it is known to have.
    pub(super) fn added(&self, id: u16, words: &str) -> Result<(Member, Vec<CoordinatorInstance>), String> {
        let again = self.config.quirks.leader_added_again && Member(id) == self.config.me;
        if !again && self.cluster.coordinators.iter().any(|coordinator| coordinator.id == id) {
            return Err("a coordinator with this id already exists".to_string());
        }
        let known = self.config.coordinators.iter().find(|coordinator| coordinator.id == id);
        let known = known.ok_or_else(|| "no such coordinator".to_string())?;
        let bolt = config(words, "bolt_server")?.unwrap_or_else(|| known.bolt.clone());
        let mut list = self.cluster.coordinators.clone();
        list.push(CoordinatorInstance { id, bolt });
        list.compact_sort_by_key(|coordinator| coordinator.id);
        Ok((Member(id), list))
    }

    pub(super) fn removed(&self, id: u16) -> Result<(Member, Vec<CoordinatorInstance>), String> {
        if Member(id) == self.config.me {
            return Err("the leader cannot be removed".to_string());
        }
        let mut list = self.cluster.coordinators.clone();
        list.retain(|coordinator| coordinator.id != id);
        Ok((Member(id), list))
    }
}

/// `INSTANCE_3` is instance 3.
pub(super) fn instance(name: &str) -> Result<InstanceId, String> {
    let id = name.strip_prefix("INSTANCE_").and_then(|digits| digits.parse().ok());
    id.map(InstanceId).ok_or_else(|| format!("not an instance: {name}"))
}

fn number(text: &str) -> Result<u64, String> {
    text.parse().map_err(|e| format!("{text}: {e}"))
}

/// A coordinator's number.
pub(super) fn coordinator(text: &str) -> Result<u16, String> {
    text.parse().map_err(|e| format!("coordinator {text}: {e}"))
}

/// The Bolt server that a configuration names, or else the last word, as `host:port`.
fn address(words: &str) -> Result<Address, String> {
    let last = words.split_whitespace().last().unwrap_or_default();
    config(words, "bolt_server")?.map_or_else(|| host_and_port(last), Ok)
}

/// The address under a key of `WITH CONFIG {"key": "host:port", ...}`.
fn config(words: &str, key: &str) -> Result<Option<Address>, String> {
    let quoted = format!("\"{key}\"");
    let Some((_, rest)) = words.split_once(quoted.as_str()) else { return Ok(None) };
    let value = rest.split('"').nth(1).ok_or_else(|| format!("{key} has no value"))?;
    host_and_port(value).map(Some)
}

fn host_and_port(text: &str) -> Result<Address, String> {
    let (host, port) = text.rsplit_once(':').ok_or_else(|| format!("not host:port: {text}"))?;
    let port = port.parse().map_err(|e| format!("{port}: {e}"))?;
    Ok(Address::new(host, port))
}

fn setting(mut settings: ClusterSettings, key: &str, value: &str) -> Result<ClusterSettings, String> {
    let flag = || match value {
        "TRUE" => Ok(true),
        "FALSE" => Ok(false),
        _ => Err(format!("not true or false: {value}")),
    };
    match key {
        "ENABLED_READS_ON_MAIN" => settings.enabled_reads_on_main = flag()?,
        "SYNC_FAILOVER_ONLY" => settings.sync_failover_only = flag()?,
        "GLOBAL_READ_ONLY" => settings.global_read_only = flag()?,
        "MAX_FAILOVER_REPLICA_LAG" => settings.max_failover_replica_lag = number(value)?,
        "MAX_REPLICA_READ_LAG" => settings.max_replica_read_lag = number(value)?,
        "DELTAS_BATCH_PROGRESS_SIZE" => settings.deltas_batch_progress_size = number(value)?,
        "INSTANCE_DOWN_TIMEOUT_SEC" => settings.instance_down_timeout_sec = number(value)?,
        "INSTANCE_HEALTH_CHECK_FREQUENCY_SEC" => {
            settings.instance_health_check_frequency_sec = number(value)?;
        }
        _ => return Err(format!("unknown setting: {key}")),
    }
    Ok(settings)
}
