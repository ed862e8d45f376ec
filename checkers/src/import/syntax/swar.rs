//! Scans eight bytes at a time, treating them as one little-endian integer.
//!
//! A few arithmetic operations find the length of a word or a number. A loop over the bytes would cause a
//! branch misprediction at the end of most tokens, because in every format the numbers vary in length from
//! line to line.

/// The same byte eight times.
const fn each(byte: u8) -> u64 {
    u64::from_le_bytes([byte; 8])
}

/// The highest bit of each byte.
const HIGH: u64 = each(0x80);

/// How many bytes stand before the first that is marked by its highest bit.
#[inline(always)]
fn before(marked: u64) -> usize {
    (marked.trailing_zeros() / 8) as usize
}

/// How many digits stand here, up to eight.
#[inline(always)]
pub(crate) fn digits(bytes: u64) -> usize {
    let values = bytes ^ each(b'0');
    // A carry out of a byte that is no digit reaches only bytes behind it.
    before((values.wrapping_add(each(0x76)) | values) & HIGH)
}

/// What as many more digits multiply a number by.
pub(crate) const POWERS: [u64; 9] = [1, 10, 100, 1_000, 10_000, 100_000, 1_000_000, 10_000_000, 100_000_000];

/// The number that begins here and how many digits it has, up to eight.
#[inline(always)]
pub(crate) fn number(bytes: u64) -> (u64, usize) {
    let values = bytes ^ each(b'0');
    let length = digits(bytes);
    // The last digit into the highest byte; zeros take the place of leading digits. Two shifts, as one by 64 has no result.
    let digits = values << (4 * (8 - length)) << (4 * (8 - length));
    let pairs = (digits * 10 + (digits >> 8)) & 0x00FF_00FF_00FF_00FF;
    let fours = (pairs * 100 + (pairs >> 16)) & 0x0000_FFFF_0000_FFFF;
    ((fours * 10_000 + (fours >> 32)) & 0xFFFF_FFFF, length)
}

/// How many bytes of a string stand here before a quote, a backslash or the end of the line, up to eight.
#[inline(always)]
pub(crate) fn inside_string(bytes: u64) -> usize {
    // The lowest byte that is zero is marked, and perhaps some behind it.
    let zero = |bytes: u64| bytes.wrapping_sub(each(1)) & !bytes & HIGH;
    before(zero(bytes ^ each(b'"')) | zero(bytes ^ each(b'\\')) | zero(bytes ^ each(b'\n')))
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::generated::rng::Rng;

    /// Random bytes around the borders of each class, read byte by byte.
    #[test]
    fn eight_bytes_read_as_one_by_one() {
        let mut rng = Rng::new(5);
        let near = b"0123456789/:azAZ`{\"\\\n!#\x00\x7F\x80\xB0\xB9\xE1\xFF mnoxy";
        for _ in 0..200_000 {
            let bytes: [u8; 8] = std::array::from_fn(|_| near[rng.below(near.len() as u64) as usize]);
            let bytes = match rng.below(3) {
                0 => bytes.map(|byte| b'0' + byte % 10),
                1 => bytes.map(|byte| b'a' + byte % 26),
                _ => bytes,
            };
            let keep = rng.below(9) as usize;
            let bytes: [u8; 8] = std::array::from_fn(|i| if i < keep { bytes[i] } else { near[i * 3] });
            let all = u64::from_le_bytes(bytes);
            let first = |is: fn(&u8) -> bool| bytes.iter().take_while(|byte| is(byte)).count();

            let digits = first(u8::is_ascii_digit);
            let value = bytes[..digits].iter().fold(0, |value, digit| 10 * value + u64::from(digit - b'0'));
            assert_eq!(number(all), (value, digits), "{bytes:?}");
            assert_eq!(inside_string(all), first(|byte| !b"\"\\\n".contains(byte)), "{bytes:?}");
        }
    }
}
