//! Reproduces how the start scripts of Bitnami's images (`libredis.sh`, `libredissentinel.sh` and
//! `librediscluster.sh`) turn environment variables into a configuration file and a command line.
//!
//! This module names the variables without the prefix `REDIS_` or `VALKEY_`, and with `MASTER` where Valkey's
//! images use `PRIMARY`.

use super::calls::Call;
use super::files::{Chunk, Text};
use super::script::Shell;
use crate::Error;
use crate::translation::formats::dotenv::Variables;
use crate::translation::input::rules::is_listed;
use crate::translation::input::unknown;
use crate::translation::redis::conf::quote;

/// The variables on which no failover depends.
const HARMLESS: &str = "DATABASE PORT TLS_PORT SENTINEL_PORT DATA_DIR SENTINEL_DATA_DIR IO_THREADS* TLS_*_FILE TLS_CA_DIR TLS_KEY_FILE_PASS \
    TLS_AUTH_CLIENTS SENTINEL_TLS_*_FILE SENTINEL_TLS_CA_DIR SENTINEL_TLS_AUTH_CLIENTS SENTINEL_DATABASE DNS_RETRIES CLUSTER_DNS_LOOKUP_* \
    CLUSTER_SLEEP_BEFORE_DNS_LOOKUP";

/// The variables that people also give to other images, in the belief that they set a role or a password.
const DECISIVE: &str = "REPLICATION_MODE MASTER_HOST PASSWORD MASTER_PASSWORD AOF_ENABLED EXTRA_FLAGS ARGS DISABLE_COMMANDS SENTINEL_QUORUM \
    SENTINEL_DOWN_AFTER_MILLISECONDS SENTINEL_FAILOVER_TIMEOUT";

fn without_prefix(variable: &str) -> Option<String> {
    variable
        .strip_prefix("REDIS_")
        .or_else(|| variable.strip_prefix("VALKEY_"))
        .map(|name| name.replace("PRIMARY", "MASTER"))
}

pub(super) fn is_harmless(variable: &str) -> bool {
    without_prefix(variable).is_some_and(|name| is_listed(HARMLESS, &name))
}

pub(super) fn changes_failovers(variable: &str) -> bool {
    without_prefix(variable).is_some_and(|name| is_listed(DECISIVE, &name))
}

/// Returns the name of the Bitnami image for which these variables are typical.
pub(super) fn image_for(variables: &Variables) -> Option<String> {
    let kind = |variable: &String| {
        let kind = match &*without_prefix(variable)? {
            "REPLICATION_MODE" => "",
            "SENTINEL_QUORUM" | "SENTINEL_DOWN_AFTER_MILLISECONDS" | "MASTER_SET" => "-sentinel",
            "CLUSTER_CREATOR" | "NODES" => "-cluster",
            _ => return None,
        };
        Some(format!("{}{kind}", if variable.starts_with("VALKEY") { "valkey" } else { "redis" }))
    };
    variables.keys().find_map(kind)
}

pub(super) fn is_yes(value: &str) -> bool {
    ["1", "yes", "true"].contains(&&*value.to_lowercase())
}

/// The set-up of one container.
struct Setup<'s, 'a> {
    shell: &'s mut Shell<'a>,
    server: &'static str,
    config: Text,
}

/// Returns the path of the file with which the image starts its server.
fn config_path(shell: &Shell<'_>) -> String {
    let image = &shell.container.image;
    let server = if image.is_valkey() { "valkey" } else { "redis" };
    match image.name.ends_with("-sentinel") {
        true => format!("/opt/bitnami/{server}-sentinel/etc/sentinel.conf"),
        false => format!("/opt/bitnami/{server}/etc/{server}.conf"),
    }
}

/// Writes the configuration file, as `setup.sh` does.
pub(super) fn set_up(shell: &mut Shell<'_>) -> Result<(), Error> {
    let (path, name) = (config_path(shell), shell.container.image.name.clone());
    shell.started.has_bitnami_setup = true;
    let mut setup = Setup::new(shell);
    setup.config = match setup.shell.read_file(&path)? {
        Some(text) => text,
        None => setup.defaults(&name),
    };
    if name.ends_with("-sentinel") {
        setup.sentinel()?
    } else {
        setup.server(name.ends_with("-cluster"))?
    }
    let config = setup.config;
    shell.write_file(&path, config)
}

