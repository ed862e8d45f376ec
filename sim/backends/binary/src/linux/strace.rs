//! The record of system calls: each one enters the run's digest, and the most verbose log shows it as `strace` would.

use super::calls::Call;
use super::calls::arguments::Type;
use super::calls::table::types_of;
use super::{Linux, ThreadId};
use crate::guest::Sysno;
use firedrill_files::secrets::{CUT, MASK};
use firedrill_simulator::trace::StableHasher;

/// Codes of traced events. The world's own have other numbers.
const CALL: u32 = 100;
const SIGNAL: u32 = 101;
/// The log shows this many bytes of a buffer.
const SHOWN_BYTES: usize = 64;

pub(super) fn is_enabled() -> bool {
    tracing::enabled!(tracing::Level::TRACE)
}

pub(super) fn name_of(number: u64) -> String {
    Sysno::new(number as usize).map_or_else(|| format!("syscall_{number}"), |call| call.name().to_owned())
}

/// Addresses depend on the sizes of libraries, and are no part of what a run did.
fn returns_address(number: u64) -> bool {
    matches!(Sysno::new(number as usize), Some(Sysno::mmap | Sysno::mremap | Sysno::brk | Sysno::shmat))
}

impl Linux {
    /// `written` is a digest of the bytes that the call has written, or zero.
    pub(super) fn digest_call(&mut self, node: usize, tid: i32, (number, result, written): (u64, i64, u64)) {
        self.charge_call(node);
        let result = if returns_address(number) { result.min(0) } else { result };
        let content = StableHasher::digest(&(self.now, tid, number, result, written));
        let name = &self.nodes[node].name;
        let text = || format!("{name} thread {tid}: {} = {result}, wrote {written:x}", name_of(number));
        self.tracer.event(self.now / 1_000, CALL, node as u32, content, text);
    }

    pub(super) fn trace_call(&mut self, call: &Call, result: i64) {
        self.digest_call(call.node, call.tid, (call.number, result, call.written));
        if is_enabled() {
            let outcome = match result {
                -4095..0 => std::io::Error::from_raw_os_error(-result as i32).to_string(),
                _ if returns_address(call.number) => "0x...".to_owned(),
                _ => result.to_string(),
            };
            self.log(
                call.node,
                call.tid,
                &format!("{}({}) = {outcome}", name_of(call.number), arguments_of(call, result)),
            );
        }
    }

    pub(super) fn trace_signal(&mut self, id: ThreadId, signal: u32) {
        let node = self.threads[id].node;
        let tid = self.threads[id].tid;
        let name = &self.nodes[node].name;
        let content = StableHasher::digest(&(tid, signal));
        self.tracer.event(self.now / 1_000, SIGNAL, node as u32, content, || {
            format!("{name} thread {tid}: signal {signal}")
        });
        if is_enabled() {
            self.log(node, tid, &format!("--- signal {signal} ---"));
        }
    }

    pub(super) fn log(&self, node: usize, tid: i32, text: &str) {
        let micros = self.now.saturating_sub(self.origin) / 1_000;
        tracing::trace!(
            micros,
            node = self.nodes[node].name,
            "[{tid}] {}",
            firedrill_files::secrets::run::mask(text)
        );
    }
}

pub(super) fn arguments_of(call: &Call, result: i64) -> String {
    let quoted = |bytes: &[u8]| format!("\"{}\"", bytes.escape_ascii());
    let show = |(kind, value): (&Type, u64)| match kind {
        Type::Fd | Type::Int | Type::Uint => Some((value as i32).to_string()),
        Type::Size => Some((value as i64).to_string()),
        Type::Flags => Some(format!("{:#x}", value as u32)),
        Type::Path => Some(quoted(&call.memory.read_string(value, 4_096).unwrap_or_default())),
        Type::Bytes => {
            let start = call.memory.read(value, (result.max(0) as usize).min(SHOWN_BYTES + 1));
            Some(format!("\"{}\"", shown_bytes(&start.unwrap_or_default())))
        }
        Type::Address => None,
    };
    let types = Sysno::new(call.number as usize).map_or(&[][..], types_of);
    types.iter().zip(call.arguments).filter_map(show).collect::<Vec<_>>().join(", ")
}

/// The start of a buffer with its bytes escaped. A login is left out, because protocols encode its password in their own ways.
pub fn shown_bytes(bytes: &[u8]) -> String {
    let start = bytes[..bytes.len().min(SHOWN_BYTES)].escape_ascii().to_string();
    let lower = start.to_ascii_lowercase();
    match bytes.len() {
        _ if ["auth", "pass", "acl"].iter().any(|word| lower.contains(word)) => MASK.to_owned(),
        ..=SHOWN_BYTES => start,
        _ => format!("{start}{CUT}"),
    }
}
