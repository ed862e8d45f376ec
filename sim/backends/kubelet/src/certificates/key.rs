//! Derives private keys from names, reads and writes them, and signs with them. The same input always gives the same bytes.

#![expect(deprecated, reason = "`ring` has no other sources of random numbers that repeat")]

use super::rsa;
use firedrill_clients::der::{self, FIELD, OCTETS, OID, SEQUENCE, bits, element, integer, sequence};
use ring::digest::{SHA256, digest};
use ring::signature::{self, EcdsaKeyPair, Ed25519KeyPair, KeyPair, RsaKeyPair};
use ring::test::rand::{FixedByteRandom, FixedSliceRandom};

const RANDOM: FixedByteRandom = FixedByteRandom { byte: 1 };
const RSA: &[u8] = b"\x2a\x86\x48\x86\xf7\x0d\x01\x01\x01";
const RSA_WITH_SHA256: &[u8] = b"\x2a\x86\x48\x86\xf7\x0d\x01\x01\x0b";
const ELLIPTIC: &[u8] = b"\x2a\x86\x48\xce\x3d\x02\x01";
const ED25519: &[u8] = b"\x2b\x65\x70";
const NULL: &[u8] = b"\x05\x00";

struct Curve {
    length: usize,
    name: &'static [u8],
    signature: &'static [u8],
    algorithm: &'static signature::EcdsaSigningAlgorithm,
}

static CURVES: [Curve; 2] = [
    Curve {
        length: 32,
        name: b"\x2a\x86\x48\xce\x3d\x03\x01\x07",
        signature: b"\x2a\x86\x48\xce\x3d\x04\x03\x02",
        algorithm: &signature::ECDSA_P256_SHA256_ASN1_SIGNING,
    },
    Curve {
        length: 48,
        name: b"\x2b\x81\x04\x00\x22",
        signature: b"\x2a\x86\x48\xce\x3d\x04\x03\x03",
        algorithm: &signature::ECDSA_P384_SHA384_ASN1_SIGNING,
    },
];

/// Returns this many bytes that depend only on a text.
pub(super) fn derived(text: &str, length: usize) -> Vec<u8> {
    let block = |number| digest(&SHA256, format!("{number} {text}").as_bytes()).as_ref().to_vec();
    (0..).flat_map(block).take(length).collect()
}

pub(super) struct Key {
    pair: Pair,
    /// The key in the form of PKCS #1, the scalar of ECDSA, or the seed of Ed25519.
    secret: Vec<u8>,
}

enum Pair {
    Rsa(RsaKeyPair),
    Ecdsa(EcdsaKeyPair, &'static Curve),
    Ed25519(Ed25519KeyPair),
}

impl Key {
    /// Returns `None` for an algorithm or a size that `ring` lacks. A size of 0 means the usual one.
    pub(super) fn derive(name: &str, algorithm: &str, size: u64) -> Option<Key> {
        match (algorithm, size) {
            ("" | "RSA", 0 | 2_048 | 3_072 | 4_096) => {
                Key::rsa(&rsa::key_from(&derived(name, size.max(2_048) as usize / 8)))
            }
            ("ECDSA", 0 | 256 | 384) => {
                let mut scalar = derived(name, size.max(256) as usize / 8);
                // The scalar must be below the order of the curve.
                scalar[0] >>= 1;
                Key::ecdsa(&scalar)
            }
            ("Ed25519", _) => Key::ed25519(&derived(name, 32)),
            _ => None,
        }
    }

    fn rsa(secret: &[u8]) -> Option<Key> {
        Some(Key { pair: Pair::Rsa(RsaKeyPair::from_der(secret).ok()?), secret: secret.to_vec() })
    }

    fn ecdsa(scalar: &[u8]) -> Option<Key> {
        let curve = CURVES.iter().find(|it| it.length == scalar.len())?;
        let document =
            EcdsaKeyPair::generate_pkcs8(curve.algorithm, &FixedSliceRandom { bytes: scalar }).ok()?;
        let pair = EcdsaKeyPair::from_pkcs8(curve.algorithm, document.as_ref(), &RANDOM).ok()?;
        Some(Key { pair: Pair::Ecdsa(pair, curve), secret: scalar.to_vec() })
    }

