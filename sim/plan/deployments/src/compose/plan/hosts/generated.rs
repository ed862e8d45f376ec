//! Builds hosts around the files of Patroni, for a user who has only those. Each file runs unchanged. Patroni merges the files of a
//! folder, so a further file has what a host needs beside them.

use super::{FindImage, Host, Remarks, first_label, root};
use firedrill_containers::compose::Project;
use firedrill_containers::systemd::environment_file;
use firedrill_contract::Ipv4Addr;
use firedrill_files::input::{Ledger, Place, text, yaml};
use serde_json::{Value, json};
use std::path::PathBuf;

const TO_HOSTS: &str = "\n  help: give the files of your machines as `hosts` (`firedrill manual hosts`)";
/// One file does not say how many members there are. With fewer, a failover leaves no synchronous replica.
const MEMBERS: usize = 3;
const PATRONI: &str = "[Service]\nUser=postgres\nExecStart=patroni /etc/patroni\nKillMode=process\nTimeoutSec=30\nRestart=on-failure\n";
const ETCD: &str = "[Service]\nUser=etcd\nEnvironmentFile=-/etc/default/etcd\nEnvironmentFile=/etc/default/etcd-member\n\
    ExecStart=etcd\nRestart=on-failure\n";

struct File {
    path: PathBuf,
    text: String,
    /// It is null unless the file is one of Patroni.
    fields: Value,
}

#[derive(Default)]
struct Files {
    members: Vec<File>,
    /// The output of `patronictl show-config`.
    running: Option<File>,
    etcd: Option<File>,
    haproxy: Option<File>,
    keepalived: Option<File>,
}

#[derive(Default)]
struct Machine {
    name: String,
    /// Its address or its name in the files. It is empty if they have none.
    known_as: String,
    /// The position of its file among the members.
    member: Option<usize>,
    /// Whether it is the very machine that this file describes.
    is_original: bool,
    /// The port at which its member of etcd serves clients.
    etcd: Option<u16>,
    is_proxy: bool,
}

/// Splits `host`, `host:port` or a URL. A host that is the same on every machine becomes empty.
fn host_and_port(address: &str) -> (String, Option<u16>) {
    let address = address.trim().rsplit("//").next().unwrap_or_default().trim_end_matches('/');
    let (hosts, port) = address.rsplit_once(':').unwrap_or((address, ""));
    let is_own = |host: &&str| {
        !["*", "0.0.0.0", "localhost"].contains(host) && !host.starts_with("127.") && !host.contains(':')
    };
    (hosts.split(',').find(is_own).unwrap_or_default().to_lowercase(), port.parse().ok())
}

/// Returns the words that follow a keyword in the lines that begin with it.
fn after<'a>(keyword: &'a str, file: Option<&'a File>) -> impl Iterator<Item = Vec<&'a str>> {
    let lines = file.into_iter().flat_map(|it| it.text.lines()).map(str::split_whitespace);
    lines.filter_map(move |mut words| (words.next()? == keyword).then(|| words.collect()))
}

/// Returns the machine that the files call so, which may be a new one.
fn machine<'a>(all: &'a mut Vec<Machine>, known_as: &str) -> &'a mut Machine {
    let is_name = known_as.parse::<Ipv4Addr>().is_err();
    let is_same = |it: &Machine| it.known_as == known_as || is_name && it.name == first_label(known_as);
    let at = all.iter().position(|it| !known_as.is_empty() && is_same(it)).unwrap_or_else(|| {
        all.push(Machine { known_as: known_as.to_owned(), ..Machine::default() });
        all.len() - 1
    });
    &mut all[at]
}

