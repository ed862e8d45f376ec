//! Turns the names of a container's user, groups and capabilities into credentials, as Docker does.

use crate::Sandbox;
use crate::linux::credentials::{ALL_CAPABILITIES, Credentials, Owner};
use std::collections::BTreeSet;

/// The capabilities in the order of their numbers.
const CAPABILITIES: &str = "CHOWN DAC_OVERRIDE DAC_READ_SEARCH FOWNER FSETID KILL SETGID SETUID SETPCAP LINUX_IMMUTABLE \
    NET_BIND_SERVICE NET_BROADCAST NET_ADMIN NET_RAW IPC_LOCK IPC_OWNER SYS_MODULE SYS_RAWIO SYS_CHROOT SYS_PTRACE SYS_PACCT \
    SYS_ADMIN SYS_BOOT SYS_NICE SYS_RESOURCE SYS_TIME SYS_TTY_CONFIG MKNOD LEASE AUDIT_WRITE AUDIT_CONTROL SETFCAP MAC_OVERRIDE \
    MAC_ADMIN SYSLOG WAKE_ALARM BLOCK_SUSPEND AUDIT_READ PERFMON BPF CHECKPOINT_RESTORE";
/// Docker's fourteen default capabilities, as `/proc/1/status` shows them.
const DEFAULT_CAPABILITIES: u64 = 0xa804_25fb;

/// The capabilities that a list names, and whether it has `ALL`.
fn named_set(names: &[String]) -> Result<(u64, bool), String> {
    names.iter().try_fold((0, false), |(set, has_all), name| {
        let upper = name.to_ascii_uppercase();
        match CAPABILITIES.split(' ').position(|known| known == upper.strip_prefix("CAP_").unwrap_or(&upper))
        {
            Some(number) => Ok((set | 1 << number, has_all)),
            None if upper == "ALL" => Ok((set, true)),
            None => Err(format!(
                "Linux has no capability `{}`; use a name such as `NET_ADMIN`",
                name.escape_debug()
            )),
        }
    })
}

pub(super) fn capabilities_of(sandbox: &Sandbox) -> Result<u64, String> {
    Ok(match (named_set(&sandbox.added_capabilities)?, named_set(&sandbox.dropped_capabilities)?) {
        ((_, true), (dropped, _)) => ALL_CAPABILITIES & !dropped,
        ((added, _), (_, true)) => added,
        ((added, _), (dropped, _)) => DEFAULT_CAPABILITIES & !dropped | added,
    })
}

/// The first six fields of each line of `/etc/passwd` or `/etc/group`.
fn records(text: &str) -> impl Iterator<Item = [&str; 6]> {
    text.lines().map(|line| {
        let mut fields = line.trim().split(':');
        std::array::from_fn(|_| fields.next().unwrap_or_default())
    })
}

/// The id that a name or a number stands for. A number needs no record.
fn id_of(name: &str, text: &str, file: &str) -> Result<u32, String> {
    let id = name.parse().ok().or_else(|| records(text).find(|it| it[0] == name)?[2].parse().ok());
    id.filter(|id| i32::try_from(*id).is_ok()).ok_or_else(|| {
        format!("the container's {file} has no `{}`; use one of its names, or a number", name.escape_debug())
    })
}

/// The credentials and the home folder of a container's user.
pub(super) fn log_in(sandbox: &Sandbox, users: &str, groups: &str) -> Result<(Credentials, String), String> {
    let (name, group) = sandbox.user.split_once(':').unwrap_or((&sandbox.user, ""));
    let user = if name.is_empty() { 0 } else { id_of(name, users, "/etc/passwd")? };
    let record = records(users).filter(|it| it[2].parse() == Ok(user)).min_by_key(|it| it[0] != name);
    let group_id = |name: &str| id_of(name, groups, "/etc/group");
    let mut all = sandbox.groups.iter().map(|name| group_id(name)).collect::<Result<BTreeSet<u32>, _>>()?;
    let group = match (group, record) {
        ("", None) => 0,
        ("", Some([name, _, _, group, ..])) => {
            let joined = records(groups).filter(|it| it[3].split(',').any(|member| member == name));
            all.extend(joined.flat_map(|it| it[2].parse::<u32>()));
            group.parse().unwrap_or(0)
        }
        _ => group_id(group)?,
    };
    all.insert(group);
    let mut credentials =
        Credentials::new(Owner { user, group }, Vec::from_iter(all), capabilities_of(sandbox)?);
    credentials.no_new_privileges = sandbox.no_new_privileges;
    Ok((credentials, record.map_or("/", |it| it[5]).to_owned()))
}
