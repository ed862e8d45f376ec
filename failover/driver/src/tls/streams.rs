//! This module implements the TLS streams with rustls and ring.

use super::{IDENTITY, Refusal, TRUST, Unusable};
use crate::driver::{Duplex, Opening, Side};
use std::cell::{Cell, RefCell};
use std::io;
use std::path::{Path, PathBuf};
use std::rc::Rc;
use std::sync::Arc;
use std::sync::atomic::{AtomicI64, Ordering};
use std::time::Duration;
use tokio_rustls::rustls::client::{Resumption, verify_server_name};
use tokio_rustls::rustls::pki_types::pem::PemObject;
use tokio_rustls::rustls::pki_types::{CertificateDer, IpAddr, PrivateKeyDer, ServerName, UnixTime};
use tokio_rustls::rustls::server::{NoServerSessionStorage, ParsedCertificate, WebPkiClientVerifier};
use tokio_rustls::rustls::time_provider::TimeProvider;
use tokio_rustls::rustls::version::TLS13;
use tokio_rustls::rustls::{self, ClientConfig, RootCertStore, ServerConfig, crypto::ring};
use tokio_rustls::{TlsAcceptor, TlsConnector, TlsStream};

/// A node's certificates and the authorities it trusts. Clones share them.
#[derive(Clone, Debug)]
pub struct Tls(Rc<State>);

#[derive(Debug)]
struct State {
    folder: PathBuf,
    clock: Arc<Wall>,
    current: RefCell<Current>,
    handshakes: Cell<u64>,
    unusable: Cell<u64>,
}

/// What the files said when they were last good.
struct Current {
    stamp: [Stamp; 2],
    connector: TlsConnector,
    acceptor: TlsAcceptor,
}

impl std::fmt::Debug for Current {
    fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        f.debug_struct("Current").field("stamp", &self.stamp).finish_non_exhaustive()
    }
}

/// What tells two versions of a file apart: inode, length, and time of its last change in seconds and nanoseconds.
type Stamp = (u64, u64, i64, i64);

/// The node's wall clock, as it stood when the last handshake began: rustls asks from any thread.
#[derive(Debug, Default)]
struct Wall(AtomicI64);

impl TimeProvider for Wall {
    fn current_time(&self) -> Option<UnixTime> {
        let micros = u64::try_from(self.0.load(Ordering::Relaxed)).ok()?;
        Some(UnixTime::since_unix_epoch(Duration::from_micros(micros)))
    }
}

impl Tls {
    /// The certificates in a folder.
    ///
    /// # Errors
    /// A file is missing or holds nothing usable.
    pub fn new(folder: &Path) -> Result<Tls, Unusable> {
        let clock = Arc::new(Wall::default());
        let current = RefCell::new(load(folder, &clock)?);
        let folder = folder.to_owned();
        Ok(Tls(Rc::new(State { folder, clock, current, handshakes: Cell::new(0), unusable: Cell::new(0) })))
    }

    /// Handshakes begun so far.
    pub fn handshakes(&self) -> u64 {
        self.0.handshakes.get()
    }

    /// How often changed files could not be used, so that the old ones stayed in force.
    pub fn unusable(&self) -> u64 {
        self.0.unusable.get()
    }

    /// Read the files again if they have changed.
    fn refresh(&self) {
        if stamps(&self.0.folder) == self.0.current.borrow().stamp {
            return;
        }
        match load(&self.0.folder, &self.0.clock) {
            Ok(current) => *self.0.current.borrow_mut() = current,
            Err(_) => self.0.unusable.set(self.0.unusable.get() + 1),
        }
    }

