//! Finds an image by name in the paths of `--images`, and explains a search that has failed.

use crate::images::ARCHITECTURE;
use crate::images::bundle::Bundle;
use crate::images::cache::{self, Cache};
use crate::images::catalog::{self, Content, Listed, Parts};
use crate::images::error::invalid;
use crate::images::reference::{Reference, Version};
use crate::images::{Error, Progress};
use std::collections::BTreeSet;
use std::io;
use std::path::{Path, PathBuf};

/// A message names at most this many other images, and this many files that were skipped.
const NAMED_MAX: usize = 6;

pub(crate) struct ImageSearch<'a> {
    pub(crate) wanted: &'a Reference,
    /// The user has written the name without a registry.
    pub(crate) is_short: bool,
    pub(crate) cache: &'a Cache,
    pub(crate) progress: Progress,
    /// The answers of Docker, Podman and skopeo.
    pub(crate) answers: Vec<String>,
    /// The first engine has the image under this id, but its export has failed with this error.
    pub(crate) unusable: Option<(String, Error)>,
    skipped: Vec<String>,
    seen: BTreeSet<String>,
}

pub(crate) struct Found {
    pub(crate) path: PathBuf,
    /// It is `None` if the cache knew the archive's catalog.
    pub(crate) bundle: Option<Bundle>,
    images: Vec<Listed>,
    fit: Fit,
}

#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
enum Fit {
    /// The name fits with the help of the file's name, or without Podman's `localhost/`.
    Inferred,
    Exact,
}

