//! Collects the folders of the gallery and of the user, and finds the server that a process or a port belongs to.
//!
//! No server is listed in this code. To add one, write `scenarios/<name>/product.yaml` or `scenarios/recognised/<name>/product.yaml`.

use crate as gallery;
use crate::profiles::described::STORED_SECTION;
use crate::profiles::fields::{HELP, suggestion};
use crate::profiles::product::{IMITATION, KnownFix, Product, Protocol, Purpose};
use crate::profiles::read::{DEPLOYMENT_SECTION, Reader, describes_server};
use crate::{BUILT_IN, DEPLOYMENT, PRODUCT, SEARCH};
use firedrill_files::input::{Error, Place};
use std::collections::{BTreeMap, BTreeSet};
use std::path::{Path, PathBuf};
use std::sync::{Arc, LazyLock};

/// The folder beside a Compose file or a manifest that has the user's folders.
pub const OWN_FOLDERS: &str = "firedrill-servers";

/// The known servers in the order of recognition: the user's first, and then by their ranks and the names of their folders.
#[derive(Clone, Debug, Default)]
pub struct Catalog {
    products: Vec<Arc<Product>>,
    /// The texts of the user's files, by their paths from [`OWN_FOLDERS`] on.
    own_files: BTreeMap<String, String>,
}

