//! Converts a thread's vector registers between the host's layout of `xsave` and that of the simulated CPU, which signal frames have.

use crate::guest::raw;
use nix::libc;
use nix::unistd::Pid;
use std::ops::Range;
use std::sync::LazyLock;

/// The simulated CPU saves the registers of x87, SSE, AVX and AVX-512, because a program's own `xsave` stores those that the host has.
pub const SAVED_COMPONENTS: u32 = 0xe7;
pub const SAVED_BYTES: u32 = 2_696;
/// A signal frame has a magic number behind the registers.
pub(super) const SIZE: usize = SAVED_BYTES as usize + 4;

/// The number, the offset and the size of each component behind the header.
const EXTENDED: [(u32, usize, usize); 4] =
    [(2, 576, 256), (5, 1_088, 64), (6, 1_152, 512), (7, 1_664, 1_024)];
/// The control words and the registers of x87 and SSE. The address of the last instruction is left out, because CPUs differ in it.
const LEGACY: [Range<usize>; 3] = [0..5, 24..26, 32..416];
const MXCSR_MASK: usize = 28;
const SOFTWARE_BYTES: usize = 464;
const HEADER: usize = 512;
const MAGIC: [u32; 2] = [0x4650_5853, 0x4650_5845];

/// The register set that holds all vector registers, in the layout of `xsave`.
const NT_X86_XSTATE: usize = 0x202;
/// The largest such set, which has Intel's matrix registers, takes 11 KiB.
const XSTATE_MAX: usize = 32 << 10;

pub(super) type State = [u8; SIZE];

fn vector_set() -> usize {
    if is_x86_feature_detected!("xsave") { NT_X86_XSTATE } else { libc::NT_PRFPREG as usize }
}

/// The offset of a component in the host's layout of `xsave`, or zero if the host lacks it.
fn offset_in_xsave(component: u32) -> usize {
    // SAFETY: every x86-64 CPU has the instruction, which newer releases of Rust know.
    #[allow(unused_unsafe, unsafe_code)]
    let answer = unsafe { std::arch::x86_64::__cpuid_count(0xd, component) };
    if vector_set() == NT_X86_XSTATE { answer.ebx as usize } else { 0 }
}

/// All vector registers in the host's layout.
pub fn of_host(thread: Pid) -> nix::Result<Vec<u8>> {
    raw::register_set(thread, vector_set(), XSTATE_MAX)
}

pub fn set_of_host(thread: Pid, bytes: &[u8]) -> nix::Result<()> {
    raw::set_register_set(thread, vector_set(), bytes)
}

/// The bit of each component that the host has, with its place in our layout and in the host's.
fn components(host_size: usize) -> impl Iterator<Item = (u8, Range<usize>, Range<usize>)> {
    static OFFSETS: LazyLock<[usize; 4]> = LazyLock::new(|| EXTENDED.map(|it| offset_in_xsave(it.0)));
    let all = EXTENDED.into_iter().zip(*OFFSETS);
    all.map(|((number, own, size), host)| (1 << number, own..own + size, host..host + size))
        .filter(move |(.., host)| host.start != 0 && host.end <= host_size)
}

/// The state in which a program and a signal handler begin.
pub(super) fn initial() -> State {
    let mut state = [0; SIZE];
    let described = [MAGIC[0], SIZE as u32, SAVED_COMPONENTS, 0, SAVED_BYTES];
    let others =
        [(0, 0x37f), (24, 0x1f80), (MXCSR_MASK, 0xffff), (HEADER, SAVED_COMPONENTS), (SIZE - 4, MAGIC[1])];
    for (at, value) in (SOFTWARE_BYTES..).step_by(4).zip(described).chain(others) {
        state[at..at + 4].copy_from_slice(&value.to_le_bytes());
    }
    state
}

/// Gives a thread new registers, and returns its old ones.
pub(super) fn exchange(thread: Pid, new: &State) -> nix::Result<State> {
    let mut host = of_host(thread)?;
    let mut old = initial();
    for part in LEGACY {
        old[part.clone()].copy_from_slice(&host[part.clone()]);
        host[part.clone()].copy_from_slice(&new[part]);
    }
    // The header lists the components that are in use. Code for SSE is slower while it lists one of AVX.
    let mut in_use = 0b11;
    for (bit, own, place) in components(host.len()) {
        if host[HEADER] & bit != 0 {
            old[own.clone()].copy_from_slice(&host[place.clone()]);
        }
        if new[HEADER] & bit != 0 && new[own.clone()].iter().any(|byte| *byte != 0) {
            host[place].copy_from_slice(&new[own]);
            in_use |= bit;
        }
    }
    if let Some(header) = host.get_mut(HEADER) {
        *header = in_use;
    }
    set_of_host(thread, &host).map(|()| old)
}
