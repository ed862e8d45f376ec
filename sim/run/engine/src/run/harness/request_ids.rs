//! Divides the request ids among the parts of the harness that send requests through the operator's client, so that each
//! answer finds its part. The ids below all of these ranges are indices of the clients' operations.

/// Single commands of faults.
pub(super) const COMMANDS: u64 = 1 << 40;
pub(super) const DIGESTS: u64 = 1 << 46;
pub(super) const RUNBOOKS: u64 = 1 << 47;
pub(super) const RECOVERY_CHECKS: u64 = 1 << 48;

const _: () = assert!(COMMANDS < DIGESTS && DIGESTS < RUNBOOKS && RUNBOOKS < RECOVERY_CHECKS);
