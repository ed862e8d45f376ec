//! Builds the files of a host in memory: an image or the installed programs, and the user's folder over them.

use firedrill_containers::images::{Entry, Kind};
use std::collections::BTreeMap;
use std::path::{Path, PathBuf};
use std::sync::Arc;

/// The installed programs are below these folders.
const INSTALLED: &str = "bin sbin lib lib32 lib64 usr opt";
/// These files belong to the programs, and configure no service. The host's folder does not replace them.
const OF_PROGRAMS: &str =
    "alternatives ld.so.cache ld.so.conf ld.so.conf.d ld.so.preload localtime mtab os-release debian_version";
/// The installed programs need these too, unless the host's folder has its own.
const OF_SYSTEM: &str = "services protocols mime.types iproute2 ssl/openssl.cnf";
const LINKS_MAX: usize = 40;
/// A folder with more entries holds more than configuration.
const ENTRIES_MAX: usize = 50_000;
const TEXT_MAX: u64 = 1 << 20;

pub(super) struct Root {
    pub(super) top: Entry,
    /// The regular files that come from the user, by their paths on the host.
    pub(super) own: BTreeMap<String, PathBuf>,
    /// A digest of the user's folder.
    pub(super) digest: xxhash_rust::xxh3::Xxh3Default,
}

pub(super) fn folder(mode: u32) -> Entry {
    Entry::new(Kind::Directory(Arc::default()), mode)
}

pub(super) fn link(target: &str) -> Entry {
    Entry::new(Kind::Symlink(target.into()), 0o777)
}

pub(super) fn text(text: &str, mode: u32) -> Entry {
    Entry::new(Kind::Text(text.into()), mode)
}

fn installed(path: PathBuf) -> Entry {
    Entry::new(Kind::Installed(path), 0o755)
}

fn child(folder: &Entry, name: &str) -> Option<Entry> {
    match &folder.kind {
        Kind::Directory(entries) => entries.get(name.as_bytes()).cloned(),
        Kind::Installed(path) => path.join(name).symlink_metadata().ok().map(|_| installed(path.join(name))),
        _ => None,
    }
}

fn names_in(folder: &Path) -> std::io::Result<std::collections::BTreeSet<String>> {
    Ok(folder.read_dir()?.flatten().filter_map(|entry| entry.file_name().into_string().ok()).collect())
}

fn target_of(entry: &Entry) -> Option<String> {
    match &entry.kind {
        Kind::Symlink(target) => String::from_utf8(target.clone()).ok(),
        Kind::Installed(path) => path.read_link().ok()?.into_os_string().into_string().ok(),
        _ => None,
    }
}

/// Returns the entries of a folder for a change. Anything else becomes an empty folder.
fn entries_of(entry: &mut Entry) -> &mut BTreeMap<Vec<u8>, Entry> {
    match &entry.kind {
        Kind::Directory(_) => {}
        Kind::Installed(path) => {
            let names = names_in(path).unwrap_or_default().into_iter();
            entry.kind = Kind::Directory(Arc::new(
                names.map(|name| (name.clone().into(), installed(path.join(name)))).collect(),
            ));
        }
        _ => *entry = folder(0o755),
    }
    let Kind::Directory(entries) = &mut entry.kind else { unreachable!("it has just become a folder") };
    Arc::make_mut(entries)
}

#[cfg(unix)]
fn mode_of(about: &std::fs::Metadata) -> u32 {
    std::os::unix::fs::MetadataExt::mode(about) & 0o777
}

#[cfg(not(unix))]
fn mode_of(_: &std::fs::Metadata) -> u32 {
    0o755
}

impl Root {
    pub(super) fn over(top: Entry) -> Root {
        let mut root = Root { top, own: BTreeMap::new(), digest: Default::default() };
        for path in ["/etc", "/root", "/run", "/tmp", "/var/lib", "/var/log"] {
            root.entry(path);
        }
        root.put("/var/tmp", folder(0o1777));
        root.put("/var/run", link("/run"));
        root.put("/var/lock", link("/run/lock"));
        root
    }

    /// The programs of this machine, without its services' configuration and data.
    pub(super) fn of_installed_programs() -> Root {
        let mut root = Root::over(folder(0o755));
        let of_etc = [OF_PROGRAMS, OF_SYSTEM].into_iter().flat_map(|it| it.split(' '));
        let of_etc = of_etc
            .filter(|name| !["ld.so.preload", "localtime", "mtab"].contains(name))
            .map(|name| format!("etc/{name}"));
        for path in INSTALLED.split(' ').map(str::to_owned).chain(of_etc).map(|path| format!("/{path}")) {
            if Path::new(&path).exists() {
                root.put(&path, installed(path.clone().into()));
            }
        }
        root
    }

