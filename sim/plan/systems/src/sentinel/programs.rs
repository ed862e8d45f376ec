//! Runs real data nodes and sentinels on the backend `binary`.

use super::real_pika::{self, Pika};
use super::servers::sentinel_log;
use super::{Announced, Config, PORT_DATA, PORT_SENTINEL, StartScript, group_name};
use crate::ProgramsError;
use crate::redis_server::programs::{
    CONFIG, Server, accepts_writes, add_clients, blocks_writes_after, process_lines, refuse_settings,
};
use crate::redis_server::{self as real, data_log};
use firedrill_binary::{Command, HOME, Launch, Program, Start};
use firedrill_checkers::record::{NodeClass, NodeIndex};
use firedrill_contract::{Shard, SocketAddrV4};
use firedrill_deployments::RealPrograms;
use firedrill_protocols::proxy::settings::Proxy;
use firedrill_protocols::redis::config::hosts::Hosts;
use firedrill_protocols::sentinel::SentinelSystem;
use firedrill_protocols::sentinel::settings::Watched;
use firedrill_simulator::world::{HostIndex, Layout};
use std::collections::BTreeMap;
use std::time::Duration;

/// A replica that does not find its primary dials again only after a second, so the primaries start first.
const REPLICAS_LATER: Duration = Duration::from_millis(40);

/// A sentinel that finds a primary without replicas asks again only after ten seconds, so the data nodes start first.
pub(super) const SENTINELS_LATER: Duration = Duration::from_millis(100);

const START: &str = include_str!("scripts/start.sh");
const HAND_OVER: &str = include_str!("scripts/hand-over.sh");

/// A process of the layout.
#[derive(Clone, Copy)]
struct Place {
    node: usize,
    host: HostIndex,
    address: SocketAddrV4,
}

impl Config {
    pub(super) fn real_programs(
        &self,
        layout: &Layout<SentinelSystem>,
        run: &str,
    ) -> Result<RealPrograms, ProgramsError> {
        let (server, pika) = self.find_servers(run)?;
        let software = pika.as_ref().map_or_else(|| server.software(), |pika| pika.software.clone());
        self.real.check_release(run, &software)?;
        let places = |class: NodeClass| -> Vec<Place> {
            let processes = layout.processes.iter().enumerate().filter(|(_, process)| process.class == class);
            processes
                .map(|(node, it)| Place {
                    node,
                    host: it.host,
                    address: layout.address(NodeIndex(node as u16)),
                })
                .collect()
        };
        let data = places(NodeClass::Data);
        let sentinels = places(NodeClass::Arbiter);
        let ips = |places: &[Place]| places.iter().map(|place| *place.address.ip()).collect::<Vec<_>>();
        let hosts = self.hosts_of(&ips(&data), &ips(&sentinels));
        let size = usize::from(self.nodes_of_a_group());
        let primaries: Vec<SocketAddrV4> = data.iter().step_by(size).map(|place| place.address).collect();
        let mut programs = BTreeMap::new();
        for (at, place) in data.iter().enumerate() {
            let follows = (at % size > 0).then_some(primaries[at / size]);
            let mut program = match &pika {
                Some(pika) => self.pika_program((pika, &server), at, follows),
                None => self.data_program(&server, (at, place.address), follows, &hosts),
            };
            self.add_scripts(&server, &mut program, (at, place.address), &hosts)?;
            programs.insert(place.node, program);
        }
        for (at, place) in sentinels.iter().enumerate() {
            let mut program = self.sentinel_program(&server, (at, place.address), &primaries, &hosts);
            if data.get(at).is_some_and(|node| node.host == place.host) && self.groups() == 1 {
                self.add_start_script(&server, &mut program, (at, data[at].address), &hosts, true)?;
            }
            programs.insert(place.node, program);
        }
        let haproxy = self.add_real_haproxy(layout, &mut programs)?;
        let mut real = server.deployment(programs);
        if let Some(pika) = pika {
            real.software = format!("{} with sentinels of {}", pika.software, real.software);
        }
        real.software.extend(haproxy.map(|haproxy| format!(" behind {haproxy}")));
        self.add_real_clients(&mut real, layout)?;
        for (places, announced) in [(&data, self.data.announce_ip), (&sentinels, self.announce_ip)] {
            if announced == Announced::Stable {
                real.deployment.services.extend(places.iter().map(|place| (place.address, place.host)));
            }
        }
        Ok(real)
    }

