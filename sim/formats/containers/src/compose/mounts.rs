//! Reads the volumes, bind mounts, `tmpfs`, configs and secrets of a service.

use crate::compose::loader::Loader;
use crate::compose::project::{Mount, Source};
use crate::compose::values::{self, flag, invalid, text};
use firedrill_files::input::text::normalized;
use firedrill_files::input::yaml::Cursor;
use firedrill_files::input::{Error, Ledger};
use std::collections::BTreeMap;
use std::path::{Path, PathBuf};

/// A larger secret is a key store or a bundle of certificates.
const SECRET_BYTES: u64 = 64 << 10;

struct Reader<'a> {
    ledger: &'a Ledger,
    loader: &'a Loader<'a>,
    root: Cursor<'a>,
}

/// The lists of a project that define what its services mount.
#[derive(Clone, Copy, PartialEq)]
enum Section {
    Volumes,
    Configs,
    Secrets,
}

impl Section {
    fn key(self) -> &'static str {
        match self {
            Section::Volumes => "volumes",
            Section::Configs => "configs",
            Section::Secrets => "secrets",
        }
    }
}

/// Returns a service's `tmpfs`, `volumes`, `configs` and `secrets` as mounts, ordered by target. Of several with the
/// same target, the last one counts.
pub(crate) fn read(
    ledger: &Ledger,
    loader: &Loader<'_>,
    root: Cursor<'_>,
    service: Cursor<'_>,
) -> Result<Vec<Mount>, Error> {
    let reader = Reader { ledger, loader, root };
    let mut mounts = BTreeMap::new();
    for key in ["tmpfs", "volumes", "configs", "secrets"] {
        for item in service.get(key).items() {
            let mount = match key {
                "tmpfs" => Some(tmpfs(item)?),
                "volumes" if item.is_map() => reader.long_syntax(item)?,
                "volumes" => Some(reader.short_syntax(item)?),
                "configs" => Some(reader.file(Section::Configs, item)?),
                _ => Some(reader.file(Section::Secrets, item)?),
            };
            // A later file replaces the mount with the same target.
            mounts.extend(mount.map(|mount| (mount.target.clone(), mount)));
        }
    }
    Ok(mounts.into_values().collect())
}

fn mount(item: Cursor<'_>, target: &str, source: Source, read_only: bool) -> Result<Mount, Error> {
    let clean = normalized(Path::new(target));
    let parts = clean.iter().skip(1).filter(|part| *part != "..");
    let clean = parts.fold(String::new(), |path, part| path + "/" + &part.to_string_lossy());
    if !target.starts_with('/') || clean.is_empty() {
        return Err(item
            .error("Docker refuses this target", "write an absolute path in the container, such as /data"));
    }
    Ok(Mount { target: clean, source, read_only, place: item.place().into() })
}

/// Reads an entry of `tmpfs`, such as `/run:mode=755,size=64m`.
fn tmpfs(item: Cursor<'_>) -> Result<Mount, Error> {
    let written = item.text().unwrap_or_default();
    let (target, options) = written.split_once(':').unwrap_or((written, ""));
    let option = |name: &str| options.rsplit(',').find_map(|option| option.strip_prefix(name));
    let number = |name: &str, radix| {
        let parsed = option(name).map(|text| u32::from_str_radix(text, radix)).transpose();
        parsed.map_err(|_| invalid(item, "options such as `/run:mode=755,uid=999,size=64m`"))
    };
    let source = Source::Tmpfs {
        // A size in per cent depends on the host's memory, like the default.
        size: option("size=").and_then(values::bytes).filter(|size| *size > 0),
        mode: number("mode=", 8)?,
        uid: number("uid=", 10)?.unwrap_or(0),
        gid: number("gid=", 10)?.unwrap_or(0),
    };
    mount(item, target, source, option("ro") == Some(""))
}

impl<'a> Reader<'a> {
    /// Reads `[SOURCE:]TARGET[:OPTIONS]`. A source that begins with `.`, `/` or `~` is a path of the host, and any
    /// other a volume.
    fn short_syntax(&self, item: Cursor<'_>) -> Result<Mount, Error> {
        let parts: Vec<&str> = item.text().unwrap_or_default().split(':').collect();
        let (source, target) = match parts[..] {
            [target] => ("", target),
            [drive, ..] if drive.len() == 1 && drive.chars().all(char::is_alphabetic) => {
                let problem = format!("Compose reads `{drive}:` as a drive of Windows");
                return Err(item.error(&problem, "give a volume a longer name, or write a relative path"));
            }
            [source, target] | [source, target, _] if !parts.contains(&"") => (source, target),
            _ => {
                return Err(invalid(
                    item,
                    "SOURCE:TARGET or SOURCE:TARGET:ro, and check that its variables are set",
                ));
            }
        };
        let has =
            |option: &str| parts.get(2).is_some_and(|options| options.split(',').any(|own| own == option));
        let source = match source.starts_with(['.', '/', '~']) {
            true => Source::Bind { path: self.path(item, source) },
            false => self.volume(item, source, has("nocopy"))?,
        };
        mount(item, target, source, has("ro"))
    }

