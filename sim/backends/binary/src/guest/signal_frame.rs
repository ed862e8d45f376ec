//! The contents of the frames in which signal handlers run. The host's own frames differ in size and content with its CPU, so the
//! supervisor writes them itself, in the layout that `arch` knows.

/// The state that a handler's return restores beside the registers.
pub struct Saved {
    pub mask: u64,
    /// The `stack_t` of the alternate stack.
    pub stack: [u64; 3],
}

pub struct Frame<'a> {
    pub signal: u32,
    /// The `siginfo_t`.
    pub info: &'a [u8],
    /// The address, if the signal is that of a fault.
    pub fault: Option<u64>,
    pub handler: u64,
    /// The address to which the handler returns, if the program has named one.
    pub restorer: Option<u64>,
    pub saved: Saved,
}