    /// Finds the program of the sentinels, which also runs the data nodes unless these are Pika.
    fn find_servers(&self, run: &str) -> Result<(Server, Option<Pika>), ProgramsError> {
        let pika = match (self.version().is_pika(), Pika::is_named(run)) {
            (true, _) => Some(Pika::find(run)?),
            (false, true) => return Err(ProgramsError::UnexpectedPika(self.version())),
            (false, false) => None,
        };
        let run = pika.as_ref().map_or_else(|| Ok(run.to_owned()), Pika::sentinel)?;
        let server = Server::find(&run, &self.real, &["data", "sentinel"])?;
        if pika.is_some() {
            refuse_settings(&self.not_for_real_pika().iter().map(String::as_str).collect::<Vec<_>>())?;
        }
        refuse_settings(&self.not_for_programs(&server))?;
        Ok((server, pika))
    }

    fn add_real_clients(
        &self,
        real: &mut RealPrograms,
        layout: &Layout<SentinelSystem>,
    ) -> Result<(), ProgramsError> {
        if self.real.client.is_some() && self.groups() > 1 {
            return Err(ProgramsError::SeveralGroups);
        }
        let address = |node: usize| layout.address(NodeIndex(node as u16)).to_string();
        let named = |prefix: &str| -> Vec<String> {
            (0..layout.processes.len())
                .filter(|node| layout.processes[*node].name.starts_with(prefix))
                .map(address)
                .collect()
        };
        let by_name = (1..=self.sentinels).map(|number| format!("sentinel-{number}:{PORT_SENTINEL}"));
        let (mode, servers) = match self.proxy {
            Some(Proxy::Haproxy(_)) => ("single", named("haproxy-1")),
            Some(Proxy::Service(_)) => ("single", vec![format!("127.0.0.1:{PORT_DATA}")]),
            None if self.sentinels == 0 => ("single", vec![address(0)]),
            None if self.client.sentinels_by_name || self.knows_names() => ("sentinel", by_name.collect()),
            None => ("sentinel", named("sentinel-")),
        };
        let login = [("USERNAME", self.client.user.clone()), ("PASSWORD", self.client.password.clone())];
        let more = [("MODE", mode.to_owned()), ("GROUP", group_name(0))].into_iter().chain(login).collect();
        add_clients(real, (&self.real, layout), servers, more)
    }

    /// The default settings of this release.
    fn usual(&self) -> Config {
        Config { version: self.version().into(), groups: self.groups, ..Config::default() }
    }

    /// `at` counts the data nodes of all groups.
    fn data_program(
        &self,
        server: &Server,
        (at, me): (usize, SocketAddrV4),
        follows: Option<SocketAddrV4>,
        hosts: &Hosts,
    ) -> Program {
        let data = &self.data;
        let size = usize::from(self.nodes_of_a_group());
        let shard = Shard((at / size) as u16);
        let mut config =
            process_lines(PORT_DATA, &data.access) + &self.data_lines(shard, at % size, follows, hosts);
        if data.without_masterauth.contains(&format!("data-{}", at + 1)) {
            config += "masterauth \"\"\n";
        }
        if self.knows_names() || !data.announce_ip.is_own() {
            config += &format!(
                "replica-announce-ip {}\n",
                hosts.show(data.announce_ip.in_place_of(me).unwrap_or(me))
            );
        }
        let login = (PORT_DATA, data.accounts.requirepass.as_str());
        let writable = accepts_writes(login, shard, data.replication.required_replicas());
        let is_asked = writable.is_some();
        let usual = self.usual().data_lines(shard, 0, None, hosts);
        let config = server.configuration(&format!("data-{}", at + 1), &config, &usual);
        let mut program = server.program(config.clone(), false, move || data_log(shard, is_asked, false));
        program.monitors.extend(writable);
        program.start_delay = follows.map_or(Duration::ZERO, |_| REPLICAS_LATER);
        program.blocks_writes_after = blocks_writes_after(&data.durability);
        if data.restarts_following_itself {
            let launch = program.launch;
            program.launch = Box::new(move |start: &Start| {
                let file = format!("{config}replicaof 127.0.0.1 {PORT_DATA}\n")
                    .replace("{ip}", &start.ip.to_string());
                let Launch { command, files } = launch(start);
                Launch {
                    command,
                    files: if start.is_first { files } else { vec![(CONFIG.to_owned(), file.into_bytes())] },
                }
            });
        }
        program
    }

