//! Finds all passwords in one pass over a text, with the automaton of Aho and Corasick.
//!
//! Programs often convert options to lower or upper case before they print them, so case is ignored. A form in a
//! URL has `+` for a space, so these two are equal as well.

use std::collections::{BTreeSet, VecDeque};

/// A longer password has no bit in [`State::ordinary`].
pub(crate) const ORDINARY_MAX: usize = u32::BITS as usize - 1;

/// Where a text is masked.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
pub(crate) enum Reach {
    /// Only in the position of a password. The text has at most [`ORDINARY_MAX`] bytes, as for the next variant.
    Position,
    Word,
    Anywhere,
}

fn folded(byte: u8) -> u8 {
    if byte == b'+' { b' ' } else { byte.to_ascii_lowercase() }
}

/// A beginning of one or more passwords.
#[derive(Clone, Default)]
pub(crate) struct State {
    next: Vec<(u8, usize)>,
    /// The longest end of this text that is a state too.
    fallback: usize,
    /// The length of the longest password that ends here and is masked anywhere.
    pub(crate) long: usize,
    /// One bit for the length of each password that ends here and is masked as a whole word.
    pub(crate) words: u32,
    /// The same for those that are masked only in the position of a password.
    pub(crate) ordinary: u32,
    /// The length of the longest beginning of a distinctive password that ends here.
    pub(crate) begun: usize,
}

#[derive(Clone)]
pub(crate) struct Matcher {
    states: Vec<State>,
    /// The state after each first byte, or 0. Most bytes of a text take this step.
    first: [usize; 256],
}

impl Matcher {
    pub(crate) fn new(patterns: &BTreeSet<(String, Reach)>) -> Matcher {
        let mut matcher = Matcher { states: vec![State::default()], first: [0; 256] };
        patterns.iter().for_each(|(text, reach)| matcher.add(text, *reach));
        for (byte, child) in &matcher.states[0].next {
            matcher.first[usize::from(*byte)] = *child;
        }
        let mut queue = VecDeque::from([0]);
        while let Some(parent) = queue.pop_front() {
            for (byte, child) in matcher.states[parent].next.clone() {
                let fallback =
                    if parent == 0 { 0 } else { matcher.step(matcher.states[parent].fallback, byte) };
                let State { long, words, ordinary, begun, .. } = matcher.states[fallback];
                let own = &mut matcher.states[child];
                own.fallback = fallback;
                own.long = own.long.max(long);
                own.begun = own.begun.max(begun);
                own.words |= words;
                own.ordinary |= ordinary;
                queue.push_back(child);
            }
        }
        matcher
    }

    fn add(&mut self, password: &str, reach: Reach) {
        let mut at = 0;
        for (length, byte) in (1..).zip(password.bytes().map(folded)) {
            at = self.child(at, byte).unwrap_or_else(|| {
                let new = self.states.len();
                self.states[at].next.push((byte, new));
                self.states.push(State::default());
                new
            });
            if reach != Reach::Position {
                self.states[at].begun = length;
            }
        }
        match reach {
            Reach::Position => self.states[at].ordinary |= 1 << password.len(),
            Reach::Word => self.states[at].words |= 1 << password.len(),
            Reach::Anywhere => self.states[at].long = password.len(),
        }
    }

    pub(crate) fn is_empty(&self) -> bool {
        self.states.len() == 1
    }

    fn child(&self, at: usize, byte: u8) -> Option<usize> {
        self.states[at].next.iter().find(|(own, _)| *own == byte).map(|(_, child)| *child)
    }

    fn step(&self, mut at: usize, byte: u8) -> usize {
        while at != 0 {
            match self.child(at, byte) {
                Some(child) => return child,
                None => at = self.states[at].fallback,
            }
        }
        self.first[usize::from(byte)]
    }

    /// Returns each end of a character at which a password may end or go on, with its state.
    pub(crate) fn states<'a>(&'a self, text: &'a str) -> impl Iterator<Item = (usize, &'a State)> {
        let mut at = 0;
        (1..).zip(text.bytes()).filter_map(move |(end, byte)| {
            at = self.step(at, folded(byte));
            (at != 0 && text.is_char_boundary(end)).then(|| (end, &self.states[at]))
        })
    }
}
