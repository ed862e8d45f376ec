//! Joins a container's own mounts with those that it takes from other services and from its image.

use super::{Instance, Plan};
use firedrill_binary::{Mount, Source};
use firedrill_containers::compose::Source as Written;
use firedrill_containers::compose::settings::RESULTS;
use std::collections::BTreeMap;
use std::io::ErrorKind;
use std::path::Path;

/// A server loads modules and dictionaries from these folders, and replication does not copy them.
const INSTALLATION: [&str; 4] = ["/usr/lib", "/usr/share", "/usr/local/lib", "/usr/local/share"];

impl Plan {
    /// Warns of each mount that extends the installation of only some of these containers.
    pub(in crate::compose) fn unequal_installations(&self, nodes: &[usize]) -> Vec<String> {
        let all = || nodes.iter().map(|node| &self.instances[*node]);
        let mounted = BTreeMap::from_iter(
            all().flat_map(|it| it.service.mounts.iter().map(|mount| (&mount.target, &it.name))),
        );
        let installed = mounted
            .into_iter()
            .filter(|(path, _)| INSTALLATION.iter().any(|it| Path::new(path).starts_with(it)));
        let warning = |(path, owner): (&String, _)| {
            let other = all()
                .find(|it| !it.service.mounts.iter().any(|own| Path::new(path).starts_with(&own.target)))?;
            Some(format!(
                "{owner} mounts {path} and {} does not, so a query that needs it fails after a failover",
                other.name
            ))
        };
        installed.filter_map(warning).collect()
    }

    /// Warns of each volume of a container's image that covers a part of a lasting mount. Its data then looks safer than it is.
    pub(in crate::compose) fn covered_volumes(&self, node: usize) -> Vec<String> {
        let instance = &self.instances[node];
        let covered = |inner: &String| {
            let around = instance.service.mounts.iter().filter(|it| Path::new(inner).starts_with(&it.target));
            let outer = around
                .max_by_key(|it| it.target.len())
                .filter(|it| Path::new(&it.target) != Path::new(inner))?;
            matches!(outer.source, Written::Volume { .. } | Written::Bind { .. }).then(|| format!(
                "the image of {} makes {inner} an anonymous volume, so the mount at {} does not keep that data after `docker compose down` (mount {inner} itself)",
                instance.name, outer.target
            ))
        };
        instance.image.config.volumes.iter().filter_map(covered).collect()
    }

    /// Whether a container mounts the project's folder, and so would see the results of earlier commands.
    pub(in crate::compose) fn mounts_project(&self) -> bool {
        self.instances.iter().flat_map(|it| &it.service.mounts).any(|mount| self.holds_project(&mount.source))
    }

    fn holds_project(&self, source: &Written) -> bool {
        let Written::Bind { path } = source else { return false };
        let real = |path: &Path| Path::new(".").join(path).canonicalize().ok();
        let project = self.project.files.first().and_then(|file| real(file.parent()?));
        project.zip(real(path)).is_some_and(|(project, folder)| project.starts_with(folder))
    }

    /// Returns a container's mounts by their targets. The service's own override those of `volumes_from`, which
    /// override the image's volumes. It fails if a mounted folder may not be read, or if `volumes_from` names an
    /// ignored service.
    pub(super) fn mounts_of(&self, node: usize) -> Result<BTreeMap<String, Mount>, String> {
        let instance = &self.instances[node];
        let mut mounts = BTreeMap::new();
        // No named volume has a space in its name.
        let anonymous = |target: &str, copies_image| Source::Volume {
            name: format!("{} {target}", instance.name),
            copies_image,
        };
        let mut add = |mut mount: Mount, is_read_only: bool| {
            mount.is_read_only |= is_read_only;
            mounts.insert(mount.target.clone(), mount);
        };
        for target in instance.image.config.volumes.iter().map(|path| format!("/{}", path.trim_matches('/')))
        {
            add(Mount::new(anonymous(&target, true), target), false);
        }
        for from in &instance.service.volumes_from {
            let theirs = self.mounts_of(self.needed(&from.service, &instance.service)?)?.into_values();
            let shared =
                theirs.filter(|mount| matches!(mount.source, Source::Volume { .. } | Source::Bind(_)));
            shared.for_each(|mount| add(mount, from.read_only));
        }
        for mount in &instance.service.mounts {
            let source = match mount.source.clone() {
                Written::Volume { name, no_copy } => Source::Volume { name, copies_image: !no_copy },
                Written::Anonymous { no_copy } => anonymous(&mount.target, !no_copy),
                // It would look empty, so a server would start without its data or its configuration.
                Written::Bind { path }
                    if path.read_dir().is_err_and(|it| it.kind() == ErrorKind::PermissionDenied) =>
                {
                    return Err(format!(
                        "{}: you may not read {}, which `{}` mounts. Make it readable, or move it away if it only holds the data of an earlier start",
                        instance.service.place_of("volumes"),
                        path.display(),
                        instance.service.name
                    ));
                }
                Written::Bind { path } => {
                    Source::Bind(std::path::absolute(Path::new(".").join(&path)).unwrap_or(path))
                }
                Written::Tmpfs { mode, uid, gid, .. } => {
                    Source::Tmpfs { mode: mode.unwrap_or(0o1777), user: uid, group: gid }
                }
                Written::Content { text, mode, uid, gid } => {
                    Source::File { content: text.into(), mode, user: uid, group: gid }
                }
            };
            let mut planned = Mount::new(source, &mount.target);
            if let Written::Tmpfs { size, .. } = mount.source {
                // For tmpfs, the size 0 means no limit.
                planned.size = size.filter(|size| *size > 0);
            }
            add(planned, mount.read_only);
            if self.hides_results && self.holds_project(&mount.source) {
                let empty = Source::Tmpfs { mode: 0o755, user: 0, group: 0 };
                add(Mount::new(empty, format!("{}/{RESULTS}", mount.target)), false);
            }
        }
        Ok(mounts)
    }
}

impl Instance {
    /// Returns the folders that are on a tmpfs, and have no other mount below them.
    pub(in crate::compose) fn folders_in_memory(&self) -> Vec<String> {
        let mounts = &self.service.mounts;
        let is_innermost =
            |target: &str| mounts.iter().filter(|it| Path::new(&it.target).starts_with(target)).count() == 1;
        let own =
            mounts.iter().filter(|it| matches!(it.source, Written::Tmpfs { .. }) && is_innermost(&it.target));
        own.map(|it| it.target.clone()).collect()
    }
}
