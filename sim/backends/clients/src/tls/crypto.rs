//! Gives rustls key exchanges and signatures whose random numbers are constants.

use super::certificate::PrivateKey;
use crate::der::take;
use ring::agreement;
use ring::signature::{self as ring_signature, EcdsaKeyPair, Ed25519KeyPair, KeyPair, RsaKeyPair};
use rustls::crypto::{self, ActiveKeyExchange, CryptoProvider, SharedSecret, SupportedKxGroup};
use rustls::pki_types::UnixTime;
use rustls::sign::{Signer, SigningKey};
use rustls::{Error, NamedGroup, SignatureAlgorithm, SignatureScheme};
use std::sync::{Arc, LazyLock};
use std::time::Duration;

/// `ring` accepts only its own sources of random numbers, and this is the only one that repeats.
#[expect(deprecated)]
const CONSTANT: &dyn ring::rand::SecureRandom = &ring::test::rand::FixedByteRandom { byte: 1 };

/// A clock that stands at this time since 1970.
#[derive(Debug)]
pub struct Clock(pub Duration);

impl rustls::time_provider::TimeProvider for Clock {
    fn current_time(&self) -> Option<UnixTime> {
        Some(UnixTime::since_unix_epoch(self.0))
    }
}

#[derive(Debug)]
struct Ones;

impl crypto::SecureRandom for Ones {
    fn fill(&self, bytes: &mut [u8]) -> Result<(), crypto::GetRandomFailed> {
        bytes.fill(1);
        Ok(())
    }
}

