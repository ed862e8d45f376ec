//! Keeps unpacked images on disk, for several processes at once.
//!
//! Everything is written in `scratch` and then renamed, so an interrupted process leaves nothing half-written in use.
//! A process that uses images holds a shared lock, and emptying the cache needs the exclusive one.

use crate::images::catalog::Listed;
use crate::images::config::Document;
use crate::images::digest::Digest;
use crate::images::layer::{Layer, Usage};
use crate::images::{Error, Progress};
use rustix::fs::{FlockOperation, flock};
use serde::{Deserialize, Serialize};
use std::fs::{self, File};
use std::io::{self, Write};
use std::os::unix::fs::{DirBuilderExt, MetadataExt};
use std::path::{Path, PathBuf};

/// A change of the stored formats needs a new name here.
const FORMAT: &str = "images-v1";
const NAMES: &str = "names";
const CONFIGS: &str = "configs";
const CATALOGS: &str = "catalogs";
const LAYERS: &str = "layers";
const SCRATCH: &str = "scratch";
const PARTS: [&str; 5] = [NAMES, CONFIGS, CATALOGS, LAYERS, SCRATCH];
const USE_LOCK: &str = "use.lock";
const UNPACK_LOCK: &str = "unpack.lock";

#[derive(Clone, Debug)]
pub struct Cache {
    folder: PathBuf,
}

#[derive(Clone, Debug, Serialize)]
pub struct CachedImage {
    /// The list is empty if all its names have passed to newer images.
    pub names: Vec<String>,
    pub digest: String,
    pub layers: usize,
    /// The size of the files of its layers, some of which other images may share.
    pub bytes: u64,
}

/// The image that a name stood for when it was last used.
#[derive(PartialEq, Serialize, Deserialize)]
pub(crate) struct Named {
    pub(crate) name: String,
    pub(crate) id: Digest,
    /// The id that Docker or Podman gave. With containerd's store, it is not the digest of the configuration.
    pub(crate) engine_id: Option<String>,
}

#[derive(Debug)]
pub(crate) struct Lock(File);

impl Drop for Lock {
    fn drop(&mut self) {
        // Closing would not be enough while a child process has inherited the file.
        let _ = flock(&self.0, FlockOperation::Unlock);
    }
}

impl Cache {
    /// The cache in `$FIREDRILL_CACHE`, `$XDG_CACHE_HOME/firedrill` or `~/.cache/firedrill`.
    ///
    /// # Errors
    /// The variables are not set, and the user has no home folder.
    pub fn of_user() -> Result<Cache, Error> {
        let variable = |name| std::env::var_os(name).map(PathBuf::from);
        let usual = || {
            let caches = variable("XDG_CACHE_HOME").filter(|path| path.is_absolute());
            Some(caches.or_else(|| Some(std::env::home_dir()?.join(".cache")))?.join("firedrill"))
        };
        let folder = variable("FIREDRILL_CACHE").filter(|path| !path.as_os_str().is_empty()).or_else(usual);
        folder
            .and_then(|folder| std::path::absolute(folder).ok())
            .map(|folder| Cache::at(&folder))
            .ok_or_else(|| {
                Error::of_cache("there is no home folder for the cache of images".to_owned())
                    .help("set FIREDRILL_CACHE to a folder")
            })
    }

    pub(crate) fn at(folder: &Path) -> Cache {
        Cache { folder: folder.join(FORMAT) }
    }

    pub fn folder(&self) -> &Path {
        &self.folder
    }

    /// The complete images, ordered by name.
    ///
    /// # Errors
    /// The cache cannot be read.
    pub fn images(&self) -> Result<Vec<CachedImage>, Error> {
        let names = self.names();
        let describe = |path: &PathBuf| {
            let id = Digest::from_digits(path.file_name()?.to_str()?)?;
            let (_, layers) = self.image(&id)?;
            let mut usage = Usage::default();
            layers.iter().try_for_each(|layer| usage.add(layer)).ok()?;
            let names = names.iter().filter(|named| named.id == id).map(|named| named.name.clone()).collect();
            Some(CachedImage { names, digest: id.to_string(), layers: layers.len(), bytes: usage.bytes })
        };
        let configs = paths_in(&self.folder.join(CONFIGS)).map_err(|error| self.unusable(&error))?;
        let mut images: Vec<CachedImage> = configs.iter().filter_map(describe).collect();
        images.sort_by(|one, other| one.names.cmp(&other.names));
        Ok(images)
    }

