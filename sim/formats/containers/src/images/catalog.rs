//! Lists the images of a layout or an archive, from OCI's `index.json` and Docker's `manifest.json`.

use crate::images::ARCHITECTURE;
use crate::images::bundle::Bundle;
use crate::images::config::{Document, Platform};
use crate::images::digest::Digest;
use crate::images::error::{invalid, quoted};
use crate::images::limits;
use serde::de::DeserializeOwned;
use serde::{Deserialize, Serialize};
use std::collections::{BTreeMap, VecDeque};
use std::io;

const OCI_INDEX: &str = "index.json";
const DOCKER_INDEX: &str = "manifest.json";
/// Docker writes both annotations, with only the tag in the second one.
const NAME_KEYS: [&str; 2] = ["io.containerd.image.name", "org.opencontainers.image.ref.name"];
/// containerd and BuildKit mark a signature or an attestation with the digest of the manifest that it describes.
const SUBJECT_KEYS: [&str; 2] = ["io.containerd.manifest.subject", "vnd.docker.reference.digest"];

/// An image for one platform.
#[derive(Serialize, Deserialize)]
pub(crate) struct Listed {
    /// Each name is a whole reference or only a tag.
    pub(crate) names: Vec<String>,
    /// The digests of its manifest and of the indexes that lead to it.
    pub(crate) digests: Vec<Digest>,
    pub(crate) content: Content,
}

#[derive(Serialize, Deserialize)]
pub(crate) enum Content {
    Usable(Parts),
    /// The image is for this other platform.
    Foreign(String),
    /// The problem matters only if this image is wanted.
    Broken(String),
    /// The manifest for the host's platform is there, but its configuration is not. The text names the missing file.
    Incomplete(String),
}

#[derive(Clone, Serialize, Deserialize)]
pub(crate) struct Parts {
    pub(crate) id: Digest,
    pub(crate) config: Blob,
    pub(crate) layers: Vec<Blob>,
}

#[derive(Clone, Serialize, Deserialize)]
pub(crate) struct Blob {
    pub(crate) path: String,
    pub(crate) digest: Option<Digest>,
}

#[derive(Deserialize)]
struct Descriptor {
    digest: Digest,
    #[serde(rename = "mediaType")]
    media_type: Option<String>,
    platform: Option<Platform>,
    annotations: Option<BTreeMap<String, String>>,
}

/// An index or a manifest. The fields tell them apart, because the media type is optional.
#[derive(Deserialize)]
struct Manifest {
    manifests: Option<Vec<Descriptor>>,
    config: Option<Descriptor>,
    layers: Option<Vec<Descriptor>>,
}

#[derive(Deserialize)]
#[serde(rename_all = "PascalCase")]
struct Saved {
    config: String,
    repo_tags: Option<Vec<String>>,
    layers: Option<Vec<String>>,
}

impl Descriptor {
    /// The layers of a signature, an attestation or a bill of materials are JSON documents, and not archives.
    fn is_document(&self) -> bool {
        self.media_type.as_ref().is_some_and(|kind| kind.ends_with("json"))
    }
}

impl Blob {
    fn of(descriptor: &Descriptor) -> Blob {
        Blob::at(format!("blobs/sha256/{}", descriptor.digest.digits()))
    }

    /// The name of a blob or of a configuration is its digest. Other names in Docker's old format are not.
    fn at(path: String) -> Blob {
        let digits = path.strip_prefix("blobs/sha256/").or_else(|| path.strip_suffix(".json"));
        Blob { digest: digits.and_then(Digest::from_digits), path }
    }

    pub(crate) fn read(&self, bundle: &Bundle) -> io::Result<Vec<u8>> {
        let bytes = bundle.document(&self.path)?;
        self.digest.iter().try_for_each(|digest| digest.verify(&Digest::of(&bytes)))?;
        Ok(bytes)
    }

    fn parse<T: DeserializeOwned>(&self, bundle: &Bundle) -> io::Result<T> {
        let bytes = self.read(bundle)?;
        serde_json::from_str(&firedrill_files::input::encoding::decode_lossy(&bytes))
            .map_err(|error| invalid(format!("{} is invalid: {error}", quoted(self.path.as_bytes()))))
    }
}

pub(crate) fn is_layout(folder: &std::path::Path) -> bool {
    [OCI_INDEX, DOCKER_INDEX].iter().any(|name| folder.join(name).is_file())
}

/// Lists the images of an OCI layout, an archive of `docker save`, or a folder that skopeo has written. A damaged image
/// is listed with its problem, so that it does not hide the others.
pub(crate) fn list(bundle: &Bundle) -> io::Result<Vec<Listed>> {
    if bundle.document("version").is_ok_and(|text| text.starts_with(b"Directory Transport")) {
        return list_copy(bundle);
    }
    let mut images = match index::<Manifest>(bundle, OCI_INDEX)? {
        Some(index) => list_oci(bundle, index.manifests.unwrap_or_default())?,
        None => Vec::new(),
    };
    let saved: Vec<Saved> = index(bundle, DOCKER_INDEX)?.unwrap_or_default();
    limits::MANIFESTS.check(saved.len())?;
    for image in saved {
        let layers = image.layers.into_iter().flatten().map(Blob::at).collect();
        let content = content(bundle, Blob::at(image.config), layers).unwrap_or_else(broken);
        images.push(Listed { names: image.repo_tags.unwrap_or_default(), digests: Vec::new(), content });
    }
    Ok(images)
}

