//! Provides host names to real servers, which resolve them as any program does.
//!
//! Each server runs in a mount namespace in which a file of the world appears as `/etc/hosts`. The world rewrites that
//! file when a fault changes what a name resolves to.

use firedrill_simulator::world::{Names, Resolution};
use std::fs::File;
use std::io::{self, Write};
use std::path::Path;
use std::process::{Command, Stdio};

/// Words before a command that let it see the file which is the next word as `/etc/hosts`. The new namespace takes the death signal
/// away, with which servers end when the drill does.
const SEES: &str = r#"mount --bind "$0" /etc/hosts && exec setpriv --pdeathsig KILL "$@""#;

/// The command under which a server sees this file.
pub(super) fn with_hosts(file: &Path, command: &[String]) -> Vec<String> {
    let mut words = vec!["unshare", "--mount"];
    if !rustix::process::geteuid().is_root() {
        words.push("--map-root-user");
    }
    words.extend(["sh", "-c", SEES]);
    let file = file.to_string_lossy();
    words.push(&file);
    words.into_iter().map(str::to_owned).chain(command.iter().cloned()).collect()
}

/// The reason why a server cannot get a private `/etc/hosts`.
#[derive(Debug, thiserror::Error)]
pub enum PrivateHostsError {
    /// `unshare` has failed with this message.
    #[error("{0}")]
    Refused(String),
    #[error("unshare: {0}")]
    CannotStart(io::Error),
}

/// Checks that this machine lets a server have a private `/etc/hosts`.
pub fn check_private_hosts() -> Result<(), PrivateHostsError> {
    let words = with_hosts(Path::new("/etc/hosts"), &["true".to_owned()]);
    let output = Command::new(&words[0]).args(&words[1..]).stdin(Stdio::null()).output();
    match output {
        Ok(output) if output.status.success() => Ok(()),
        Ok(output) => {
            Err(PrivateHostsError::Refused(String::from_utf8_lossy(&output.stderr).trim().to_owned()))
        }
        Err(error) => Err(PrivateHostsError::CannotStart(error)),
    }
}

/// Write what names mean in a zone. The file keeps its place and its length, so that its readers never see a part of it.
pub(super) fn write(file: &Path, names: &Names, zone: &str) -> io::Result<()> {
    File::options()
        .write(true)
        .create(true)
        .truncate(false)
        .open(file)?
        .write_all(text(names, zone).as_bytes())
}

fn text(names: &Names, zone: &str) -> String {
    let line = |name: &String| match names.resolve(zone, name) {
        Resolution::Ip(ip) => format!("{:<16}{name}\n", ip.to_string()),
        Resolution::Unknown | Resolution::BlackHole => format!("{:<16}{name}\n", "#"),
    };
    names.known().0.iter().map(line).fold(format!("{:<16}localhost\n", "127.0.0.1"), |all, line| all + &line)
}

#[cfg(test)]
mod tests {
    use super::*;
    use firedrill_simulator::world::FaultId;

    #[test]
    fn a_name_without_a_meaning_stays_as_a_comment() {
        let mut names = Names::default();
        names.everywhere("data-1", Resolution::Ip([127, 1, 0, 1].into()));
        names.everywhere("data-2", Resolution::Ip([127, 1, 0, 2].into()));
        let before = text(&names, "here");
        assert_eq!(before.lines().nth(1), Some("127.1.0.1       data-1"));
        names.hide(FaultId(1), [127, 1, 0, 1].into());
        let after = text(&names, "here");
        assert_eq!(after.lines().nth(1), Some("#               data-1"));
        assert_eq!((after.lines().count(), after.len()), (3, before.len()));
    }
}
