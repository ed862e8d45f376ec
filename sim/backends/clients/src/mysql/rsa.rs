//! Encrypts a password with a server's public RSA key, padded with OAEP and SHA-1 (RFC 8017), as MySQL expects it.
//!
//! The libraries for RSA are large, and a test password needs no protection against side channels.

use super::login::xor;
use crate::der;
use num_bigint::BigUint;
use sha1::{Digest, Sha1};

const HASH_LENGTH: usize = 20;

pub(crate) struct PublicKey {
    modulus: BigUint,
    exponent: BigUint,
}

impl PublicKey {
    /// Reads a `SubjectPublicKeyInfo`.
    pub(crate) fn from_pem(pem: &str) -> Option<PublicKey> {
        let (_, info) = der::blocks(pem.as_bytes()).into_iter().next()?;
        let [_algorithm, (_, bits)] = der::fields(&info)[..] else { return None };
        // A bit string begins with the number of its unused bits.
        let [(_, modulus), (_, exponent)] = der::fields(bits.get(1..)?)[..] else { return None };
        Some(PublicKey {
            modulus: BigUint::from_bytes_be(modulus),
            exponent: BigUint::from_bytes_be(exponent),
        })
    }

    /// Returns `None` if the message is too long for the key.
    pub(crate) fn encrypt(&self, message: &[u8], nonce: &[u8; 32]) -> Option<Vec<u8>> {
        let length = self.modulus.bits().div_ceil(8) as usize;
        let padding = vec![0; length.checked_sub(message.len() + 2 * HASH_LENGTH + 2)?];
        let block = [&Sha1::digest([])[..], &padding, &[1], message].concat();
        let seed = &nonce[..HASH_LENGTH];
        let block = masked(&block, seed);
        let padded = BigUint::from_bytes_be(&[masked(seed, &block), block].concat());
        let power = padded.modpow(&self.exponent, &self.modulus).to_bytes_be();
        Some([vec![0; length - power.len()], power].concat())
    }
}

/// Applies the mask that MGF1 derives from the seed.
fn masked(bytes: &[u8], seed: &[u8]) -> Vec<u8> {
    let blocks = (0_u32..).flat_map(|count| Sha1::digest([seed, &count.to_be_bytes()].concat()));
    xor(bytes, &blocks.take(bytes.len()).collect::<Vec<u8>>())
}