    /// Reads a mount that is written as a mapping. A type other than volume, bind and tmpfs gives `None`, and is
    /// reported as not honoured.
    fn long_syntax(&self, item: Cursor<'_>) -> Result<Option<Mount>, Error> {
        let source = item.get("source").text().unwrap_or_default();
        let source = match item.get("type").text() {
            Some("volume") => self.volume(item, source, flag(item.at("volume/nocopy"), false)?)?,
            Some("bind") if source.is_empty() => return Err(invalid(item, "a `source` for a bind mount")),
            Some("bind") if flag(item.at("bind/create_host_path"), true)? => {
                Source::Bind { path: self.path(item, source) }
            }
            Some("bind") => Source::Bind { path: self.existing(item, source)? },
            Some("tmpfs") => {
                let size = values::size(item.at("tmpfs/size"))?;
                let mode = values::mode(item.at("tmpfs/mode"))?;
                Source::Tmpfs { size, mode, uid: 0, gid: 0 }
            }
            _ => {
                item.reject("only mounts of the types volume, bind and tmpfs are made");
                return Ok(None);
            }
        };
        mount(
            item,
            item.get("target").text().unwrap_or_default(),
            source,
            flag(item.get("read_only"), false)?,
        )
        .map(Some)
    }

    /// Returns the source for a volume's key, where the empty key is an anonymous volume. A volume that `driver_opts`
    /// binds to a folder with content becomes a bind mount.
    fn volume(&self, item: Cursor<'_>, key: &str, no_copy: bool) -> Result<Source, Error> {
        if key.is_empty() {
            return Ok(Source::Anonymous { no_copy });
        }
        let definition = self.definition(item, Section::Volumes, key)?;
        let options = definition.get("driver_opts");
        let is_bind =
            options.get("o").text().is_some_and(|all| all.split(',').any(|option| option.ends_with("bind")));
        if let Some(device) = options.get("device").text()
            && is_bind
        {
            let path = self.path(options, device);
            // Docker fills an empty folder from the image, like any other volume.
            if path.read_dir().is_ok_and(|mut entries| entries.next().is_some()) {
                return Ok(Source::Bind { path });
            }
        } else if !options.is_empty() {
            options.reject("the volume is simulated as a folder on the machine's own disk");
        }
        Ok(Source::Volume { name: text(definition.get("name")).unwrap_or_else(|| key.to_owned()), no_copy })
    }

    /// Reads the use of a config or a secret. One from a file becomes a read-only bind mount, and one from a variable
    /// or `content` an inline file. A secret's text is recorded for masking.
    fn file(&self, section: Section, item: Cursor<'_>) -> Result<Mount, Error> {
        let key = item.text().or_else(|| item.get("source").text()).unwrap_or_default();
        let definition = self.definition(item, section, key)?;
        let is_secret = section == Section::Secrets;
        let target = Path::new(if is_secret { "/run/secrets" } else { "/" })
            .join(item.get("target").text().unwrap_or(key));
        if let Some(file) = text(definition.get("file")) {
            let path = self.existing(definition.get("file"), &file)?;
            if is_secret && path.metadata().is_ok_and(|about| about.is_file() && about.len() <= SECRET_BYTES)
            {
                firedrill_files::input::secrets::remember_private_file(&path);
                self.learn(&std::fs::read_to_string(&path).unwrap_or_default());
            }
            return mount(item, &target.to_string_lossy(), Source::Bind { path }, true);
        }
        let text = match definition.get("environment").text() {
            Some(name) => self.loader.variable(definition, name).ok_or_else(|| {
                definition.error(
                    &format!("the variable `{name}` is not set"),
                    "set it in the environment or in `.env`",
                )
            })?,
            None => definition.get("content").text().map(str::to_owned).ok_or_else(|| {
                definition.error(
                    "its content is not here",
                    "give it a `file` or an `environment` in an override file",
                )
            })?,
        };
        self.ledger.charge_text(text.len(), &item.place())?;
        if is_secret {
            self.learn(&text);
        }
        let uid = item.get("uid").number()?.unwrap_or(0);
        let gid = item.get("gid").number()?.unwrap_or(0);
        let source =
            Source::Content { text, mode: values::mode(item.get("mode"))?.unwrap_or(0o444), uid, gid };
        mount(item, &target.to_string_lossy(), source, false)
    }

    /// Learns a secret, which is a password or a file with passwords.
    fn learn(&self, secret: &str) {
        self.ledger.secrets().learn_pair("secret", secret);
        self.ledger.secrets().learn_private(secret);
    }

    fn definition(&self, item: Cursor<'_>, section: Section, key: &str) -> Result<Cursor<'a>, Error> {
        let list = section.key();
        let for_paths = if section == Section::Volumes { ", or begin a path with `./`" } else { "" };
        Some(self.root.get(list).get(key)).filter(|definition| definition.exists()).ok_or_else(|| {
            item.error(
                &format!("`{key}` is not defined"),
                &format!("add it to the project's `{list}`{for_paths}"),
            )
        })
    }

    fn path(&self, origin: Cursor<'_>, written: &str) -> PathBuf {
        let in_home = written
            .strip_prefix('~')
            .and_then(|rest| Some(self.loader.variable(origin, "HOME")? + "/" + rest));
        let path = self.loader.path(origin, in_home.as_deref().unwrap_or(written));
        if path.as_os_str().is_empty() { ".".into() } else { path }
    }

    fn existing(&self, origin: Cursor<'_>, written: &str) -> Result<PathBuf, Error> {
        match self.path(origin, written) {
            path if path.exists() => Ok(path),
            path => {
                Err(origin
                    .error(&format!("{} is not here", path.display()), "add the file, or correct the path"))
            }
        }
    }
}
