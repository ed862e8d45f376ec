//! Docker Compose files. The services that run Redis or Valkey say their options on the command line, in files that they mount, or in the
//! variables of Bitnami's images.

use crate::deployment::access::Access;
use crate::deployment::each::Each;
use crate::deployment::release::{self, Release};
use crate::deployment::tls::Tls;
use crate::deployment::{Deployment, Nodes};
use crate::error::Error;
use crate::redis::foreign;
use crate::redis::sides::{self, is_of_sentinel};
use crate::redis::source::{self, Line, options, words};
use crate::redis::text::with_line_feeds;
use firedrill_protocols::redis::version::Product;
use serde_json::Value;
use std::collections::BTreeMap;
use std::path::{Path, PathBuf};

/// What the variables of Bitnami's sentinels are in `sentinel.conf`, with the image's defaults.
const BITNAMI: [(&str, &str, &str); 4] = [
    ("SENTINEL_DOWN_AFTER_MILLISECONDS", "down-after-milliseconds main", "60000"),
    ("SENTINEL_FAILOVER_TIMEOUT", "failover-timeout main", "180000"),
    ("SENTINEL_RESOLVE_HOSTNAMES", "resolve-hostnames", "yes"),
    ("SENTINEL_ANNOUNCE_HOSTNAMES", "announce-hostnames", "no"),
];

/// A service that runs a part of the deployment.
struct Service<'v> {
    name: &'v str,
    is_sentinel: bool,
    /// Its image is built here, so a script in it may add options.
    is_built: bool,
    /// Its containers.
    count: u32,
    /// The last part of the image's name, and its tag.
    image: (String, String),
    /// A process that ends is started again.
    restarts: bool,
    /// Its ports are those of the machine, too.
    is_published: bool,
    lines: Vec<Line>,
}

impl Service<'_> {
    fn is_of_cluster(&self) -> bool {
        self.lines.iter().any(|Line(words)| *words == ["cluster-enabled", "yes"])
    }

    fn is_replica(&self) -> bool {
        self.lines.iter().any(Line::is_of_replica)
    }
}

const SAME_ADDRESS: &str = "containers return under their old address: without `ipv4_address` Docker may give them another (`new_address` of a fault)";

/// The deployment of a file, with options that other files add.
pub(crate) fn deployment(
    values: &Value,
    path: &Path,
    release: Release,
    more: Vec<Line>,
) -> Result<Deployment, Error> {
    let mut missing = Vec::new();
    let mut services = services(values, path, &mut missing)?;
    let unknown_passwords = agree_on_unknown_passwords(&mut services);
    let (sentinels, mut servers): (Vec<Service>, Vec<Service>) =
        services.into_iter().partition(|service| service.is_sentinel);
    // Of options that several have the last one counts, and that is to be the primary's.
    servers.sort_by_key(|service| !service.is_replica());
    let Some(primary) = servers.last() else {
        let help = "give the configuration files of the servers instead";
        let what = format!("{}: no service runs Redis, Valkey or Pika", path.display());
        return Err(Error::BadInput(format!("{what}\n  help: {help}")));
    };
    let is_valkey = release.is_valkey || primary.image.0.contains("valkey");
    let release =
        Release { is_valkey, is_pika: primary.image.0 == "pika", ..release }.or_tag(&primary.image.1);
    let nodes = count_nodes(values, &servers, &sentinels);
    let product = if is_valkey { Product::Valkey } else { Product::Redis };
    let is_numbered = |tag: &&str| tag.starts_with(|first: char| first.is_ascii_digit());
    let tags: Vec<&str> = servers.iter().map(|server| &*server.image.1).filter(is_numbered).collect();
    let mixed = release::mixed(product, &tags);
    let (name, restarts) = (primary.name.to_owned(), primary.restarts);
    let names_others = nodes.sentinels > 0 || nodes.primaries > 0;
    let is_published = names_others && servers.iter().chain(&sentinels).any(|service| service.is_published);
    let others = containers(&servers) - nodes.replicas - 1;
    let each: Vec<Vec<Line>> =
        servers.iter().chain(&sentinels).map(|service| service.lines.clone()).collect();
    let (access, tls) = (Access::of(&each), Tls::of(&each));
    let is_all = missing.is_empty()
        && more.is_empty()
        && !servers.iter().chain(&sentinels).any(|service| service.is_built);
    // Options that are not here may be those in which the services seem to differ.
    let own = is_all.then(|| Each::of(&of_containers(servers.iter().chain(&sentinels)), "services"));
    let mut lines: Vec<Line> = servers.into_iter().flat_map(|server| server.lines).collect();
    // Each sentinel says the same of the group.
    lines.extend(sentinels.into_iter().take(1).flat_map(|sentinel| sides::of_sentinel(sentinel.lines)));
    lines.extend(if is_all { sides::complete(&each) } else { more });
    let mut found = Deployment::of(lines, release, Some(nodes))?;
    access.apply(&mut found);
    own.iter().for_each(|own| own.apply(&mut found));
    tls.apply(&mut found);
    (found.stays_down, found.in_docker) = (!restarts, true);
    if found.stays_down {
        found.used.push(format!("no `restart` of `{name}`: killed, it stays down"));
    }
    found.assumed.extend(missing.into_iter().chain(unknown_passwords));
    found.warn_of_releases(mixed);
    found.assumed.extend(about_network(values, is_published, nodes));
    if nodes.primaries == 0 && others > 0 {
        found
            .cannot
            .push(format!("{others} more servers that replicate nothing (only `{name}` is simulated)"));
    }
    Ok(found)
}

