//! Encrypts a password with a server's public RSA key, padded with OAEP and SHA-1 (RFC 8017), as MySQL expects it.
//!
//! The libraries for RSA are large, and a test password needs no protection against side channels.

use super::login::xor;
use base64::prelude::{BASE64_STANDARD as BASE64, Engine};
use sha1::{Digest, Sha1};

const HASH_LENGTH: usize = 20;

/// Both numbers are big-endian and have no leading zeros.
pub(crate) struct PublicKey {
    modulus: Vec<u8>,
    exponent: Vec<u8>,
}

impl PublicKey {
    /// Reads a `SubjectPublicKeyInfo`.
    pub(crate) fn from_pem(pem: &str) -> Option<PublicKey> {
        let lines = pem.trim_end_matches('\0').lines().filter(|line| !line.starts_with('-'));
        let der = BASE64.decode(lines.collect::<String>()).ok()?;
        let mut info = element(&mut der.as_slice())?;
        let _algorithm = element(&mut info)?;
        let bits = element(&mut info)?;
        // A bit string begins with the number of its unused bits.
        let mut numbers = element(&mut bits.get(1..)?)?;
        let mut number =
            || Some(element(&mut numbers)?.iter().copied().skip_while(|byte| *byte == 0).collect());
        Some(PublicKey { modulus: number()?, exponent: number()? })
    }

    /// Returns `None` if the message is too long for the key.
    pub(crate) fn encrypt(&self, message: &[u8], nonce: &[u8; 32]) -> Option<Vec<u8>> {
        let padding = vec![0; self.modulus.len().checked_sub(message.len() + 2 * HASH_LENGTH + 2)?];
        let block = [&Sha1::digest([])[..], &padding, &[1], message].concat();
        let seed = &nonce[..HASH_LENGTH];
        let block = masked(&block, seed);
        let power = self.power(&[&[0][..], &masked(seed, &block), &block].concat());
        Some(power[power.len() - self.modulus.len()..].to_vec())
    }

    /// Raises a number to the exponent, modulo the modulus.
    fn power(&self, base: &[u8]) -> Vec<u8> {
        // One spare word holds the carry of a sum.
        let length = self.modulus.len().div_ceil(8) + 1;
        let [modulus, base, mut power] = [&self.modulus, base, &[1]].map(|bytes| words(bytes, length));
        for is_set in bits(&words(&self.exponent, length)).skip_while(|is_set| !is_set) {
            power = multiply(&power, &power, &modulus);
            if is_set {
                power = multiply(&power, &base, &modulus);
            }
        }
        power.iter().flat_map(|word| word.to_be_bytes()).collect()
    }
}

/// Takes one element of DER from the front, and returns its content.
fn element<'a>(der: &mut &'a [u8]) -> Option<&'a [u8]> {
    let length = match usize::from(der.split_off(..2)?[1]) {
        short @ ..0x80 => short,
        long => der.split_off(..long - 0x80)?.iter().fold(0, |sum, byte| sum << 8 | usize::from(*byte)),
    };
    der.split_off(..length)
}

/// Applies the mask that MGF1 derives from the seed.
fn masked(bytes: &[u8], seed: &[u8]) -> Vec<u8> {
    let blocks = (0_u32..).flat_map(|count| Sha1::digest([seed, &count.to_be_bytes()].concat()));
    xor(bytes, &blocks.take(bytes.len()).collect::<Vec<u8>>())
}

/// Words are big-endian too, so that numbers of one length compare as slices do.
fn words(bytes: &[u8], length: usize) -> Vec<u64> {
    let word = |chunk: &[u8]| chunk.iter().fold(0, |sum, byte| sum << 8 | u64::from(*byte));
    let mut words: Vec<u64> = bytes.rchunks(8).map(word).collect();
    words.resize(length, 0);
    words.reverse();
    words
}

fn bits(number: &[u64]) -> impl Iterator<Item = bool> {
    number.iter().flat_map(|word| (0..64).rev().map(move |at| word >> at & 1 == 1))
}

fn multiply(left: &[u64], right: &[u64], modulus: &[u64]) -> Vec<u64> {
    let mut product = vec![0; modulus.len()];
    for is_set in bits(right) {
        let copy = product.clone();
        add(&mut product, &copy, modulus);
        if is_set {
            add(&mut product, left, modulus);
        }
    }
    product
}

/// Adds modulo the modulus. Both numbers are below it.
fn add(sum: &mut [u64], other: &[u64], modulus: &[u64]) {
    let combine = |sum: &mut [u64], other: &[u64], sign: i128| {
        sum.iter_mut().zip(other).rev().fold(0, |carry, (word, other)| {
            let total = i128::from(*word) + sign * i128::from(*other) + carry;
            *word = total as u64;
            total >> 64
        });
    };
    combine(sum, other, 1);
    if *sum >= *modulus {
        combine(sum, modulus, -1);
    }
}
