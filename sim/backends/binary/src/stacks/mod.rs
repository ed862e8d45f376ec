//! Unwinds the stacks of stopped Linux processes, finds the names and lines of their frames, and writes core files.
//!
//! The caller provides the registers and the memory, so both architectures work on every host. This crate is a part of
//! `firedrill-engine` and has no stable interface of its own.

#![forbid(unsafe_code)]

mod architecture;
mod call_frames;
pub mod core_file;
mod elf;
mod go;
mod module;
mod names;
mod unwind;

pub use architecture::Architecture;
pub use module::Module;
pub use names::Name;
pub use unwind::{FRAMES_MAX, FrameKind, Process, unwind};
