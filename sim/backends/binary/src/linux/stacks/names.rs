//! Gives frames their functions and lines, and tells the program's own code from that of its runtime.

use super::threads::{Code, RawFrame, Unwound};
use crate::examination::Thread;
use crate::stacks::{FRAMES_MAX, Name};
use firedrill_checkers::record::stacks::{Frame, FrameKind};
use std::path::Path;

/// The records keep this many frames.
const TOP_FRAMES: usize = 8;
/// The beginnings of the file names of the libraries that a language brings.
const RUNTIME_LIBRARIES: [&str; 11] = [
    "libc.so",
    "libc-",
    "libc.musl",
    "ld-",
    "libpthread",
    "libstdc++",
    "libc++",
    "libgcc_s",
    "libasan",
    "libubsan",
    "libvoidstar",
];
/// The beginnings of the functions that lie between a failure and its signal or its report, in Go, Rust, C++ and C.
const RUNTIME_FUNCTIONS: [&str; 18] = [
    "runtime.",
    "runtime/",
    "syscall.",
    "internal/",
    "os.",
    "github.com/antithesishq/",
    "std::",
    "core::",
    "alloc::",
    "__rust",
    "rust_",
    "antithesis::",
    "antithesis_sdk",
    "__assert_fail",
    "__libc_",
    "__pthread_",
    "__GI_",
    "__cxa_",
];
/// A statically linked program has these functions of the C library among its own.
const LIBC_FUNCTIONS: [&str; 4] = ["abort", "raise", "gsignal", "pthread_kill"];

fn file_name(code: &Code) -> &str {
    code.path.rsplit('/').next().unwrap_or_default()
}

fn is_runtime_library(code: &Code) -> bool {
    RUNTIME_LIBRARIES.iter().any(|start| file_name(code).starts_with(start))
}

/// Whether a file belongs to the standard library of Rust, or to the headers of C or C++.
fn is_runtime_source(file: &str) -> bool {
    file.starts_with("/rustc/") || file.starts_with("/usr/include/")
}

fn is_runtime_function(name: &str) -> bool {
    LIBC_FUNCTIONS.contains(&name)
        || RUNTIME_FUNCTIONS.iter().any(|start| name.trim_start_matches('<').starts_with(start))
}

/// Returns a frame after those that are inlined in it. The debug information of the C library takes long to read, and only some hosts
/// have it, so it is used only `with_runtime`.
fn named(raw: &RawFrame, with_runtime: bool) -> Vec<Frame> {
    let own_kind = match raw.kind {
        crate::stacks::FrameKind::Certain => FrameKind::Call,
        crate::stacks::FrameKind::Guessed => FrameKind::Guessed,
        crate::stacks::FrameKind::Signal => FrameKind::Signal,
    };
    let is_library = own_kind == FrameKind::Signal || raw.code.as_ref().is_some_and(is_runtime_library);
    let names = match &raw.code {
        Some(_) if own_kind == FrameKind::Signal => vec![Name::default()],
        Some(code) if !with_runtime && (is_library || code.module.has_large_dwarf()) => {
            vec![code.module.symbol(raw.address)]
        }
        Some(code) => {
            // A stored result of a container must not depend on the host's packages.
            let of_host = (with_runtime || code.root.is_none()).then_some(Path::new("/"));
            let roots = Vec::from_iter(code.root.as_deref().into_iter().chain(of_host));
            code.module.names(raw.address, &roots)
        }
        None => vec![Name::default()],
    };
    let last = names.len() - 1;
    let frame = |(index, Name { function, file, line }): (usize, Name)| Frame {
        // A call through a null pointer has a frame in no module, which says less than its caller.
        is_runtime: is_library
            || file.as_deref().is_some_and(is_runtime_source)
            || raw.code.is_none()
            || function.as_deref().is_some_and(is_runtime_function),
        function,
        file,
        line,
        module: raw.code.as_ref().map(|code| file_name(code).to_owned()),
        address: raw.address,
        kind: if index < last { FrameKind::Inlined } else { own_kind },
    };
    names.into_iter().enumerate().map(frame).collect()
}

pub(super) fn all_frames(thread: &Unwound) -> Thread {
    Thread {
        id: thread.tid,
        call: thread.call.clone(),
        frames: thread.frames.iter().flat_map(|raw| named(raw, true)).collect(),
        is_truncated: thread.frames.len() == FRAMES_MAX,
    }
}

/// The innermost frames of the program's own code, after the one function of its runtime that they have called.
pub(super) fn top_frames(thread: &Unwound) -> Vec<Frame> {
    let mut frames = Vec::new();
    let mut first_own = None;
    for frame in thread.frames.iter().flat_map(|raw| named(raw, false)) {
        if !frame.is_runtime {
            first_own.get_or_insert(frames.len());
        }
        frames.push(frame);
        if first_own.is_some_and(|first| frames.len() >= first + TOP_FRAMES) {
            break;
        }
    }
    if let Some(last_own) = frames.iter().rposition(|frame| !frame.is_runtime) {
        frames.truncate(last_own + 1);
    }
    frames.into_iter().skip(first_own.unwrap_or(0).saturating_sub(1)).take(TOP_FRAMES).collect()
}
