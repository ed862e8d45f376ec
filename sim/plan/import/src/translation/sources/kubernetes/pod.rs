//! Turns a workload into pods, and evaluates the start of their containers.

use super::objects::{Object, Objects};
use crate::Error;
use crate::translation::containers::calls::Call;
use crate::translation::containers::files::{Chunk, Mount, Source, Text, Volume, Volumes, absolute};
use crate::translation::containers::image::Image;
use crate::translation::containers::{Container, Launch, Started};
use crate::translation::formats::dotenv::{self, Variables};
use crate::translation::formats::yaml::Cursor;
use crate::translation::input::{Ledger, Place, unknown};
use crate::translation::redis::foreign;
use std::collections::BTreeMap;
use std::rc::Rc;

/// Scripts may treat the pods of a StatefulSet differently by their number. This many are evaluated, and the rest are like the last one.
const PODS_EVALUATED: u32 = 12;

/// The kinds of volumes that are empty in a new pod.
const TRANSIENT: [&str; 3] = ["emptyDir", "ephemeral", "downwardAPI"];
/// The kinds of volumes that outlive a pod.
const PERSISTENT: [&str; 8] = [
    "persistentVolumeClaim",
    "hostPath",
    "nfs",
    "cephfs",
    "rbd",
    "gcePersistentDisk",
    "awsElasticBlockStore",
    "azureDisk",
];

pub(super) struct Workload<'a> {
    pub object: &'a Object<'a>,
    pub name: &'a str,
    pub pods: Vec<Pod<'a>>,
}

pub(super) struct Pod<'a> {
    pub name: String,
    /// The number of pods that this one stands for.
    pub count: u32,
    pub volumes: Volumes,
    /// The init containers come first.
    pub containers: Vec<PodContainer<'a>>,
}

#[derive(Clone)]
pub(super) struct PodContainer<'a> {
    pub name: &'a str,
    pub node: Cursor<'a>,
    pub is_init: bool,
    pub container: Container,
    pub started: Started,
    /// What is wrong with it. This matters only if it belongs to the deployment.
    pub problems: Vec<(Place, String, String)>,
}

impl Pod<'_> {
    /// Returns what its servers' containers and its init containers send to servers. Sidecars are reported as a whole.
    pub fn calls(&self) -> impl Iterator<Item = &Call> {
        let has_server = self.containers.iter().any(|own| !own.started.launches.is_empty());
        let followed = self
            .containers
            .iter()
            .filter(move |own| !has_server || own.is_init || !own.started.launches.is_empty());
        followed.flat_map(|own| &own.started.calls)
    }
}

impl<'a> Workload<'a> {
    pub fn read(ledger: &Ledger, objects: &Objects<'a>, object: &'a Object<'a>) -> Result<Self, Error> {
        let spec = object.template().get("spec");
        let mut reader =
            Reader { ledger, objects, object, volumes: Volumes::default(), by_name: BTreeMap::new() };
        reader.read_volumes(spec)?;
        let init = spec
            .get("initContainers")
            .items()
            .map(|node| (node, node.get("restartPolicy").text() != Some("Always")));
        let all = init.chain(spec.get("containers").items().map(|node| (node, false)));
        let containers: Vec<PodContainer<'a>> =
            all.map(|(node, is_init)| reader.container(node, is_init)).collect::<Result<_, _>>()?;

        let count = object.node.at("spec/replicas").count()?.unwrap_or(1);
        let evaluated = count.min(if object.kind == "StatefulSet" { PODS_EVALUATED } else { 1 });
        let mut pods: Vec<Pod<'a>> = Vec::new();
        for number in 0..evaluated {
            let name = match object.kind {
                "StatefulSet" => format!("{}-{number}", object.name),
                "Pod" => object.name.to_owned(),
                _ => unknown::placeholder("HOSTNAME"),
            };
            let count = if number + 1 == evaluated { count - number } else { 1 };
            let mut pod =
                Pod { name, count, volumes: reader.volumes.clone(), containers: containers.clone() };
            for (at, own) in pod.containers.iter_mut().enumerate() {
                name_pod(&mut own.container, &pod.name, number);
                own.started = own.container.start(ledger, &mut pod.volumes)?;
                // The first pod's containers account for those of all pods.
                pods.iter_mut().take(1).for_each(|first| first.containers[at].started.absorb(&own.started));
            }
            pods.push(pod);
        }
        Ok(Workload { object, name: object.name, pods })
    }

    /// Returns the `spec` of its pods.
    pub fn spec(&self) -> Cursor<'a> {
        self.object.template().get("spec")
    }

    pub fn launches(&self) -> impl Iterator<Item = &Launch> {
        self.pods.iter().flat_map(|pod| &pod.containers).flat_map(|own| &own.started.launches)
    }

    pub fn runs_redis(&self) -> bool {
        self.launches().any(|launch| launch.program.is_redis())
    }
}

