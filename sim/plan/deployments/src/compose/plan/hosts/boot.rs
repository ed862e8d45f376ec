//! Reads what a boot sets up before the services start: `tmpfiles.d`, the udev rules of the watchdog, and the sysctls.

use super::root::Root;
use super::{Host, Remarks};
use firedrill_binary::{HostEntry, HostSystem, Sandbox};
use firedrill_containers::systemd::{assignments, words};
use regex_lite::Regex;

pub(super) const WATCHDOGS: [&str; 2] = ["/dev/watchdog", "/dev/watchdog0"];

pub(super) fn files_of(root: &Root, name: &str, ending: &str) -> Vec<String> {
    root.merged(["/etc", "/usr/lib", "/lib"].map(|above| format!("{above}/{name}")), ending)
}

fn lines_of(root: &Root, path: &str) -> Vec<String> {
    let text = root.read(path).unwrap_or_default();
    text.lines().map(str::trim).filter(|line| !line.starts_with('#')).map(str::to_owned).collect()
}

/// Reads a line that creates a folder or changes an owner.
fn temporary_file(line: &str) -> Option<HostEntry> {
    let mut fields = words(line)?.into_iter().map(|field| if field == "-" { String::new() } else { field });
    let [kind, path, mode, user, group] = std::array::from_fn(|_| fields.next().unwrap_or_default());
    let is_folder = kind.starts_with(['d', 'D']);
    let mode = u32::from_str_radix(&mode, 8).ok();
    let is_known = (is_folder || kind.starts_with(['z', 'Z'])) && !path.contains(['%', '*']);
    is_known.then_some(HostEntry { path, is_folder, user, group, mode })
}

/// Reads a rule such as `KERNEL=="watchdog", OWNER="postgres"`.
fn watchdog_rule(line: &str) -> Vec<HostEntry> {
    let value = |key: &str, signs: &[&str]| {
        let rest = line.split(',').find_map(|part| {
            signs.iter().find_map(|sign| part.trim().strip_prefix(key)?.trim_start().strip_prefix(sign))
        });
        rest.map(|it| it.trim().trim_matches('"').to_owned())
    };
    let [user, group, mode] =
        ["OWNER", "GROUP", "MODE"].map(|key| value(key, &[":=", "="]).unwrap_or_default());
    let kernel = value("KERNEL", &["=="]).unwrap_or_default().replace('*', ".*").replace('?', ".");
    let pattern = Regex::new(&format!("^/dev/(?:{kernel})$")).ok();
    // udev lets a group write to a device for which a rule names that group.
    let mode = u32::from_str_radix(&mode, 8).ok().or((!group.is_empty()).then_some(0o660));
    let entry = |path: &str| HostEntry {
        path: path.to_owned(),
        is_folder: false,
        user: user.clone(),
        group: group.clone(),
        mode,
    };
    let is_at_boot = value("ACTION", &["=="]).is_none_or(|it| it.contains("add"));
    let has_effect = is_at_boot && (mode.is_some() || !user.is_empty());
    // The older of the two devices belongs to another subsystem.
    let subsystem = value("SUBSYSTEM", &["=="]);
    let is_in_subsystem = |path: &&str| {
        subsystem
            .as_ref()
            .is_none_or(|it| it.contains(if *path == WATCHDOGS[0] { "misc" } else { "watchdog" }))
    };
    WATCHDOGS
        .into_iter()
        .filter(|path| has_effect && pattern.as_ref().is_some_and(|it| it.is_match(path)))
        .filter(is_in_subsystem)
        .map(entry)
        .collect()
}

