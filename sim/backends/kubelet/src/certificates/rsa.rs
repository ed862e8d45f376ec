//! Derives keys of RSA from given bytes. `ring` can use such keys, but cannot make any. The keys protect nothing.

use firedrill_clients::der;
use num_bigint::BigUint;

const EXPONENT: u32 = 65_537;
/// A division by the numbers below this costs less than the powers that it saves.
const SIEVE: u32 = 8_192;

/// Returns the next suitable prime. Its highest bits are set, so that the product of two has the full length.
fn prime_from(bytes: &[u8]) -> BigUint {
    let mut words: Vec<u64> = bytes.as_chunks().0.iter().copied().map(u64::from_be_bytes).collect();
    words[0] = words[0] >> 1 | 3;
    words[bytes.len() / 8 - 1] |= 3 << 62;
    let lowest_first: Vec<u8> = words.into_iter().flat_map(u64::to_le_bytes).collect();
    let first = BigUint::from_bytes_le(&lowest_first);
    let rest_of =
        |number: &BigUint, divisor: u32| u32::try_from(number % divisor).expect("it is below the divisor");
    let rests: Vec<(u32, u32)> =
        (3..SIEVE).step_by(2).map(|divisor| (divisor, rest_of(&first, divisor))).collect();
    let passes_sieve =
        |offset: &u32| rests.iter().all(|(divisor, rest)| !(rest + offset).is_multiple_of(*divisor));
    // Fermat's test is enough for numbers that were not chosen to defeat it.
    let is_prime =
        |number: &BigUint| BigUint::from(2_u32).modpow(&(number - 1_u32), number) == BigUint::from(1_u32);
    let mut candidates = (0..).step_by(4).filter(passes_sieve).map(|offset| &first + offset);
    candidates
        .find(|number| rest_of(number, EXPONENT) != 1 && is_prime(number))
        .expect("the primes do not end")
}

/// Returns a private key in the form of PKCS #1, whose modulus is as long as the seed. That must be a multiple of 16 bytes.
pub(super) fn key_from(seed: &[u8]) -> Vec<u8> {
    let mut primes = [&seed[..seed.len() / 2], &seed[seed.len() / 2..]].map(prime_from);
    primes.sort_unstable();
    let [q, p] = &primes;
    let inverse =
        |number: &BigUint, modulus: &BigUint| number.modinv(modulus).expect("they have no common factor");
    let exponent = BigUint::from(EXPONENT);
    let numbers = [
        &BigUint::ZERO,
        &(p * q),
        &exponent,
        &inverse(&exponent, &((p - 1_u32) * (q - 1_u32))),
        p,
        q,
        &inverse(&exponent, &(p - 1_u32)),
        &inverse(&exponent, &(q - 1_u32)),
        &inverse(q, p),
    ];
    der::sequence(&numbers.map(|number| der::integer(&number.to_bytes_be())))
}
