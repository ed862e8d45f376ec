//! Finds the parts of Compose files, manifests and mounted files from which a container takes its settings.

use super::Surroundings;
use super::draft::{Region, Texts};
use super::outline::{Node, documents};
use crate::profiles::running::OptionValues;
use std::collections::BTreeSet;
use std::path::{Component, Path, PathBuf};

/// A service may extend this many others in a row, which also ends a cycle.
const EXTENDS_MAX: usize = 8;

/// A container of the running deployment.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct Container {
    /// The service of a Compose file, or the name of a pod, which begins with that of its workload.
    pub service: String,
    /// The name that it has in its pod. It is empty in Compose.
    pub name: String,
    pub settings: OptionValues,
    /// A service of a host has no definition in YAML, and knows its files instead. These are the ends of their paths.
    pub files: Vec<String>,
}

impl Container {
    pub fn new(service: &str, name: &str, settings: OptionValues) -> Container {
        Container { service: service.to_owned(), name: name.to_owned(), settings, files: Vec::new() }
    }
}

/// The mappings that define one thing, with the one that overrides the others first.
#[derive(Clone)]
pub(super) struct Definition(Vec<Node>);

impl Definition {
    pub fn get(&self, key: &str) -> Option<&Node> {
        self.0.iter().find_map(|it| it.get(key))
    }

    fn all<'a>(&'a self, key: &'a str) -> impl Iterator<Item = &'a Node> {
        self.0.iter().filter_map(move |it| it.get(key))
    }

    fn items<'a>(&'a self, key: &'a str) -> impl Iterator<Item = &'a Node> {
        self.all(key).flat_map(|it| if it.scalar().is_some() { std::slice::from_ref(it) } else { it.items() })
    }

    /// The mapping to which a key is added.
    pub fn own(&self) -> &Node {
        &self.0[0]
    }

    pub fn regions(&self) -> Vec<Region> {
        self.0.iter().flat_map(Node::regions).collect()
    }
}

/// A mounted file, or an entry of a ConfigMap.
#[derive(Clone)]
pub(super) struct Mounted {
    pub name: String,
    pub region: Region,
    /// Whether it comes with a whole folder, whose other files may be meant for other containers.
    is_in_folder: bool,
}

/// Everything from which one container takes its settings.
#[derive(Clone, Default)]
pub(super) struct Scope {
    /// Its service, or its entry in the list `containers`.
    pub definition: Option<Definition>,
    pub pod: Option<Definition>,
    pub stateful_set: Option<Definition>,
    /// The object that has its pod or the template of its pod.
    pub workload: Option<Node>,
    /// Whether the manifests do not define its pod, because an operator makes that.
    pub is_of_operator: bool,
    /// Its commands, its variables and its mounted files.
    pub regions: Vec<Region>,
    /// Its whole service or pod.
    pub whole: Vec<Region>,
    pub files: Vec<Mounted>,
    pub settings: OptionValues,
    /// The service or the workload, and the name in the pod.
    service: String,
    name: String,
}

pub(super) struct Scopes {
    /// The scopes of the containers that a change concerns.
    pub own: Vec<Scope>,
    pub bystanders: Vec<Scope>,
    /// The Kubernetes objects that a change may edit.
    pub objects: Vec<Node>,
}

pub(super) fn scopes(texts: &Texts, context: &Surroundings<'_>) -> Scopes {
    let reader = Reader::new(texts, context);
    let objects = reader.documents.iter().filter(|it| is_object(it)).cloned().collect();
    let all = if context.containers.is_empty() { Vec::new() } else { reader.scopes() };
    let scope_of = |container: &Container| {
        if !container.files.is_empty() {
            return Some(reader.on_host(container));
        }
        let fits = |it: &&Scope| {
            let rest = container.service.strip_prefix(&it.service);
            it.name == container.name
                && rest.is_some_and(|rest| rest.is_empty() || it.pod.is_some() && rest.starts_with('-'))
        };
        let scope = all.iter().filter(fits).max_by_key(|it| it.service.len())?;
        Some(Scope { settings: container.settings.clone(), ..scope.clone() })
    };
    let own = Vec::from_iter(context.containers.iter().filter_map(scope_of));
    if own.is_empty() {
        return Scopes { own: vec![reader.remainder(context.containers)], bystanders: Vec::new(), objects };
    }
    let is_other = |it: &Scope| own.iter().all(|own| (&own.service, &own.name) != (&it.service, &it.name));
    let bystanders = context.bystanders.iter().filter_map(scope_of).filter(is_other).collect();
    Scopes { own, bystanders, objects }
}

