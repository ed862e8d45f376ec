//! This module turns the names of enum variants into ordinary words, for timelines and messages.

use alloc::string::String;
use core::fmt::Debug;

/// Returns the name of a variant, without its fields, as ordinary words: `TermStarted` becomes `term started`.
pub fn in_words(variant: &dyn Debug) -> String {
    let mut words = String::new();
    for letter in alloc::format!("{variant:?}").chars().take_while(|letter| letter.is_alphanumeric()) {
        if letter.is_uppercase() && !words.is_empty() {
            words.push(' ');
        }
        words.extend(letter.to_lowercase());
    }
    words
}