#[derive(Debug)]
struct Group(NamedGroup, &'static agreement::Algorithm);

static GROUPS: [Group; 3] = [
    Group(NamedGroup::X25519, &agreement::X25519),
    Group(NamedGroup::secp256r1, &agreement::ECDH_P256),
    Group(NamedGroup::secp384r1, &agreement::ECDH_P384),
];

struct Exchange(NamedGroup, agreement::EphemeralPrivateKey, agreement::PublicKey);

fn failed(_: ring::error::Unspecified) -> Error {
    Error::General("a key is invalid".to_owned())
}

impl SupportedKxGroup for Group {
    fn start(&self) -> Result<Box<dyn ActiveKeyExchange>, Error> {
        let private = agreement::EphemeralPrivateKey::generate(self.1, CONSTANT).map_err(failed)?;
        let public = private.compute_public_key().map_err(failed)?;
        Ok(Box::new(Exchange(self.0, private, public)))
    }

    fn name(&self) -> NamedGroup {
        self.0
    }
}

/// `ring` lacks this curve. A server with TLS 1.2 shows a certificate on it only to a client that lists it, and then uses another one.
#[derive(Debug)]
struct OnlyListed;

impl SupportedKxGroup for OnlyListed {
    fn start(&self) -> Result<Box<dyn ActiveKeyExchange>, Error> {
        Err(Error::General("the server demands the curve P-521 for the key exchange of TLS".to_owned()))
    }

    fn name(&self) -> NamedGroup {
        NamedGroup::secp521r1
    }
}

impl ActiveKeyExchange for Exchange {
    fn complete(self: Box<Self>, peer: &[u8]) -> Result<SharedSecret, Error> {
        let peer = agreement::UnparsedPublicKey::new(self.1.algorithm(), peer);
        agreement::agree_ephemeral(self.1, &peer, |secret| secret.into()).map_err(failed)
    }

    fn pub_key(&self) -> &[u8] {
        self.2.as_ref()
    }

    fn group(&self) -> NamedGroup {
        self.0
    }
}

/// Returns the algorithms of `ring`, with which the same input always gives the same bytes.
pub fn provider() -> Arc<CryptoProvider> {
    static PROVIDER: LazyLock<Arc<CryptoProvider>> = LazyLock::new(|| {
        let kx_groups =
            GROUPS.iter().map(|group| group as &dyn SupportedKxGroup).chain([&OnlyListed as _]).collect();
        #[expect(deprecated, reason = "the provider with post-quantum keys needs a long build of C code")]
        let ring = crypto::ring::default_provider();
        CryptoProvider { kx_groups, secure_random: &Ones, ..ring }.into()
    });
    PROVIDER.clone()
}

#[derive(Clone, Debug)]
pub(super) enum Key {
    Rsa(Arc<RsaKeyPair>, SignatureScheme),
    Ecdsa(Arc<EcdsaKeyPair>, SignatureScheme),
    Ed25519(Arc<Ed25519KeyPair>),
}

impl Key {
    /// Returns `None` for a kind of key that `ring` lacks, such as RSA below 2,048 bits.
    pub(super) fn of(PrivateKey { label, der }: &PrivateKey) -> Option<Key> {
        let is_wrapped = label == "PRIVATE KEY";
        // PKCS #8 puts a version and the algorithm before the key itself.
        let mut fields = take(&mut &**der)?.content;
        let bare = if is_wrapped { [(); 3].map(|()| take(&mut fields))[2].as_ref()?.content } else { der };
        let rsa =
            RsaKeyPair::from_der(bare).ok().map(|it| Key::Rsa(it.into(), SignatureScheme::RSA_PSS_SHA256));
        let edwards =
            || Ed25519KeyPair::from_pkcs8_maybe_unchecked(der).ok().map(|it| Key::Ed25519(it.into()));
        rsa.or_else(edwards).or_else(|| Key::on_curve(bare))
    }

    /// Reads RFC 5915, where a version and the private key come first, and the public key last.
    fn on_curve(mut der: &[u8]) -> Option<Key> {
        let mut fields = take(&mut der)?.content;
        let fields = Vec::from_iter(std::iter::from_fn(|| take(&mut fields)).map(|field| field.content));
        let private = fields.get(1)?;
        let public = take(&mut { *fields.last()? })?.content.get(1..)?;
        let (algorithm, scheme) = match private.len() {
            32 => (&ring_signature::ECDSA_P256_SHA256_ASN1_SIGNING, SignatureScheme::ECDSA_NISTP256_SHA256),
            _ => (&ring_signature::ECDSA_P384_SHA384_ASN1_SIGNING, SignatureScheme::ECDSA_NISTP384_SHA384),
        };
        let pair = EcdsaKeyPair::from_private_key_and_public_key(algorithm, private, public, CONSTANT);
        Some(Key::Ecdsa(pair.ok()?.into(), scheme))
    }

    pub(super) fn public_bytes(&self) -> &[u8] {
        match self {
            Key::Rsa(pair, _) => pair.public_key().as_ref(),
            Key::Ecdsa(pair, _) => pair.public_key().as_ref(),
            Key::Ed25519(pair) => pair.public_key().as_ref(),
        }
    }
}

impl SigningKey for Key {
    fn choose_scheme(&self, offered: &[SignatureScheme]) -> Option<Box<dyn Signer>> {
        let key = match self {
            Key::Rsa(pair, usual) if !offered.contains(usual) => {
                Key::Rsa(pair.clone(), SignatureScheme::RSA_PKCS1_SHA256)
            }
            key => key.clone(),
        };
        offered.contains(&key.scheme()).then(|| Box::new(key) as Box<dyn Signer>)
    }

    fn algorithm(&self) -> SignatureAlgorithm {
        match self {
            Key::Rsa(..) => SignatureAlgorithm::RSA,
            Key::Ecdsa(..) => SignatureAlgorithm::ECDSA,
            Key::Ed25519(_) => SignatureAlgorithm::ED25519,
        }
    }
}

impl Signer for Key {
    fn sign(&self, message: &[u8]) -> Result<Vec<u8>, Error> {
        match self {
            Key::Rsa(pair, scheme) => {
                let is_pss = *scheme == SignatureScheme::RSA_PSS_SHA256;
                let padding: &dyn ring_signature::RsaEncoding =
                    if is_pss { &ring_signature::RSA_PSS_SHA256 } else { &ring_signature::RSA_PKCS1_SHA256 };
                let mut signature = vec![0; pair.public().modulus_len()];
                pair.sign(padding, CONSTANT, message, &mut signature).map(|()| signature).map_err(failed)
            }
            Key::Ecdsa(pair, _) => Ok(pair.sign(CONSTANT, message).map_err(failed)?.as_ref().to_vec()),
            Key::Ed25519(pair) => Ok(pair.sign(message).as_ref().to_vec()),
        }
    }

    fn scheme(&self) -> SignatureScheme {
        match self {
            Key::Rsa(_, scheme) | Key::Ecdsa(_, scheme) => *scheme,
            Key::Ed25519(_) => SignatureScheme::ED25519,
        }
    }
}
