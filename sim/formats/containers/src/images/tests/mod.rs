//! Writes the layers, layouts and archives that the tests read.

mod caching;
mod layers;
mod programs;
mod sources;

use crate::images::digest::Digest;
use crate::images::{ARCHITECTURE, Cache, Entry, Image, Kind, Store};
use serde_json::{Value, json};
use std::fs;
use std::io::Write;
use std::path::{Path, PathBuf};
use tar::EntryType::{self, Directory, Link, Regular, Symlink};

const OTHER: &str = if cfg!(target_arch = "aarch64") { "amd64" } else { "arm64" };
const REF_NAME: &str = "org.opencontainers.image.ref.name";

/// Writes the names as they are, which the builder of the crate `tar` refuses for some.
fn header(kind: EntryType, name: &str, target: &str, size: u64) -> Vec<u8> {
    let mut header = tar::Header::new_gnu();
    header.as_old_mut().name[..name.len()].copy_from_slice(name.as_bytes());
    header.as_old_mut().linkname[..target.len()].copy_from_slice(target.as_bytes());
    header.set_entry_type(kind);
    header.set_size(size);
    header.set_mode(0o4750);
    header.set_uid(999);
    header.set_mtime(1234);
    header.set_cksum();
    header.as_bytes().to_vec()
}

fn with_data(kind: EntryType, name: &str, data: &[u8]) -> Vec<u8> {
    let mut bytes = [&header(kind, name, "", data.len() as u64), data].concat();
    bytes.resize(bytes.len().next_multiple_of(512), 0);
    bytes
}

/// Each word is `folder/`, `file=content`, `symlink->target`, `hard-link=>target`, or the name of an empty file.
fn layer(words: &str) -> Vec<u8> {
    let entry = |word: &str| match (word.split_once("->"), word.split_once("=>")) {
        (Some((name, target)), _) => header(Symlink, name, target, 0),
        (_, Some((name, target))) => header(Link, name, target, 0),
        _ if word.ends_with('/') => header(Directory, word, "", 0),
        _ => {
            let (name, content) = word.split_once('=').unwrap_or((word, ""));
            with_data(Regular, name, content.as_bytes())
        }
    };
    words.split_whitespace().flat_map(entry).chain([0; 1024]).collect()
}

/// Lists the leaves of an image's tree in the notation of [`layer`].
fn listing(image: &Image) -> String {
    fn leaves(path: &str, entry: &Entry) -> Vec<String> {
        match &entry.kind {
            Kind::File { content, .. } => vec![format!("{path}={}", fs::read_to_string(content).unwrap())],
            Kind::Symlink(target) => vec![format!("{path}->{}", target.escape_ascii())],
            Kind::Fifo => vec![format!("{path}|")],
            Kind::Directory(children) if children.is_empty() => vec![format!("{path}/")],
            Kind::Directory(children) => children
                .iter()
                .flat_map(|(name, child)| {
                    leaves(format!("{path}/{}", name.escape_ascii()).trim_start_matches('/'), child)
                })
                .collect(),
            Kind::Text(_) | Kind::Installed(_) => unreachable!("no archive has such an entry"),
        }
    }
    leaves("", &image.root).join(" ")
}

fn files(store: &Store, name: &str) -> String {
    listing(&store.image(name).unwrap())
}

#[track_caller]
fn refuses(store: &Store, name: &str, words: &str) -> crate::images::Error {
    let error = store.image(name).unwrap_err();
    assert!(error.to_string().contains(words), "{error}");
    error
}

/// Compresses into two members.
fn gzip(bytes: &[u8]) -> Vec<u8> {
    let member = |part| {
        let mut encoder = flate2::write::GzEncoder::new(Vec::new(), flate2::Compression::none());
        encoder.write_all(part).unwrap();
        encoder.finish().unwrap()
    };
    [member(&bytes[..100]), member(&bytes[100..])].concat()
}