    /// Agree on keys with the peer of a fresh stream, and look at its certificate.
    ///
    /// # Errors
    /// The stream broke, or the peer is refused: [`Refusal::of`] says why.
    pub async fn secure<T: Duplex>(&self, stream: T, opening: Opening) -> io::Result<TlsStream<T>> {
        self.refresh();
        self.0.clock.0.store(opening.wall.0, Ordering::Relaxed);
        self.0.handshakes.set(self.0.handshakes.get() + 1);
        let name = ServerName::IpAddress(IpAddr::from(std::net::IpAddr::V4(*opening.peer.ip())));
        let (connector, acceptor) = {
            let current = self.0.current.borrow();
            (current.connector.clone(), current.acceptor.clone())
        };
        match opening.side {
            Side::Dialled => Ok(connector.connect(name, stream).await?.into()),
            Side::Accepted => {
                let stream = acceptor.accept(stream).await?;
                check_name(stream.get_ref().1.peer_certificates(), &name)?;
                Ok(stream.into())
            }
        }
    }
}

/// The dialler's certificate names the address that it dials from.
fn check_name(shown: Option<&[CertificateDer<'_>]>, name: &ServerName<'_>) -> io::Result<()> {
    let refused = |refusal| io::Error::new(io::ErrorKind::InvalidData, refusal);
    let own = shown.and_then(|shown| shown.first()).ok_or_else(|| refused(Refusal::NoCertificate))?;
    let parsed = ParsedCertificate::try_from(own).map_err(|error| refused(Refusal::from(&error)))?;
    verify_server_name(&parsed, name).map_err(|error| refused(Refusal::from(&error)))
}

fn stamps(folder: &Path) -> [Stamp; 2] {
    use std::os::unix::fs::MetadataExt;
    [IDENTITY, TRUST].map(|name| {
        std::fs::metadata(folder.join(name))
            .map_or((0, 0, 0, 0), |file| (file.ino(), file.len(), file.mtime(), file.mtime_nsec()))
    })
}

fn load(folder: &Path, clock: &Arc<Wall>) -> Result<Current, Unusable> {
    // Taken first: what changes while we read is read again at the next handshake.
    let stamp = stamps(folder);
    let content = |error: rustls::Error| Unusable::Content(error.to_string());
    let identity = folder.join(IDENTITY);
    let trust = folder.join(TRUST);
    let chain = certificates(&identity)?;
    let key = PrivateKeyDer::from_pem_file(&identity)
        .map_err(|error| Unusable::File(identity.clone(), error.to_string()))?;
    let mut roots = RootCertStore::empty();
    for authority in certificates(&trust)? {
        roots.add(authority).map_err(content)?;
    }
    let roots = Arc::new(roots);
    #[expect(deprecated, reason = "the provider with post-quantum keys needs a long build of C code")]
    let provider = Arc::new(ring::default_provider());
    let asked = WebPkiClientVerifier::builder_with_provider(roots.clone(), provider.clone())
        .build()
        .map_err(|error| Unusable::Content(error.to_string()))?;
    let mut server = ServerConfig::builder_with_details(provider.clone(), clock.clone())
        .with_protocol_versions(&[&TLS13])
        .map_err(content)?
        .with_client_cert_verifier(asked)
        .with_single_cert(chain.clone(), key.clone_key())
        .map_err(content)?;
    server.send_tls13_tickets = 0;
    server.session_storage = Arc::new(NoServerSessionStorage {});
    let mut client = ClientConfig::builder_with_details(provider, clock.clone())
        .with_protocol_versions(&[&TLS13])
        .map_err(content)?
        .with_root_certificates(roots)
        .with_client_auth_cert(chain, key)
        .map_err(content)?;
    client.resumption = Resumption::disabled();
    Ok(Current { stamp, connector: Arc::new(client).into(), acceptor: Arc::new(server).into() })
}

fn certificates(path: &Path) -> Result<Vec<CertificateDer<'static>>, Unusable> {
    let bad = |error: String| Unusable::File(path.to_owned(), error);
    let found: Result<Vec<_>, _> =
        CertificateDer::pem_file_iter(path).map_err(|error| bad(error.to_string()))?.collect();
    match found {
        Ok(found) if found.is_empty() => Err(bad("it holds no certificate".to_owned())),
        Ok(found) => Ok(found),
        Err(error) => Err(bad(error.to_string())),
    }
}
