//! Runs real HAProxy instead of its model, with a configuration that is generated from the same settings.

use super::{Config, PORT_DATA};
use crate::ProgramsError;
use firedrill_binary::Program;
use firedrill_contract::units::Span;
use firedrill_contract::{Observation, Shard};
use firedrill_deployments::installed::{Installed, release_in};
use firedrill_protocols::proxy::settings::{Checked, HaProxy, Proxy};
use firedrill_protocols::sentinel::SentinelSystem;
use firedrill_simulator::world::Layout;
use std::collections::BTreeMap;

const CONFIG: &str = "/etc/haproxy/haproxy.cfg";

impl Config {
    /// Adds the programs of HAProxy if the real one is wanted, and gives its name and release.
    pub(super) fn add_real_haproxy(
        &self,
        layout: &Layout<SentinelSystem>,
        programs: &mut BTreeMap<usize, Program>,
    ) -> Result<Option<String>, ProgramsError> {
        let Some(name) = &self.real.haproxy else { return Ok(None) };
        let Some(Proxy::Haproxy(settings)) = self.proxy else {
            return Err(ProgramsError::UnexpectedHaproxy);
        };
        let haproxy = Installed::find(name).ok_or_else(|| ProgramsError::NoHaproxy(name.clone()))?;
        for (node, process) in
            layout.processes.iter().enumerate().filter(|(_, it)| it.name.starts_with("haproxy"))
        {
            let mut program = Program::new(haproxy.command(["-db", "-f", CONFIG]));
            program
                .files
                .push((CONFIG.to_owned(), self.haproxy_config(settings, process.listens[0].0).into_bytes()));
            program.log = Box::new(|| Box::new(|line| vec![(Shard(0), Observation::Note(line.to_owned()))]));
            // Its first check of a server that is not up yet would mark that down.
            program.start_delay = super::programs::SENTINELS_LATER;
            haproxy.show_to(&mut program);
            programs.insert(node, program);
        }
        let said =
            Installed::output_of(std::slice::from_ref(&haproxy), haproxy.command(["-v"])).unwrap_or_default();
        Ok(Some(format!("HAProxy {}", release_in(&said).unwrap_or_default())))
    }

    fn haproxy_config(&self, settings: HaProxy, port: u16) -> String {
        let word = |value: serde_json::Value| value.as_str().unwrap_or_default().to_owned();
        let time =
            |name: &str, span: Option<Span>| span.map(|span| format!("{name} {}ms", span.0.as_millis()));
        let mut lines = vec![
            "global\nmaxconn 2000\nnbthread 1\nresolvers names\nparse-resolv-conf\nlisten redis\nmode tcp"
                .to_owned(),
            format!("bind :{port}\nbalance {}", word(serde_json::json!(settings.balance))),
        ];
        let timeouts = [
            ("timeout connect", Some(settings.timeout_connect)),
            ("timeout check", settings.timeout_check),
            ("timeout client", settings.timeout_client),
            ("timeout server", settings.timeout_server),
            ("timeout tunnel", settings.timeout_tunnel),
        ];
        lines.extend(timeouts.into_iter().filter_map(|(name, span)| time(name, span)));
        lines.extend(self.haproxy_check(settings.check, port == PORT_DATA));
        let intervals = [
            ("inter", Some(settings.inter)),
            ("fastinter", settings.fastinter),
            ("downinter", settings.downinter),
        ];
        let mut options: Vec<String> =
            intervals.into_iter().filter_map(|(name, span)| time(name, span)).collect();
        options.push(format!("rise {} fall {}", settings.rise, settings.fall));
        options.extend((settings.check != Checked::Nothing).then(|| "check".to_owned()));
        options.extend(
            settings
                .on_marked_down
                .map(|action| format!("on-marked-down {}", word(serde_json::json!(action)))),
        );
        options.extend(settings.resolvers.then(|| "resolvers names".to_owned()));
        for number in 1..=self.nodes_of_a_group() {
            let backup = if settings.backup && number > 1 { " backup" } else { "" };
            lines.push(format!(
                "server data-{number} data-{number}:{PORT_DATA} {}{backup}",
                options.join(" ")
            ));
        }
        lines.join("\n") + "\n"
    }

    fn haproxy_check(&self, check: Checked, wants_primary: bool) -> Vec<String> {
        let exchange = |request: &str, reply: &str| {
            let bytes = hex::encode(format!("{request}\r\n"));
            format!("tcp-check send-binary {bytes}\ntcp-check expect string {reply}")
        };
        let question = match check {
            Checked::Role => {
                exchange("INFO replication", if wants_primary { "role:master" } else { "role:slave" })
            }
            Checked::Ping => exchange("PING", "+PONG"),
            Checked::Connect | Checked::Nothing => return Vec::new(),
        };
        let user = &self.client.user;
        let password = crate::redis_server::quoted(&self.client.password);
        let login =
            (!self.client.password.is_empty()).then(|| exchange(&format!("AUTH {user} {password}"), "+OK"));
        ["option tcp-check".to_owned()].into_iter().chain(login).chain([question]).collect()
    }
}