    /// Follows all links in a path, which need not exist. It returns the path without links, and the entry there.
    pub(super) fn resolve(&self, path: &str) -> (String, Option<Entry>) {
        let mut ahead = Vec::from_iter(path.rsplit('/').map(str::to_owned));
        let mut walked = Vec::<(String, Option<Entry>)>::new();
        let mut links = 0;
        while let Some(name) = ahead.pop() {
            let found = walked
                .last()
                .map_or(Some(&self.top), |(_, entry)| entry.as_ref())
                .and_then(|it| child(it, &name));
            match (&*name, found.as_ref().and_then(target_of)) {
                ("" | ".", _) => {}
                ("..", _) => _ = walked.pop(),
                (_, Some(_)) if links == LINKS_MAX => return (path.to_owned(), None),
                (_, Some(target)) => {
                    links += 1;
                    if target.starts_with('/') {
                        walked.clear();
                    }
                    ahead.extend(target.rsplit('/').map(str::to_owned));
                }
                (_, None) => walked.push((name, found)),
            }
        }
        let path = String::from_iter(walked.iter().map(|(name, _)| format!("/{name}")));
        (path, walked.pop().map_or_else(|| Some(self.top.clone()), |(_, entry)| entry))
    }

    pub(super) fn has(&self, path: &str) -> bool {
        self.resolve(path).1.is_some()
    }

    /// Returns the text of a small file.
    pub(super) fn read(&self, path: &str) -> Option<String> {
        match self.resolve(path).1?.kind {
            Kind::Text(text) => Some(text.to_string()),
            Kind::File { content: path, .. } | Kind::Installed(path) => {
                path.metadata().ok().filter(|it| it.is_file() && it.len() <= TEXT_MAX)?;
                Some(String::from_utf8_lossy(&std::fs::read(path).ok()?).into_owned())
            }
            _ => None,
        }
    }

    /// Returns the sorted names in a folder.
    pub(super) fn list(&self, path: &str) -> Vec<String> {
        match self.resolve(path).1.map(|it| it.kind) {
            Some(Kind::Directory(entries)) => {
                entries.keys().filter_map(|it| String::from_utf8(it.clone()).ok()).collect()
            }
            Some(Kind::Installed(path)) => names_in(&path).into_iter().flatten().collect(),
            _ => Vec::new(),
        }
    }

    /// Returns the files with this ending in several folders, in the order of their names. A name in an earlier folder hides
    /// that in a later one, as with all drop-ins of systemd.
    pub(super) fn merged(&self, folders: impl IntoIterator<Item = String>, ending: &str) -> Vec<String> {
        let mut by_name = BTreeMap::new();
        for folder in folders {
            for name in self.list(&folder).into_iter().filter(|name| name.ends_with(ending)) {
                by_name.entry(name.clone()).or_insert_with(|| format!("{folder}/{name}"));
            }
        }
        by_name.into_values().collect()
    }

    /// Returns the entry at a path for a change. What is missing becomes a folder of root.
    pub(super) fn entry(&mut self, path: &str) -> &mut Entry {
        let (path, _) = self.resolve(path);
        let names = path.split('/').filter(|name| !name.is_empty());
        names.fold(&mut self.top, |above, name| {
            entries_of(above).entry(name.into()).or_insert_with(|| folder(0o755))
        })
    }

    /// Adds or replaces an entry, without following a link in its place.
    pub(super) fn put(&mut self, path: &str, entry: Entry) {
        let (above, name) = path.rsplit_once('/').unwrap_or(("", path));
        entries_of(self.entry(above)).insert(name.into(), entry);
    }

    /// Adds a file of the user. A copy has lost its owner, so it belongs to root, and everyone may read it until it gets another.
    pub(super) fn add_file(&mut self, path: &str, source: &Path) -> std::io::Result<()> {
        let about = source.metadata()?;
        let fingerprint = firedrill_binary::file_fingerprint(source);
        let mode = if mode_of(&about) & 0o100 == 0 { 0o644 } else { 0o755 };
        self.digest.update(format!("{path} {mode} {fingerprint:?}\n").as_bytes());
        let kind = Kind::File { content: std::path::absolute(source)?, size: about.len() };
        self.put(path, Entry::new(kind, mode));
        self.own.insert(self.resolve(path).0, source.to_owned());
        Ok(())
    }

    /// Lays the content of a folder over the files at a path.
    pub(super) fn add_folder(&mut self, path: &str, source: &Path) -> Result<(), String> {
        let unreadable = |error| format!("cannot read {}: {error}", source.display());
        for name in names_in(source).map_err(unreadable)? {
            let source = source.join(&name);
            let is_of_programs = path == "/etc" && OF_PROGRAMS.split(' ').any(|own| own == name);
            let path = format!("{path}/{name}");
            if is_of_programs
                || ["/.git", "/dev", "/proc", "/sys", "/run", "/var/run", "/tmp"].contains(&&*path)
            {
                continue;
            } else if self.own.len() > ENTRIES_MAX {
                return Err(format!(
                    "it has more than {ENTRIES_MAX} files: leave out all but the configuration and the scripts"
                ));
            } else if let Ok(target) = source.read_link() {
                self.digest.update(format!("{path} {}\n", target.display()).as_bytes());
                self.put(&path, link(&target.to_string_lossy()));
            } else if source.is_dir() {
                self.digest.update(format!("{path}/\n").as_bytes());
                entries_of(self.entry(&path));
                self.add_folder(&path, &source)?;
            } else if source.is_file() {
                self.add_file(&path, &source)
                    .map_err(|error| format!("cannot read {}: {error}", source.display()))?;
            }
        }
        Ok(())
    }
}
