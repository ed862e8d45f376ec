//! Formats the operations of a store as text.

use super::{Comparison, Entry, Found, Operation, Request, RequestOp};
use crate::linear::{Described, Ending};

impl Operation {
    pub(super) fn describe(&self) -> Described {
        let mut text = match &self.request {
            Request::Transaction { comparisons, .. } => {
                let compared: Vec<String> = comparisons.iter().map(Comparison::words).collect();
                let condition =
                    if compared.is_empty() { String::new() } else { format!("if {}: ", compared.join(", ")) };
                let found = self.answer.iter().flat_map(|answer| answer.found.iter().map(Some));
                let found = found.chain(std::iter::repeat(None));
                let steps: Vec<String> = self.done().iter().zip(found).map(|(s, f)| s.words(f)).collect();
                format!("{condition}{}", steps.join("; "))
            }
            Request::LeaseGrant => "grant a lease".to_owned(),
            Request::LeaseGrantOf { lease } => format!("grant lease {lease}"),
            Request::LeaseRevoke { lease } => format!("revoke lease {lease}"),
        };
        match &self.answer {
            Some(answer) => text.push_str(&format!(" (at revision {})", answer.revision)),
            None => text.push_str(" (unknown outcome)"),
        }
        Described {
            process: self.process.to_string(),
            text,
            invoked_ms: self.origin.invoked_ms,
            completed_ms: if self.answer.is_some() { self.origin.completed_ms } else { None },
            line: self.origin.line,
            completed_line: None,
            node: None,
            ending: if self.answer.is_some() { Ending::Ok } else { Ending::Unknown },
        }
    }
}

impl Comparison {
    fn words(&self) -> String {
        match self.version {
            0 => format!("revision of {} = {}", self.key, self.revision),
            version => format!("version of {} = {version}", self.key),
        }
    }
}

impl RequestOp {
    fn words(&self, found: Option<&Found>) -> String {
        match self {
            RequestOp::Put { key, value, lease: 0 } => format!("put {key} = {value}"),
            RequestOp::Put { key, value, lease } => format!("put {key} = {value} with lease {lease}"),
            RequestOp::Delete { key } => format!("delete {key}"),
            RequestOp::Range(range) => {
                let keys = if range.end.is_empty() {
                    range.start.clone()
                } else {
                    format!("{} .. {}", range.start, range.end)
                };
                let Some(found) = found else { return format!("read {keys}") };
                const SHOWN: usize = 4;
                let entry = |e: &Entry| format!("{} = {} (written at {})", e.key, e.value, e.revision);
                let mut shown: Vec<String> = found.entries.iter().take(SHOWN).map(entry).collect();
                if found.entries.len() > SHOWN {
                    shown.push(format!("and {} more", found.entries.len() - SHOWN));
                }
                let shown = if shown.is_empty() { "nothing".to_owned() } else { shown.join(", ") };
                format!("read {keys}: {shown}")
            }
        }
    }
}
