//! Takes the place of `channel.rs` in a build without the feature `tls`.

use super::{PrivateKey, Tls};
use crate::Failure;
use std::time::Duration;

pub enum Channel {}

impl Channel {
    pub fn new(_: &Tls, _: &str, _: Duration) -> Result<Channel, String> {
        Err("this build has no TLS: build Firedrill with the feature `tls`".to_owned())
    }

    pub fn is_ready(&self) -> bool {
        match *self {}
    }

    pub fn encrypt(&mut self, _: &[u8]) -> Vec<u8> {
        match *self {}
    }

    pub(crate) fn receive(&mut self, _: &[u8], _: &mut Vec<u8>) -> Result<(), Failure> {
        match *self {}
    }

    pub fn decrypt(&mut self, _: &[u8], _: &mut Vec<u8>) -> Result<(), String> {
        match *self {}
    }
}

pub(super) fn public_key_of(_: &PrivateKey) -> Option<Vec<u8>> {
    None
}
