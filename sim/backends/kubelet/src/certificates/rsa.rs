//! Derives keys of RSA from given bytes. `ring` can use such keys, but cannot make any. The keys protect nothing, so the arithmetic
//! is as simple as it can be.

use super::der;

/// The digits of a number in the base 2^64, with the lowest first.
type Number = Vec<u64>;

const EXPONENT: u64 = 65_537;
/// A division by the numbers below this costs less than the powers that it saves.
const SIEVE: u64 = 8_192;

/// Adds `factor` times `number` to `sum`, which must have room for the result.
fn add_multiple(sum: &mut [u64], number: &[u64], factor: u64) {
    let mut carry = 0;
    let mut at = 0;
    while at < number.len() || carry > 0 {
        let digit = if at < number.len() { number[at] } else { 0 };
        carry += sum[at] as u128 + digit as u128 * factor as u128;
        sum[at] = carry as u64;
        carry >>= 64;
        at += 1;
    }
}

fn product(left: &[u64], right: &[u64]) -> Number {
    let mut sum = vec![0; left.len() + right.len() + 1];
    right.iter().enumerate().for_each(|(at, digit)| add_multiple(&mut sum[at..], left, *digit));
    sum
}

/// Returns the quotient and the remainder.
fn divide(number: &[u64], divisor: u64) -> (Number, u64) {
    let mut quotient = number.to_vec();
    let mut rest = 0;
    for digit in quotient.iter_mut().rev() {
        rest = rest << 64 | u128::from(*digit);
        *digit = (rest / u128::from(divisor)) as u64;
        rest %= u128::from(divisor);
    }
    (quotient, rest as u64)
}

/// Reduces a number below twice the modulus.
fn reduced(mut number: Number, modulus: &[u64]) -> Number {
    let is_below =
        number[modulus.len()] == 0 && number[..modulus.len()].iter().rev().lt(modulus.iter().rev());
    number.truncate(modulus.len());
    if !is_below {
        let mut borrow = 0;
        for (digit, other) in number.iter_mut().zip(modulus) {
            let difference = i128::from(*digit) - i128::from(*other) - borrow;
            *digit = difference as u64;
            borrow = i128::from(difference < 0);
        }
    }
    number
}

/// Raises a number below an odd modulus to a positive power, with Montgomery's multiplication.
fn power(base: &[u64], exponent: &[u64], modulus: &[u64]) -> Number {
    let length = modulus.len();
    // Each round of Newton's method doubles the correct bits of the inverse.
    let inverse =
        (0..6).fold(1_u64, |it, _| it.wrapping_mul(2_u64.wrapping_sub(modulus[0].wrapping_mul(it))));
    let multiply = |left: &[u64], right: &[u64]| {
        let mut sum = product(left, right);
        sum.resize(2 * length + 1, 0);
        for at in 0..length {
            let factor = sum[at].wrapping_mul(inverse).wrapping_neg();
            add_multiple(&mut sum[at..], modulus, factor);
        }
        reduced(sum.split_off(length), modulus)
    };
    let mut shifted = base.to_vec();
    shifted.resize(length, 0);
    for _ in 0..64 * length {
        shifted = reduced(product(&shifted, &[2]), modulus);
    }
    let bits = (0..64 * exponent.len()).rev().map(|at| exponent[at / 64] >> (at % 64) & 1 == 1);
    let mut result = shifted.clone();
    for is_set in bits.skip_while(|is_set| !is_set).skip(1) {
        result = multiply(&result, &result);
        if is_set {
            result = multiply(&result, &shifted);
        }
    }
    multiply(&result, &[1])
}

/// Subtracts at most 3 from a prime of [`prime_from`].
fn minus(prime: &[u64], small: u64) -> Number {
    [&[prime[0] - small], &prime[1..]].concat()
}

/// Returns the next suitable prime. Its highest bits are set, so that the product of two has the full length.
fn prime_from(bytes: &[u8]) -> Number {
    let digit = |bytes: &[u8]| bytes.iter().fold(0, |sum, byte| sum << 8 | u64::from(*byte));
    let mut first = Vec::from_iter(bytes.chunks(8).map(digit));
    first[0] = first[0] >> 1 | 3;
    first[bytes.len() / 8 - 1] |= 3 << 62;
    let rests = Vec::from_iter((3..SIEVE).step_by(2).map(|divisor| (divisor, divide(&first, divisor).1)));
    let offsets =
        (0..).step_by(4).filter(|it| rests.iter().all(|(divisor, rest)| (rest + it) % divisor != 0));
    let mut candidates = offsets.map(|offset| [&[first[0] + offset], &first[1..]].concat());
    // Fermat's test is enough for numbers that were not chosen to defeat it.
    let passes = |it: &Number| matches!(&power(&[2], &minus(it, 1), it)[..], [1, rest @ ..] if rest.iter().all(|digit| *digit == 0));
    candidates.find(|it| divide(it, EXPONENT).1 != 1 && passes(it)).expect("the primes do not end")
}

/// Returns the inverse of the public exponent for an even modulus.
fn private_exponent(modulus: &[u64]) -> Number {
    let rest = divide(modulus, EXPONENT).1;
    let factor =
        (1..EXPONENT).find(|it| (it * rest + 1).is_multiple_of(EXPONENT)).expect("the exponent is a prime");
    let mut multiple = product(modulus, &[factor]);
    multiple[0] |= 1;
    divide(&multiple, EXPONENT).0
}

/// Returns a private key in the form of PKCS #1, whose modulus is as long as the seed. That must be a multiple of 16 bytes.
pub(super) fn key_from(seed: &[u8]) -> Vec<u8> {
    let mut primes = [&seed[..seed.len() / 2], &seed[seed.len() / 2..]].map(prime_from);
    if primes[0].iter().rev().lt(primes[1].iter().rev()) {
        primes.reverse();
    }
    let [p, q] = &primes;
    let numbers = [
        vec![0],
        product(p, q),
        vec![EXPONENT],
        private_exponent(&product(&minus(p, 1), &minus(q, 1))),
        p.clone(),
        q.clone(),
        private_exponent(&minus(p, 1)),
        private_exponent(&minus(q, 1)),
        power(q, &minus(p, 2), p),
    ];
    der::sequence(
        &numbers
            .map(|it| der::integer(&Vec::from_iter(it.iter().rev().flat_map(|digit| digit.to_be_bytes())))),
    )
}