impl Files {
    fn read(paths: &[PathBuf]) -> Result<Files, String> {
        let mut files = Files::default();
        let ledger = Ledger::default();
        for path in paths {
            let text = text::read(&ledger, path).map_err(|error| error.to_string())?;
            let documents = yaml::documents(&ledger, &text, &Place::of(path)).unwrap_or_default();
            let fields = documents.first().map(|it| it.cursor().peek_json()).unwrap_or_default();
            let file = File { path: path.clone(), text, fields };
            let has = |keyword| after(keyword, Some(&file)).next().is_some();
            let single = if file.fields.get("scope").or(file.fields.get("bootstrap")).is_some() {
                files.members.push(file);
                continue;
            } else if file.fields.get("ttl").is_some() {
                &mut files.running
            } else if environment_file(&file.text).into_iter().any(|(name, _)| name.starts_with("ETCD_")) {
                &mut files.etcd
            } else if has("vrrp_instance") {
                &mut files.keepalived
            } else if has("server") {
                &mut files.haproxy
            } else {
                return Err(format!(
                    "{}: no generated host has a place for this file{TO_HOSTS}",
                    path.display()
                ));
            };
            if single.replace(file).is_some() {
                return Err(format!(
                    "{}: generated hosts share one file of this kind{TO_HOSTS}",
                    path.display()
                ));
            }
        }
        match files.members.is_empty() {
            true => Err("the files describe no member\n  help: give a patroni.yml too".to_owned()),
            false => Ok(files),
        }
    }

    /// The settings that all members share.
    fn dynamic(&self) -> &Value {
        self.running.as_ref().map_or(&self.members[0].fields["bootstrap"]["dcs"], |it| &it.fields)
    }

    /// Returns the addresses of etcd in a member's file. The error says what no generated host can offer.
    fn store_of(&self, file: &File) -> Result<Vec<(String, Option<u16>)>, String> {
        let store = file.fields.get("etcd3").unwrap_or(&file.fields["etcd"]);
        let given =
            ["hosts", "host", "url"].into_iter().find_map(|key| store.get(key)).unwrap_or(&Value::Null);
        let texts = given
            .as_array()
            .map_or(std::slice::from_ref(given), Vec::as_slice)
            .iter()
            .filter_map(Value::as_str);
        let addresses = Vec::from_iter(texts.flat_map(|it| it.split(',')).map(host_and_port));
        let lacking = if addresses.is_empty() {
            "a store other than etcd at fixed addresses"
        } else if store.to_string().contains("https") || store.get("username").is_some() {
            "the certificates and the users of etcd"
        } else if self.dynamic().get("standby_cluster").is_some() {
            "the primary of a standby cluster"
        } else if self
            .keepalived
            .as_ref()
            .is_some_and(|it| it.text.contains("unicast_") || self.haproxy.is_none())
        {
            "keepalived with `unicast_peer` or without HAProxy"
        } else {
            return Ok(addresses);
        };
        Err(format!("{}: generated hosts cannot have {lacking}{TO_HOSTS}", file.path.display()))
    }

    fn machines(&self) -> Result<Vec<Machine>, String> {
        let mut all = Vec::new();
        for (at, file) in self.members.iter().enumerate() {
            let keys = [
                "postgresql/connect_address",
                "restapi/connect_address",
                "postgresql/listen",
                "restapi/listen",
            ];
            let given = keys.into_iter().filter_map(|key| file.fields.pointer(&format!("/{key}"))?.as_str());
            let known_as = given.map(|it| host_and_port(it).0).find(|it| !it.is_empty()).unwrap_or_default();
            let own = machine(&mut all, &known_as);
            if own.member.replace(at).is_some() {
                return Err(format!(
                    "{}: another member runs on {known_as} too{TO_HOSTS}",
                    file.path.display()
                ));
            }
            own.is_original = !known_as.is_empty();
            own.name = file.fields["name"].as_str().unwrap_or_default().to_owned();
        }
        let mut store =
            self.members.iter().map(|it| self.store_of(it)).collect::<Result<Vec<_>, _>>()?.concat();
        let variables = self.etcd.iter().flat_map(|it| environment_file(&it.text));
        for (_, peers) in variables.filter(|(name, _)| name == "ETCD_INITIAL_CLUSTER") {
            let port = store[0].1;
            store.extend(peers.split(',').map(|peer| (host_and_port(peer).0, port)));
        }
        for (host, port) in store.iter().filter(|(host, _)| !host.is_empty()) {
            machine(&mut all, host).etcd.get_or_insert(port.unwrap_or(2379));
        }
        if let [_] = self.members[..] {
            let servers = after("server", self.haproxy.as_ref())
                .filter_map(|words| Some(host_and_port(words.get(1)?).0));
            let mut others = Vec::from_iter(servers);
            if others.is_empty() {
                // If one member shares its machine with etcd, the others probably do too.
                let beside =
                    all.iter().filter(|it| it.etcd.and(all[0].etcd).is_some()).map(|it| it.known_as.clone());
                others = beside.skip(1).chain(std::iter::repeat(String::new())).take(MEMBERS - 1).collect();
            }
            others.iter().for_each(|host| machine(&mut all, host).member = Some(0));
        }
        if all.iter().all(|it| it.etcd.is_none()) {
            all.iter_mut().for_each(|it| it.etcd = Some(store[0].1.unwrap_or(2379)));
        }
        let bound =
            after("bind", self.haproxy.as_ref()).filter_map(|words| Some(host_and_port(words.first()?).0));
        let proxies = match (&self.haproxy, &self.keepalived) {
            (None, _) => Vec::new(),
            (_, None) => vec![bound.max().unwrap_or_default()],
            _ => vec![String::new(); 2],
        };
        proxies.iter().for_each(|host| machine(&mut all, host).is_proxy = true);
        for at in 0..all.len() {
            let own = &all[at];
            let stem = if own.member.is_some() {
                "db"
            } else if own.is_proxy {
                "proxy"
            } else {
                "store"
            };
            let mut free = (1..)
                .map(|number| format!("{stem}{number}"))
                .filter(|name| all.iter().all(|it| it.name != *name));
            all[at].name = Some(own.name.clone())
                .filter(|it| !it.is_empty())
                .or_else(|| free.next())
                .unwrap_or_default();
        }
        Ok(all)
    }

