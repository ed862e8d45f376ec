//! Tests the commands with real programs in virtual time.
#![cfg(all(target_os = "linux", any(target_arch = "x86_64", target_arch = "aarch64")))]

mod any_server;
mod command_line;
mod hosts;
mod images;
mod interrupts;
mod passwords;
mod redis;
mod search;
mod sweep;
