//! Tests with small C programs of our own. They need a C compiler, which linking Rust needs too, and no server.

#![cfg(all(target_os = "linux", any(target_arch = "x86_64", target_arch = "aarch64")))]

mod calls;
mod containers;
mod containment;
mod costs;
mod disks;
mod engines;
mod faults;
mod generated;
mod holds;
mod hosts;
mod instrumented;
mod linking;
mod machine;
mod network;
mod real_ext4;
mod real_tcp;
mod repetition;
mod servers;
mod snapshots;
mod space;
mod stage;
mod start;
