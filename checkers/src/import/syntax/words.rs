//! Defines the keywords of a history, which name the types of events and the operations.

use super::scan::DELIMITER;

/// What happened to an operation.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum Type {
    /// Asked.
    Invoke,
    /// Took effect.
    Ok,
    /// Did not take effect.
    Fail,
    /// Unknown.
    Info,
}

/// What was asked.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum Function {
    /// Whole value of a register or list.
    Read,
    /// Set a register.
    Write,
    /// Compare and set.
    Cas,
    /// Add at the end.
    Append,
    /// Whole string.
    Get,
    /// Set the string.
    Put,
    /// Take a lock.
    Acquire,
    /// Give it back.
    Release,
    /// Several steps at once.
    Txn,
    /// Move an amount between accounts.
    Transfer,
    /// Put into a set, or count.
    Add,
    /// Take an amount from one account.
    Debit,
    /// Pay an amount into one account.
    Credit,
}

/// All types.
pub(crate) const TYPES: [Word<Type>; 4] = [
    Word::new("invoke", Type::Invoke),
    Word::new("ok", Type::Ok),
    Word::new("fail", Type::Fail),
    Word::new("info", Type::Info),
];

/// All operations.
pub(crate) const FUNCTIONS: [Word<Function>; 13] = [
    Word::new("read", Function::Read),
    Word::new("write", Function::Write),
    Word::new("cas", Function::Cas),
    Word::new("append", Function::Append),
    Word::new("get", Function::Get),
    Word::new("put", Function::Put),
    Word::new("acquire", Function::Acquire),
    Word::new("release", Function::Release),
    Word::new("txn", Function::Txn),
    Word::new("transfer", Function::Transfer),
    Word::new("add", Function::Add),
    Word::new("debit", Function::Debit),
    Word::new("credit", Function::Credit),
];

/// How a word is marked as one.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum Dialect {
    /// `:word`
    Edn,
    /// `"word"`
    Json,
}

/// One of our words, and how it stands in a text.
#[derive(Clone, Copy, Debug)]
pub(crate) struct Word<T> {
    pub name: &'static str,
    pub is: T,
    edn: Marked,
    json: Marked,
}

/// A word with its marks, if they are eight bytes at most: such a one is compared as a number.
#[derive(Clone, Copy, Debug)]
struct Marked {
    bytes: u64,
    /// The bytes that count.
    mask: u64,
    length: usize,
}

impl<T: Copy> Word<T> {
    const fn new(name: &'static str, is: T) -> Word<T> {
        Word {
            name,
            is,
            edn: Marked::new(b":", name.as_bytes(), b""),
            json: Marked::new(b"\"", name.as_bytes(), b"\""),
        }
    }

    /// Whether a text begins with this word, and then how long it is there. The length is known as soon as the word is:
    /// nothing waits for it to be counted.
    #[inline(always)]
    pub fn begins(&self, text: u64, dialect: Dialect) -> Option<usize> {
        let Marked { bytes, mask, length } = match dialect {
            Dialect::Edn => self.edn,
            Dialect::Json => self.json,
        };
        let ends =
            || dialect == Dialect::Json || DELIMITER[text.unbounded_shr(8 * length as u32) as u8 as usize];
        (text & mask == bytes && ends()).then_some(length)
    }
}

impl Marked {
    const fn new(opening: &[u8], name: &[u8], closing: &[u8]) -> Marked {
        let length = opening.len() + name.len() + closing.len();
        let mut bytes = 0;
        let mut at = length;
        while at > 0 {
            at -= 1;
            let byte = match at {
                0 => opening[0],
                at if at <= name.len() => name[at - 1],
                _ => closing[0],
            };
            bytes = bytes << 8 | byte as u64;
        }
        match length {
            0..=8 => Marked { bytes, mask: u64::MAX >> (64 - 8 * length), length },
            // Like no text: these are read byte by byte.
            _ => Marked { bytes: 1, mask: 0, length },
        }
    }
}

/// The names of some words.
pub(crate) fn names<T: Copy, const N: usize>(words: &[Word<T>; N]) -> [&'static str; N] {
    words.map(|word| word.name)
}