/// Fills in the name and the number of a pod.
fn name_pod(container: &mut Container, name: &str, number: u32) {
    container.hostname = name.to_owned();
    let arguments =
        container.entrypoint.iter_mut().chain(&mut container.command).flatten().map(|word| &mut word.text);
    for text in arguments.chain(container.variables.values_mut().map(|variable| &mut variable.value)) {
        *text = text
            .replace(&unknown::placeholder("POD_NAME"), name)
            .replace(&unknown::placeholder("POD_INDEX"), &number.to_string());
    }
}

struct Reader<'r, 'a> {
    ledger: &'r Ledger,
    objects: &'r Objects<'a>,
    object: &'a Object<'a>,
    volumes: Volumes,
    by_name: BTreeMap<&'a str, usize>,
}

impl<'a> Reader<'_, 'a> {
    fn read_volumes(&mut self, spec: Cursor<'a>) -> Result<(), Error> {
        for node in spec.get("volumes").items() {
            let mut volume = Volume { place: node.place(), ..Volume::default() };
            volume.is_persistent = PERSISTENT.iter().any(|kind| node.get(kind).exists());
            TRANSIENT
                .iter()
                .chain(&PERSISTENT)
                .for_each(|kind| node.get(kind).ignore("only whether a volume outlives its pod matters"));
            for source in node.at("projected/sources").items().chain([node]) {
                self.add_files(&mut volume, "ConfigMap", source.get("configMap"))?;
                self.add_files(&mut volume, "Secret", source.get("secret"))?;
            }
            self.by_name.insert(node.get("name").text().unwrap_or_default(), self.volumes.add(volume));
        }
        for claim in self.object.node.at("spec/volumeClaimTemplates").items() {
            let volume = Volume { place: claim.place(), is_persistent: true, ..Volume::default() };
            self.by_name
                .insert(claim.at("metadata/name").text().unwrap_or_default(), self.volumes.add(volume));
        }
        Ok(())
    }

    fn add_files(&self, volume: &mut Volume, kind: &'a str, source: Cursor<'a>) -> Result<(), Error> {
        let Some(name) = source.get("name").text().or_else(|| source.get("secretName").text()) else {
            return Ok(());
        };
        let paths: BTreeMap<&str, &str> = source
            .get("items")
            .items()
            .filter_map(|item| item.get("key").text().zip(item.get("path").text()))
            .collect();
        let is_optional = source.get("optional").switch() == Some(true);
        let Some(object) = self.objects.find(self.object, kind, name) else {
            if !is_optional {
                volume.source = Source::Absent(format!("the {kind} `{name}` is not among the manifests"));
            }
            return Ok(());
        };
        for (key, content, node) in
            object.data().filter(|(key, ..)| paths.is_empty() || paths.contains_key(key))
        {
            self.ledger.charge_text(content.text.len() + 200, &content.place)?;
            volume.files.insert(
                paths.get(key).copied().unwrap_or(key).to_owned(),
                Some((Rc::new(Text::from(content)), node.entry().cloned())),
            );
        }
        Ok(())
    }

    fn container(&mut self, node: Cursor<'a>, is_init: bool) -> Result<PodContainer<'a>, Error> {
        let name = node.get("name").text().unwrap_or_default();
        let reference = node.get("image").text().unwrap_or_default();
        foreign::check_name(reference, &format!("container `{name}`: "))?;
        let mut problems = Vec::new();
        let variables = self.variables(node, &mut problems)?;
        let words = |key: &str| {
            let word = |item| {
                Chunk::take(item)
                    .map(|word| Ok(word.with(&self.expanded(&word.text, &variables, &word.place)?)))
            };
            let words: Vec<Chunk> = node.get(key).items().filter_map(word).collect::<Result<_, Error>>()?;
            Ok::<_, Error>(Some(words).filter(|words| !words.is_empty()))
        };
        let (entrypoint, command) = (words("command")?, words("args")?);
        let mut mounts = vec![Mount { is_layer: true, ..self.volumes.mount("/", Volume::default()) }];
        for mount in node.get("volumeMounts").items() {
            let (path, sub_path) = (
                mount.get("mountPath").text(),
                mount.get("subPath").text().or(mount.get("subPathExpr").text()),
            );
            let Some((path, volume)) =
                path.zip(mount.get("name").text().and_then(|name| self.by_name.get(name)))
            else {
                problems.push((
                    mount.place(),
                    "volumeMounts".to_owned(),
                    "the pod has no volume of this name".to_owned(),
                ));
                continue;
            };
            // Kubernetes mounts ConfigMaps and Secrets read-only, whatever the mount says.
            let is_given = |own: Cursor<'_>| {
                own.get("name").peek() == mount.get("name").peek()
                    && ["configMap", "secret", "projected"].iter().any(|kind| own.get(kind).exists())
            };
            mounts.push(Mount {
                is_read_only: mount.get("readOnly").peek_bool() == Some(true)
                    || self.object.template().at("spec/volumes").items().any(is_given),
                path: absolute("/", path),
                volume: *volume,
                sub_path: sub_path.unwrap_or_default().to_owned(),
                ..Mount::default()
            });
        }
        let container = Container {
            place: node.place(),
            image: Image::of(reference, &variables),
            entrypoint,
            command,
            variables,
            working_dir: node.get("workingDir").text().map(str::to_owned),
            mounts,
            ..Container::default()
        };
        Ok(PodContainer { name, node, is_init, container, started: Started::default(), problems })
    }

    fn variables(
        &self,
        container: Cursor<'a>,
        problems: &mut Vec<(Place, String, String)>,
    ) -> Result<Variables, Error> {
        let mut variables = Variables::new();
        let set = |variables: &mut Variables, at: Cursor<'_>, place: Place, name: &str, value: String| {
            let entry = at.entry().map(|entry| entry.child(place, name)).transpose()?;
            dotenv::set(variables, name, value, entry);
            Ok::<_, Error>(())
        };
        for source in container.get("envFrom").items() {
            let prefix = source.get("prefix").text().unwrap_or_default();
            for (kind, reference) in
                [("ConfigMap", source.get("configMapRef")), ("Secret", source.get("secretRef"))]
            {
                let Some(name) = reference.get("name").text() else { continue };
                let (object, is_optional) = (
                    self.objects.find(self.object, kind, name),
                    reference.get("optional").switch() == Some(true),
                );
                if object.is_none() && !is_optional {
                    problems.push((
                        source.place(),
                        "envFrom".to_owned(),
                        format!("the {kind} `{name}` is not among the manifests"),
                    ));
                }
                for (key, value, node) in object.into_iter().flat_map(Object::data) {
                    node.mark_used();
                    set(&mut variables, source, value.place, &format!("{prefix}{key}"), value.text)?;
                }
            }
        }
        for item in container.get("env").items() {
            let name = item.get("name").text().unwrap_or_default();
            let value = match self.referenced(item.get("valueFrom"), name) {
                Some(value) => value,
                None => {
                    self.expanded(item.get("value").text().unwrap_or_default(), &variables, &item.place())?
                }
            };
            set(&mut variables, item, item.place(), name, value)?;
        }
        Ok(variables)
    }

    /// Returns the value that `valueFrom` names, or a placeholder.
    fn referenced(&self, source: Cursor<'a>, variable: &str) -> Option<String> {
        for (kind, reference) in
            [("ConfigMap", source.get("configMapKeyRef")), ("Secret", source.get("secretKeyRef"))]
        {
            let Some((name, key)) = reference.get("name").text().zip(reference.get("key").text()) else {
                continue;
            };
            let data = self.objects.find(self.object, kind, name).into_iter().flat_map(Object::data);
            let found = data.filter(|(own, ..)| *own == key).last().inspect(|(.., node)| node.mark_used());
            return Some(
                found.map_or_else(
                    || unknown::placeholder(&format!("{name}_{key}")),
                    |(_, value, _)| value.text,
                ),
            );
        }
        source.is_map().then(|| match source.at("fieldRef/fieldPath").text().unwrap_or_default() {
            "metadata.name" => unknown::placeholder("POD_NAME"),
            "metadata.namespace" => self.object.namespace.unwrap_or("default").to_owned(),
            path if path.contains("pod-index") => unknown::placeholder("POD_INDEX"),
            _ => unknown::placeholder(variable),
        })
    }

    /// Replaces each `$(NAME)` that names a variable, as Kubernetes does. The variable then counts as used.
    fn expanded(&self, text: &str, variables: &Variables, place: &Place) -> Result<String, Error> {
        let (mut out, mut rest) = (String::new(), text);
        while let Some((before, after)) = rest.split_once('$') {
            let length = after.get(1..).map_or(0, crate::translation::formats::interpolation::name_length);
            let name = after
                .strip_prefix('(')
                .filter(|inner| inner[length..].starts_with(')'))
                .map(|inner| &inner[..length]);
            out += before;
            rest = match name.and_then(|name| variables.get(name)) {
                Some(variable) => {
                    self.ledger.charge_text(variable.value.len(), place)?;
                    variable.entry.iter().for_each(|entry| entry.mark_used());
                    out += &variable.value;
                    &after[length + 2..]
                }
                None => {
                    out.push('$');
                    after.strip_prefix('$').unwrap_or(after)
                }
            };
        }
        Ok(out + rest)
    }
}