impl<'a> ImageSearch<'a> {
    pub(crate) fn new(
        wanted: &'a Reference,
        is_short: bool,
        cache: &'a Cache,
        progress: Progress,
    ) -> ImageSearch<'a> {
        let (answers, unusable, skipped, seen) = Default::default();
        ImageSearch { wanted, is_short, cache, progress, answers, unusable, skipped, seen }
    }

    /// Looks for the image in an archive, an OCI layout or a folder of those. A folder's entries that hold no images
    /// are skipped. A missing path is an error, and so is a damaged file if no other one has the image.
    pub(crate) fn in_path(&mut self, path: &Path) -> Result<Option<(Found, Parts)>, Error> {
        let unreadable = |path: &Path, error| Error::unreadable(path.display(), &error);
        if !path.try_exists().map_err(|error| unreadable(path, error))? {
            return Err(Error::missing(format!("the path of images {} does not exist", path.display()))
                .help("--images takes an OCI layout, an archive of `docker save`, or a folder of those"));
        }
        let is_collection = path.is_dir() && !catalog::is_layout(path);
        let files = if is_collection { cache::paths_in(path) } else { Ok([path.to_owned()].into()) };
        let mut found = Vec::new();
        let mut damaged = None;
        for file in files.map_err(|error| unreadable(path, error))? {
            match self.in_bundle(&file) {
                Ok(one) => found.extend(one),
                Err(error)
                    if is_collection && (error.kind() == io::ErrorKind::Unsupported || !is_source(&file)) =>
                {
                    self.skipped.push(format!("{} was skipped: {error}", file.display()));
                }
                Err(error) => damaged = damaged.or(Some(unreadable(&file, error))),
            }
        }
        match damaged {
            // The damaged file may hold the image, so an older one from the cache must not take its place.
            Some(error) if found.is_empty() => Err(error),
            _ => self.best(found),
        }
    }

    /// Returns the images of one archive or layout whose names fit best, and notes all its names for the message of a
    /// failed search. A file without images gives the error `Unsupported`.
    fn in_bundle(&mut self, path: &Path) -> io::Result<Option<Found>> {
        let mut bundle = None;
        let mut images = self.cache.catalog(path, || {
            bundle = Bundle::open(path, self.cache, self.progress)?;
            bundle.as_ref().map_or(Ok(Vec::new()), catalog::list)
        })?;
        if images.is_empty() {
            let problem = "it is not an OCI layout or an archive of `docker save`, or it has no image";
            return Err(io::Error::new(io::ErrorKind::Unsupported, problem));
        }
        let stem = stem_of(path);
        for image in &images {
            let whole = |name: &String| if is_whole(name) { name.clone() } else { format!("{stem}:{name}") };
            let names = image.names.iter().map(whole).chain(image.names.is_empty().then(|| stem.clone()));
            self.seen.extend(names.map(|name| Reference::parse(&name).map_or(name, |name| name.to_string())));
        }
        let best = images.iter().filter_map(|image| fit(self.wanted, image, &stem)).max();
        images.retain(|image| fit(self.wanted, image, &stem) == best);
        Ok(best.map(|fit| Found { path: path.to_owned(), bundle, images, fit }))
    }

    /// Chooses among the files whose names fit best. It fails if two have different images under the name, or if none
    /// has a usable one.
    fn best(&self, found: Vec<Found>) -> Result<Option<(Found, Parts)>, Error> {
        let fit = found.iter().map(|one| one.fit).max();
        let mut best = None::<(Found, Parts)>;
        let mut problem = None;
        for one in found.into_iter().filter(|one| Some(one.fit) == fit) {
            match (self.choose_platform(&one.images, &one.path.to_string_lossy()), &best) {
                (Err(error), _) => problem = Some(error),
                (Ok(parts), None) => best = Some((one, parts)),
                (Ok(parts), Some((_, same))) if parts.id == same.id => {}
                (Ok(_), Some((first, _))) => {
                    let first = first.path.display();
                    let second = one.path.display();
                    let wanted = self.wanted;
                    return Err(Error::new(format!(
                        "{first} and {second} have different images named {wanted}"
                    ))
                    .help("remove one of them, or name the right one first with --images"));
                }
            }
        }
        match problem {
            Some(problem) if best.is_none() => Err(problem),
            _ => Ok(best),
        }
    }

    /// Returns the first variant of an image that this host can run. The error names a missing part, else the other
    /// platforms, else the damage.
    pub(crate) fn choose_platform(&self, images: &[Listed], source: &str) -> Result<Parts, Error> {
        let wanted = self.wanted;
        let mut platforms = Vec::new();
        let mut problem = None;
        let mut missing = None;
        for image in images {
            match &image.content {
                Content::Usable(parts) => return Ok(parts.clone()),
                Content::Foreign(platform) if platforms.contains(platform) => {}
                Content::Foreign(platform) => platforms.push(platform.clone()),
                Content::Broken(text) => problem = Some(text.clone()),
                Content::Incomplete(text) => missing = missing.or(Some(text.clone())),
            }
        }
        if let Some(missing) = missing {
            return Err(self.unreadable(source, &io::Error::new(io::ErrorKind::NotFound, missing)));
        }
        if platforms.is_empty() {
            return Err(self.unreadable(source, &invalid(problem.as_deref().unwrap_or("there is no image"))));
        }
        let platforms = platforms.join(", ");
        Err(Error::new(format!(
            "the image {wanted} from {source} is for {platforms}, but only linux/{ARCHITECTURE} can be simulated on this machine"
        ))
        .notes(problem)
        .help(format!("run `docker pull --platform linux/{ARCHITECTURE} {wanted}`, or build it with that option")))
    }

    pub(crate) fn unusable_id(&self) -> Option<String> {
        self.unusable.as_ref().map(|(id, _)| id.clone())
    }

    /// Returns the name under which the image may be downloaded. If an engine has it already, its tag may mean another image in
    /// the registry, and a pull would move that tag. With the containerd store, the engine's id is the registry's digest.
    pub(crate) fn name_to_download(&self) -> Option<Reference> {
        match &self.unusable {
            Some((id, _)) => Reference::parse(&format!("{}@{id}", self.wanted.repository())),
            None => Some(self.wanted.clone()),
        }
    }

    pub(crate) fn unreadable(&self, source: &str, cause: &io::Error) -> Error {
        let wanted = self.wanted;
        match cause.kind() {
            io::ErrorKind::NotFound => Error::new(format!("the image {wanted} from {source} is incomplete: {cause}"))
                .notes(["with the containerd image store, `docker save` can leave out parts of an image".to_owned()])
                .help(format!(
                    "if the image is in Docker, install skopeo and add --pull. Otherwise run `skopeo copy docker://{} \
                     oci-archive:image.tar:{wanted}`, and add `--images image.tar`",
                    wanted.full()
                )),
            _ => Error::unreadable(format!("the image {wanted} from {source}"), cause),
        }
    }

    /// Returns the error for an image that no source has provided: that of a failed export, or else "not found" with
    /// similar names and advice.
    pub(crate) fn failure(mut self, has_pulled: bool) -> Error {
        if let Some((_, error)) = self.unusable {
            return error.notes(self.answers);
        }
        let wanted = self.wanted;
        let short = self.wanted.last_name();
        self.seen.extend(self.cache.names().into_iter().map(|named| named.name));
        self.seen.remove(&wanted.to_string());
        let (similar, others): (Vec<String>, _) = self.seen.into_iter().partition(|name| {
            name.contains(short)
                || Reference::parse(name)
                    .is_some_and(|name| strsim::osa_distance(name.last_name(), short) <= 2)
        });
        let tagged = format!("{}:", wanted.repository());
        let (tags, rest): (Vec<String>, _) = similar.into_iter().partition(|name| name.starts_with(&tagged));
        let similar = [tags, rest].concat();
        let (kind, names) = if similar.is_empty() { ("other", others) } else { ("similar", similar) };
        let more = if names.len() > NAMED_MAX { ", ..." } else { "" };
        let names = names[..names.len().min(NAMED_MAX)].join(", ");
        let is_pinned = matches!(wanted.version, Version::Digest(_));
        let error = Error::missing(format!("the image {wanted} was not found"))
            .notes((!names.is_empty()).then(|| format!("{kind} images: {names}{more}")))
            .notes(is_pinned.then(|| "an archive of `docker save` may lack the registry's digest".to_owned()))
            .notes(self.skipped.into_iter().take(NAMED_MAX))
            .notes(self.answers);
        let error = match wanted.version {
            Version::Id(_) => error,
            _ if has_pulled => {
                error.help(format!("check the name and your login with `docker pull {wanted}`"))
            }
            _ => error.help(format!("add --pull, or run `docker pull {wanted}`")),
        };
        error.help(format!("if another machine has it, run `docker save -o image.tar {wanted}` there, and add `--images image.tar`"))
    }
}

