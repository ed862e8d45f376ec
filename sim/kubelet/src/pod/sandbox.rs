//! Translates a container of a pod for the runtime: its command, its security context, its mounts and its files for the network.

use super::environment::expand;
use super::volumes::{self, SHARED_MEMORY};
use super::{Context, Pod};
use crate::object::{Object, thousandths};
use firedrill_binary::orchestration::NAME_SERVER;
use firedrill_binary::{Command, Mount, Sandbox, Source};
use serde_json::Value;
use std::collections::BTreeMap;
use std::net::Ipv4Addr;
use std::path::Path;

impl Pod {
    pub(super) fn create_container(&mut self, at: usize, context: &mut Context<'_>) -> Result<(), String> {
        let (pod, node) = (self.object.clone(), self.containers[at].node);
        let (container, (slot, address)) =
            (self.containers[at].spec(&pod), self.slot.zip(self.address).expect("the pod is prepared"));
        let image = (context.common.settings.images)(container["image"].text())
            .inspect_err(|why| context.runtime.abort(why.clone()))?;
        let variables = self.variables(container, context)?;
        let expanded = |field: &str| {
            container[field].items().iter().map(|word| expand(word.text(), &variables)).collect::<Vec<_>>()
        };
        let mut command = Command::new(match (expanded("command"), expanded("args")) {
            (program, arguments) if !program.is_empty() => [program, arguments].concat(),
            (_, arguments) if !arguments.is_empty() => [image.config.entrypoint.clone(), arguments].concat(),
            _ => [&image.config.entrypoint[..], &image.config.command].concat(),
        });
        let (short, full) = host_names(&pod);
        let mut sandbox = Sandbox::new(
            image.clone(),
            full.filter(|_| pod["spec"]["setHostnameAsFQDN"] == true).unwrap_or(short),
        );
        apply_security(&mut sandbox, &pod["spec"]["securityContext"], &container["securityContext"])?;
        sandbox.working_directory =
            container["workingDir"].as_str().map_or(sandbox.working_directory, str::to_owned);
        let limit = |name: &str| thousandths(&container["resources"]["limits"][name]);
        (sandbox.memory_limit, sandbox.cpu_limit) =
            (limit("memory").map(|it| it / 1_000), limit("cpu").map(|it| it as u32));
        sandbox.mounts =
            container["volumeMounts"].items().iter().map(|mount| self.mount(mount, &variables)).collect();
        self.add_usual_mounts(&mut sandbox, container, node, address);
        command.environment = image.config.environment.clone().into_iter().chain(variables).collect();
        context.common.slots[slot].environments.insert(node, command.environment.clone());
        context.runtime.start_container(node, sandbox, command);
        self.containers[at].begin_life(&pod, context.runtime.now());
        Ok(())
    }

    fn source_of(&self, volume: &str) -> Source {
        Source::Volume { name: self.volumes[volume].0.clone(), copies_image: false }
    }

    fn mount(&self, spec: &Value, variables: &BTreeMap<String, String>) -> Mount {
        let volume =
            self.object["spec"]["volumes"].items().iter().find(|volume| volume["name"] == spec["name"]);
        let mut mount = Mount::new(
            self.source_of(spec["name"].text()),
            format!("/{}", spec["mountPath"].text().trim_matches('/')),
        );
        mount.is_read_only = spec["readOnly"] == true || volume.is_some_and(volumes::is_read_only);
        mount.sub_path = spec["subPath"]
            .as_str()
            .map_or_else(|| expand(spec["subPathExpr"].text(), variables), str::to_owned);
        mount
    }