impl Catalog {
    /// Returns the servers of the gallery, which are read at the first call.
    pub fn built_in() -> &'static Catalog {
        static ALL: LazyLock<Catalog> = LazyLock::new(|| {
            Catalog::of(built_in_products().expect("a test reads the built-in folders"), BTreeMap::new())
        });
        &ALL
    }

    /// Returns the servers of the gallery, and those in [`OWN_FOLDERS`] beside this file. A user's folder with the name
    /// of a built-in one overrides that one's fields.
    pub fn beside(file: &Path) -> Result<Catalog, Error> {
        let root = file.with_file_name(OWN_FOLDERS);
        let mut reader = Reader::default();
        let mut products = Catalog::built_in().products.clone();
        for folder in own_folders(&root)? {
            let mut documents = Vec::new();
            if let Some(same) =
                products.iter().position(|known| known.folder.file_name() == folder.file_name())
            {
                documents.push(reader.document(&products.remove(same).folder.join(PRODUCT))?);
            }
            let own = reader.document(&folder.join(PRODUCT))?;
            let section = own.cursor().get(DEPLOYMENT_SECTION);
            if section.exists() && !folder.join(DEPLOYMENT).exists() {
                let what = format!("this section has no effect without a {DEPLOYMENT}");
                return Err(section.error(&what, "move its fields to the top of the file"));
            }
            documents.push(own);
            let product = reader.product(&folder, &documents)?;
            products.push(Arc::new(Product { is_own: true, ..product }));
            if folder.join(SEARCH).exists() {
                reader.text(&folder.join(SEARCH))?;
            }
        }
        let named = |(path, text): (PathBuf, String)| {
            (
                Path::new(OWN_FOLDERS).join(path.strip_prefix(&root).unwrap_or(&path)).display().to_string(),
                text,
            )
        };
        let catalog = Catalog::of(products, reader.texts.into_iter().map(named).collect());
        catalog.check_references().map(|()| catalog)
    }

    fn of(products: Vec<Arc<Product>>, own_files: BTreeMap<String, String>) -> Catalog {
        let ordered = products.into_iter().map(|it| ((!it.is_own, it.rank, it.id().to_owned()), it));
        Catalog { products: ordered.collect::<BTreeMap<_, _>>().into_values().collect(), own_files }
    }

    fn check_references(&self) -> Result<(), Error> {
        let ids: Vec<&str> = self.products.iter().map(|it| it.id()).collect();
        for from in self.products.iter().filter_map(|it| it.advice_from.as_ref()) {
            let id = from.value.as_str().unwrap_or_default();
            if !ids.contains(&id) {
                let what = format!("{}: advice_from: there is no server profile {}", from.place, from.value);
                return Err(Error::BadInput(format!("{what}\n  help: {}", suggestion(id, &ids))));
            }
        }
        let names: Vec<&str> = self.products.iter().map(|it| it.name.as_str()).collect();
        for product in &self.products {
            if let Some(name) = product.library.wraps.iter().find(|name| !names.contains(&name.as_str())) {
                let what = format!("library: wraps: no library has the name `{name}`");
                return Err(Place::of(&product.folder.join(PRODUCT)).error(&what, &suggestion(name, &names)));
            }
        }
        Ok(())
    }

    pub fn products(&self) -> &[Arc<Product>] {
        &self.products
    }

    pub fn own(&self) -> impl Iterator<Item = &Arc<Product>> {
        self.products.iter().filter(|it| it.is_own)
    }

    /// The texts of the user's files that have an effect, by paths such as `firedrill-servers/keydb/product.yaml`.
    pub fn own_files(&self) -> &BTreeMap<String, String> {
        &self.own_files
    }

    /// The digests of those files.
    pub fn digests(&self) -> impl Iterator<Item = (String, String)> {
        let digest = |text: &String| format!("{:016x}", xxhash_rust::xxh3::xxh3_64(text.as_bytes()));
        self.own_files.iter().map(move |(path, text)| (path.clone(), digest(text)))
    }

    /// Returns the server in the folder of this name.
    pub fn by_id(&self, id: &str) -> Option<&Arc<Product>> {
        self.products.iter().find(|it| it.id() == id)
    }

    /// Finds a server by the name that drills store for a container. An imitation counts as its original.
    pub fn by_name(&self, name: &str) -> Option<&Arc<Product>> {
        self.products.iter().find(|it| it.name == name.strip_prefix(IMITATION).unwrap_or(name))
    }

    pub fn with_purpose(&self, purpose: Purpose) -> impl Iterator<Item = &Arc<Product>> {
        self.products.iter().filter(move |it| it.purpose == purpose)
    }

    /// Recognises a process in a container by its file, or else by the name or the Python script with which it was
    /// started. An argument can then select another product, such as a sentinel.
    pub fn by_process(&self, program: &str, arguments: &[String]) -> Option<Arc<Product>> {
        let servers = || {
            let is_server = |purpose| !matches!(purpose, Purpose::Unknown | Purpose::FloatingAddress);
            self.products.iter().filter(move |it| is_server(it.purpose))
        };
        let script = if program.contains("python") {
            arguments.iter().skip(1).find(|word| !word.starts_with('-'))
        } else if program.ends_with("java") {
            // The main class, which may follow its module and a slash.
            arguments.iter().find(|word| servers().any(|it| word.contains('.') && it.has_program(word)))
        } else {
            None
        };
        let paths =
            [program].into_iter().chain(arguments.first().into_iter().chain(script).map(String::as_str));
        let named: Vec<&Arc<Product>> =
            paths.filter_map(|path| servers().find(|it| it.has_program(path))).collect();
        // A sentinel is the same file as a server, and differs only in its name or in an argument.
        let is_mode = |product: &&Arc<Product>| {
            let is_named = named.iter().any(|it| it.id() == product.id());
            let is_given = |own: &String| arguments.iter().any(|word| word.rsplit('/').next() == Some(own));
            product
                .argument
                .as_ref()
                .is_some_and(|argument| is_named || arguments.contains(argument) || is_given(argument))
        };
        named.first().map(|first| servers().find(is_mode).unwrap_or(first).clone())
    }

    /// Recognises an unknown program as a server without `programs`, or as the imitation of a typical one.
    pub fn by_port(&self, ports: &[u16]) -> Option<Arc<Product>> {
        let at_ports =
            || self.products.iter().filter(|it| it.purpose != Purpose::Unknown && ports.contains(&it.port));
        let without_programs = || at_ports().find(|it| it.programs.is_empty());
        let order = |purpose| match purpose {
            Purpose::Store(protocol) => (protocol, false),
            _ => (Protocol::Redis, true),
        };
        let typical = at_ports().filter(|it| it.is_typical).min_by_key(|it| order(it.purpose));
        let own = without_programs().filter(|it| it.is_own).cloned();
        own.or_else(|| typical.map(|it| Arc::new(it.imitation()))).or_else(|| without_programs().cloned())
    }

    /// Returns the imitation of the typical server with this purpose, or else of the first one.
    pub fn imitation_of(&self, purpose: Purpose) -> Option<Arc<Product>> {
        let typical = self.with_purpose(purpose).find(|it| it.is_typical);
        typical.or_else(|| self.with_purpose(purpose).next()).map(|it| Arc::new(it.imitation()))
    }

    /// Returns the advice that applies to every deployment, after that for all deployments of this system, such as `compose`.
    pub fn general_advice(&self, system: &str) -> impl Iterator<Item = &KnownFix> {
        let own = self.by_id(system).filter(|it| it.purpose == Purpose::Unknown);
        own.into_iter().chain(self.by_id("machines")).flat_map(|it| &it.advice)
    }

    /// Returns the server's own advice, and then that of the folder which it names.
    pub fn advice_for<'a>(&'a self, product: &'a Product) -> impl Iterator<Item = &'a KnownFix> {
        self.with_advisor(product).flat_map(|it| &it.advice)
    }

    /// Returns the server, and then the folder that its `advice_from` names.
    pub fn with_advisor<'a>(&'a self, product: &'a Product) -> impl Iterator<Item = &'a Product> {
        let other = product.advice_from.as_ref().and_then(|from| self.by_id(from.value.as_str()?));
        [product].into_iter().chain(other.map(|it| &**it))
    }
}