    /// The size of all its files.
    pub fn bytes(&self) -> u64 {
        PARTS.iter().map(|part| bytes_below(&self.folder.join(part))).sum()
    }

    /// Removes all images.
    ///
    /// # Errors
    /// A process is using the cache, or its files cannot be removed.
    pub fn clear(&self) -> Result<(), Error> {
        if !self.folder.try_exists().map_err(|error| self.unusable(&error))? {
            return Ok(());
        }
        let lock = self.try_lock(USE_LOCK, FlockOperation::NonBlockingLockExclusive);
        let _lock = lock.map_err(|error| self.unusable(&error))?.ok_or_else(|| {
            Error::new(format!("another Firedrill is using the images in {}", self.folder.display()))
                .help("try again when it has exited")
        })?;
        PARTS
            .iter()
            .try_for_each(|part| remove(&self.folder.join(part)))
            .map_err(|error| self.unusable(&error))
    }

    pub(crate) fn unusable(&self, cause: &io::Error) -> Error {
        Error::of_cache(format!("cannot use the cache of images in {}: {cause}", self.folder.display()))
            .help("set FIREDRILL_CACHE to a folder that you can write to and that has room")
    }

    /// Creates the cache, and keeps others from emptying it until the lock is dropped.
    pub(crate) fn enter(&self, progress: Progress) -> io::Result<Lock> {
        self.folder.parent().map_or(Ok(()), fs::create_dir_all)?;
        // Private images may contain secrets.
        fs::DirBuilder::new().recursive(true).mode(0o700).create(&self.folder)?;
        let lock = self.lock(USE_LOCK, FlockOperation::NonBlockingLockShared, progress)?;
        PARTS.iter().try_for_each(|part| fs::create_dir_all(self.folder.join(part)))?;
        Ok(lock)
    }

    fn try_lock(&self, name: &str, operation: FlockOperation) -> io::Result<Option<Lock>> {
        let path = self.folder.join(name);
        let writable = File::options().read(true).append(true).create(true).open(&path);
        // A read-only cache still provides the images that it has.
        let file = writable.or_else(|error| File::open(&path).map_err(|_| error))?;
        match flock(&file, operation) {
            Ok(()) => Ok(Some(Lock(file))),
            Err(rustix::io::Errno::WOULDBLOCK) => Ok(None),
            Err(error) => Err(error.into()),
        }
    }

    fn lock(&self, name: &str, operation: FlockOperation, progress: Progress) -> io::Result<Lock> {
        crate::images::tools::wait(
            "waiting for another Firedrill that is changing the cache of images",
            progress,
            |_| self.try_lock(name, operation),
        )
    }

    pub(crate) fn scratch_file(&self) -> io::Result<File> {
        tempfile::tempfile_in(self.folder.join(SCRATCH))
    }

    pub(crate) fn scratch_folder(&self) -> io::Result<tempfile::TempDir> {
        tempfile::tempdir_in(self.folder.join(SCRATCH))
    }

    fn path(&self, part: &str, key: &Digest) -> PathBuf {
        self.folder.join(part).join(key.digits())
    }

    fn write(&self, part: &str, key: &Digest, bytes: &[u8]) -> io::Result<()> {
        let mut file = tempfile::NamedTempFile::new_in(self.folder.join(SCRATCH))?;
        file.write_all(bytes)?;
        file.persist(self.path(part, key))?;
        Ok(())
    }

