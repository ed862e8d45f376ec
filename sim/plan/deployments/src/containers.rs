//! Defines what the systems `compose` and `kubernetes` have in common, so that their users need not tell them apart.

use crate::error::{DiscoveryError, InputError};
use crate::topology::FirstStart;
use crate::{compose, kubernetes};
use firedrill_checkers::record::NodeIndex;
use firedrill_contract::units::Span;
use std::collections::BTreeMap;

/// A system that consists of the user's own containers.
pub trait Containers {
    fn files(&self) -> &[String];

    /// The digests that the files and images had when the drills were written.
    fn stored_digests(&self) -> &BTreeMap<String, String>;

    /// Reads the files and images again, and returns their digests.
    fn read_digests(&self) -> Result<BTreeMap<String, String>, InputError>;

    /// The time after which a fault leaves a killed container to the platform, unless that would not restart it.
    fn restart_delay(&self, node: NodeIndex) -> Option<Span>;

    /// Starts the containers once.
    fn first_start(&self) -> Result<FirstStart, DiscoveryError>;
}

impl Containers for compose::Config {
    fn files(&self) -> &[String] {
        &self.files
    }

    fn stored_digests(&self) -> &BTreeMap<String, String> {
        &self.digests
    }

    fn read_digests(&self) -> Result<BTreeMap<String, String>, InputError> {
        self.digests_of_files()
    }

    fn restart_delay(&self, node: NodeIndex) -> Option<Span> {
        self.restart_time(node)
    }

    fn first_start(&self) -> Result<FirstStart, DiscoveryError> {
        self.discover().map(FirstStart::from)
    }
}

impl Containers for kubernetes::Config {
    fn files(&self) -> &[String] {
        &self.files
    }

    fn stored_digests(&self) -> &BTreeMap<String, String> {
        &self.digests
    }

    fn read_digests(&self) -> Result<BTreeMap<String, String>, InputError> {
        self.digests_of_files()
    }

    fn restart_delay(&self, node: NodeIndex) -> Option<Span> {
        self.release_time(node)
    }

    fn first_start(&self) -> Result<FirstStart, DiscoveryError> {
        self.discover().map(FirstStart::from)
    }
}