    /// Adds what the kubelet and containerd mount in every container, unless the container has its own mount there.
    fn add_usual_mounts(&self, sandbox: &mut Sandbox, container: &Value, node: usize, address: Ipv4Addr) {
        let file = |path: &str, text: String, mode| {
            Mount::new(Source::File { content: text.into(), mode, user: 0, group: 0 }, path)
        };
        let mut usual = vec![
            file("/etc/hosts", hosts(&self.object, address), 0o644),
            file("/etc/hostname", format!("{}\n", sandbox.host_name), 0o644),
            file("/etc/resolv.conf", resolver(&self.object), 0o644),
            file(container["terminationMessagePath"].text(), String::new(), 0o666),
            Mount::new(self.source_of(SHARED_MEMORY), SHARED_MEMORY),
        ];
        let of_image = |path: &String| {
            Mount::new(
                Source::Volume { name: format!("{node}:{path}"), copies_image: true },
                format!("/{}", path.trim_matches('/')),
            )
        };
        usual.extend(sandbox.image.config.volumes.iter().map(of_image));
        usual.retain(|mount| {
            sandbox.mounts.iter().all(|own| Path::new(&own.target) != Path::new(&mount.target))
        });
        sandbox.mounts.extend(usual);
    }
}

fn apply_security(sandbox: &mut Sandbox, of_pod: &Value, own: &Value) -> Result<(), String> {
    let setting = |name: &str| own.get(name).or(of_pod.get(name));
    let user = setting("runAsUser")
        .map_or_else(|| sandbox.user.split(':').next().unwrap_or_default().to_owned(), Value::to_string);
    // The kubelet cannot tell whether a name stands for root (`verifyRunAsNonRoot`).
    if setting("runAsNonRoot").is_some_and(|it| *it == true) && !matches!(user.parse(), Ok(1_u32..)) {
        return Err("`runAsNonRoot` needs a numeric user other than 0. Set `runAsUser`".to_owned());
    }
    sandbox.user = setting("runAsGroup").map_or(user.clone(), |group| format!("{user}:{group}"));
    sandbox.groups = of_pod
        .get("fsGroup")
        .into_iter()
        .chain(of_pod["supplementalGroups"].items())
        .map(Value::to_string)
        .collect();
    (sandbox.added_capabilities, sandbox.dropped_capabilities) = match own["privileged"] == true {
        true => (vec!["ALL".to_owned()], Vec::new()),
        false => (own["capabilities"]["add"].texts(), own["capabilities"]["drop"].texts()),
    };
    sandbox.no_new_privileges = own["allowPrivilegeEscalation"] == false;
    sandbox.has_read_only_root = own["readOnlyRootFilesystem"] == true;
    Ok(())
}

/// Returns the host name of a pod, and its full name if it has a subdomain.
fn host_names(pod: &Value) -> (String, Option<String>) {
    let name = pod["spec"]["hostname"].as_str().unwrap_or(pod.name());
    let short = name.get(..63).unwrap_or(name).trim_end_matches(['-', '.']);
    (
        short.to_owned(),
        pod["spec"]["subdomain"]
            .as_str()
            .map(|domain| format!("{short}.{domain}.{}.svc.cluster.local", pod.namespace())),
    )
}

fn hosts(pod: &Value, address: Ipv4Addr) -> String {
    let (short, full) = host_names(pod);
    let mut text = "127.0.0.1\tlocalhost\n::1\tlocalhost ip6-localhost ip6-loopback\n".to_owned();
    text += &format!("{address}\t{}{short}\n", full.map(|name| name + "\t").unwrap_or_default());
    text.extend(
        pod["spec"]["hostAliases"]
            .items()
            .iter()
            .map(|it| format!("{}\t{}\n", it["ip"].text(), it["hostnames"].texts().join("\t"))),
    );
    text
}

fn resolver(pod: &Value) -> String {
    let (config, mut options) = (&pod["spec"]["dnsConfig"], BTreeMap::from([("ndots", Some("5"))]));
    options.extend(
        config["options"].items().iter().map(|option| (option["name"].text(), option["value"].as_str())),
    );
    let options = options
        .iter()
        .map(|(name, value)| value.map_or((*name).to_owned(), |value| format!("{name}:{value}")));
    let searches: String =
        config["searches"].items().iter().flat_map(|domain| [" ", domain.text()]).collect();
    format!(
        "search {}.svc.cluster.local svc.cluster.local cluster.local{searches}\nnameserver {NAME_SERVER}\noptions {}\n",
        pod.namespace(),
        Vec::from_iter(options).join(" ")
    )
}
