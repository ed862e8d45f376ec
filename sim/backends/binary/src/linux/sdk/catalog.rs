//! Notices an SDK whose catalog is missing. Without a catalog, an assertion that is never reached leaves no trace.

use std::collections::BTreeSet;

/// What the programs of each node have told about their assertions.
#[derive(Clone, Default)]
pub struct Catalogs {
    /// A program that writes the lines itself states no version, and has no catalog to miss.
    with_sdk: BTreeSet<usize>,
    with_evaluation: BTreeSet<usize>,
    with_declaration: BTreeSet<usize>,
}

impl Catalogs {
    pub fn has_any_sdk(&self) -> bool {
        !self.with_sdk.is_empty()
    }

    pub fn has_declared(&self, node: usize) -> bool {
        self.with_declaration.contains(&node)
    }

    pub(super) fn add_sdk(&mut self, node: usize) {
        self.with_sdk.insert(node);
    }

    pub(super) fn add_assertion(&mut self, node: usize, is_evaluation: bool) {
        let nodes = if is_evaluation { &mut self.with_evaluation } else { &mut self.with_declaration };
        nodes.insert(node);
    }

    /// Returns the nodes whose SDK has evaluated an assertion, although it has declared none.
    pub(super) fn missing(&self) -> impl Iterator<Item = usize> {
        self.with_sdk.intersection(&self.with_evaluation).copied().filter(|node| !self.has_declared(*node))
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn only_an_sdk_that_evaluates_without_declaring_lacks_its_catalog() {
        let mut catalogs = Catalogs::default();
        let undeclared = 0;
        let declared = 1;
        let without_sdk = 2;
        let without_assertions = 3;
        for node in [undeclared, declared, without_assertions] {
            catalogs.add_sdk(node);
        }
        for node in [undeclared, declared, without_sdk] {
            catalogs.add_assertion(node, true);
        }
        catalogs.add_assertion(declared, false);
        assert_eq!(Vec::from_iter(catalogs.missing()), [undeclared]);
    }
}