fn is_object(document: &Node) -> bool {
    document.text_at("kind").is_some() && document.get("metadata").is_some()
}

/// A definition only has the schema of other objects, and a controller would undo the change of an object that it owns.
fn is_editable(object: &Node, all: &[Node]) -> bool {
    let is_listed = |owner: &Node| {
        let is_owner = |it: &Node| {
            it.text_at("kind") == owner.text_at("kind")
                && it.text_at("metadata.name") == owner.text_at("name")
        };
        all.iter().any(is_owner)
    };
    let owners = object.at("metadata.ownerReferences").map_or(&[][..], Node::items);
    object.text_at("kind") != Some("CustomResourceDefinition") && !owners.iter().any(is_listed)
}

struct Reader<'a> {
    texts: &'a Texts,
    paths: &'a [&'a Path],
    /// The documents that are Compose files or objects of Kubernetes.
    documents: Vec<Node>,
    /// The files that have objects of Kubernetes, even if none of them can be edited.
    manifests: BTreeSet<usize>,
}

impl<'a> Reader<'a> {
    fn new(texts: &'a Texts, context: &Surroundings<'a>) -> Reader<'a> {
        let may_define =
            |file: &usize| ["services", "kind"].iter().any(|key| texts.full[*file].contains(key));
        let all =
            (0..texts.full.len()).filter(may_define).filter_map(|file| documents(texts, file)).flatten();
        let unpacked =
            all.flat_map(|it| it.get("items").map_or_else(|| vec![it.clone()], |list| list.items().to_vec()));
        let all = Vec::from_iter(unpacked.filter(|it| it.get("services").or(it.get("kind")).is_some()));
        let manifests = all.iter().filter(|it| is_object(it)).map(|it| it.region.file).collect();
        let documents = all.iter().filter(|it| is_editable(it, &all)).cloned().collect();
        Reader { texts, paths: context.paths, documents, manifests }
    }

    /// Returns the scope for containers that the files do not define. An operator's custom resource, or a description
    /// of programs, can still have the option. The workloads run other containers then, such as the operator itself.
    fn remainder(&self, containers: &[Container]) -> Scope {
        let plain = (0..self.texts.full.len()).filter(|file| !self.manifests.contains(file));
        let may_concern = |it: &&Node| {
            let is_workload =
                it.at("spec.template.spec.containers").is_some() || it.text_at("kind") == Some("Pod");
            self.manifests.contains(&it.region.file) && (containers.is_empty() || !is_workload)
        };
        let objects = self.documents.iter().filter(may_concern).map(|it| it.region);
        let regions = Vec::from_iter(plain.map(|file| self.texts.whole(file)).chain(objects));
        Scope {
            whole: regions.clone(),
            regions,
            settings: containers.first().map(|it| it.settings.clone()).unwrap_or_default(),
            is_of_operator: !self.manifests.is_empty() && containers.iter().any(|it| !it.name.is_empty()),
            ..Scope::default()
        }
    }

    fn on_host(&self, service: &Container) -> Scope {
        let own = |(file, path): (usize, &&Path)| {
            let name = path.file_name()?.to_string_lossy().into_owned();
            let is_own = service.files.iter().any(|own| path.ends_with(normalised(Path::new(own))));
            is_own.then(|| Mounted { name, region: self.texts.whole(file), is_in_folder: false })
        };
        let files = Vec::from_iter(self.paths.iter().enumerate().filter_map(own));
        let regions = Vec::from_iter(files.iter().map(|it| it.region));
        let settings = service.settings.clone();
        Scope {
            whole: regions.clone(),
            regions,
            files,
            settings,
            service: service.service.clone(),
            ..Scope::default()
        }
    }

    fn scopes(&self) -> Vec<Scope> {
        let mut all: Vec<Scope> = Vec::new();
        for (key, _) in self.documents.iter().filter_map(|it| it.get("services")).flat_map(Node::own_entries)
        {
            if let Some(name) = key.scalar().filter(|name| all.iter().all(|it| it.service != *name)) {
                all.push(self.service(name));
            }
        }
        all.extend(self.documents.iter().flat_map(|object| self.containers_of(object)));
        // In a shared folder, a file that only other containers name belongs to them.
        let words = Vec::from_iter(all.iter().map(|scope| self.words_of(scope)));
        for (scope, own) in all.iter_mut().zip(&words) {
            let is_foreign = |name| !names(own, name) && words.iter().any(|other| names(other, name));
            let files = scope.files.iter().filter(|it| !it.is_in_folder || !is_foreign(&it.name));
            scope.files = files.cloned().collect();
            scope.regions.extend(scope.files.iter().map(|it| it.region));
        }
        all
    }

    /// Returns the commands and variables of a container, and the mounted scripts that these name.
    fn words_of(&self, scope: &Scope) -> String {
        let own = String::from_iter(scope.regions.iter().flat_map(|it| [self.texts.code(it), "\n"]));
        let named = scope.files.iter().filter(|it| !it.is_in_folder || names(&own, &it.name));
        String::from_iter(named.map(|it| self.texts.code(&it.region))) + &own
    }

    fn mappings_of(&self, service: &str) -> Vec<Node> {
        let own = self.documents.iter().rev().filter_map(|it| it.get("services")?.get(service));
        own.cloned().collect()
    }

    fn service(&self, name: &str) -> Scope {
        let mut mappings = self.mappings_of(name);
        let mut latest = Definition(mappings.clone());
        for _ in 0..EXTENDS_MAX {
            let Some(base) = latest.get("extends").and_then(|it| it.scalar().or(it.text_at("service")))
            else {
                break;
            };
            latest = Definition(self.mappings_of(base));
            mappings.extend(latest.0.clone());
        }
        let definition = Definition(mappings);
        let commands = ["entrypoint", "command"].into_iter().filter_map(|key| definition.get(key));
        let mut regions =
            Vec::from_iter(commands.chain(definition.all("environment")).flat_map(Node::regions));
        let sources = [("volumes", "source"), ("env_file", "path")].into_iter().flat_map(|(key, long)| {
            definition.items(key).filter_map(move |it| Some((it, it.scalar().or(it.text_at(long))?)))
        });
        let mut files = Vec::from_iter(sources.flat_map(|(node, source)| self.mounted(node, source)));
        for config in definition.items("configs").filter_map(|it| it.scalar().or(it.text_at("source"))) {
            for entry in self.documents.iter().filter_map(|it| it.get("configs")?.get(config)) {
                files.extend(entry.text_at("file").into_iter().flat_map(|path| self.mounted(entry, path)));
                regions.extend(entry.get("content").map(|it| it.region));
            }
        }
        let whole = definition.regions();
        Scope {
            definition: Some(definition),
            regions,
            whole,
            files,
            service: name.to_owned(),
            ..Scope::default()
        }
    }

    /// Returns the files at the source of a mount such as `./conf:/etc/conf:ro`, which stands in `node`.
    fn mounted(&self, node: &Node, mount: &str) -> Vec<Mounted> {
        // Of a path with a variable, only the part after that variable is compared.
        let tail = mount.rsplit_once('}').map(|(_, tail)| tail).or(mount.strip_prefix("$PWD"));
        let source = tail.unwrap_or(mount).split(':').next().unwrap_or_default();
        let folder = self.paths.get(node.region.file).and_then(|it| it.parent()).unwrap_or(Path::new(""));
        let path =
            normalised(&folder.join(if tail.is_some() { source.trim_start_matches('/') } else { source }));
        let is_plain = |file: &usize| self.documents.iter().all(|it| it.region.file != *file);
        let own = |file: usize| {
            let own = self.paths[file];
            let is_same = own == path || tail.is_some() && source.len() > 1 && own.ends_with(&source[1..]);
            let name = own.file_name()?.to_string_lossy().into_owned();
            (is_same || own.starts_with(&path)).then(|| Mounted {
                name,
                region: self.texts.whole(file),
                is_in_folder: !is_same,
            })
        };
        (0..self.paths.len()).filter(is_plain).filter_map(own).collect()
    }

    fn containers_of(&self, object: &Node) -> Vec<Scope> {
        let Some(pod) = object.at("spec.template.spec").or(object.get("spec")) else { return Vec::new() };
        let list = |key| pod.get(key).map_or(&[][..], Node::items);
        let of_stateful_set =
            if object.text_at("kind") == Some("StatefulSet") { object.get("spec") } else { None };
        let scope = |container: &Node| {
            let mut scope = Scope {
                definition: Some(Definition(vec![container.clone()])),
                pod: Some(Definition(vec![pod.clone()])),
                stateful_set: of_stateful_set.map(|spec| Definition(vec![spec.clone()])),
                workload: Some(object.clone()),
                whole: pod.regions(),
                service: object.text_at("metadata.name").unwrap_or_default().to_owned(),
                name: container.text_at("name").unwrap_or_default().to_owned(),
                ..Scope::default()
            };
            // An init container often writes the server's configuration.
            for own in [container].into_iter().chain(list("initContainers")) {
                let written = ["command", "args", "env"].into_iter().filter_map(|key| own.get(key));
                scope.regions.extend(written.flat_map(Node::regions).chain(self.variables_from_maps(own)));
                scope.files.extend(self.mounted_entries(own, list("volumes")));
            }
            scope
        };
        list("containers").iter().map(scope).collect()
    }

    fn data_of(&self, name: Option<&str>) -> Option<&Node> {
        let is_named = |it: &&Node| {
            name.is_some() && it.text_at("metadata.name") == name && it.text_at("kind") == Some("ConfigMap")
        };
        self.documents.iter().find(is_named)?.get("data")
    }

    fn variables_from_maps(&self, container: &Node) -> Vec<Region> {
        let list = |key| container.get(key).map_or(&[][..], Node::items).iter();
        let whole =
            list("envFrom").filter_map(|it| Some(self.data_of(it.text_at("configMapRef.name"))?.region));
        let single = list("env").filter_map(|it| {
            let reference = it.at("valueFrom.configMapKeyRef")?;
            let mut entries = self.data_of(reference.text_at("name"))?.own_entries();
            let (key, value) = entries.find(|(key, _)| key.scalar() == reference.text_at("key"))?;
            Some(Region { end: value.written.end, ..key.region })
        });
        whole.chain(single).collect()
    }

    fn mounted_entries(&self, container: &Node, volumes: &[Node]) -> Vec<Mounted> {
        let mut files = Vec::new();
        for mount in container.get("volumeMounts").map_or(&[][..], Node::items) {
            let volume = volumes.iter().filter(|it| it.text_at("name") == mount.text_at("name"));
            let sources = volume
                .flat_map(|it| it.at("projected.sources").map_or(std::slice::from_ref(it), Node::items));
            for source in sources.filter_map(|it| it.get("configMap")) {
                let chosen = source.get("items").map_or(&[][..], Node::items);
                let only = if chosen.is_empty() { mount.text_at("subPath") } else { None };
                for (key, value) in
                    self.data_of(source.text_at("name")).into_iter().flat_map(Node::own_entries)
                {
                    let name = key.scalar().unwrap_or_default();
                    let is_chosen = chosen.iter().any(|it| it.text_at("key") == Some(name));
                    let is_in_folder = chosen.is_empty() && only.is_none();
                    if is_in_folder || is_chosen || only == Some(name) {
                        files.push(Mounted { name: name.to_owned(), region: value.region, is_in_folder });
                    }
                }
            }
        }
        files
    }
}

/// Whether a text has this file name, and not just a longer one that ends with it.
fn names(text: &str, name: &str) -> bool {
    let is_part = |c: char| c.is_alphanumeric() || "-_.".contains(c);
    text.match_indices(name).any(|(at, _)| !text[..at].ends_with(is_part))
}

fn normalised(path: &Path) -> PathBuf {
    let mut clean = PathBuf::new();
    for part in path.components() {
        match part {
            Component::ParentDir => _ = clean.pop(),
            part => clean.push(part),
        }
    }
    clean
}
