//! Turns the names of a container's user, groups and capabilities into credentials, as Docker does.

use super::Invocation;
use crate::Sandbox;
use crate::linux::credentials::{ALL_CAPABILITIES, Credentials, Owner};
use firedrill_containers::systemd::Privilege;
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

/// The fields of each line of `/etc/passwd` or `/etc/group`.
fn records(text: &str) -> impl Iterator<Item = [&str; 7]> {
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

pub(super) fn home_and_shell(user: &str, users: &str) -> Option<[String; 2]> {
    records(users).find(|it| it[0] == user || it[2] == user).map(|it| [it[5], it[6]].map(str::to_owned))
}

pub(super) fn owner_of(user: &str, group: &str, users: &str, groups: &str) -> Result<Owner, String> {
    Ok(identity((user, group), &[], users, groups)?.0.owner())
}

/// The credentials and the home folder of a container's user.
pub(super) fn log_in(sandbox: &Sandbox, users: &str, groups: &str) -> Result<(Credentials, String), String> {
    let names = sandbox.user.split_once(':').unwrap_or((&sandbox.user, ""));
    let (found, home) = identity(names, &sandbox.groups, users, groups)?;
    let mut credentials = Credentials::new(found.owner(), found.groups, capabilities_of(sandbox)?);
    credentials.no_new_privileges = sandbox.no_new_privileges;
    Ok((credentials, home))
}

/// Does the same for a command of a unit. Unlike Docker, systemd keeps the groups of a user when `Group` is set.
pub(super) fn of_invocation(
    how: Invocation<'_>,
    users: &str,
    groups: &str,
) -> Result<(Credentials, String), String> {
    let execution = how.execution;
    let (own, home) = identity((&execution.user, ""), &execution.groups, users, groups)?;
    let mut bounding = None;
    for (names, removes) in
        if how.privilege == Privilege::Full { &[][..] } else { &execution.bounding_capabilities }
    {
        let (named, _) = named_set(names)?;
        bounding = Some(if *removes {
            bounding.unwrap_or(ALL_CAPABILITIES) & !named
        } else {
            bounding.unwrap_or(0) | named
        });
    }
    let bounding = bounding.unwrap_or(ALL_CAPABILITIES);
    if how.privilege != Privilege::None {
        return Ok((Credentials::new(Owner::ROOT, Vec::new(), bounding), home));
    }
    let ambient = named_set(&execution.ambient_capabilities)?.0 & bounding;
    let owner = owner_of(&execution.user, &execution.group, users, groups)?;
    let no_new_privileges = execution.no_new_privileges;
    Ok((
        Credentials {
            ambient,
            inheritable: ambient,
            no_new_privileges,
            ..Credentials::new(owner, own.groups, bounding)
        },
        home,
    ))
}

/// The ids and the home folder of a user with a group, without any capabilities.
fn identity(
    (name, group): (&str, &str),
    further: &[String],
    users: &str,
    groups: &str,
) -> Result<(Credentials, String), String> {
    let user = if name.is_empty() { 0 } else { id_of(name, users, "/etc/passwd")? };
    let record = records(users).filter(|it| it[2].parse() == Ok(user)).min_by_key(|it| it[0] != name);
    let group_id = |name: &str| id_of(name, groups, "/etc/group");
    let mut all = further.iter().map(|name| group_id(name)).collect::<Result<BTreeSet<u32>, _>>()?;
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
    let credentials = Credentials::new(Owner { user, group }, Vec::from_iter(all), 0);
    Ok((credentials, record.map_or("/", |it| it[5]).to_owned()))
}
