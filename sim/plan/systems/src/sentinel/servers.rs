//! Runs real Redis or Valkey servers and sentinels instead of the modelled ones.

use super::{Config, Script, group_name};
use crate::redis_server::{self as real, accepts_writes, common, data_log, field, info, is_linked};
use firedrill_contract::{Shard, SocketAddrV4};
use firedrill_deployments::redis_text;
use firedrill_protocols::redis::config::access::Access;
use firedrill_protocols::redis::config::hosts::Hosts;
use firedrill_simulator::world::{HOSTS, Log, Server};
use std::fmt::Write;

impl Config {
    /// The program and its first arguments.
    fn program(&self) -> Option<Vec<String>> {
        self.run.as_deref().map(real::program)
    }

    /// The lines of `redis.conf` for the data node at this place of a group; `follows` is its primary.
    pub(super) fn data_lines(
        &self,
        shard: Shard,
        at: usize,
        follows: Option<SocketAddrV4>,
        hosts: &Hosts,
    ) -> String {
        let data = &self.data;
        let mut config = real::replication(&data.replication, &data.durability, self.version());
        config += &real::limits(&data.accounts, &data.memory);
        config += &real::busy_reply_threshold(data.options.busy_reply_threshold);
        let priority = data.priorities.get(at).copied().unwrap_or(100);
        let term = data.options.shutdown_timeout.0.as_secs();
        let _ = writeln!(config, "replica-priority {priority}\nshutdown-timeout {term}");
        if let Some(primary) = follows {
            let host = self.monitored_host(shard.0).unwrap_or_else(|| hosts.show(primary).into());
            let _ = writeln!(config, "replicaof {host} {}", primary.port());
        }
        for command in &data.renamed {
            let _ = writeln!(config, "rename-command {0} renamed-{0}", command.name());
        }
        if let Some(lazily) = data.options.lazyfree {
            let _ = writeln!(config, "lazyfree-lazy-user-del {}", if lazily { "yes" } else { "no" });
        }
        config
    }

    /// The real data node at this place of a group; `follows` is its primary.
    pub(super) fn data_server(
        &self,
        shard: Shard,
        me: SocketAddrV4,
        at: usize,
        follows: Option<SocketAddrV4>,
        hosts: &Hosts,
    ) -> Option<Server> {
        let mut command = self.program()?;
        command.push("{config}".to_owned());
        let data = &self.data;
        let replicas = self.replicas;
        let mut config = common(me) + &self.data_lines(shard, at, follows, hosts);
        let announced = data.announce_ip.in_place_of(me).unwrap_or(me);
        let name = hosts.show(announced);
        let port = announced.port();
        let _ = writeln!(config, "replica-announce-ip {name}\nreplica-announce-port {port}");
        let look = accepts_writes(data.replication.required_replicas(), &data.accounts.requirepass);
        let asked = look.is_some();
        let is_primary = follows.is_none();
        let password = data.accounts.requirepass.clone();
        Some(Server {
            command,
            config,
            files: self.hosts_file(),
            log: Box::new(move || data_log(shard, asked, false)),
            is_ready: Box::new(move |server| is_linked(server, &password, is_primary.then_some(replicas))),
            look: look.map(|look| (shard, look)),
            relayed: false,
        })
    }

    /// A real sentinel of these groups, by their first primaries.
    pub(super) fn sentinel_server(
        &self,
        me: SocketAddrV4,
        primaries: &[SocketAddrV4],
        hosts: &Hosts,
    ) -> Option<Server> {
        let mut command = self.program()?;
        command.extend(["{config}", "--sentinel"].map(str::to_owned));
        let mut config = common(me);
        config += &self.own_address(me, hosts);
        config += &self.group_lines(primaries, hosts);
        let groups = self.groups();
        let members = format!(",slaves={},sentinels={}", self.replicas, self.sentinels);
        let mut files = self.hosts_file();
        files.extend(self.scripts().into_iter().map(|(option, script)| (option, real::shell(script))));
        let hosts = hosts.clone();
        Some(Server {
            command,
            config,
            files,
            log: Box::new(move || sentinel_log(groups, hosts.clone())),
            is_ready: Box::new(move |server| knows(server, groups, &members)),
            look: None,
            relayed: false,
        })
    }

