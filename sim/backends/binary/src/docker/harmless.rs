//! Rewrites a project so that it shares nothing with the host or with the user's own containers.
//!
//! Only known keys pass. A new key of Compose may open another way to the host, so it is refused until it has been examined.

use crate::docker::api::text;
use crate::docker::leftovers::RUN_LABEL;
use crate::docker::{Request, Result};
use serde_json::{Map, Value, json};
use std::net::Ipv4Addr;
use std::path::Path;

const KEPT: &str = "cap_drop command configs cpu_period cpu_quota cpu_shares cpus cpuset depends_on dns_opt dns_search domainname \
    entrypoint environment expose group_add healthcheck hostname image init links mac_address mem_limit mem_reservation \
    mem_swappiness memswap_limit networks pids_limit platform read_only restart scale secrets shm_size stdin_open \
    stop_grace_period stop_signal sysctls tmpfs tty ulimits user working_dir";
/// Proxies and updaters on the host act on labels, so those go too.
const DROPPED: &str = "annotations attach build container_name develop dns env_file label_file labels logging ports profiles pull_policy";
/// These act only inside the container's own namespaces.
const CAPABILITIES: &str = "AUDIT_WRITE CHOWN DAC_OVERRIDE FOWNER FSETID IPC_LOCK KILL MKNOD NET_ADMIN NET_BIND_SERVICE NET_BROADCAST \
    NET_RAW SETFCAP SETGID SETPCAP SETUID SYS_CHROOT SYS_NICE SYS_PTRACE SYS_RESOURCE";
pub(crate) const NO_DNS_SERVER: &str = "127.0.0.1";
pub(crate) const NDOTS: &str = "ndots:1";
const LIVE_FOLDERS: [&str; 5] = ["/dev", "/proc", "/run", "/sys", "/var/run"];

fn is_among(words: &str, word: &str) -> bool {
    words.split(' ').any(|own| own == word)
}

fn items(value: &Value) -> impl Iterator<Item = &Value> {
    value.as_array().into_iter().flatten()
}

fn refusal(place: &str, what: &str) -> String {
    format!(
        "{place} has {what}, which can reach beyond the project, so it does not run on Docker. Remove that in a copy of the file, \
         give the service `x-firedrill: {{ignore: true}}`, or simulate with --real"
    )
}

/// Returns the project under a new name. The sources of its bind mounts are still the user's.
pub(crate) fn rewrite(original: &Value, request: &Request, name: &str) -> Result<Value> {
    let labels = json!({ RUN_LABEL: name });
    let mut project =
        json!({ "name": name, "services": {}, "networks": {}, "volumes": {}, "secrets": {}, "configs": {} });
    for container in &request.containers {
        let mut service = service(original, &container.service, request)?;
        let own = json!({ "image": container.image, "labels": labels, "pull_policy": "never", "logging": { "driver": "json-file" } });
        service.extend(own.as_object().cloned().unwrap_or_default());
        if !service.contains_key("network_mode") {
            keep_look_ups_inside(&mut service);
        }
        let service = Value::Object(service);
        for key in service["networks"].as_object().into_iter().flat_map(Map::keys) {
            project["networks"][key] = network(&original["networks"][key], key, &labels)?;
        }
        for mount in items(&service["volumes"])
            .filter(|mount| mount["type"] == "volume" && mount["source"].is_string())
        {
            let key = text(&mount["source"]);
            own_definition(&original["volumes"][key], "volume", key)?;
            project["volumes"][key] = json!({ "labels": labels });
        }
        for (kind, noun) in [("secrets", "secret"), ("configs", "config")] {
            for key in items(&service[kind]).map(|used| text(&used["source"])) {
                let mut definition = own_definition(&original[kind][key], noun, key)?;
                definition.retain(|field, _| ["file", "environment", "content"].contains(&field.as_str()));
                definition
                    .get("file")
                    .map_or(Ok(()), |file| check_source(text(file), &format!("the {noun} `{key}`")))?;
                project[kind][key] = definition.into();
            }
        }
        project["services"][&container.service] = service;
    }
    Ok(project)
}

/// Takes the host's DNS servers away from a container, because the engine would pass every unknown name on to them.
/// The engine then leaves such a lookup unanswered, unless `ndots` is set and the name has no dot. With that option, the name of a
/// stopped container fails at once, as it does on a usual host.
fn keep_look_ups_inside(service: &mut Map<String, Value>) {
    let options =
        service.get("dns_opt").into_iter().flat_map(items).filter(|it| !text(it).starts_with("ndots"));
    let options = Vec::from_iter(options.cloned().chain([NDOTS.into()]));
    service.extend([("dns".to_owned(), json!([NO_DNS_SERVER])), ("dns_opt".to_owned(), options.into())]);
    service.entry("dns_search").or_insert(json!(["."]));
}