/// The services that run a server or a sentinel. `missing` gets what is assumed for files and variables that are not here.
fn services<'v>(
    values: &'v Value,
    path: &'v Path,
    missing: &mut Vec<String>,
) -> Result<Vec<Service<'v>>, Error> {
    let mut services = Vec::new();
    for (name, value) in values["services"].as_object().into_iter().flatten() {
        let reader = Reader { value, all: values, path, variables: variables(value, path) };
        services.extend(reader.service(name, missing)?);
    }
    Ok(services)
}

/// The options of each container. A file without any would count as that of no server.
fn of_containers<'s>(services: impl Iterator<Item = &'s Service<'s>>) -> Vec<Vec<Line>> {
    let port = Line(vec!["port".to_owned(), "6379".to_owned()]);
    let of = |service: &Service<'_>| {
        vec![[std::slice::from_ref(&port), &service.lines[..]].concat(); service.count as usize]
    };
    services.flat_map(of).collect()
}

/// Whether only the shell of the container knows the value, and that is no password.
fn is_open(Line(words): &Line) -> bool {
    words.len() > 1
        && words.last().is_some_and(|word| word.contains("${"))
        && !words.iter().any(|word| word.contains("pass") || word.contains("auth"))
}

/// Passwords that are not known here are taken to be the one that servers ask for. Returns the assumption.
fn agree_on_unknown_passwords(services: &mut [Service<'_>]) -> Option<String> {
    let is_password = |line: &&mut Line| {
        let option = line.0.get(usize::from(line.0[0] == "sentinel")).map_or("", String::as_str);
        ["requirepass", "masterauth", "primaryauth", "auth-pass", "sentinel-pass"].contains(&option)
            && line.0.len() > 1
            && line.0.last().is_some_and(|password| !password.is_empty())
    };
    let mut all: Vec<&mut Line> =
        services.iter_mut().flat_map(|service| &mut service.lines).filter(is_password).collect();
    // `$(cat FILE)` has become several words.
    let begins = |Line(words): &Line| match (&*words[0], &*words[1]) {
        ("sentinel", "auth-pass") => words.len().min(4) - 1,
        ("sentinel", _) => words.len().min(3) - 1,
        _ => 1,
    };
    let password = |line: &Line| line.0[begins(line)..].join(" ");
    let is_unknown = |text: &String| ["${", "$(", "`"].iter().any(|sign| text.contains(sign));
    let unknown = all.iter().map(|line| password(line)).find(is_unknown)?;
    let differ = all.iter().any(|line| password(line) != unknown);
    let known = all.iter().filter(|line| !is_unknown(&password(line)));
    let right = known.min_by_key(|line| line.0[0] != "requirepass").map_or(unknown, |line| password(line));
    for line in all.iter_mut().filter(|line| is_unknown(&password(line))) {
        line.0.truncate(begins(line));
        line.0.push(right.clone());
    }
    differ.then(|| "passwords from variables or files that are not here are the right ones".to_owned())
}

/// What is assumed of machines and addresses.
fn about_network(values: &Value, is_published: bool, nodes: Nodes) -> Vec<String> {
    let text = values.to_string();
    let mut assumed = Vec::new();
    if !text.contains("ipv4_address") {
        assumed.push(SAME_ADDRESS.to_owned());
    }
    if is_published && !text.contains("announce") {
        let who = if nodes.sentinels > 0 { "sentinels" } else { "nodes" };
        assumed.push(format!(
            "clients run in containers, too: from outside, the addresses that {who} name cannot be reached, whatever `ports` publishes"
        ));
    }
    assumed.push("a machine for each container: Compose alone runs all on one".to_owned());
    assumed
}

/// How many nodes these services run.
fn count_nodes(values: &Value, servers: &[Service<'_>], sentinels: &[Service<'_>]) -> Nodes {
    if servers.iter().any(Service::is_of_cluster) {
        let all = containers(servers);
        let replicas = cluster_replicas(values).unwrap_or(u32::from(all >= 6));
        Nodes { primaries: all / (replicas + 1), replicas, ..Nodes::default() }
    } else {
        let replicas = servers.iter().filter(|server| server.is_replica()).map(|server| server.count).sum();
        Nodes { replicas, sentinels: containers(sentinels), ..Nodes::default() }
    }
}

fn containers(services: &[Service<'_>]) -> u32 {
    services.iter().map(|service| service.count).sum()
}

/// `--cluster-replicas` of the service that creates the cluster, or Bitnami's variable.
fn cluster_replicas(values: &Value) -> Option<u32> {
    let text = values.to_string();
    ["--cluster-replicas", "CLUSTER_REPLICAS"].iter().find_map(|name| {
        let after = text.split_once(name)?.1.trim_start_matches(['"', ',', ' ', '=', ':']);
        after.split(|c: char| !c.is_ascii_digit()).next()?.parse().ok()
    })
}

/// The variables that the service's own texts may refer to: those of the `.env` beside the file, of its `env_file`, and its own.
fn variables(service: &Value, path: &Path) -> BTreeMap<String, String> {
    let pair = |text: &str| match text.split_once('=') {
        Some((name, value)) => {
            (name.trim().to_owned(), Some(value.trim().trim_matches(['"', '\'']).to_owned()))
        }
        None => (text.trim().to_owned(), None),
    };
    let mut found = BTreeMap::new();
    for file in [path.with_file_name(".env")].into_iter().chain(env_files(service, path)) {
        let bytes = std::fs::read(file).unwrap_or_default();
        let text = String::from_utf8_lossy(bytes.strip_prefix(b"\xef\xbb\xbf").unwrap_or(&bytes));
        found.extend(
            with_line_feeds(&text).lines().map(pair).filter_map(|(name, value)| Some((name, value?))),
        );
    }
    let own: Vec<(String, Option<String>)> = match &service["environment"] {
        Value::Array(items) => items.iter().filter_map(Value::as_str).map(pair).collect(),
        Value::Object(items) => items
            .iter()
            .map(|(name, value)| (name.clone(), (!value.is_null()).then(|| text(value))))
            .collect(),
        _ => Vec::new(),
    };
    for (name, value) in own {
        // A password in a file, or one that the shell hands on, is there but not known.
        let (name, value) =
            match (name.strip_suffix("_FILE").filter(|name| name.ends_with("PASSWORD")), value) {
                (Some(name), _) => (name.to_owned(), "${a file}".to_owned()),
                (None, Some(value)) => (name, value),
                (None, None) if name.ends_with("PASSWORD") => (name.clone(), format!("${{{name}}}")),
                (None, None) => continue,
            };
        let value = filled(&value, &found);
        found.insert(name, value);
    }
    found
}

/// Where the files of a service's `env_file` would be.
fn env_files(service: &Value, path: &Path) -> Vec<PathBuf> {
    let given = &service["env_file"];
    let all = given.as_array().map_or(std::slice::from_ref(given), Vec::as_slice);
    all.iter()
        .filter_map(|file| file.as_str().or(file["path"].as_str()))
        .map(|file| path.with_file_name(file))
        .collect()
}

fn text(value: &Value) -> String {
    value.as_str().map_or_else(|| value.to_string(), str::to_owned)
}

/// The text with the values of `$NAME`, `${NAME}` and `${NAME:-default}`, where they are known.
fn filled(text: &str, variables: &BTreeMap<String, String>) -> String {
    let mut out = String::new();
    // `$$NAME` is left to the shell of the container, which has the same variables.
    let text = text.replace("$$", "$");
    let mut rest = &*text;
    while let Some((before, after)) = rest.split_once('$') {
        out.push_str(before);
        let braced = after.strip_prefix('{').and_then(|inner| inner.split_once('}'));
        let end = after.find(|c: char| !c.is_ascii_alphanumeric() && c != '_').unwrap_or(after.len());
        let (inner, next) = braced.unwrap_or(after.split_at(end));
        let (name, default) = inner
            .split_once('-')
            .map_or((inner, None), |(name, default)| (name.trim_end_matches(':'), Some(default.to_owned())));
        match variables.get(name).cloned().or(default) {
            Some(value) => out.push_str(&value),
            None if inner.is_empty() => out.push('$'),
            None => out.push_str(&format!("${{{inner}}}")),
        }
        rest = next;
    }
    out + rest
}

/// One service of the file.
struct Reader<'v> {
    value: &'v Value,
    all: &'v Value,
    path: &'v Path,
    variables: BTreeMap<String, String>,
}

impl<'v> Reader<'v> {
    fn service(&self, name: &'v str, missing: &mut Vec<String>) -> Result<Option<Service<'v>>, Error> {
        // A service's own variables are for its container, not for Compose.
        let of_compose = variables(&Value::Null, self.path);
        let image = filled(self.value["image"].as_str().unwrap_or_default(), &of_compose);
        let last = image.rsplit('/').next().unwrap_or_default().to_owned();
        let (image, tag) = last.split_once(':').unwrap_or((&last, ""));
        let command = self.command();
        let program = command.iter().map(|word| word.rsplit('/').next().unwrap_or(word));
        let runs = |end: &str| {
            program
                .clone()
                .any(|word| ["redis", "valkey"].iter().any(|server| word == format!("{server}-{end}")))
        };
        foreign::check_service(name, image, &command)?;
        let is_built = self.value["image"].is_null();
        let is_sentinel = runs("sentinel")
            || command.iter().any(|word| word == "--sentinel")
            || image.ends_with("-sentinel")
            || is_built && name.contains("sentinel");
        let of_servers = [
            "redis",
            "valkey",
            "pika",
            "redis-stack-server",
            "redis-cluster",
            "valkey-cluster",
            "valkey-bundle",
        ];
        if !is_sentinel && !runs("server") && (!of_servers.contains(&image) || runs("cli")) {
            return Ok(None);
        }
        let absent = env_files(self.value, self.path).into_iter().filter(|file| !file.is_file());
        missing.extend(
            absent.map(|file| {
                format!("`{name}` without the variables of {}, which is not there", file.display())
            }),
        );
        let mut lines = self.bitnami(is_sentinel, image);
        lines.extend(self.configured(name, is_sentinel, &command, missing)?);
        lines.extend(written_by(&self.script().join("\n")));
        lines.extend(on_command_line(&command));
        for Line(words) in &mut lines {
            words.iter_mut().for_each(|word| *word = filled(word, &self.variables));
        }
        lines.retain(|line| {
            let is_open = is_open(line);
            if is_open {
                // Only the name: the values before the variable may be passwords.
                let option = line.0[..if line.0[0] == "sentinel" { 2 } else { 1 }].join(" ");
                missing.push(format!("the default of {option}: `{name}` takes it from a variable"));
            }
            !is_open
        });
        let (count, restarts) = (self.count(), self.restarts());
        let image = (image.to_owned(), tag.to_owned());
        let is_published = self.value["ports"].as_array().is_some_and(|ports| !ports.is_empty());
        Ok(Some(Service { name, is_sentinel, is_built, count, image, restarts, is_published, lines }))
    }

    /// The options in its files. Services often share an image or a folder with the files of both a data node and a sentinel.
    fn configured(
        &self,
        name: &str,
        is_sentinel: bool,
        command: &[String],
        missing: &mut Vec<String>,
    ) -> Result<Vec<Line>, Error> {
        let mut files = Vec::new();
        for file in self.files(command) {
            match file {
                Ok(file) if file.is_file() => files.push(source::read(&file)?),
                Ok(file) => {
                    missing.push(format!("`{name}` with default settings: {} is not there", file.display()));
                }
                Err(text) => files.push(options(&text, self.path)?),
            }
        }
        if files.iter().any(|file| is_of_sentinel(file) == is_sentinel) {
            files.retain(|file| is_of_sentinel(file) == is_sentinel);
        }
        // Marks them as a sentinel's, whatever else they say.
        files.extend(is_sentinel.then(|| vec![Line(vec!["sentinel".to_owned()])]));
        Ok(files.concat())
    }

    fn restarts(&self) -> bool {
        let condition = self.value.pointer("/deploy/restart_policy");
        let told = condition.map_or(&self.value["restart"], |policy| &policy["condition"]);
        // A policy without a condition means `any`. YAML 1.1 reads a bare `no` as false.
        condition.is_some() && told.is_null()
            || told.as_str().is_some_and(|told| !["no", "none"].contains(&told))
    }

    fn count(&self) -> u32 {
        let told = self.value.pointer("/deploy/replicas").or_else(|| self.value.get("scale"));
        told.and_then(Value::as_u64).map_or(1, |count| count.clamp(1, 1_000) as u32)
    }

    /// Entry point and command as they stand there.
    fn script(&self) -> Vec<String> {
        let of = |name: &str| match &self.value[name] {
            Value::Array(items) => items.iter().map(text).collect(),
            Value::String(text) => vec![text.clone()],
            _ => Vec::new(),
        };
        let filled = |part: String| filled(&part, &self.variables);
        [of("entrypoint"), of("command")].concat().into_iter().map(filled).collect()
    }

    /// Their words, those of a shell's script too.
    fn command(&self) -> Vec<String> {
        let split = |text: &String| {
            words(text).unwrap_or_else(|| text.split_whitespace().map(str::to_owned).collect())
        };
        let inner = |word: String| if word.contains(char::is_whitespace) { split(&word) } else { vec![word] };
        self.script().iter().flat_map(split).flat_map(inner).collect()
    }

    /// The configuration files that it mounts: where they are here, or their text.
    fn files(&self, command: &[String]) -> Vec<Result<PathBuf, String>> {
        let here = |source: &str| self.path.parent().unwrap_or(Path::new("")).join(source);
        let mut found = Vec::new();
        if let Some(context) = self.value["build"].as_str().or(self.value["build"]["context"].as_str()) {
            // The image takes them from its folder.
            let files = ["redis.conf", "valkey.conf", "sentinel.conf"].map(|name| here(context).join(name));
            found.extend(files.into_iter().filter(|file| file.is_file()).map(Ok));
        }
        for volume in self.value["volumes"].as_array().into_iter().flatten() {
            let short = volume.as_str().map(|text| filled(text, &self.variables));
            let (source, target) = match &short {
                Some(text) => text.split_once(':').unwrap_or((text, "")),
                None => (
                    volume["source"].as_str().unwrap_or_default(),
                    volume["target"].as_str().unwrap_or_default(),
                ),
            };
            let target = target.split(':').next().unwrap_or_default().trim_end_matches('/');
            if target.ends_with(".conf") {
                found.push(Ok(here(source)));
            } else if source.starts_with(['.', '/']) && !target.is_empty() {
                let below = command.iter().filter_map(|word| word.strip_prefix(target)?.strip_prefix('/'));
                found.extend(
                    below.filter(|file| file.ends_with(".conf")).map(|file| Ok(here(source).join(file))),
                );
            }
        }
        for used in self.value["configs"].as_array().into_iter().flatten() {
            let name = used.as_str().or(used["source"].as_str()).unwrap_or_default();
            let config = &self.all["configs"][name];
            let text = config["content"].as_str().map(|text| Err(text.to_owned()));
            found.extend(text.or_else(|| Some(Ok(here(config["file"].as_str()?)))));
        }
        found
    }

    /// The variables that Bitnami's images read.
    fn bitnami(&self, is_sentinel: bool, image: &str) -> Vec<Line> {
        let value = |name: &str| {
            let of = |server: &&str| self.variables.get(&format!("{server}_{name}"));
            ["REDIS", "VALKEY"].iter().find_map(of).map(String::as_str)
        };
        let mut lines = Vec::new();
        let mut say = |option: &str, value: &str| {
            lines.push(Line(option.split(' ').chain([value]).map(str::to_owned).collect()));
        };
        let of_primary = value("MASTER_PASSWORD").or_else(|| value("PRIMARY_PASSWORD"));
        if !is_sentinel {
            if image.ends_with("-cluster") {
                say("cluster-enabled", "yes");
                say("appendonly", "yes");
            }
            let mode = value("REPLICATION_MODE");
            let is_bitnami = mode.is_some()
                || image.ends_with("-cluster")
                || self.value["image"].to_string().contains("bitnami");
            let own = value("PASSWORD").filter(|_| is_bitnami);
            // `redis_configure_replication` in `libredis.sh`, which runs only with a mode.
            let said = match mode {
                Some("slave" | "replica") => {
                    say("replicaof primary", "6379");
                    of_primary
                }
                _ => own.filter(|_| mode.is_some() || image.ends_with("-cluster")),
            };
            mode.into_iter().for_each(|_| say("appendonly", value("AOF_ENABLED").unwrap_or("yes")));
            own.into_iter().for_each(|password| say("requirepass", password));
            said.into_iter().for_each(|password| say("masterauth", password));
        } else if ["MASTER_HOST", "PRIMARY_HOST", "SENTINEL_QUORUM"]
            .into_iter()
            .any(|name| value(name).is_some())
        {
            say("sentinel monitor main primary 6379", value("SENTINEL_QUORUM").unwrap_or("2"));
            for (variable, option, default) in BITNAMI {
                say(&format!("sentinel {option}"), value(variable).unwrap_or(default));
            }
            of_primary.into_iter().for_each(|password| say("sentinel auth-pass main", password));
        }
        lines
    }
}

/// Lines of `sentinel.conf` that the script of a container writes: `echo "sentinel monitor main redis 6379 2" >> ..`
fn written_by(script: &str) -> Vec<Line> {
    let pieces =
        script.split(['\n', '"', '\'', ';', '&', '>']).flat_map(|text| text.split("\\n")).map(str::trim);
    let line = |text: &str| Line(text.split_whitespace().map(str::to_owned).collect());
    pieces
        .filter(|text| text.starts_with("sentinel "))
        .map(line)
        .filter(|Line(words)| words.len() > 2)
        .collect()
}

/// `--appendonly yes --save 900 1`
pub(crate) fn on_command_line(command: &[String]) -> Vec<Line> {
    let mut lines: Vec<Line> = Vec::new();
    for word in command {
        match word.strip_prefix("--") {
            Some("") => {}
            Some(option) => lines.push(Line(vec![option.to_lowercase()])),
            None if lines.is_empty() => {}
            // `redis-server --sentinel FILE`
            None if word.ends_with(".conf")
                && lines.last().is_some_and(|Line(words)| *words == ["sentinel"]) => {}
            None if word == "&&" || word == "&" => break,
            None => lines.last_mut().into_iter().for_each(|Line(words)| words.push(word.clone())),
        }
    }
    lines
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn variables_are_filled_in_where_their_values_are_known() {
        let known = BTreeMap::from([("A".to_owned(), "1".to_owned())]);
        assert_eq!(filled("$A ${A} ${B:-2} ${C} x$", &known), "1 1 2 ${C} x$");
    }

    #[test]
    fn options_stand_on_the_command_line_or_in_its_script() {
        let words = |text: &str| text.split(' ').map(str::to_owned).collect::<Vec<_>>();
        let lines = on_command_line(&words(
            "sleep 2 && redis-server /etc/redis.conf --replicaof a 6379 --appendonly yes && x",
        ));
        assert_eq!(lines, [Line(words("replicaof a 6379")), Line(words("appendonly yes"))]);
        let script = "sh -c 'echo \"sentinel monitor m a 6379 2\\nsentinel down-after-milliseconds m 5000\" > s.conf && redis-sentinel s.conf'";
        assert_eq!(written_by(script).len(), 2);
    }
}