    fn sentinel_program(
        &self,
        server: &Server,
        (at, me): (usize, SocketAddrV4),
        primaries: &[SocketAddrV4],
        hosts: &Hosts,
    ) -> Program {
        let mut config = process_lines(PORT_SENTINEL, &self.access) + &self.hostname_lines();
        if self.knows_names() || !self.announce_ip.is_own() {
            config += &format!(
                "sentinel announce-ip {}\n",
                hosts.show(self.announce_ip.in_place_of(me).unwrap_or(me))
            );
        }
        config += &self.group_lines(primaries, hosts).replace("{data}", HOME);
        if self.refused_by.contains(&Watched::Sentinels) {
            config += "user peer on nopass -@all\nsentinel sentinel-user peer\nsentinel sentinel-pass peer\n";
        }
        let usual = self.usual().group_lines(primaries, hosts);
        let config = server.configuration(&format!("sentinel-{}", at + 1), &config, &usual);
        let groups = self.groups();
        let hosts = hosts.clone();
        let log = move || sentinel_log(groups, hosts.clone());
        let mut program = server.program(config, true, log);
        let scripts = self.scripts().into_iter();
        program.files.extend(
            scripts.map(|(option, script)| (format!("{HOME}/{option}"), real::shell(script).into_bytes())),
        );
        program.start_delay =
            if self.version().is_pika() { real_pika::SENTINELS_LATER } else { SENTINELS_LATER };
        program
    }

    fn add_scripts(
        &self,
        server: &Server,
        program: &mut Program,
        node: (usize, SocketAddrV4),
        hosts: &Hosts,
    ) -> Result<(), ProgramsError> {
        let patience = self.data.options.hand_over_on_term.0;
        if !patience.is_zero() {
            let mut hook = self.script(server, program, ("hand_over_on_term", HAND_OVER), node.0)?;
            hook.environment.insert("MILLISECONDS".to_owned(), patience.as_millis().to_string());
            program.pre_stop = Some(hook);
        }
        self.add_start_script(server, program, node, hosts, false)
    }

    /// Lets the start script choose the primary whenever a process of this pod starts again.
    fn add_start_script(
        &self,
        server: &Server,
        program: &mut Program,
        (at, me): (usize, SocketAddrV4),
        hosts: &Hosts,
        is_sentinel: bool,
    ) -> Result<(), ProgramsError> {
        let Some(kind) = self.data.start_script else { return Ok(()) };
        let mut script = self.script(server, program, ("start_script", START), at)?;
        let real = server.command(is_sentinel);
        script.words.extend([real.program().to_owned()].into_iter().chain(real.words.into_iter().skip(1)));
        script.environment.extend(hosts.name(me).map(|name| ("ME".to_owned(), name.to_string())));
        let launch = std::mem::replace(&mut program.launch, Box::new(|_| Launch::default()));
        program.launch = Box::new(move |start: &Start| {
            let asks = if kind == StartScript::AsksSentinels { !start.is_first } else { start.is_replaced };
            let mut script = script.clone();
            script.environment.entry("ME".to_owned()).or_insert_with(|| start.ip.to_string());
            let usual = launch(start);
            if asks { Launch { command: script, ..usual } } else { usual }
        });
        Ok(())
    }

    /// Puts a script on the disk of the data node with this number, and gives the command that runs it.
    fn script(
        &self,
        server: &Server,
        program: &mut Program,
        (name, text): (&str, &str),
        at: usize,
    ) -> Result<Command, ProgramsError> {
        let cli = server.cli(name)?;
        let path = format!("/etc/redis/{name}");
        cli.show_to(program);
        program.files.push((path.clone(), text.into()));
        // The sentinel of the node's own pod comes last, because it may not have started yet.
        let sentinels = (0..usize::from(self.sentinels))
            .map(|next| format!("sentinel-{}", (at + 1 + next) % usize::from(self.sentinels) + 1));
        let variables = [
            ("CLI", cli.path_on_nodes()),
            ("GROUP", group_name(at as u16 / self.nodes_of_a_group())),
            ("PASSWORD", self.data.accounts.requirepass.clone()),
            ("SENTINELS", sentinels.collect::<Vec<_>>().join(" ")),
        ];
        Ok(Command {
            environment: variables.map(|(name, value)| (name.to_owned(), value)).into(),
            ..Command::new([path])
        })
    }

    /// The settings that real programs cannot be given.
    fn not_for_programs(&self, server: &Server) -> Vec<&'static str> {
        let can_be_given = [
            "bind and protected-mode",
            "without_masterauth",
            "restarts_following_itself",
            "start_script",
            "monitors_loopback",
            "file_system",
            "hand_over_on_term",
            "version: pika",
        ];
        let mut settings = self.only_modelled(&|line| !server.has(line));
        let only_sentinels_refuse = self.refused_by.iter().all(|who| *who == Watched::Sentinels);
        settings.retain(|setting| {
            !(can_be_given.contains(setting) || (*setting == "refused_by" && only_sentinels_refuse))
        });
        settings
    }
}