fn own_definition(definition: &Value, noun: &str, key: &str) -> Result<Map<String, Value>> {
    match definition["external"] {
        Value::Null | Value::Bool(false) => Ok(definition.as_object().cloned().unwrap_or_default()),
        _ => Err(refusal(&format!("the {noun} `{key}`"), "`external`")),
    }
}

fn network(original: &Value, key: &str, labels: &Value) -> Result<Value> {
    let place = format!("the network `{key}`");
    own_definition(original, "network", key)?;
    if !["", "bridge"].contains(&text(&original["driver"])) {
        return Err(refusal(&place, &format!("the driver `{}`", text(&original["driver"]))));
    } else if original["enable_ipv6"] == true {
        return Err(format!(
            "{place} has IPv6, which a partition on Docker would not block. Remove `enable_ipv6` in a copy of the file"
        ));
    }
    // Without an address on the bridge, containers cannot reach the host, and the host gets no route to their subnet.
    let options = json!({ "com.docker.network.bridge.inhibit_ipv4": "true" });
    let subnets = Vec::from_iter(items(&original["ipam"]["config"]).cloned().map(with_gateway));
    Ok(json!({ "internal": true, "labels": labels, "driver_opts": options, "ipam": { "config": subnets } }))
}

/// Newer engines reserve no gateway in such a network, so the first container would get the address below its usual one.
fn with_gateway(mut subnet: Value) -> Value {
    let first =
        text(&subnet["subnet"]).split_once('/').and_then(|(address, _)| address.parse::<Ipv4Addr>().ok());
    if let Some(first) = first
        && subnet["gateway"].is_null()
        && subnet["ip_range"].is_null()
    {
        subnet["gateway"] = Ipv4Addr::from_bits(first.to_bits() | 1).to_string().into();
    }
    subnet
}

fn service(project: &Value, name: &str, request: &Request) -> Result<Map<String, Value>> {
    let original = &project["services"][name];
    let place = format!("the service `{name}`");
    let mut service =
        original.as_object().cloned().ok_or_else(|| format!("Compose does not know {place}"))?;
    service.retain(|key, _| !key.starts_with("x-") && !is_among(DROPPED, key));
    for (key, value) in &service {
        if let Some(what) = danger(key, value) {
            return Err(refusal(&place, &what));
        }
    }
    for mount in service.get_mut("volumes").and_then(Value::as_array_mut).into_iter().flatten() {
        if mount["type"] == "bind" {
            check_source(text(&mount["source"]), &place)?;
            *mount = json!({ "type": "bind", "source": mount["source"], "target": mount["target"], "read_only": mount["read_only"] == true });
        }
    }
    let count = |service: &str| request.containers.iter().filter(|it| it.service == service).count();
    service
        .get_mut("depends_on")
        .and_then(Value::as_object_mut)
        .into_iter()
        .for_each(|all| all.retain(|other, _| count(other) > 0));
    let is_there = |link: &Value| count(text(link).split(':').next().unwrap_or_default()) > 0;
    if let Some(all) = service.get_mut("links").and_then(Value::as_array_mut) {
        all.retain(is_there);
    }
    // The container gets another name, so the one that other services may use becomes an alias.
    let usual = (count(name) == 1).then(|| format!("{}-{name}-1", text(&project["name"])));
    let alias = original["container_name"].as_str().map(str::to_owned).or(usual);
    for attachment in
        service.get_mut("networks").and_then(Value::as_object_mut).into_iter().flat_map(Map::values_mut)
    {
        let aliases =
            Vec::from_iter(items(&attachment["aliases"]).cloned().chain(alias.clone().map(Value::from)));
        attachment["aliases"] = aliases.into();
    }
    Ok(service)
}

/// Names the part of a service's key that reaches beyond the project.
fn danger(key: &str, value: &Value) -> Option<String> {
    let first = |is_safe: &dyn Fn(&str) -> bool| {
        items(value).map(text).find(|it| !is_safe(it)).map(|it| format!("`{key}: {it}`"))
    };
    let is_own =
        |mode: &str| mode.starts_with("service:") || ["none", "private", "shareable"].contains(&mode);
    match key {
        "network_mode" | "ipc" | "pid" => (!is_own(text(value))).then(|| format!("`{key}: {}`", text(value))),
        "cap_add" => first(&|it| is_among(CAPABILITIES, it.to_uppercase().trim_start_matches("CAP_"))),
        "security_opt" => first(&|it| it.starts_with("no-new-privileges")),
        "volumes_from" => first(&|it| !it.starts_with("container:")),
        "extra_hosts" => value.to_string().contains("host-gateway").then(|| "`host-gateway`".to_owned()),
        "deploy" => {
            items(&value["resources"]["reservations"]["devices"]).next().map(|_| "`devices`".to_owned())
        }
        "volumes" => {
            let mut kinds = items(value).map(|mount| text(&mount["type"]));
            kinds
                .find(|kind| !is_among("bind volume tmpfs", kind))
                .map(|kind| format!("a mount of the type `{kind}`"))
        }
        _ => (!is_among(KEPT, key) && *value != false).then(|| format!("`{key}`")),
    }
}

