//! Names the members that a fault affects.

use std::fmt;

#[derive(Clone, Debug, PartialEq, Eq)]
pub enum Target {
    Primary,
    PrimaryOfShard(usize),
    Replica,
    Replicas,
    /// The first client of the workload.
    Client,
    Data,
    /// Any one of the arbiters.
    Arbiter,
    Arbiters,
    /// The targets of the fault before.
    Same,
    /// A member, a machine, or any target that the user has written.
    Named(String),
    /// The pod of a member, without its node.
    Pod(String),
    ZoneOf(Box<Target>),
    Several(Vec<Target>),
}

impl Target {
    pub fn named(name: &str) -> Target {
        Target::Named(name.to_owned())
    }

    pub fn all(names: &[impl AsRef<str>]) -> Target {
        Target::Several(names.iter().map(|name| Target::named(name.as_ref())).collect())
    }
}

impl fmt::Display for Target {
    fn fmt(&self, out: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            Target::Primary => out.write_str("primary"),
            Target::PrimaryOfShard(shard) => write!(out, "primary:{shard}"),
            Target::Replica => out.write_str("replica"),
            Target::Replicas => out.write_str("replicas"),
            Target::Client => out.write_str("client"),
            Target::Data => out.write_str("data"),
            Target::Arbiter => out.write_str("arbiter"),
            Target::Arbiters => out.write_str("arbiters"),
            Target::Same => out.write_str("same"),
            Target::Named(name) => out.write_str(name),
            Target::Pod(name) => write!(out, "pod:{name}"),
            Target::ZoneOf(target) => write!(out, "zone:{target}"),
            Target::Several(all) => {
                out.write_str(&Vec::from_iter(all.iter().map(Target::to_string)).join("+"))
            }
        }
    }
}