    /// Returns the file that completes a member's own.
    fn additions(&self, file: &File, machine: &Machine, host: &Host, remarks: &mut Remarks) -> Value {
        let mut assume = |sentence: String| remarks.assumed.add(sentence, &host.name);
        let own = &file.fields;
        let mut added = json!({"name": machine.name});
        if !machine.is_original {
            for (section, usual) in [("postgresql", 5432), ("restapi", 8008)] {
                let port =
                    own[section]["listen"].as_str().and_then(|it| host_and_port(it).1).unwrap_or(usual);
                added[section] = json!({"listen": format!("0.0.0.0:{port}"), "connect_address": format!("{}:{port}", host.address)});
            }
            assume(format!(
                "Patroni runs {} with the name and the addresses of that host",
                host.shown("/etc/patroni/config.yml")
            ));
        }
        let mut releases = host.root.list("/usr/lib/postgresql");
        releases.retain(|it| host.root.has(&format!("/usr/lib/postgresql/{it}/bin/postgres")));
        if own["postgresql"]["bin_dir"].as_str().is_none_or(|it| !host.root.has(it))
            && let Some(release) = releases.iter().max_by_key(|it| it.parse::<u32>().ok())
        {
            added["postgresql"]["bin_dir"] = format!("/usr/lib/postgresql/{release}/bin").into();
            assume(format!("`bin_dir` is that of the installed PostgreSQL {release}"));
        }
        if [&own["postgresql"], &own["bootstrap"], &self.dynamic()["postgresql"]]
            .iter()
            .all(|it| it.get("pg_hba").is_none())
        {
            added["bootstrap"]["pg_hba"] = json!(["host all all all md5", "host replication all all md5"]);
            assume(
                "pg_hba.conf admits every user with a password, because the file has no `pg_hba`".to_owned(),
            );
        }
        if self.running.is_some() {
            added["bootstrap"]["dcs"] = Value::Null;
        } else {
            assume("the cluster still has the settings of `bootstrap.dcs`. If not, add what `patronictl show-config` prints".to_owned());
        }
        added
    }

    fn add_patroni(
        &self,
        file: &File,
        machine: &Machine,
        host: &mut Host,
        remarks: &mut Remarks,
    ) -> Result<(), String> {
        host.add_file("/etc/patroni/config.yml", file)?;
        let added = self.additions(file, machine, host, remarks);
        host.root.put("/etc/patroni/host.yml", root::text(&added.to_string(), 0o644));
        if let Some(running) = &self.running {
            host.add_file("/etc/patroni/show-config", running)?;
            let dynamic = json!({"bootstrap": {"dcs": running.fields}});
            host.root.put("/etc/patroni/running.yml", root::text(&dynamic.to_string(), 0o644));
        }
        let mut unit = PATRONI.to_owned();
        if file.fields.get("watchdog").is_some() {
            unit += "ExecStartPre=+chown postgres /dev/watchdog\n";
        }
        let may = if unit == PATRONI { "may not" } else { "may" };
        remarks.assumed.add(
            format!("Patroni {may} open /dev/watchdog, as the section `watchdog` or its lack suggests"),
            &host.name,
        );
        for key in ["callbacks", "pre_promote", "before_stop"] {
            if [&file.fields, self.dynamic()].iter().any(|it| it["postgresql"].get(key).is_some()) {
                remarks
                    .not_simulated
                    .add(format!("the scripts of `{key}` are missing: give them with `hosts`"), &host.name);
            }
        }
        remarks.assumed.add(
            "a generated unit runs Patroni as postgres, and restarts it after a failure".to_owned(),
            &host.name,
        );
        host.enable("patroni", Some(&unit));
        Ok(())
    }

