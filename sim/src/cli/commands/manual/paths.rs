//! Tests that the index has a short path for each kind of reader, and that it lists every other page as reference.

use super::{INDEX, PAGES, command, next_link, page_named};

const MAX_PAGES: usize = 5;

/// A reader gets through this many words in less than half an hour.
const MAX_WORDS: usize = 5_000;

/// Returns the names of the pages that a part of the index links to.
fn linked_pages(mut text: &str) -> Vec<&'static str> {
    let mut names = Vec::new();
    while let Some((_, target, rest)) = next_link(text) {
        names.push(command(target).unwrap_or_else(|| panic!("{target} is not a page of the manual")));
        text = rest;
    }
    names
}

/// Counts the words of a page as `wc -w` does.
fn words(name: &str) -> usize {
    let text = page_named(name).expect("a path has only pages");
    text().split_whitespace().count()
}

#[test]
fn each_path_has_at_most_five_pages_and_five_thousand_words() {
    let (_, rest) = INDEX().split_once("\n## Paths\n").expect("the index has paths");
    let (section, _) = rest.split_once("\n## ").expect("the reference follows the paths");
    let paths: Vec<&str> = section.split("\n### ").skip(1).collect();
    assert_eq!(paths.len(), 3, "operators, application developers and engineers each have one path");
    for path in paths {
        let pages = linked_pages(path);
        assert!((1..=MAX_PAGES).contains(&pages.len()), "this path has {} pages: {pages:?}", pages.len());
        let total: usize = pages.iter().copied().map(words).sum();
        assert!(total <= MAX_WORDS, "{pages:?} have {total} words: move details to the reference");
    }
}

#[test]
fn the_index_lists_every_page() {
    let listed = linked_pages(INDEX());
    for (name, _) in PAGES {
        assert!(listed.contains(name), "docs/manual/README.md lacks the page {name}");
    }
}