/// Reads the format `dir` of skopeo, which has one image without a name.
fn list_copy(bundle: &Bundle) -> io::Result<Vec<Listed>> {
    let Some(Manifest { config: Some(config), layers, .. }) = index(bundle, DOCKER_INDEX)? else {
        return Err(invalid("its manifest names no configuration"));
    };
    let blob = |part: Descriptor| Blob { path: part.digest.digits().to_owned(), digest: Some(part.digest) };
    let content = content(bundle, blob(config), layers.into_iter().flatten().map(blob).collect())?;
    Ok(vec![Listed {
        names: Vec::new(),
        digests: vec![Digest::of(&bundle.document(DOCKER_INDEX)?)],
        content,
    }])
}

fn index<T: DeserializeOwned>(bundle: &Bundle, name: &str) -> io::Result<Option<T>> {
    match Blob::at(name.to_owned()).parse(bundle) {
        Err(error) if error.kind() == io::ErrorKind::NotFound => Ok(None),
        parsed => parsed,
    }
}

/// Lists the images below these entries of an OCI index, including nested indexes. Attestations and other attached
/// documents are skipped, and variants for newer processors come last.
fn list_oci(bundle: &Bundle, top: Vec<Descriptor>) -> io::Result<Vec<Listed>> {
    let mut count = top.len();
    let mut queue: VecDeque<_> = top.into_iter().map(|descriptor| (descriptor, None, Vec::new())).collect();
    let mut images = Vec::new();
    let mut variants = Vec::new();
    while let Some((mut descriptor, name, mut digests)) = queue.pop_front() {
        limits::MANIFESTS.check(count)?;
        let platform = descriptor.platform.take().unwrap_or_default();
        let mut annotations = descriptor.annotations.take().unwrap_or_default();
        let name = name.or_else(|| NAME_KEYS.iter().find_map(|key| annotations.remove(*key)));
        limits::PATH.check(name.as_ref().map_or(0, String::len))?;
        digests.push(descriptor.digest.clone());
        let content = match platform.foreign() {
            _ if SUBJECT_KEYS.iter().any(|key| annotations.contains_key(*key)) => continue,
            Some(_) if platform.is_attestation() => continue,
            Some(platform) => Content::Foreign(platform),
            None => match Blob::of(&descriptor).parse(bundle) {
                Ok(Manifest { layers: Some(layers), .. }) if layers.iter().any(Descriptor::is_document) => {
                    continue;
                }
                Ok(Manifest { config: Some(config), layers, .. }) => {
                    let layers = layers.iter().flatten().map(Blob::of).collect();
                    content(bundle, Blob::of(&config), layers).unwrap_or_else(broken)
                }
                Ok(Manifest { manifests: Some(inner), .. }) => {
                    count += inner.len();
                    limits::MANIFESTS.check(count)?;
                    queue.extend(inner.into_iter().map(|inner| (inner, name.clone(), digests.clone())));
                    continue;
                }
                Ok(_) => Content::Broken("its manifest names no configuration".to_owned()),
                Err(error) => {
                    Content::Broken(format!("its manifest for linux/{ARCHITECTURE} is unusable: {error}"))
                }
            },
        };
        let list = if platform.needs_newer_processor() { &mut variants } else { &mut images };
        list.push(Listed { names: name.into_iter().collect(), digests, content });
    }
    images.append(&mut variants);
    Ok(images)
}

fn broken(error: io::Error) -> Content {
    match error.kind() {
        io::ErrorKind::NotFound => Content::Incomplete(error.to_string()),
        _ => Content::Broken(error.to_string()),
    }
}

/// Reads an image's configuration, and returns its parts, or its platform if that is not the host's. It fails if the
/// manifest and the configuration have different numbers of layers.
fn content(bundle: &Bundle, config: Blob, layers: Vec<Blob>) -> io::Result<Content> {
    let bytes = config.read(bundle)?;
    let document = Document::parse(&bytes)?;
    if let Some(platform) = document.platform.foreign() {
        return Ok(Content::Foreign(platform));
    }
    let listed = layers.len();
    let configured = document.layers().len();
    limits::LAYERS.check(listed)?;
    if listed != configured {
        return Err(invalid(format!(
            "its manifest has {listed} layers, but its configuration has {configured}"
        )));
    }
    let id = Digest::of(&bytes);
    Ok(Content::Usable(Parts { config: Blob { digest: Some(id.clone()), ..config }, id, layers }))
}