/// Returns the command with which `run.sh` starts the server, with its own arguments at the end.
pub(super) fn command(shell: &mut Shell<'_>, arguments: &[Chunk]) -> Result<Vec<Chunk>, Error> {
    let (path, container) = (config_path(shell), shell.container);
    let is_sentinel = container.image.name.ends_with("-sentinel");
    let mut setup = Setup::new(shell);
    if !setup.shell.exists(&path) {
        let defaults = setup.defaults(&container.image.name);
        setup.shell.write_file(&path, defaults)?;
    }
    let mut words =
        vec![Chunk::new(container.image.server(), &container.place), Chunk::new(&path, &container.place)];
    if is_sentinel {
        words.push(Chunk::new("--sentinel", &container.place));
    } else if let Some(flags) = setup.get("EXTRA_FLAGS")? {
        words.extend(flags.text.split_whitespace().map(|word| flags.with(word)));
    }
    let (nodes, replicas) = (setup.get("NODES")?, setup.get("CLUSTER_REPLICAS")?);
    if let Some(nodes) = nodes.filter(|_| container.image.name.ends_with("-cluster"))
        && setup.is_on("CLUSTER_CREATOR")?
    {
        let replicas = replicas.map_or("1".to_owned(), |replicas| replicas.text);
        let mut create = vec!["--cluster", "create", "--cluster-replicas", &replicas];
        create.extend(nodes.text.split([' ', ',', ';']).filter(|node| !node.is_empty()));
        shell.started.calls.push(Call::of_redis_cli(&create, &nodes.place));
    }
    Ok([words, arguments.to_vec()].concat())
}

impl<'s, 'a> Setup<'s, 'a> {
    fn new(shell: &'s mut Shell<'a>) -> Self {
        let server = if shell.container.image.is_valkey() { "valkey" } else { "redis" };
        Setup { shell, server, config: Text::default() }
    }

    /// Returns what the image's own file sets differently from the server's defaults.
    fn defaults(&self, image: &str) -> Text {
        let data = format!("dir /bitnami/{}/data\n", self.server);
        let text = match image.rsplit('-').next() {
            Some("sentinel") => String::new(),
            Some("cluster") => data + "cluster-enabled yes\n",
            _ => data + "save \"\"\n",
        };
        Chunk::new(&text, &self.shell.container.place).into()
    }

    /// Returns a variable that is not empty. `NAME_FILE` names a file that holds the value.
    fn get(&mut self, name: &str) -> Result<Option<Chunk>, Error> {
        let prefix = self.server.to_uppercase();
        let mut found = None;
        for name in [format!("{prefix}_{}", name.replace("MASTER", "PRIMARY")), format!("{prefix}_{name}")] {
            if let Some(file) =
                self.shell.variable(&format!("{name}_FILE")).filter(|file| !file.text.is_empty())
            {
                let content = self
                    .shell
                    .read_file(&file.text)?
                    .map_or_else(|| unknown::placeholder(&file.text), |text| text.string());
                found = found.or(Some(file.with(content.trim_end())));
            }
            found = found.or(self.shell.variable(&name).filter(|value| !value.text.is_empty()));
        }
        Ok(found)
    }

    fn or(&mut self, name: &str, default: &str) -> Result<Chunk, Error> {
        Ok(self.get(name)?.unwrap_or_else(|| Chunk::new(default, &self.shell.container.place)))
    }

    fn is_on(&mut self, name: &str) -> Result<bool, Error> {
        let value = self.or(name, "no")?;
        self.check_known(name, &value);
        Ok(is_yes(&value.text))
    }

    /// Reports a variable that decides what the script does, and whose value is not known.
    fn check_known(&mut self, name: &str, value: &Chunk) {
        if unknown::is_in(&value.text) {
            let name = format!("{}_{name}", self.server.to_uppercase());
            self.shell.cannot_follow(&value.place, &name, &unknown::explain(&value.text));
        }
    }

    /// Replaces the lines of an option, as `redis_conf_set` does.
    fn set(&mut self, option: &str, value: &Chunk) {
        let is_other = |text: &str| !text.trim_start().to_lowercase().starts_with(&format!("{option} "));
        self.config =
            self.config.with_lines(self.config.lines().into_iter().filter(|line| is_other(&line.text)));
        self.add(option, value);
    }

    fn add(&mut self, option: &str, value: &Chunk) {
        self.config.append(Chunk::new(&format!("\n{option} {}\n", value.text), &value.place).into());
    }