    fn ed25519(seed: &[u8]) -> Option<Key> {
        Some(Key {
            pair: Pair::Ed25519(Ed25519KeyPair::from_seed_unchecked(seed).ok()?),
            secret: seed.to_vec(),
        })
    }

    /// Reads the first key in a PEM text.
    pub(super) fn read(text: &[u8]) -> Option<Key> {
        let (label, bytes) =
            der::blocks(text).into_iter().find(|(label, _)| label.ends_with("PRIVATE KEY"))?;
        let elliptic = |bytes: &[u8]| Key::ecdsa(der::fields(bytes).get(1)?.1);
        match (&*label, &der::fields(&bytes)[..]) {
            ("RSA PRIVATE KEY", _) => Key::rsa(&bytes),
            ("EC PRIVATE KEY", _) => elliptic(&bytes),
            (_, [_, (SEQUENCE, algorithm), (OCTETS, inner), ..]) => match der::elements(algorithm).first()?.1
            {
                RSA => Key::rsa(inner),
                ELLIPTIC => elliptic(inner),
                ED25519 => Key::ed25519(der::elements(inner).first()?.1),
                _ => None,
            },
            _ => None,
        }
    }

    fn algorithm(&self) -> Vec<u8> {
        match &self.pair {
            Pair::Rsa(_) => sequence(&[element(OID, RSA), NULL.to_vec()]),
            Pair::Ecdsa(_, curve) => sequence(&[element(OID, ELLIPTIC), element(OID, curve.name)]),
            Pair::Ed25519(_) => sequence(&[element(OID, ED25519)]),
        }
    }

    pub(super) fn public(&self) -> &[u8] {
        match &self.pair {
            Pair::Rsa(pair) => pair.public_key().as_ref(),
            Pair::Ecdsa(pair, _) => pair.public_key().as_ref(),
            Pair::Ed25519(pair) => pair.public_key().as_ref(),
        }
    }

    /// Returns the public key with its algorithm, as a certificate has it.
    pub(super) fn public_info(&self) -> Vec<u8> {
        sequence(&[self.algorithm(), bits(self.public())])
    }

    /// Returns the label for PEM and the DER of the private key. Ed25519 has no other form than PKCS #8.
    pub(super) fn encoded(&self, is_pkcs8: bool) -> (&'static str, Vec<u8>) {
        let (label, own) = match &self.pair {
            Pair::Rsa(_) => (Some("RSA PRIVATE KEY"), self.secret.clone()),
            Pair::Ecdsa(_, curve) => {
                let name = if is_pkcs8 { Vec::new() } else { element(FIELD, &element(OID, curve.name)) };
                let public = element(FIELD + 1, &bits(self.public()));
                (
                    Some("EC PRIVATE KEY"),
                    sequence(&[integer(&[1]), element(OCTETS, &self.secret), name, public]),
                )
            }
            Pair::Ed25519(_) => (None, element(OCTETS, &self.secret)),
        };
        match label {
            Some(label) if !is_pkcs8 => (label, own),
            _ => ("PRIVATE KEY", sequence(&[integer(&[0]), self.algorithm(), element(OCTETS, &own)])),
        }
    }

    pub(super) fn signature_algorithm(&self) -> Vec<u8> {
        match &self.pair {
            Pair::Rsa(_) => sequence(&[element(OID, RSA_WITH_SHA256), NULL.to_vec()]),
            Pair::Ecdsa(_, curve) => sequence(&[element(OID, curve.signature)]),
            Pair::Ed25519(_) => self.algorithm(),
        }
    }

    /// Returns `None` if the parts of the key do not fit together.
    pub(super) fn sign(&self, message: &[u8]) -> Option<Vec<u8>> {
        Some(match &self.pair {
            Pair::Rsa(pair) => {
                let mut bytes = vec![0; pair.public().modulus_len()];
                pair.sign(&signature::RSA_PKCS1_SHA256, &RANDOM, message, &mut bytes).ok()?;
                bytes
            }
            Pair::Ecdsa(pair, _) => pair.sign(&RANDOM, message).ok()?.as_ref().to_vec(),
            Pair::Ed25519(pair) => pair.sign(message).as_ref().to_vec(),
        })
    }
}
