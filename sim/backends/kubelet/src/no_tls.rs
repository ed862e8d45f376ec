//! Takes the place of `tls.rs` in a build without the feature `tls`, and ends each run that needs it.

use firedrill_binary::orchestration::{Handle, Runtime};

#[derive(Clone)]
pub(crate) struct Tls;

impl Tls {
    pub(crate) fn new(_: Handle, _: bool) -> Tls {
        Tls
    }

    pub(crate) fn send(&mut self, _: &mut dyn Runtime, _: &[u8]) {}

    pub(crate) fn receive(&mut self, runtime: &mut dyn Runtime, _: &mut Vec<u8>) -> Result<(), String> {
        let why = "the kubelet needs TLS for this run: build Firedrill with the feature `tls`";
        runtime.abort(why.to_owned());
        Err(why.to_owned())
    }
}
