//! This module replaces the certificate authority when the crate is built without the `tls` feature.

use super::Validity;
use crate::tls::Unusable;
use firedrill_contract::Ipv4Addr;
use std::io;

/// Cannot be made.
#[derive(Debug)]
pub enum Authority {}

impl Authority {
    /// # Errors
    /// Always.
    pub fn new(_name: &str) -> io::Result<Authority> {
        Err(Unusable::NotBuilt.into())
    }

    pub fn pem(&self) -> &str {
        match *self {}
    }

    /// # Errors
    /// Never, as there is none.
    pub fn identity(&self, _host: Ipv4Addr, _valid: Validity) -> io::Result<String> {
        match *self {}
    }
}