/// Only files and folders can be copied.
fn check_source(source: &str, place: &str) -> Result<()> {
    let path = Path::new(source);
    let resolved = path.canonicalize().unwrap_or_else(|_| path.to_owned());
    let is_live =
        |path: &Path| path.parent().is_none() || LIVE_FOLDERS.iter().any(|folder| path.starts_with(folder));
    let is_special = path.metadata().is_ok_and(|it| !it.is_file() && !it.is_dir());
    match is_live(path) || is_live(&resolved) || is_special || source.ends_with("docker.sock") {
        true => Err(refusal(place, &format!("a mount of {source}"))),
        false => Ok(()),
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::docker::Container;

    fn rewritten(service: Value, rest: Value) -> Result<Value> {
        let mut project = rest;
        project["name"] = "shop".into();
        project["services"] = json!({ "db": service, "ignored": { "privileged": true } });
        let db = Container { service: "db".to_owned(), image: "redis:8".to_owned(), ..Container::default() };
        rewrite(&project, &Request { containers: vec![db], ..Request::default() }, "own")
    }

    #[test]
    fn the_copy_shares_no_name_port_volume_or_label_with_the_original() {
        let service = json!({
            "container_name": "cache", "ports": [{ "published": "1" }], "labels": { "proxy": "on" }, "networks": { "back": null },
            "volumes": [{ "type": "volume", "source": "data" }], "depends_on": { "ignored": {} }, "privileged": false,
        });
        let rest = json!({
            "networks": { "back": { "name": "shared", "driver_opts": { "a": "b" } } },
            "volumes": { "data": { "name": "precious", "driver_opts": { "device": "/srv" } } },
        });
        let copy = rewritten(service, rest).unwrap();
        for gone in ["shared", "precious", "/srv", "ports", "proxy", "container_name", "ignored"] {
            assert!(!copy.to_string().contains(gone), "{gone}: {copy}");
        }
        assert_eq!(copy["networks"]["back"]["internal"], true);
        assert_eq!(copy["services"]["db"]["networks"]["back"]["aliases"], json!(["cache"]));
        assert_eq!(copy["services"]["db"]["image"], "redis:8");
    }

    #[test]
    fn every_way_to_the_host_is_refused_by_its_name() {
        let bind = |source: &str| json!({ "volumes": [{ "type": "bind", "source": source }] });
        let external = json!({ "a": { "external": true } });
        for (service, rest, word) in [
            (json!({ "privileged": true }), json!({}), "privileged"),
            (json!({ "network_mode": "host" }), json!({}), "network_mode: host"),
            (json!({ "network_mode": "bridge" }), json!({}), "network_mode: bridge"),
            (json!({ "pid": "container:other" }), json!({}), "pid"),
            (json!({ "cap_add": ["net_admin", "SYS_TIME"] }), json!({}), "SYS_TIME"),
            (json!({ "security_opt": ["seccomp=unconfined"] }), json!({}), "seccomp"),
            (json!({ "devices": [] }), json!({}), "devices"),
            (json!({ "use_api_socket": true }), json!({}), "use_api_socket"),
            (json!({ "volumes_from": ["container:other"] }), json!({}), "container:other"),
            (bind("/no/such/docker.sock"), json!({}), "docker.sock"),
            (bind("/"), json!({}), "a mount of /"),
            (json!({ "networks": { "a": null } }), json!({ "networks": external }), "external"),
            (
                json!({ "networks": { "a": null } }),
                json!({ "networks": { "a": { "driver": "macvlan" } } }),
                "macvlan",
            ),
            (
                json!({ "volumes": [{ "type": "volume", "source": "a" }] }),
                json!({ "volumes": external }),
                "external",
            ),
            (json!({ "secrets": [{ "source": "a" }] }), json!({ "secrets": external }), "external"),
        ] {
            let refusal = rewritten(service, rest).expect_err(word);
            assert!(refusal.contains(word), "{refusal}");
        }
    }
}