    /// Returns the layer with this digest. If it is missing, `unpack` writes it into the folder that it is given.
    pub(crate) fn layer(
        &self,
        digest: &Digest,
        progress: Progress,
        unpack: impl FnOnce(&Path) -> io::Result<()>,
    ) -> io::Result<Layer> {
        let _lock = self.lock(UNPACK_LOCK, FlockOperation::NonBlockingLockExclusive, progress)?;
        let folder = self.path(LAYERS, digest);
        if let Some(layer) = Layer::load(folder.clone()) {
            return Ok(layer);
        }
        // The name is fixed, so that the next process removes what a killed one has left.
        let partial = self.folder.join(SCRATCH).join("layer");
        remove(&partial)?;
        fs::create_dir(&partial)?;
        unpack(&partial).inspect_err(|_| _ = remove(&partial))?;
        remove(&folder)?;
        fs::rename(&partial, &folder)?;
        Layer::load(folder).ok_or_else(|| io::Error::other("another program has changed the cache"))
    }

    pub(crate) fn image(&self, id: &Digest) -> Option<(Document, Vec<Layer>)> {
        let config = fs::read(self.path(CONFIGS, id)).ok().filter(|bytes| Digest::of(bytes) == *id)?;
        // The jobs of a CI service may share one cache between architectures.
        let document = Document::parse(&config).ok().filter(|it| it.platform.foreign().is_none())?;
        let layers = document
            .layers()
            .iter()
            .map(|layer| Layer::load(self.path(LAYERS, layer)))
            .collect::<Option<_>>()?;
        Some((document, layers))
    }

    pub(crate) fn keep_config(&self, bytes: &[u8]) -> io::Result<()> {
        self.write(CONFIGS, &Digest::of(bytes), bytes)
    }

    pub(crate) fn named(&self, name: &str) -> Option<Named> {
        read_json(&self.path(NAMES, &Digest::of(name.as_bytes())))
    }

    pub(crate) fn names(&self) -> Vec<Named> {
        paths_in(&self.folder.join(NAMES)).iter().flatten().filter_map(|path| read_json(path)).collect()
    }

    pub(crate) fn keep_name(&self, named: &Named) -> io::Result<()> {
        if self.named(&named.name).as_ref() == Some(named) {
            return Ok(());
        }
        self.write(NAMES, &Digest::of(named.name.as_bytes()), &serde_json::to_vec(named)?)
    }

    /// Returns the images that `list` finds in an archive. For a file of 1 MiB or more, the result is cached until the
    /// file changes, which saves decompressing it again.
    pub(crate) fn catalog(
        &self,
        path: &Path,
        list: impl FnOnce() -> io::Result<Vec<Listed>>,
    ) -> io::Result<Vec<Listed>> {
        let file = path.metadata()?;
        // A small file can be written twice within one tick of the file system's clock.
        if !file.is_file() || file.len() < 1 << 20 {
            return list();
        }
        let state = (file.dev(), file.ino(), file.len(), file.mtime(), file.ctime(), file.ctime_nsec());
        // The number changes with the rules of the listing, so that an older catalog is not used.
        let key = Digest::of(&serde_json::to_vec(&(2, crate::images::ARCHITECTURE, state))?);
        if let Some(images) = read_json(&self.path(CATALOGS, &key)) {
            return Ok(images);
        }
        let images = list()?;
        // The cache may be read-only, and a catalog only saves time.
        let _ = self.write(CATALOGS, &key, &serde_json::to_vec(&images)?);
        Ok(images)
    }
}

fn read_json<T: serde::de::DeserializeOwned>(path: &Path) -> Option<T> {
    serde_json::from_slice(&fs::read(path).ok()?).ok()
}

/// The sorted entries of a folder. A missing folder has none.
pub(crate) fn paths_in(folder: &Path) -> io::Result<std::collections::BTreeSet<PathBuf>> {
    if !folder.try_exists()? {
        return Ok(Default::default());
    }
    fs::read_dir(folder)?.map(|entry| Ok(entry?.path())).collect()
}

fn bytes_below(path: &Path) -> u64 {
    match path.symlink_metadata() {
        Ok(entry) if entry.is_dir() => {
            fs::read_dir(path).into_iter().flatten().flatten().map(|entry| bytes_below(&entry.path())).sum()
        }
        entry => entry.map_or(0, |entry| entry.len()),
    }
}

fn remove(folder: &Path) -> io::Result<()> {
    if folder.try_exists()? { fs::remove_dir_all(folder) } else { Ok(()) }
}