    /// `peers` is the value of `ETCD_INITIAL_CLUSTER`.
    fn add_etcd(&self, port: u16, peers: &str, host: &mut Host, remarks: &mut Remarks) -> Result<(), String> {
        let Host { name, address, .. } = &*host;
        let mut own = format!(
            "ETCD_NAME={name}\nETCD_DATA_DIR=/var/lib/etcd/data\nETCD_INITIAL_CLUSTER={peers}\nETCD_INITIAL_CLUSTER_STATE=new\n\
             ETCD_LISTEN_PEER_URLS=http://0.0.0.0:2380\nETCD_INITIAL_ADVERTISE_PEER_URLS=http://{address}:2380\n\
             ETCD_LISTEN_CLIENT_URLS=http://0.0.0.0:{port}\nETCD_ADVERTISE_CLIENT_URLS=http://{address}:{port}\n"
        );
        let mut settings = "its default settings".to_owned();
        if let Some(file) = &self.etcd {
            host.add_file("/etc/default/etcd", file)?;
            let times = environment_file(&file.text)
                .into_iter()
                .filter(|(name, _)| name.ends_with("_TIMEOUT") || name.ends_with("_INTERVAL"));
            settings = times.fold(host.shown("/etc/default/etcd"), |text, (name, value)| {
                format!("{text}, `{name}={value}`")
            });
        } else if self.members[0].fields.get("etcd3").is_none() {
            own += "ETCD_ENABLE_V2=true\n";
        }
        host.root.put("/etc/default/etcd-member", root::text(&own, 0o644));
        remarks.assumed.add(
            format!(
                "a member of etcd runs with {settings}, and with the name and the addresses of that host"
            ),
            &host.name,
        );
        host.enable("etcd", Some(ETCD));
        Ok(())
    }
}

impl Host {
    fn add_file(&mut self, path: &str, file: &File) -> Result<(), String> {
        self.root
            .add_file(path, &file.path)
            .map_err(|error| format!("cannot read {}: {error}", file.path.display()))
    }

    /// Without a text, the unit is that of the installed package.
    fn enable(&mut self, name: &str, text: Option<&str>) {
        let file = format!("/etc/systemd/system/{name}.service");
        text.into_iter().for_each(|text| self.root.put(&file, root::text(text, 0o644)));
        self.root
            .put(&format!("/etc/systemd/system/multi-user.target.wants/{name}.service"), root::link(&file));
        self.units.get_or_insert_default().push(name.to_owned());
    }
}

