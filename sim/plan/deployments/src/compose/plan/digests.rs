//! Computes the digests by which drills and stored runs notice that a project has changed.

use super::Plan;
use firedrill_binary::{file_fingerprint, file_mode};
use firedrill_checkers::record::programs::{MODE, SHELL};
use firedrill_containers::compose::settings::is_settings_file;
use firedrill_containers::compose::{Service, Source};
use firedrill_files::secrets::{MASK, is_secret_name};
use firedrill_gallery::profiles::Product;
use std::collections::{BTreeMap, BTreeSet};
use std::path::PathBuf;

/// A mounted folder may also hold data or results, which change without changing the project.
const CONFIGURATION_ENDINGS: [&str; 10] =
    ["acl", "cfg", "cnf", "conf", "ini", "sh", "sql", "toml", "yaml", "yml"];

fn digest_of(value: &serde_json::Value) -> String {
    format!("{:016x}", xxhash_rust::xxh3::xxh3_64(value.to_string().as_bytes()))
}

/// Whether a value is plainly a setting: a switch, a short number with its unit, or a version. Any other text may be a secret under
/// a harmless name.
fn is_setting(value: &str) -> bool {
    const WORDS: &str =
        "yes no on off true false always everysec never none local latest unless-stopped on-failure";
    let (number, rest) =
        value.split_at(value.find(|c: char| !c.is_ascii_digit() && c != '.').unwrap_or(value.len()));
    let is_unit =
        ["", "ms", "s", "m", "h", "k", "kb", "mb", "g", "gb", "-alpine"].contains(&&*rest.to_lowercase());
    let is_number = !number.is_empty() && number.split('.').all(|part| part.len() <= 6) && is_unit;
    value.is_empty() || is_number || WORDS.split(' ').any(|word| value.eq_ignore_ascii_case(word))
}

impl Plan {
    /// The files that are mounted, and the configuration files that lie directly in mounted folders.
    pub(in crate::compose) fn mounted_files(&self) -> BTreeSet<PathBuf> {
        let is_configuration = |path: &PathBuf| {
            path.extension().is_some_and(|end| CONFIGURATION_ENDINGS.iter().any(|own| end == *own))
                && !is_settings_file(path)
        };
        let mut files = BTreeSet::new();
        for mount in self.instances.iter().flat_map(|instance| &instance.service.mounts) {
            if let Source::Bind { path } = &mount.source {
                let entries = std::fs::read_dir(path).into_iter().flatten().flatten();
                files
                    .extend(entries.map(|entry| entry.path()).filter(is_configuration).chain([path.clone()]));
            }
        }
        files.retain(|path| path.is_file());
        files
    }

    /// The variables that the project takes from the shell, as a report may show them.
    pub(in crate::compose) fn shell(&self) -> BTreeMap<String, String> {
        let shown = |name: &String| {
            let value = std::env::var(name).ok()?;
            let hidden = self.project.passwords.hide(&format!("{name}={value}"));
            let plain =
                hidden.strip_prefix(&format!("{name}=")).filter(|it| !is_secret_name(name) && is_setting(it));
            Some((name.clone(), plain.unwrap_or(MASK).to_owned()))
        };
        self.project.shell_variables.iter().filter(|name| *name != "PWD").filter_map(shown).collect()
    }

    pub(in crate::compose) fn used_variables(self) -> BTreeMap<String, Option<String>> {
        self.project.used_variables
    }

    /// The files and folders of the host that the project reads or mounts.
    pub(in crate::compose) fn host_paths(&self) -> Vec<PathBuf> {
        let mounts = self.instances.iter().flat_map(|instance| &instance.service.mounts);
        let bound = mounts
            .filter_map(|mount| if let Source::Bind { path } = &mount.source { Some(path) } else { None });
        self.project
            .files
            .iter()
            .chain(self.project.settings.as_ref().map(|settings| &settings.path))
            .chain(&self.hosts.folders)
            .chain(bound)
            .chain(self.hints.scripts.values().map(|(path, _)| path))
            .cloned()
            .collect()
    }

    /// The modes of the mounted files, and of the mounted folders within the project. Containers see them, and a checkout decides them.
    fn modes(&self) -> BTreeMap<String, String> {
        if self.is_on_hosts() {
            return BTreeMap::new();
        }
        let root = self.project.folder();
        let folders =
            self.host_paths().into_iter().filter(|it| it.is_dir() && it.starts_with(root) && it != root);
        let mode = |path: PathBuf| {
            Some((path.strip_prefix(root).unwrap_or(&path).display().to_string(), file_mode(&path)?))
        };
        self.mounted_files().into_iter().chain(folders).filter_map(mode).collect()
    }

