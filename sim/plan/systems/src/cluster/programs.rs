//! Runs real cluster nodes on the backend `binary`. Their `nodes.conf` is written in advance, and the run begins when
//! the nodes agree on the configuration.

use super::servers::{cluster_log, members, nodes_conf};
use super::{Config, PORT_CLIENT};
use crate::ProgramsError;
use crate::redis_server::programs::{
    Server, accepts_writes, add_clients, blocks_writes_after, process_lines, question, refuse_settings,
};
use firedrill_binary::{Command, HOME, Program, Start};
use firedrill_deployments::RealPrograms;
use firedrill_protocols::cluster::Cluster;
use firedrill_protocols::cluster::bus::NodeId;
use firedrill_protocols::cluster::settings::{HandOver, NodeSpec};
use firedrill_simulator::world::{HostIndex, Layout};
use std::collections::BTreeMap;

const HAND_OVER: &str = include_str!("hand-over.sh");

impl Config {
    /// No release asks a replica for an ordinary manual failover on SIGTERM, so a hook does it, as in Kubernetes.
    fn add_hand_over(&self, server: &Server, program: &mut Program) -> Result<(), ProgramsError> {
        let cli = server.cli("hand_over")?;
        let path = "/etc/redis/hand_over";
        cli.show_to(program);
        program.files.push((path.to_owned(), HAND_OVER.into()));
        let variables = [
            ("CLI", cli.path_on_nodes()),
            ("PORT", PORT_CLIENT.to_string()),
            ("PASSWORD", self.accounts.requirepass.clone()),
        ];
        let environment = variables.map(|(name, value)| (name.to_owned(), value)).into();
        program.pre_stop = Some(Command { environment, ..Command::new([path]) });
        Ok(())
    }

    pub(super) fn real_programs(
        &self,
        layout: &Layout<Cluster>,
        run: &str,
    ) -> Result<RealPrograms, ProgramsError> {
        let server = Server::find(run, &self.real, &["node"])?;
        self.real.check_release(run, &server.software())?;
        let mut settings = self.only_modelled(&|line| !server.has(line));
        settings.retain(|setting| !["bind and protected-mode", "file_system"].contains(setting));
        let notifies = self.options.hand_over == HandOver::Notify;
        settings.retain(|setting| !(notifies && *setting == "hand_over"));
        refuse_settings(&settings)?;
        let specs = self.specs(&self.members(), |host: HostIndex| layout.hosts[usize::from(host.0)].ip);
        let members = members(&specs);
        let login = (PORT_CLIENT, self.accounts.requirepass.as_str());
        let mut programs = BTreeMap::new();
        for (at, spec) in specs.iter().enumerate() {
            let ours = process_lines(PORT_CLIENT, &self.access) + &self.configuration(spec);
            let usual = Config { version: self.version, ..Config::default() }
                .configuration(&NodeSpec { no_failover: false, ..spec.clone() });
            // A server is no node of a cluster by default.
            let usual = usual.replace("cluster-enabled yes", "cluster-enabled no");
            let config = server.configuration(&layout.processes[at].name, &ours, &usual);
            let writable = accepts_writes(login, spec.shard, self.replication.required_replicas());
            let is_asked = writable.is_some();
            let members = members.clone();
            let mut program =
                server.program(config, false, move || cluster_log(is_asked, at, members.clone()));
            program.monitors.extend(writable);
            program.blocks_writes_after = blocks_writes_after(&self.durability);
            if notifies {
                self.add_hand_over(&server, &mut program)?;
            }
            let launch = program.launch;
            let state = nodes_conf(at, &specs);
            let announces = self.options.announce_ip;
            program.launch = Box::new(move |start: &Start| {
                let mut launch = launch(start);
                launch.files.extend(
                    start.is_first.then(|| (format!("{HOME}/nodes.conf"), state.clone().into_bytes())),
                );
                if announces {
                    launch.command.words.extend(["--cluster-announce-ip".to_owned(), start.ip.to_string()]);
                }
                launch
            });
            let replicas = specs.iter().filter(|other| other.replica_of == Some(NodeId(at as u16))).count();
            let is_replica = spec.replica_of.is_some();
            let is_ready = move |reply: &str| {
                reply.contains("cluster_state:ok")
                    && reply.matches("state=online").count() == replicas
                    && reply.contains("master_link_status:up") == is_replica
            };
            // Nodes that refuse each other never form a cluster, which is what the run should show.
            let can_form = self.closed().is_empty() && self.accounts.requirepass == self.accounts.masterauth;
            program.ready = can_form.then(|| question(login, "CLUSTER INFO\r\nINFO replication", is_ready));
            programs.insert(at, program);
        }
        if self.real.haproxy.is_some() {
            return Err(ProgramsError::HaproxyInCluster);
        }
        let mut real = server.deployment(programs);
        let servers = layout.processes[..specs.len()]
            .iter()
            .map(|node| format!("{}:{PORT_CLIENT}", node.name))
            .collect();
        let login = [("USERNAME", self.client.user.clone()), ("PASSWORD", self.client.password.clone())];
        add_clients(
            &mut real,
            (&self.real, layout),
            servers,
            [("MODE", "cluster".to_owned())].into_iter().chain(login).collect(),
        )?;
        Ok(real)
    }
}
