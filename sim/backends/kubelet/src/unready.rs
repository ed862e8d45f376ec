//! Describes why a pod is not ready.

/// The kinds are ordered from the likeliest cause of a failed start to the least likely.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub enum UnreadyKind {
    /// The pod or one of its containers has not started, or has failed.
    NotRunning,
    /// A container has ended with 0. Usually its probe has stopped it, while it waited for one that fails.
    EndedCleanly,
    /// A container runs, and only fails its readiness probe.
    FailsReadiness,
}

#[derive(Clone, Debug)]
pub struct Unready {
    pub kind: UnreadyKind,
    /// A clause that follows "because".
    pub why: String,
    /// The node whose output may explain it.
    pub node: Option<usize>,
}

impl Unready {
    pub(crate) fn because(why: impl Into<String>) -> Unready {
        Unready { kind: UnreadyKind::NotRunning, why: why.into(), node: None }
    }
}