    /// Sets an option to the value of a variable, if that is set. `group` stands before the value.
    fn copy(&mut self, option: &str, group: &str, name: &str) -> Result<(), Error> {
        if let Some(value) = self.get(name)? {
            self.set(option, &value.with(format!("{group} {}", quote(&value.text)).trim_start()));
        }
        Ok(())
    }

    fn fixed(&mut self, option: &str, value: &str) {
        self.set(option, &Chunk::new(value, &self.shell.container.place));
    }

    /// Sets the ports, and returns whether TLS is on. `part` is `SENTINEL_` or nothing.
    fn ports(&mut self, part: &str, default: &str) -> Result<bool, Error> {
        let port = self.or(&format!("{part}PORT_NUMBER"), default)?;
        let older = self.or(&format!("{part}TLS_PORT"), default)?;
        let tls_port = self.get(&format!("{part}TLS_PORT_NUMBER"))?.unwrap_or(older);
        let has_tls = self.is_on(&format!("{part}TLS_ENABLED"))?;
        if has_tls {
            self.set("tls-port", &tls_port);
        }
        self.set("port", &if has_tls && port.text == tls_port.text { port.with("0") } else { port });
        Ok(has_tls)
    }

    fn server(&mut self, is_cluster: bool) -> Result<(), Error> {
        let mounted = format!("/opt/bitnami/{0}/mounted-etc/{0}.conf", self.server);
        let mut has_tls = false;
        if self.shell.exists(&mounted) {
            // The image then leaves all variables of a data node alone.
            self.config = self.shell.read_file(&mounted)?.unwrap_or_default();
            self.shell.started.has_bitnami_setup = is_cluster;
        } else {
            has_tls = self.options()?;
            if !is_cluster {
                self.replication(has_tls)?;
            }
        }
        if is_cluster { self.cluster(has_tls) } else { Ok(()) }
    }

    /// Follows `redis_configure_default`, and returns whether TLS is on.
    fn options(&mut self) -> Result<bool, Error> {
        if self.shell.variable("ALLOW_EMPTY_PASSWORD").is_some_and(|value| is_yes(&value.text)) {
            self.fixed("protected-mode", "no");
        }
        let is_remote = is_yes(&self.or("ALLOW_REMOTE_CONNECTIONS", "yes")?.text);
        self.fixed("bind", if is_remote { "0.0.0.0 ::" } else { "127.0.0.1 -::1" });
        let log = self.or("AOF_ENABLED", "yes")?;
        self.set("appendonly", &log);
        match (self.get("RDB_POLICY")?, self.is_on("RDB_POLICY_DISABLED")?) {
            (Some(rules), _) => rules
                .text
                .split_whitespace()
                .for_each(|rule| self.add("save", &rules.with(&rule.replace('#', " ")))),
            (None, true) => self.fixed("save", "\"\""),
            (None, false) => {}
        }
        let has_tls = self.ports("", "6379")?;
        self.copy("requirepass", "", "PASSWORD")?;
        self.copy("aclfile", "", "ACLFILE")?;
        if let Some(commands) = self.get("DISABLE_COMMANDS")? {
            for command in commands.text.split([',', ' ']).filter(|command| !command.is_empty()) {
                self.add("rename-command", &commands.with(&format!("{command} \"\"")));
            }
        }
        let overrides =
            self.or("OVERRIDES_FILE", &format!("/opt/bitnami/{}/mounted-etc/overrides.conf", self.server))?;
        if self.shell.exists(&overrides.text) {
            self.add("include", &overrides);
        }
        Ok(has_tls)
    }