/// Compresses into two frames, each followed by a skippable one.
fn zstd(bytes: &[u8]) -> Vec<u8> {
    let frame = |part| ruzstd::encoding::compress_to_vec(part, ruzstd::encoding::CompressionLevel::Fastest);
    let skippable = vec![0x50, 0x2a, 0x4d, 0x18, 2, 0, 0, 0, 7, 7];
    [frame(&bytes[..100]), skippable.clone(), frame(&bytes[100..]), skippable].concat()
}

fn config(architecture: &str, layers: &[Vec<u8>]) -> Vec<u8> {
    let digests: Vec<Digest> = layers.iter().map(|layer| Digest::of(layer)).collect();
    let defaults = json!({
        "Entrypoint": null, "Cmd": ["serve"], "Env": ["A=b=c"], "User": "db", "Volumes": {"/data": {}},
        "ExposedPorts": {"6379/tcp": {}, "53/udp": {}, "80": {}}, "StopSignal": "SIGINT",
        "Healthcheck": {"Test": ["CMD", "ping"], "Interval": 2_000_000_000, "Timeout": 0},
    });
    json!({"os": "linux", "architecture": architecture, "config": defaults, "rootfs": {"type": "layers", "diff_ids": digests}}).to_string().into()
}

/// An archive in the format that Docker wrote before release 25, in which each layer is behind a link.
fn saved(name: &str, layers: &[Vec<u8>]) -> Vec<u8> {
    let config = config(ARCHITECTURE, layers);
    let config_name = format!("{}.json", Digest::of(&config).digits());
    let mut archive = with_data(Regular, &config_name, &config);
    let mut names = Vec::new();
    for (number, layer) in layers.iter().enumerate() {
        names.push(format!("{number}/layer.tar"));
        archive.extend(with_data(Regular, &format!("{number}.tar"), layer));
        archive.extend(header(Symlink, &names[number], &format!("../{number}.tar"), 0));
    }
    let manifest = json!([{"Config": config_name, "RepoTags": [name], "Layers": names}]);
    [archive, with_data(Regular, "manifest.json", manifest.to_string().as_bytes()), vec![0; 1024]].concat()
}

/// A machine with its own files, programs and cache.
struct Machine(tempfile::TempDir);

impl Machine {
    fn new() -> Machine {
        Machine(tempfile::tempdir().unwrap())
    }

    /// A machine with the image `app` in `app.tar`.
    fn with(layers: &[Vec<u8>]) -> Machine {
        let machine = Machine::new();
        machine.write("app.tar", saved("app:latest", layers));
        machine
    }

    fn path(&self, name: impl AsRef<Path>) -> PathBuf {
        self.0.path().join(name)
    }

    fn write(&self, name: &str, bytes: impl AsRef<[u8]>) {
        fs::create_dir_all(self.path(name).parent().unwrap()).unwrap();
        fs::write(self.path(name), bytes).unwrap();
    }

    fn cache(&self) -> Cache {
        Cache::at(&self.path("cache"))
    }

    fn store(&self, paths: &[&str]) -> Store {
        let paths: Vec<PathBuf> = paths.iter().map(|path| self.path(path)).collect();
        Store::new(&paths, false).apart(self.cache(), self.path("bin"))
    }

    /// Adds a blob to a layout, and returns its descriptor.
    fn blob(&self, layout: &str, bytes: impl AsRef<[u8]>) -> Value {
        let digest = Digest::of(bytes.as_ref());
        self.write(&format!("{layout}/blobs/sha256/{}", digest.digits()), bytes);
        json!({"digest": digest})
    }

    fn manifest(
        &self,
        layout: &str,
        architecture: &str,
        words: &str,
        compress: fn(&[u8]) -> Vec<u8>,
    ) -> Value {
        let config = self.blob(layout, config(architecture, &[layer(words)]));
        self.blob(
            layout,
            json!({"config": config, "layers": [self.blob(layout, compress(&layer(words)))]}).to_string(),
        )
    }

    fn index(&self, layout: &str, mut descriptor: Value, annotations: Value) {
        descriptor["annotations"] = annotations;
        self.write(&format!("{layout}/index.json"), json!({"manifests": [descriptor]}).to_string());
    }
}
