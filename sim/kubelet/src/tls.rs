//! Speaks TLS 1.3 on simulated connections, because the API server and some probes accept nothing else.
//!
//! It keeps nothing secret. Its keys, its random numbers and its clock are constants, so a seed gives the same bytes, and a session
//! can be copied into a snapshot by repeating it.

use firedrill_binary::orchestration::{EPOCH, Handle, Runtime};
use std::io::{Read, Write};
use std::net::Ipv4Addr;
use std::rc::Rc;
use std::sync::{Arc, LazyLock};
use tokio_rustls::rustls::client::danger::{HandshakeSignatureValid, ServerCertVerified, ServerCertVerifier};
use tokio_rustls::rustls::crypto::{self, ActiveKeyExchange, CryptoProvider, SharedSecret};
use tokio_rustls::rustls::pki_types::{CertificateDer, PrivatePkcs8KeyDer, ServerName, UnixTime};
use tokio_rustls::rustls::{
    self, ClientConfig, ClientConnection, Connection, DigitallySignedStruct, Error, NamedGroup, ServerConfig,
    ServerConnection, SignatureScheme,
};

const VALID: &str = "the constant settings are valid";
/// The PKCS #8 header of an Ed25519 key (RFC 8410).
const KEY_HEADER: &[u8] = b"\x30\x2e\x02\x01\x00\x30\x05\x06\x03\x2b\x65\x70\x04\x22\x04\x20";
const BASE_POINT: [u8; 32] = {
    let mut point = [0; 32];
    point[0] = 9;
    point
};

#[derive(Debug)]
struct Fixed;

impl crypto::SecureRandom for Fixed {
    fn fill(&self, bytes: &mut [u8]) -> Result<(), crypto::GetRandomFailed> {
        bytes.fill(1);
        Ok(())
    }
}

impl rustls::time_provider::TimeProvider for Fixed {
    fn current_time(&self) -> Option<UnixTime> {
        Some(UnixTime::since_unix_epoch(EPOCH))
    }
}

impl crypto::SupportedKxGroup for Fixed {
    fn start(&self) -> Result<Box<dyn ActiveKeyExchange>, Error> {
        Ok(Box::new(Fixed))
    }

    fn name(&self) -> NamedGroup {
        NamedGroup::X25519
    }
}

/// Our private key is 1, so the shared secret equals the peer's public key.
impl ActiveKeyExchange for Fixed {
    fn complete(self: Box<Self>, peer: &[u8]) -> Result<SharedSecret, Error> {
        Ok(peer.into())
    }

    fn pub_key(&self) -> &[u8] {
        &BASE_POINT
    }

    fn group(&self) -> NamedGroup {
        NamedGroup::X25519
    }
}

/// The real kubelet accepts any certificate in its probes too.
impl ServerCertVerifier for Fixed {
    fn verify_server_cert(
        &self,
        _: &CertificateDer<'_>,
        _: &[CertificateDer<'_>],
        _: &ServerName<'_>,
        _: &[u8],
        _: UnixTime,
    ) -> Result<ServerCertVerified, Error> {
        Ok(ServerCertVerified::assertion())
    }

    fn verify_tls12_signature(
        &self,
        _: &[u8],
        _: &CertificateDer<'_>,
        _: &DigitallySignedStruct,
    ) -> Result<HandshakeSignatureValid, Error> {
        Err(rustls::PeerIncompatible::Tls12NotOffered.into())
    }

    fn verify_tls13_signature(
        &self,
        _: &[u8],
        _: &CertificateDer<'_>,
        _: &DigitallySignedStruct,
    ) -> Result<HandshakeSignatureValid, Error> {
        Ok(HandshakeSignatureValid::assertion())
    }

    fn supported_verify_schemes(&self) -> Vec<SignatureScheme> {
        provider().signature_verification_algorithms.supported_schemes()
    }
}

fn provider() -> Arc<CryptoProvider> {
    Arc::new(CryptoProvider {
        kx_groups: vec![&Fixed],
        secure_random: &Fixed,
        ..crypto::ring::default_provider()
    })
}

static SERVER: LazyLock<Arc<ServerConfig>> = LazyLock::new(|| {
    // Ed25519 signs without random numbers.
    let key = PrivatePkcs8KeyDer::from([KEY_HEADER, &[1; 32]].concat());
    let certificate =
        rcgen::CertificateParams::default().self_signed(&rcgen::KeyPair::try_from(&key).expect(VALID));
    let builder = ServerConfig::builder_with_details(provider(), Arc::new(Fixed))
        .with_protocol_versions(&[&rustls::version::TLS13])
        .expect(VALID);
    let mut config = builder
        .with_no_client_auth()
        .with_single_cert(vec![certificate.expect(VALID).into()], key.into())
        .expect(VALID);
    config.send_tls13_tickets = 0;
    config.into()
});

static CLIENT: LazyLock<Arc<ClientConfig>> = LazyLock::new(|| {
    let builder = ClientConfig::builder_with_details(provider(), Arc::new(Fixed))
        .with_protocol_versions(&[&rustls::version::TLS13])
        .expect(VALID);
    let mut config =
        builder.dangerous().with_custom_certificate_verifier(Arc::new(Fixed)).with_no_client_auth();
    config.resumption = rustls::client::Resumption::disabled();
    config.into()
});

#[derive(Clone)]
enum Input {
    FromPeer(Rc<[u8]>),
    ToSend(Rc<[u8]>),
}

struct Session {
    connection: Box<Connection>,
    inputs: Vec<Input>,
}

impl Session {
    fn new(is_server: bool) -> Session {
        let mut connection: Connection = match is_server {
            true => ServerConnection::new(SERVER.clone()).expect(VALID).into(),
            false => ClientConnection::new(CLIENT.clone(), Ipv4Addr::UNSPECIFIED.into()).expect(VALID).into(),
        };
        connection.set_buffer_limit(None);
        Session { connection: connection.into(), inputs: Vec::new() }
    }

    /// Adds the decrypted bytes to `plain`, and returns those for the peer.
    fn take(&mut self, input: Input, plain: &mut Vec<u8>) -> std::io::Result<Vec<u8>> {
        self.inputs.push(input.clone());
        match input {
            Input::ToSend(bytes) => self.connection.writer().write_all(&bytes)?,
            Input::FromPeer(bytes) => {
                let mut rest = &*bytes;
                while !rest.is_empty() && self.connection.read_tls(&mut rest)? > 0 {
                    self.connection.process_new_packets().map_err(std::io::Error::other)?;
                    // The error only says that more may come.
                    _ = self.connection.reader().read_to_end(plain);
                }
            }
        }
        let mut output = Vec::new();
        while self.connection.write_tls(&mut output)? > 0 {}
        Ok(output)
    }
}

impl Clone for Session {
    fn clone(&self) -> Session {
        let mut copy = Session::new(matches!(*self.connection, Connection::Server(_)));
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
            runtime.write(self.0, &output.map_err(|why| format!("TLS 1.3 with X25519 has failed: {why}"))?);
        }
        Ok(())
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_session_can_be_copied_at_each_step_of_its_handshake() {
        let (mut ends, mut plain) = ([Session::new(false), Session::new(true)], Vec::new());
        let mut bytes = ends[0].take(Input::ToSend(b"hello"[..].into()), &mut plain).unwrap();
        for turn in [1, 0, 1] {
            ends = ends.clone();
            bytes = ends[turn].take(Input::FromPeer(bytes.into()), &mut plain).unwrap();
        }
        assert_eq!(plain, b"hello");
    }
}