    /// The lines of `sentinel.conf` for these groups, by their first primaries. Scripts lie in the folder `{data}`.
    pub(super) fn group_lines(&self, primaries: &[SocketAddrV4], hosts: &Hosts) -> String {
        let mut config = String::new();
        let scripts = self.scripts();
        for group in self.sentinel(primaries).groups {
            let name = &group.name;
            let options = &group.options;
            let host = group.host.unwrap_or_else(|| hosts.show(group.primary).into());
            let port = group.primary.port();
            let _ = writeln!(config, "sentinel monitor {name} {host} {port} {}", group.quorum);
            for (option, _) in &scripts {
                let _ = writeln!(config, "sentinel {option} {name} {{data}}/{option}");
            }
            let down_after = options.down_after.0.as_millis();
            let _ = writeln!(config, "sentinel down-after-milliseconds {name} {down_after}");
            let _ = writeln!(
                config,
                "sentinel failover-timeout {name} {}",
                options.failover_timeout.0.as_millis()
            );
            let _ = writeln!(config, "sentinel parallel-syncs {name} {}", options.parallel_syncs);
            for (option, text) in [("auth-user", &options.auth_user), ("auth-pass", &options.auth_pass)] {
                if !text.is_empty() {
                    let _ = writeln!(config, "sentinel {option} {name} {}", real::quoted(text));
                }
            }
            for command in &self.renamed {
                let _ = writeln!(config, "sentinel rename-command {name} {0} renamed-{0}", command.name());
            }
            let reboot = options.reboot_down_after.0.as_millis();
            if reboot > 0 {
                let _ = writeln!(config, "sentinel master-reboot-down-after-period {name} {reboot}");
            }
        }
        config
    }

    /// The lines that say whether sentinels use host names.
    pub(super) fn hostname_lines(&self) -> String {
        let names = [("resolve", self.resolve_hostnames), ("announce", self.knows_names())];
        names
            .iter()
            .filter(|(_, on)| *on)
            .map(|(what, _)| format!("sentinel {what}-hostnames yes\n"))
            .collect()
    }

    /// The lines that say how a sentinel is known.
    fn own_address(&self, me: SocketAddrV4, hosts: &Hosts) -> String {
        let me = self.announce_ip.in_place_of(me).unwrap_or(me);
        format!(
            "{}sentinel announce-ip {}\nsentinel announce-port {}\n",
            self.hostname_lines(),
            hosts.show(me),
            me.port()
        )
    }

    /// The names of all servers, for one that looks them up.
    fn hosts_file(&self) -> Vec<(&'static str, String)> {
        if self.resolve_hostnames { vec![(HOSTS, String::new())] } else { Vec::new() }
    }

    /// The operator's scripts by their options.
    pub(super) fn scripts(&self) -> Vec<(&'static str, &Script)> {
        let all = [
            ("notification-script", &self.notification_script),
            ("client-reconfig-script", &self.client_reconfig_script),
        ];
        all.into_iter().filter_map(|(option, script)| Some((option, script.as_ref()?))).collect()
    }

    /// The settings with which real servers are not started in real time. `lacks` tells the options that their release does not have.
    pub(super) fn only_modelled(&self, lacks: &dyn Fn(&str) -> bool) -> Vec<&'static str> {
        let reboots = !self.options.reboot_down_after.0.is_zero();
        let own = [
            (
                "master-reboot-down-after-period (since Redis 7.0)",
                reboots && lacks("master-reboot-down-after-period"),
            ),
            ("quirks", !self.quirks.is_empty()),
            ("version: pika", self.version().is_pika()),
        ];
        let is_closed = [&self.access, &self.data.access].iter().any(|access| **access != Access::default());
        let own = own
            .into_iter()
            .chain([
                ("bind and protected-mode", is_closed),
                ("without_masterauth", !self.data.without_masterauth.is_empty()),
                ("restarts_following_itself", self.data.restarts_following_itself),
                ("start_script", self.data.start_script.is_some()),
                ("tls_mismatch", !self.tls_mismatch.is_empty()),
                ("refused_by", !self.refused_by.is_empty()),
                ("monitors_loopback", self.monitors_loopback),
            ])
            .filter(|(_, set)| *set)
            .map(|(name, _)| name);
        let data = &self.data;
        own.chain(real::only_modelled(&data.replication, &data.durability))
            .chain(real::only_modelled_limits(&data.accounts, &data.memory))
            .chain(real::only_modelled_options(&data.options))
            .collect()
    }
}

/// Whether a sentinel knows all replicas and sentinels of so many groups.
fn knows(server: SocketAddrV4, groups: u16, members: &str) -> bool {
    let Ok(info) = info(server, "", "sentinel") else { return false };
    let group =
        |number| field(&info, &format!("master{number}")).is_some_and(|group| group.ends_with(members));
    (0..groups).all(group)
}

/// Reads the log of a sentinel that watches so many groups.
pub(super) fn sentinel_log(groups: u16, hosts: Hosts) -> Log {
    redis_text::sentinel_log((0..groups).map(group_name).collect(), move |name| hosts.address(name))
}
