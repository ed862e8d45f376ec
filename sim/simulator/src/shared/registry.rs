//! Writes the certificate files for a run with encrypted streams. Each host has a folder that reflects its
//! current credentials, and processes read it at their next handshake.

use super::certificates::{Credentials, Signer};
use crate::world::{CertificateChange, CertificateHarm, FaultId, HostIndex};
use firedrill_contract::{Ipv4Addr, WallTime};
use firedrill_driver::certificates::{Authority, Validity, put_identity, put_trust};
use firedrill_files::TemporaryFolder;
use std::io;
use std::path::PathBuf;
use std::time::Duration;

/// No machine has this address: a certificate for it is for another name.
const SOMEBODY_ELSE: Ipv4Addr = Ipv4Addr::new(127, 255, 255, 254);

pub struct Registry {
    folder: TemporaryFolder,
    first: Authority,
    second: Authority,
    hosts: Vec<(Ipv4Addr, Credentials)>,
    valid: Validity,
}

impl Registry {
    /// Good certificates for these hosts, from now on, in a temporary folder.
    pub fn new(hosts: Vec<Ipv4Addr>, now: WallTime, valid: Duration) -> io::Result<Self> {
        let registry = Registry {
            folder: TemporaryFolder::new("certificates")?,
            first: Authority::new("first authority of the drill")?,
            second: Authority::new("second authority of the drill")?,
            hosts: hosts.into_iter().map(|ip| (ip, Credentials::default())).collect(),
            valid: Validity::starting(now, valid),
        };
        (0..registry.hosts.len()).try_for_each(|host| registry.lay_out(host))?;
        Ok(registry)
    }

    pub fn folder(&self, host: HostIndex) -> PathBuf {
        self.folder.path().join(host.0.to_string())
    }

    pub fn change(&mut self, fault: FaultId, host: HostIndex, change: CertificateChange) -> io::Result<()> {
        self.hosts[usize::from(host.0)].1.change(fault, change);
        self.lay_out(usize::from(host.0))
    }

    pub fn undo(&mut self, fault: FaultId) -> io::Result<()> {
        let mended: Vec<usize> =
            (0..self.hosts.len()).filter(|host| self.hosts[*host].1.undo(fault)).collect();
        mended.into_iter().try_for_each(|host| self.lay_out(host))
    }

    fn authority(&self, signer: Signer) -> &Authority {
        match signer {
            Signer::First => &self.first,
            Signer::Second => &self.second,
        }
    }

    fn lay_out(&self, host: usize) -> io::Result<()> {
        let (ip, credentials) = &self.hosts[host];
        let folder = self.folder(HostIndex(host as u16));
        let second = 1_000_000;
        let over = Validity { from: WallTime(self.valid.from.0 - second), to: self.valid.from };
        let valid = if credentials.has(CertificateHarm::Expired) { over } else { self.valid };
        let name = if credentials.has(CertificateHarm::WrongName) { SOMEBODY_ELSE } else { *ip };
        put_identity(&folder, &self.authority(credentials.by).identity(name, valid)?)?;
        let trusted: Vec<&Authority> =
            credentials.trusts.iter().map(|signer| self.authority(*signer)).collect();
        put_trust(&folder, &trusted)
    }
}
