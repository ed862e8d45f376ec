//! This module replaces TLS when the crate is built without the `tls` feature. No node can then use certificates.

use super::Unusable;
use crate::driver::{Duplex, Opening};
use std::io;
use std::path::Path;

#[derive(Clone, Debug)]
pub struct Tls(());

impl Tls {
    /// # Errors
    /// Always.
    pub fn new(_folder: &Path) -> Result<Tls, Unusable> {
        Err(Unusable::NotBuilt)
    }

    pub fn handshakes(&self) -> u64 {
        0
    }

    pub fn unusable(&self) -> u64 {
        0
    }

    pub(super) async fn secure<T: Duplex>(&self, _stream: T, _opening: Opening) -> io::Result<T> {
        Err(Unusable::NotBuilt.into())
    }
}