fn built_in_products() -> Result<Vec<Arc<Product>>, Error> {
    let mut reader = Reader::default();
    let mut products = Vec::new();
    for name in gallery::folders_with(PRODUCT) {
        let folder = Path::new(BUILT_IN).join(name);
        let document = reader.document(&folder.join(PRODUCT))?;
        if describes_server(&document) {
            products.push(Arc::new(reader.product(&folder, &[document])?));
        }
    }
    Ok(products)
}

/// Returns the user's folders in the order of their names, and refuses one that would have no effect.
fn own_folders(root: &Path) -> Result<BTreeSet<PathBuf>, Error> {
    let entries = match std::fs::read_dir(root) {
        Err(error) if error.kind() == std::io::ErrorKind::NotFound => return Ok(BTreeSet::new()),
        entries => {
            entries.map_err(|error| Error::Missing(format!("cannot read {}: {error}", root.display())))?
        }
    };
    let is_hidden =
        |path: &PathBuf| path.file_name().is_some_and(|name| name.to_string_lossy().starts_with('.'));
    let mut paths: BTreeSet<PathBuf> =
        entries.flatten().map(|entry| entry.path()).filter(|it| !is_hidden(it)).collect();
    let is_yaml = |path: &Path| path.extension().is_some_and(|end| end == "yaml" || end == "yml");
    for path in &paths {
        let (what, help) = if !path.is_dir() && is_yaml(path) {
            (
                "each server profile needs a separate folder".to_owned(),
                format!("move it to {OWN_FOLDERS}/NAME/{PRODUCT}"),
            )
        } else if path.is_dir() && !path.join(PRODUCT).is_file() {
            (format!("this folder has no {PRODUCT}"), HELP.to_owned())
        } else if path.join(STORED_SECTION).exists() && !path.join(DEPLOYMENT).exists() {
            (
                format!("{STORED_SECTION} has no effect without a {DEPLOYMENT}"),
                format!("move its fields to {PRODUCT}"),
            )
        } else if let Some(section) = stray_section(path) {
            (
                format!("{section}.yaml has no effect here"),
                format!("move its fields to {PRODUCT}, below `{section}:`"),
            )
        } else {
            continue;
        };
        return Err(Place::of(path).error(&what, &help));
    }
    paths.retain(|path| path.is_dir());
    Ok(paths)
}

/// Returns the section of a profile that stands in a file of its own. Only a description has its own `search.yaml`.
fn stray_section(folder: &Path) -> Option<&'static str> {
    if folder.join("rollout.yaml").exists() {
        return Some("rollout");
    }
    (folder.join(SEARCH).exists() && !folder.join(DEPLOYMENT).exists()).then_some("search")
}