    /// Follows `redis_configure_replication`, which runs only if a mode is set.
    fn replication(&mut self, has_tls: bool) -> Result<(), Error> {
        let (host, port) = (
            self.or("MASTER_HOST", &unknown::placeholder("MASTER_HOST"))?,
            self.or("MASTER_PORT_NUMBER", "6379")?,
        );
        let (own, of_primary, sentinel) =
            (self.get("PASSWORD")?, self.get("MASTER_PASSWORD")?, self.get("SENTINEL_HOST")?);
        for name in ["SENTINEL_MASTER_NAME", "SENTINEL_PORT_NUMBER", "SENTINEL_PASSWORD"] {
            self.get(name)?;
        }
        let Some(mode) = self.get("REPLICATION_MODE")? else { return Ok(()) };
        self.check_known("REPLICATION_MODE", &mode);
        self.copy("replica-announce-ip", "", "REPLICA_IP")?;
        let announced = self.get("REPLICA_PORT")?.unwrap_or_else(|| port.clone());
        if announced.text != self.or("PORT_NUMBER", "6379")?.text {
            self.set("replica-announce-port", &announced);
        }
        if has_tls {
            self.fixed("tls-replication", "yes");
        }
        let is_replica = ["slave", "replica"].contains(&&*mode.text);
        if !is_replica && !["master", "primary"].contains(&&*mode.text) && !unknown::is_in(&mode.text) {
            return Err(mode.place.error(
                "Bitnami's image does not start with this REPLICATION_MODE",
                "write `master` or `replica`",
            ));
        }
        if let Some(password) = if is_replica { of_primary } else { own } {
            self.set("masterauth", &password.with(&quote(&password.text)));
        }
        if is_replica {
            self.set("replicaof", &mode.with(&format!("{} {}", host.text, port.text)));
            let asks = |sentinel: Chunk| {
                Call::of_redis_cli(&["sentinel", "get-master-addr-by-name"], &sentinel.place)
            };
            self.shell.started.calls.extend(sentinel.map(asks));
        }
        Ok(())
    }

    /// Follows `redis_cluster_override_conf`. The image also gives each node the password for its primary.
    fn cluster(&mut self, has_tls: bool) -> Result<(), Error> {
        self.fixed("cluster-enabled", "yes");
        self.copy("masterauth", "", "PASSWORD")?;
        let is_dynamic = is_yes(&self.or("CLUSTER_DYNAMIC_IPS", "yes")?.text);
        match self.get("CLUSTER_ANNOUNCE_IP")?.filter(|_| !is_dynamic) {
            Some(address) => self.set("cluster-announce-ip", &address),
            None => self.fixed("cluster-announce-ip", &unknown::placeholder("POD_IP")),
        }
        for name in ["ANNOUNCE_HOSTNAME", "PREFERRED_ENDPOINT_TYPE", "ANNOUNCE_PORT", "ANNOUNCE_BUS_PORT"] {
            self.copy(
                &format!("cluster-{}", name.to_lowercase().replace('_', "-")),
                "",
                &format!("CLUSTER_{name}"),
            )?;
        }
        if has_tls {
            self.fixed("tls-cluster", "yes");
            self.fixed("tls-replication", "yes");
        }
        Ok(())
    }

    fn sentinel(&mut self) -> Result<(), Error> {
        // The image takes a file on its volume for one that it wrote earlier, and leaves it as it is.
        let path = format!("/bitnami/{}-sentinel/conf/sentinel.conf", self.server);
        if self.shell.exists(&path) {
            self.config = self.shell.read_file(&path)?.unwrap_or_default();
            self.shell.started.has_bitnami_setup = false;
            return Ok(());
        }
        let group = self.or("MASTER_SET", "mymaster")?.text;
        let (host, port) = (self.or("MASTER_HOST", self.server)?, self.or("MASTER_PORT_NUMBER", "6379")?);
        let quorum = self.or("SENTINEL_QUORUM", "2")?;
        self.set(
            "sentinel monitor",
            &quorum.with(&format!("{group} {} {} {}", host.text, port.text, quorum.text)),
        );
        for (option, default) in [("down-after-milliseconds", "60000"), ("failover-timeout", "180000")] {
            let value = self.or(&format!("SENTINEL_{}", option.to_uppercase().replace('-', "_")), default)?;
            self.set(&format!("sentinel {option}"), &value.with(&format!("{group} {}", value.text)));
        }
        for (option, default) in [("resolve-hostnames", "yes"), ("announce-hostnames", "no")] {
            let value = self.or(&format!("SENTINEL_{}", option.to_uppercase().replace('-', "_")), default)?;
            self.set(&format!("sentinel {option}"), &value);
        }
        self.copy("requirepass", "", "SENTINEL_PASSWORD")?;
        self.copy("sentinel auth-pass", &group, "MASTER_PASSWORD")?;
        self.copy("sentinel auth-user", &group, "MASTER_USER")?;
        self.copy(
            "sentinel master-reboot-down-after-period",
            &group,
            "SENTINEL_MASTER_REBOOT_DOWN_AFTER_PERIOD",
        )?;
        self.copy("sentinel announce-ip", "", "SENTINEL_ANNOUNCE_IP")?;
        self.copy("sentinel announce-port", "", "SENTINEL_ANNOUNCE_PORT")?;
        if self.ports("SENTINEL_", "26379")? {
            self.fixed("tls-replication", "yes");
        }
        Ok(())
    }
}