    /// GitLab checks files out with the mode 666.
    pub(in crate::compose) fn warning_of_modes(&self) -> Option<String> {
        let (name, mode) = self.modes().into_iter().find(|(_, mode)| mode.ends_with('6'))?;
        Some(format!(
            "{name} has the mode {mode}, and some servers ignore a file that everyone may write. If your checkout has caused that, run `chmod -R go-w .`"
        ))
    }

    /// The digests of the images, of the shell's variables, and of the files by their paths from the project's folder.
    pub(in crate::compose) fn digests(&self) -> BTreeMap<String, String> {
        let project = &self.project;
        let mounted = self.mounted_files();
        let file = |path: &PathBuf| {
            let name = path.strip_prefix(project.folder()).unwrap_or(path);
            Some((name.display().to_string(), file_fingerprint(path)?))
        };
        // A password could be guessed from a digest of so little text.
        let passwords = project.passwords.without_private();
        let variable = |name: &String| {
            Some((name.clone(), passwords.hide(&format!("{name}={}", std::env::var(name).ok()?))))
        };
        let variables: Vec<_> =
            project.shell_variables.iter().filter(|name| *name != "PWD").filter_map(variable).collect();
        let shell = (SHELL.to_owned(), digest_of(&serde_json::json!(variables)));
        let images =
            self.instances.iter().map(|it| (format!("image {}", it.service.image), it.image.digest.clone()));
        images
            .chain(project.files.iter().chain(&mounted).filter_map(file))
            .chain([shell])
            .chain(self.hosts.digests.clone())
            .chain(self.modes().into_iter().map(|(name, mode)| (format!("{MODE}{name}"), mode)))
            .chain(project.settings.as_ref().and_then(crate::settings_hints::digest))
            .chain(self.hints.digests())
            .chain(self.hints.digests_of_scripts())
            .chain(self.catalog.digests())
            .collect()
    }

    /// A digest of the parts that only take effect when the drills are written, including those that forbid a pass.
    pub(in crate::compose) fn basis(&self) -> String {
        let omitted: Vec<_> = self.project.not_honoured.iter().map(|it| &it.name).collect();
        let part = |it: &Service| {
            (it.stop_grace_period, it.networks.iter().filter(|own| own.address.is_some()).count())
        };
        let services: Vec<_> = self.project.services.iter().map(part).collect();
        let mut parts = serde_json::json!([
            omitted,
            services,
            self.hints.drills,
            self.hints.is_client_a_check,
            self.hints.client.is_some()
        ]);
        // Nothing is added without such folders and hints, so that the digests in stored drills stay valid.
        let of_folders = self
            .catalog
            .own()
            .map(|it| serde_json::json!([it.name, fields_in_basis(it), it.client.is_some()]));
        parts.as_array_mut().expect("it is a list").extend(
            of_folders
                .chain(self.hosts.remarks.not_simulated.lines().map(Into::into))
                .chain(self.instances.iter().filter_map(|it| Some(it.unit()?.restarts_after_kill().into())))
                .chain(self.hints.date.clone().map(Into::into))
                .chain(self.hints.standby.map(Into::into))
                .chain((!self.hints.accept.is_empty()).then(|| self.hints.accept.clone().into())),
        );
        digest_of(&parts)
    }
}

/// Returns the fields of a user's folder, without those that it inherits and that a released built-in folder lacked. These would change
/// the digests in stored drills.
fn fields_in_basis(product: &Product) -> Option<serde_json::Map<String, serde_json::Value>> {
    const ADDED: [&str; 8] = [
        "long_outage",
        "unsynced",
        "fencing",
        "linearizable",
        "manager",
        "usual_switchover",
        "consistency",
        "checkpoint",
    ];
    let mut fields = product.usual_drills().ok()?;
    let is_added = |name: &str| {
        ADDED.contains(&name)
            || name == "fills_disk" && ["mysql", "mariadb", "galera"].contains(&product.id())
    };
    fields.retain(|name, _| !is_added(name) || !product.inherits(name));
    Some(fields)
}

#[cfg(test)]
mod tests {
    #[test]
    fn only_plain_settings_are_shown() {
        for value in ["Yes", "everysec", "30000", "256MB", "7.2.4", "7-alpine", ""] {
            assert!(super::is_setting(value), "{value}");
        }
        for value in ["admin:topsy", "swordfish", "https://example.org/hook/1", "48151623", "4abc"] {
            assert!(!super::is_setting(value), "{value}");
        }
    }
}
