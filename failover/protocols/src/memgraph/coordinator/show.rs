//! This module answers SHOW queries with the same columns as Memgraph.

use super::super::rows::{Cell, Rows};
use super::super::settings::ClusterSettings;
use super::super::state::Address;
use super::super::storage::name_of;
use super::*;
use alloc::format;
use alloc::string::{String, ToString};
use alloc::vec;

const INSTANCES: [&str; 7] =
    ["name", "bolt_server", "coordinator_server", "management_server", "health", "role", "last_succ_resp_ms"];

impl Coordinator {
    pub(super) fn show(&self, now: LocalTime, what: &[&str]) -> Result<Rows, String> {
        match what {
            ["INSTANCES"] if self.status == Status::LeaderReady => Ok(self.show_instances(Some(now))),
            ["INSTANCES"] => Ok(self.show_instances_unasked()),
            ["COORDINATOR", "SETTINGS"] => Ok(show_settings(&self.cluster.settings)),
            ["REPLICATION", "LAG"] => Ok(self.show_lag()),
            ["ROUTING", "TABLE"] => Ok(self.show_table()),
            _ => Err(format!("unknown query: SHOW {}", what.join(" "))),
        }
    }

    /// This coordinator, leader or not.
    pub(super) fn show_instance(&self) -> Rows {
        let id = self.config.me.0;
        let bolt = self.cluster.coordinators.iter().find(|coordinator| coordinator.id == id);
        let row = vec![
            format!("coordinator_{id}").into(),
            bolt.map_or(String::new(), |coordinator| shown(&coordinator.bolt)).into(),
            server(&self.config.raft_servers, id),
            server(&self.config.management_servers, id),
            if self.raft.is_leader() { "leader" } else { "follower" }.into(),
        ];
        let columns = ["name", "bolt_server", "coordinator_server", "management_server", "role"];
        Rows::new(&columns, vec![row])
    }

    /// Without a leader that is ready: what this coordinator has in its own log, or nothing since 3.13.
    pub(super) fn show_instances_unasked(&self) -> Rows {
        match self.config.version {
            Version::V3_12 => self.show_instances(None),
            Version::V3_13 => Rows::new(&INSTANCES, Vec::new()),
        }
    }

    /// Coordinators, then data instances. `now`: we are the leader and know who has answered lately.
    fn show_instances(&self, now: Option<LocalTime>) -> Rows {
        let coordinators = self.cluster.coordinators.iter().map(|c| self.show_coordinator(c, now));
        let instances = self.cluster.instances.iter().map(|instance| self.show_data_instance(instance, now));
        Rows::new(&INSTANCES, coordinators.chain(instances).collect())
    }

    fn show_coordinator(&self, coordinator: &CoordinatorInstance, now: Option<LocalTime>) -> Vec<Cell> {
        let member = Member(coordinator.id);
        let silence = now.map(|now| self.raft.silence_of(now, member).unwrap_or(Duration::MAX));
        let limit = Duration::from_secs(self.cluster.settings.instance_down_timeout_sec);
        vec![
            format!("coordinator_{}", coordinator.id).into(),
            shown(&coordinator.bolt).into(),
            server(&self.config.raft_servers, coordinator.id),
            server(&self.config.management_servers, coordinator.id),
            health(silence.map(|silence| silence < limit)).into(),
            if self.raft.leader() == Some(member) { "leader" } else { "follower" }.into(),
            millis(silence),
        ]
    }

    fn show_data_instance(&self, instance: &DataInstance, now: Option<LocalTime>) -> Vec<Cell> {
        let known = now.and_then(|now| Some((now, self.connectors.get(&instance.id)?)));
        let alive = known.map(|(_, connector)| connector.alive);
        let role = match alive {
            Some(false) => "unknown",
            _ if self.cluster.is_main(instance.id) => "main",
            _ => "replica",
        };
        vec![
            format!("instance_{}", instance.id.0).into(),
            shown(&instance.bolt).into(),
            "".into(),
            shown(&instance.management).into(),
            health(alive).into(),
            role.into(),
            millis(known.map(|(now, connector)| now.since(connector.last_response))),
        ]
    }

    /// Committed transactions, and how many each replica lacks.
    fn show_lag(&self) -> Rows {
        let main = self.main_committed.clone().unwrap_or_else(|| vec![0]);
        let row = |instance: &DataInstance| {
            let database = |(db, main): (usize, &u64)| {
                let lag =
                    self.lags.get(&instance.id).and_then(|lags| lags.get(db)).copied().unwrap_or_default();
                let committed =
                    if self.cluster.is_main(instance.id) { *main } else { main.saturating_add_signed(-lag) };
                let info = Cell::map([
                    ("num_committed_txns", Cell::Int(committed as i64)),
                    ("num_txns_behind_main", Cell::Int(lag)),
                ]);
                (self.database_names.get(db).cloned().unwrap_or_else(|| name_of(db)), info)
            };
            let databases = main.iter().enumerate().map(database);
            let databases = databases.filter(|(name, _)| !name.is_empty()).collect();
            vec![format!("instance_{}", instance.id.0).into(), Cell::Map(databases)]
        };
        Rows::new(&["instance_name", "data_info"], self.cluster.instances.iter().map(row).collect())
    }

    /// What drivers are told. Memgraph has this query since 3.13.
    fn show_table(&self) -> Rows {
        let table = self.table();
        let lists = [("WRITE", &table.writers), ("READ", &table.readers), ("ROUTE", &table.routers)];
        let row = |(role, servers): &(&str, &Vec<Address>)| {
            vec![(*role).into(), Cell::List(servers.iter().map(|server| shown(server).into()).collect())]
        };
        let filled = lists.iter().filter(|(_, servers)| !servers.is_empty());
        Rows::new(&["role", "servers"], filled.map(row).collect())
    }
}

fn show_settings(settings: &ClusterSettings) -> Rows {
    let values = [
        ("enabled_reads_on_main", settings.enabled_reads_on_main.to_string()),
        ("sync_failover_only", settings.sync_failover_only.to_string()),
        ("max_failover_replica_lag", settings.max_failover_replica_lag.to_string()),
        ("max_replica_read_lag", settings.max_replica_read_lag.to_string()),
        ("deltas_batch_progress_size", settings.deltas_batch_progress_size.to_string()),
        ("instance_down_timeout_sec", settings.instance_down_timeout_sec.to_string()),
        ("instance_health_check_frequency_sec", settings.instance_health_check_frequency_sec.to_string()),
        ("global_read_only", settings.global_read_only.to_string()),
    ];
    let rows = values.into_iter().map(|(name, value)| vec![name.into(), value.into()]);
    Rows::new(&["setting_name", "setting_value"], rows.collect())
}

fn shown(address: &Address) -> String {
    format!("{}:{}", address.host, address.port)
}

fn server(servers: &BTreeMap<Member, Endpoint>, id: u16) -> Cell {
    match servers.get(&Member(id)) {
        Some(Endpoint::Name(name, port)) => format!("{name}:{port}").into(),
        Some(Endpoint::Addr(address)) => address.to_string().into(),
        None => "".into(),
    }
}

fn health(alive: Option<bool>) -> &'static str {
    match alive {
        Some(true) => "up",
        Some(false) => "down",
        None => "unknown",
    }
}

/// Milliseconds since the last answer; 0 without a question.
fn millis(silence: Option<Duration>) -> Cell {
    Cell::Int(silence.map_or(0, |silence| i64::try_from(silence.as_millis()).unwrap_or(i64::MAX)))
}