/// Whether an entry of a folder can hold images at all, unlike `lost+found` or a broken link.
fn is_source(path: &Path) -> bool {
    path.is_file() || catalog::is_layout(path)
}

/// Whether a name is more than a tag.
fn is_whole(name: &str) -> bool {
    name.contains([':', '/'])
}

fn stem_of(path: &Path) -> String {
    let named =
        if path.file_name().is_some() { path.to_owned() } else { path.canonicalize().unwrap_or_default() };
    let name = named.file_name().unwrap_or_default().to_string_lossy();
    let endings = [".gz", ".zst", ".zstd", ".tgz", ".tar", ".oci"];
    endings.iter().fold(&*name, |name, ending| name.strip_suffix(ending).unwrap_or(name)).to_owned()
}

/// Returns how well an image in a file fits the wanted name, or `None` if it does not. `stem` is the file's name
/// without its endings.
fn fit(wanted: &Reference, image: &Listed, stem: &str) -> Option<Fit> {
    let is_wanted = |name: &str| Reference::parse(name).as_ref() == Some(wanted);
    let tag = match &wanted.version {
        Version::Tag(tag) => tag,
        Version::Digest(digest) | Version::Id(digest) => {
            let is_id = matches!(&image.content, Content::Usable(parts) if parts.id == *digest);
            return (is_id || image.digests.contains(digest)).then_some(Fit::Exact);
        }
    };
    if image.names.iter().any(|name| is_wanted(name)) {
        return Some(Fit::Exact);
    }
    // A file's name cannot contain a slash, so `bitnami_redis-7` stands for `bitnami/redis:7`.
    let is_stem = |name: &str| name.replace(['/', ':', '_'], "-") == stem.replace([':', '_'], "-");
    let has_tag =
        |tag: &str| image.names.iter().any(|name| name == tag) || (image.names.is_empty() && tag == "latest");
    let fits = image.names.iter().filter_map(|name| name.strip_prefix("localhost/")).any(is_wanted)
        || (is_stem(&wanted.repository()) && has_tag(tag))
        || (is_stem(&wanted.to_string()) && (has_tag(tag) || has_tag("latest")));
    fits.then_some(Fit::Inferred)
}
