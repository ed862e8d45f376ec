//! Speaks TLS on simulated connections, because the API server and some probes accept nothing else.
//!
//! It keeps nothing secret. Its keys, its random numbers and its clock are constants, so a seed gives the same bytes, and a session
//! can be copied into a snapshot by repeating it.

use firedrill_binary::orchestration::{EPOCH, Handle, Runtime};
use firedrill_clients::tls::{Channel, Clock, provider};
use rustls::pki_types::PrivatePkcs8KeyDer;
use rustls::{ServerConfig, ServerConnection};
use std::io::{Read, Write};
use std::rc::Rc;
use std::sync::{Arc, LazyLock};

const VALID: &str = "the constant settings are valid";
/// The PKCS #8 header of an Ed25519 key (RFC 8410).
const KEY_HEADER: &[u8] = b"\x30\x2e\x02\x01\x00\x30\x05\x06\x03\x2b\x65\x70\x04\x22\x04\x20";

static SERVER: LazyLock<Arc<ServerConfig>> = LazyLock::new(|| {
    // Ed25519 signs without random numbers.
    let key = PrivatePkcs8KeyDer::from([KEY_HEADER, &[1; 32]].concat());
    let certificate =
        rcgen::CertificateParams::default().self_signed(&rcgen::KeyPair::try_from(&key).expect(VALID));
    // Every client offers X25519. rustls would prefer a larger curve, which costs a round trip, or which the provider only lists.
    let mut provider = Arc::unwrap_or_clone(provider());
    provider.kx_groups.retain(|group| group.name() == rustls::NamedGroup::X25519);
    let builder = ServerConfig::builder_with_details(provider.into(), Arc::new(Clock(EPOCH)))
        .with_protocol_versions(&[&rustls::version::TLS13])
        .expect(VALID);
    let mut config = builder
        .with_no_client_auth()
        .with_single_cert(vec![certificate.expect(VALID).into()], key.into())
        .expect(VALID);
    config.send_tls13_tickets = 0;
    config.into()
});

#[derive(Clone)]
enum Input {
    FromPeer(Rc<[u8]>),
    ToSend(Rc<[u8]>),
}

enum End {
    Client(Channel),
    Server(Box<ServerConnection>),
}

struct Session {
    end: End,
    inputs: Vec<Input>,
}

impl Session {
    fn new(is_server: bool) -> Session {
        let end = if is_server {
            let mut connection = ServerConnection::new(SERVER.clone()).expect(VALID);
            connection.set_buffer_limit(None);
            End::Server(connection.into())
        } else {
            // The real kubelet accepts any certificate in its probes too.
            let tls =
                firedrill_clients::tls::Tls { is_unchecked: true, ..firedrill_clients::tls::Tls::default() };
            End::Client(Channel::open(&tls, "", EPOCH).expect(VALID))
        };
        Session { end, inputs: Vec::new() }
    }

    /// Adds the decrypted bytes to `plain`, and returns those for the peer.
    fn take(&mut self, input: Input, plain: &mut Vec<u8>) -> Result<Vec<u8>, String> {
        self.inputs.push(input.clone());
        match (&mut self.end, input) {
            (End::Client(channel), Input::ToSend(bytes)) => Ok(channel.encrypt(&bytes)),
            (End::Client(channel), Input::FromPeer(bytes)) => {
                channel.receive(&bytes, plain).map_err(|failure| failure.reason)?;
                Ok(channel.encrypt(&[]))
            }
            (End::Server(connection), input) => {
                serve(connection, input, plain).map_err(|why| format!("TLS has failed: {why}"))
            }
        }
    }
}

fn serve(connection: &mut ServerConnection, input: Input, plain: &mut Vec<u8>) -> std::io::Result<Vec<u8>> {
    match input {
        Input::ToSend(bytes) => connection.writer().write_all(&bytes)?,
        Input::FromPeer(bytes) => {
            let mut rest = &*bytes;
            while !rest.is_empty() && connection.read_tls(&mut rest)? > 0 {
                connection.process_new_packets().map_err(std::io::Error::other)?;
                // The error only says that more may come.
                _ = connection.reader().read_to_end(plain);
            }
        }
    }
    let mut output = Vec::new();
    while connection.write_tls(&mut output)? > 0 {}
    Ok(output)
}

impl Clone for Session {
    fn clone(&self) -> Session {
        let mut copy = Session::new(matches!(self.end, End::Server(_)));
        self.inputs.iter().for_each(|input| _ = copy.take(input.clone(), &mut Vec::new()));
        copy
    }
}

/// One end of an encrypted connection.
#[derive(Clone)]
pub(crate) struct Tls(Handle, Session);

impl Tls {
    pub(crate) fn new(connection: Handle, is_server: bool) -> Tls {
        Tls(connection, Session::new(is_server))
    }

    pub(crate) fn send(&mut self, runtime: &mut dyn Runtime, bytes: &[u8]) {
        if !bytes.is_empty() {
            let output = self.1.take(Input::ToSend(bytes.into()), &mut Vec::new());
            runtime.write(self.0, &output.expect("the buffers have no limit"));
        }
    }

    /// Adds the bytes that have arrived to `plain`.
    pub(crate) fn receive(&mut self, runtime: &mut dyn Runtime, plain: &mut Vec<u8>) -> Result<(), String> {
        let bytes = std::mem::take(&mut runtime.transfer(self.0).bytes);
        if !bytes.is_empty() {
            let output = self.1.take(Input::FromPeer(bytes.into()), plain);
            runtime.write(self.0, &output?);
        }
        Ok(())
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_session_can_be_copied_at_each_step_of_its_handshake() {
        let mut ends = [Session::new(false), Session::new(true)];
        let mut plain = Vec::new();
        let mut bytes = ends[0].take(Input::ToSend(b"hello"[..].into()), &mut plain).unwrap();
        for turn in [1, 0, 1] {
            ends = ends.clone();
            bytes = ends[turn].take(Input::FromPeer(bytes.into()), &mut plain).unwrap();
        }
        assert_eq!(plain, b"hello");
    }
}