/// Returns the interface that the settings of a floating address name.
fn link_in(texts: &[String]) -> Option<String> {
    let pattern = Regex::new(r#"(?mi)^\s*(?:vip_)?(?:interface|iface)[\s:=]+["']?([a-z][\w.-]*)"#)
        .expect("it is valid");
    texts
        .iter()
        .flat_map(|text| pattern.captures_iter(text))
        .map(|it| it[1].to_owned())
        .find(|name| name != "lo")
}

impl Host {
    /// `texts` are the settings of the host's services.
    pub(super) fn prepare_boot(&self, texts: &[String], sandbox: &mut Sandbox, remarks: &mut Remarks) {
        let root = &self.root;
        let is_own = |path: &str| root.own.contains_key(&root.resolve(path).0);
        let mut system =
            HostSystem { link: link_in(texts).unwrap_or_else(|| "eth0".to_owned()), ..HostSystem::default() };
        system
            .at_boot
            .extend(["d /run/systemd/system", "d /run/lock 1777"].into_iter().filter_map(temporary_file));
        for path in files_of(root, "udev/rules.d", ".rules").iter().filter(|path| is_own(path)) {
            for line in lines_of(root, path) {
                if line.contains("watchdog") && (line.contains("RUN") || !line.contains("KERNEL")) {
                    let what =
                        format!("{} has a rule for the watchdog that is not understood", self.shown(path));
                    remarks.not_simulated.add(what, &self.name);
                }
                for mut rule in watchdog_rule(&line) {
                    if let Some(earlier) = system.at_boot.iter().rfind(|it| it.path == rule.path) {
                        rule.user = if rule.user.is_empty() { earlier.user.clone() } else { rule.user };
                        rule.group = if rule.group.is_empty() { earlier.group.clone() } else { rule.group };
                    }
                    system.at_boot.push(rule);
                }
            }
        }
        let lists =
            root.own.keys().filter(|path| path.starts_with("/etc/modules")).filter_map(|it| root.read(it));
        let is_loaded =
            lists.chain(texts.iter().cloned()).any(|text| text.contains("softdog") || text.contains("wdt"));
        if !is_loaded && system.at_boot.iter().any(|it| WATCHDOGS.contains(&&*it.path)) {
            let what = "/dev/watchdog exists in the test, although no file loads a module such as softdog";
            remarks.warnings.add(what.to_owned(), &self.name);
        }
        for path in files_of(root, "tmpfiles.d", ".conf") {
            // The other lines of the packages prepare the parts of the system that do not run.
            let is_needed = |it: &HostEntry| {
                is_own(&path) || !["", "root"].contains(&&*it.user) || it.path.starts_with("/var/log/")
            };
            system.at_boot.extend(
                lines_of(root, &path).iter().filter_map(|line| temporary_file(line)).filter(is_needed),
            );
        }
        let mut settings = std::collections::BTreeMap::new();
        for path in files_of(root, "sysctl.d", ".conf")
            .into_iter()
            .chain(["/etc/sysctl.conf".to_owned()])
            .filter(|path| is_own(path))
        {
            let all = assignments(&root.read(&path).unwrap_or_default());
            settings.extend(
                all.into_iter().map(|it| (it.key.trim_start_matches('-').replace('/', "."), it.value)),
            );
        }
        for (name, value) in settings {
            if name == "net.ipv4.ip_nonlocal_bind" {
                system.allows_nonlocal_binds = value != "0";
            } else if name.contains("tcp_keepalive") && Sandbox::simulates_sysctl(&name, &value) {
                sandbox.sysctls.push((name, value));
            } else if name.ends_with("retries2") || name.ends_with("syn_retries") {
                if !Sandbox::simulates_sysctl(&name, &value) {
                    remarks.left_out.add(
                        format!("TCP gives up at Linux's default times, and not by `{name} = {value}`"),
                        &self.name,
                    );
                }
            } else {
                remarks.left_out.add(
                    "the sysctls other than `ip_nonlocal_bind` and `tcp_keepalive_*` keep their defaults"
                        .to_owned(),
                    &self.name,
                );
            }
        }
        sandbox.watchdogs = WATCHDOGS.map(str::to_owned).into();
        sandbox.host = Some(system.into());
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_rule_of_udev_applies_to_the_devices_that_it_matches() {
        let read =
            |line| Vec::from_iter(watchdog_rule(line).into_iter().map(|it| (it.path, it.user, it.mode)));
        assert_eq!(
            read(r#"KERNEL=="watchdog", OWNER="postgres""#),
            [("/dev/watchdog".into(), "postgres".into(), None)]
        );
        assert_eq!(
            read(r#"KERNEL=="watchdog[0-9]*", GROUP:="db""#),
            [("/dev/watchdog0".into(), String::new(), Some(0o660))]
        );
        assert_eq!(read(r#"KERNEL=="watchdog*", MODE="0666""#).len(), 2);
        assert_eq!(read(r#"SUBSYSTEM=="watchdog", KERNEL=="watchdog*", MODE="0666""#)[0].0, "/dev/watchdog0");
        assert_eq!(read(r#"ACTION=="remove", KERNEL=="watchdog*", MODE="0666""#), []);
        assert_eq!(
            [read(r#"KERNEL=="sda", OWNER="postgres""#), read(r#"KERNEL=="watchdog", TAG+="a""#)],
            [[], []]
        );
    }
}