pub(super) fn hosts(
    project: &Project,
    find_image: FindImage<'_>,
    remarks: &mut Remarks,
) -> Result<Vec<Host>, String> {
    let files = Files::read(&project.files)?;
    let machines = files.machines()?;
    let given = Vec::from_iter(machines.iter().map(|it| it.known_as.parse::<Ipv4Addr>().ok()));
    let last = given.iter().flatten().max().copied().unwrap_or(Ipv4Addr::new(10, 0, 0, 0));
    let floating = files.keepalived.as_ref().map_or("", |it| &it.text);
    let following = (1..).map(|step| Ipv4Addr::from_bits(last.to_bits().wrapping_add(step)));
    let mut free =
        following.filter(|it| !floating.contains(&it.to_string()) && !matches!(it.octets()[3], 0 | 255));
    let addresses = Vec::from_iter(given.iter().filter_map(|it| it.or_else(|| free.next())));
    let all = || machines.iter().zip(&addresses);
    let lines = String::from_iter(all().map(|(it, address)| {
        format!(
            "{address} {} {}\n",
            it.name,
            if it.known_as == address.to_string() { "" } else { &it.known_as }
        )
    }));
    let peers = all()
        .filter(|(it, _)| it.etcd.is_some())
        .map(|(it, address)| format!("{}=http://{address}:2380", it.name));
    let peers = Vec::from_iter(peers).join(",");
    let mut hosts = Vec::new();
    for (machine, address) in all() {
        let mut host = Host::new(&machine.name, None, find_image)?;
        host.address = *address;
        host.place = project.hints_place.clone();
        host.project = project.folder().to_owned();
        host.root.put("/etc/hosts", root::text(&format!("127.0.0.1 localhost\n{lines}"), 0o644));
        if let Some(port) = machine.etcd {
            files.add_etcd(port, &peers, &mut host, remarks)?;
        }
        if let Some(at) = machine.member {
            files.add_patroni(&files.members[at], machine, &mut host, remarks)?;
        }
        for (name, ending, file) in
            [("haproxy", "cfg", &files.haproxy), ("keepalived", "conf", &files.keepalived)]
        {
            if let (true, Some(file)) = (machine.is_proxy, file) {
                host.add_file(&format!("/etc/{name}/{name}.{ending}"), file)?;
                host.enable(name, None);
                remarks.assumed.add(format!("{name} runs with the unit of its package"), &host.name);
            }
        }
        hosts.push(host);
    }
    Ok(hosts)
}

#[cfg(test)]
mod tests {
    use super::*;

    /// Returns each machine as its name, its address in the files, and its services.
    fn placed(texts: &[&str]) -> Result<Vec<String>, String> {
        let folder = tempfile::tempdir().unwrap();
        let paths = Vec::from_iter((0..texts.len()).map(|at| folder.path().join(at.to_string())));
        paths.iter().zip(texts).for_each(|(path, text)| std::fs::write(path, text).unwrap());
        let describe = |it: &Machine| {
            let services =
                [(it.member.is_some(), " patroni"), (it.etcd.is_some(), " etcd"), (it.is_proxy, " proxy")];
            format!(
                "{}@{}{}",
                it.name,
                it.known_as,
                String::from_iter(services.iter().filter(|it| it.0).map(|it| it.1))
            )
        };
        Ok(Files::read(&paths)?.machines()?.iter().map(describe).collect())
    }

    fn member(store: &str) -> String {
        format!("scope: a\nname: pg\nrestapi: {{connect_address: '10.0.0.1:8008'}}\n{store}\n")
    }

    #[test]
    fn the_addresses_in_the_files_decide_which_services_share_a_machine() {
        assert_eq!(
            placed(&[&member("etcd3: {hosts: '10.0.0.2:2379,10.0.0.1:2379'}")]).unwrap(),
            ["pg@10.0.0.1 patroni etcd", "db1@10.0.0.2 patroni etcd", "db2@ patroni"]
        );
        assert_eq!(
            placed(&[&member("etcd: {host: 'localhost:2379'}")]).unwrap(),
            ["pg@10.0.0.1 patroni etcd", "db1@ patroni etcd", "db2@ patroni etcd"]
        );
        let proxy = "listen a\n bind *:5432\n server a 10.0.0.1:5432\n server b 10.0.0.7:5432\n";
        assert_eq!(
            placed(&[&member("etcd3: {hosts: ['Store.example.org:2379']}"), proxy]).unwrap(),
            ["pg@10.0.0.1 patroni", "store1@store.example.org etcd", "db1@10.0.0.7 patroni", "proxy1@ proxy"]
        );
    }

    #[test]
    fn what_no_generated_host_can_offer_is_refused() {
        let plain = member("etcd3: {host: a}");
        for (texts, reason) in [
            ([member("consul: {host: a}"), plain.replace(".1:", ".2:")], "other than etcd"),
            ([member("etcd3: {host: a, protocol: https}"), "ETCD_NAME=a".to_owned()], "certificates"),
            ([plain.clone(), plain.clone()], "runs on 10.0.0.1 too"),
            ([plain.clone(), "[pgbouncer]\npool_mode = session\n".to_owned()], "a place for this file"),
        ] {
            let error = placed(&[&texts[0], &texts[1]]).unwrap_err();
            assert!(error.contains(reason) && error.contains("`hosts`"), "{error}");
        }
    }
}
