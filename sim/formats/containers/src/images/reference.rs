//! Parses and normalises the names of images, as Docker does.

use crate::images::digest::Digest;
use std::fmt;
use std::net::IpAddr;

const HUB: &str = "docker.io";

#[derive(Clone, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub(crate) struct Reference {
    registry: String,
    path: String,
    pub(crate) version: Version,
}

#[derive(Clone, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub(crate) enum Version {
    Tag(String),
    /// The digest of a manifest or an index. Docker ignores a tag in front of it.
    Digest(Digest),
    /// An image id, which stands without a repository.
    Id(Digest),
}

fn is_tag(text: &str) -> bool {
    (1..=128).contains(&text.len())
        && !text.starts_with(['.', '-'])
        && text.chars().all(|letter| letter.is_ascii_alphanumeric() || "_.-".contains(letter))
}

fn is_path_part(text: &str) -> bool {
    let is_plain = |letter: char| letter.is_ascii_lowercase() || letter.is_ascii_digit();
    let is_separator = |text: &str| matches!(text, "." | "_" | "__") || text.bytes().all(|byte| byte == b'-');
    text.starts_with(is_plain) && text.ends_with(is_plain) && text.split(is_plain).all(is_separator)
}

fn is_registry(text: &str) -> bool {
    (text == "localhost" || text.contains(['.', ':']) || text.contains(char::is_uppercase))
        && !text.starts_with(['-', '.', ':'])
        && text.chars().all(|letter| letter.is_ascii_alphanumeric() || ".-:[]".contains(letter))
}

/// Whether a name is written without its registry, as `redis:7` and `bitnami/redis` are.
pub(crate) fn is_short(text: &str) -> bool {
    !text.split_once('/').is_some_and(|(first, _)| is_registry(first))
}

impl Reference {
    /// Parses an image's id or `[REGISTRY/]NAME[:TAG][@DIGEST]`, and returns `None` if it is invalid. The defaults are
    /// Docker Hub and `latest`, and a digest takes precedence over a tag.
    pub(crate) fn parse(text: &str) -> Option<Reference> {
        if let Some(id) = Digest::parse(text).or_else(|| Digest::from_digits(text)) {
            return Some(Reference {
                registry: String::new(),
                path: String::new(),
                version: Version::Id(id),
            });
        }
        let (tagged, digest) = match text.split_once('@') {
            Some((tagged, digest)) => (tagged, Some(Digest::parse(digest)?)),
            None => (text, None),
        };
        let (name, tag) =
            tagged.rsplit_once(':').filter(|(_, tag)| !tag.contains('/')).unwrap_or((tagged, "latest"));
        let (registry, path) =
            name.split_once('/').filter(|(first, _)| is_registry(first)).unwrap_or((HUB, name));
        let registry = if registry == "index.docker.io" { HUB } else { registry };
        let library = if registry == HUB && !path.contains('/') { "library/" } else { "" };
        (name.len() <= 255 && is_tag(tag) && path.split('/').all(is_path_part)).then(|| Reference {
            registry: registry.to_owned(),
            path: format!("{library}{path}"),
            version: digest.map_or_else(|| Version::Tag(tag.to_owned()), Version::Digest),
        })
    }

    /// The repository as people write it, such as `redis`.
    pub(crate) fn repository(&self) -> String {
        if self.registry != HUB {
            return format!("{}/{}", self.registry, self.path);
        }
        self.path.strip_prefix("library/").filter(|name| !name.contains('/')).unwrap_or(&self.path).to_owned()
    }

    /// The name with its registry, which Podman would otherwise guess or ask for.
    pub(crate) fn full(&self) -> String {
        self.after(&format!("{}/{}", self.registry, self.path))
    }

    fn after(&self, repository: &str) -> String {
        match &self.version {
            Version::Tag(tag) => format!("{repository}:{tag}"),
            Version::Digest(digest) => format!("{repository}@{digest}"),
            Version::Id(id) => id.to_string(),
        }
    }

    pub(crate) fn last_name(&self) -> &str {
        self.path.rsplit('/').next().unwrap_or_default()
    }

    pub(crate) fn is_on_loopback(&self) -> bool {
        let host = self.registry.rsplit_once(':').filter(|(_, port)| !port.ends_with(']'));
        let host = host.map_or(&*self.registry, |(host, _)| host).trim_matches(['[', ']']);
        host == "localhost" || host.parse::<IpAddr>().is_ok_and(|address| address.is_loopback())
    }
}

impl fmt::Display for Reference {
    fn fmt(&self, out: &mut fmt::Formatter) -> fmt::Result {
        out.write_str(&self.after(&self.repository()))
    }
}
