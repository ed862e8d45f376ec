//! Finds out what a thread does that makes no system calls, by executing its instructions one at a time. That changes nothing
//! for the thread: it only gets further, as it would have anyway.

use super::arch::{BREAKPOINT, Covered, General, Instruction, Roles, vector_registers};
use super::{Memory, Tracee};
use std::cmp::Reverse;
use std::collections::{BTreeMap, BTreeSet};
use std::io;

/// This many bytes are compared at each address that an instruction touches.
pub(super) const ACCESS_MAX: usize = 16;
/// Three turns of a loop that counts must fit into this many instructions. MySQL has one whose turn takes up to 7,000.
const COUNTING_STEPS: usize = 30_000;

/// A thread that stands at one chosen instruction of a loop which changes nothing. Its state is therefore the same, however
/// many turns it has made.
#[derive(Clone)]
pub struct Spin {
    pub address: u64,
    /// The number of instructions in one turn.
    pub length: usize,
    /// All that the loop reads or writes.
    memory: BTreeMap<u64, Vec<u8>>,
}

/// The registers before one instruction.
#[derive(Clone, PartialEq, Eq, PartialOrd, Ord)]
struct State {
    address: u64,
    general: General,
    flags: u64,
    stack_pointer: u64,
}

/// Gives the bytes that a breakpoint at an address hides, if the thread may pass that breakpoint.
pub type Hidden<'a> = &'a dyn Fn(u64) -> Option<Covered>;

struct Follower<'a> {
    tracee: &'a mut Tracee,
    hidden: Hidden<'a>,
    instructions: BTreeMap<u64, Instruction>,
    /// The states since the one that later states are compared with.
    states: Vec<State>,
    /// The bytes at each address that was touched, as they were in the first of these states.
    memory: BTreeMap<u64, Vec<u8>>,
    /// The operands of each comparison, at each of its turns.
    comparisons: BTreeMap<u64, Vec<[u64; 2]>>,
    has_missed_changes: bool,
}

/// Executes the instruction that a breakpoint hides. Returns false if it has caused a signal instead.
pub fn step_over(tracee: &mut Tracee, address: u64, original: Covered) -> io::Result<bool> {
    tracee.memory().poke(address, &original)?;
    let has_stepped = tracee.step()?;
    tracee.memory().poke(address, &BREAKPOINT)?;
    Ok(has_stepped)
}

/// Follows a thread for at most `steps` instructions, to see whether it returns to the same registers and memory. Only another
/// thread can end such a loop.
pub fn find_spin(tracee: &mut Tracee, steps: usize, hidden: Hidden<'_>) -> io::Result<Option<Spin>> {
    let mut it = Follower::new(tracee, hidden);
    let mut vectors = Vec::new();
    for step in 0..steps {
        // The thread may not have reached its loop yet, so the state to compare with is renewed, as in Brent's algorithm.
        if step == 0 || step >= 8 && step.is_power_of_two() {
            (it.states, it.memory) = Default::default();
            vectors = vector_registers(it.tracee)?;
        }
        if !it.step()? || it.has_missed_changes {
            break;
        }
        if it.state() == it.states[0]
            && is_unchanged(it.tracee.memory(), &it.memory)
            && vector_registers(it.tracee)? == vectors
        {
            return it.settle().map(Some);
        }
    }
    Ok(None)
}

/// Finds a loop that tests a value which stays the same, and otherwise only counts: each turn changes the same registers and memory
/// by the same amounts. Returns its first instruction in the outermost function, which is the same wherever the thread was.
pub fn find_counting_loop(tracee: &mut Tracee, hidden: Hidden<'_>) -> io::Result<Option<u64>> {
    let mut it = Follower::new(tracee, hidden);
    let mut visits = BTreeMap::<_, u32>::new();
    for _ in 0..COUNTING_STEPS {
        if !it.step()? {
            return Ok(None);
        }
    }
    let callees = it.callees(&it.states);
    for state in &it.states {
        let depth = (Reverse(state.stack_pointer), callees.contains(&state.address));
        *visits.entry((depth, state.address)).or_default() += 1;
    }
    let Some(((_, head), _)) = visits.into_iter().find(|(_, count)| *count >= 3) else { return Ok(None) };
    let mut turns = Vec::new();
    for _ in 0..2 * COUNTING_STEPS {
        if it.state().address == head {
            turns.push(it.values());
        }
        if turns.len() == 3 || !it.step()? {
            break;
        }
    }
    let [first, second, third] = &turns[..] else { return Ok(None) };
    let changes = |from: &[u128], to: &[u128]| -> Vec<u128> {
        from.iter().zip(to).map(|(from, to)| to.wrapping_sub(*from)).collect()
    };
    let only_counts = first.len() == third.len() && changes(first, second) == changes(second, third);
    let mut comparisons = it.comparisons.values().filter(|turns| turns.len() >= 3);
    let has_end = comparisons.clone().any(|turns| is_on_a_long_way(turns));
    let waits = comparisons.any(|turns| turns.iter().all(|values| *values == turns[0]));
    Ok((only_counts && waits && !has_end).then_some(head))
}

/// Whether the operands of a comparison approach each other, and will meet after a long computation. A loop that waits may count
/// to a small bound again and again, or to one that it never reaches. It may also search a list of pointers in each turn.
fn is_on_a_long_way(turns: &[[u64; 2]]) -> bool {
    let [before, now] = [2, 1].map(|back| turns[turns.len() - back]).map(|[one, other]| one.abs_diff(other));
    let never_recedes = turns.iter().rev().map(|[one, other]| one.abs_diff(*other)).is_sorted();
    never_recedes && before > now && (10_000_000..1 << 40).contains(&(now / (before - now)))
}

pub(super) fn number_at(memory: Memory, address: u64) -> u128 {
    bytes_at(memory, address).iter().rfold(0, |high, byte| high << 8 | u128::from(*byte))
}

/// The bytes at an address, or fewer at the end of a mapping.
pub fn bytes_at(memory: Memory, address: u64) -> Vec<u8> {
    let in_page = (super::layout::PAGE_SIZE - address % super::layout::PAGE_SIZE) as usize;
    let shorter = |_| memory.read(address, in_page.min(ACCESS_MAX));
    memory.read(address, ACCESS_MAX).or_else(shorter).unwrap_or_default()
}

fn is_unchanged(memory: Memory, seen: &BTreeMap<u64, Vec<u8>>) -> bool {
    seen.iter().all(|(address, bytes)| bytes_at(memory, *address) == *bytes)
}

impl Spin {
    /// Whether the thread would only repeat its loop, because no other thread has changed what it reads.
    pub fn goes_on(&self, tracee: &mut Tracee) -> bool {
        tracee.next_instruction() == Some(self.address) && is_unchanged(tracee.memory(), &self.memory)
    }
}

impl<'a> Follower<'a> {
    fn new(tracee: &'a mut Tracee, hidden: Hidden<'a>) -> Follower<'a> {
        let (instructions, states, memory, comparisons) = Default::default();
        Follower { tracee, hidden, instructions, states, memory, comparisons, has_missed_changes: false }
    }

    /// The general registers, and all memory that has been touched.
    fn values(&mut self) -> Vec<u128> {
        let registers = self.state().general.map(u128::from);
        let memory = self.tracee.memory();
        registers.into_iter().chain(self.memory.keys().map(|address| number_at(memory, *address))).collect()
    }

    fn state(&mut self) -> State {
        let registers = self.tracee.registers();
        let (general, flags) = registers.values();
        State { address: *registers.pc(), general, flags, stack_pointer: *registers.stack_pointer() }
    }

    fn instruction_at(&mut self, address: u64) -> Instruction {
        let memory = self.tracee.memory();
        let hidden = self.hidden;
        *self.instructions.entry(address).or_insert_with(|| {
            let mut code = bytes_at(memory, address);
            code.iter_mut()
                .zip(hidden(address).into_iter().flatten())
                .for_each(|(it, original)| *it = original);
            Instruction::decode(&code, address)
        })
    }

    /// Returns the instructions that ran in a called function although the stack pointer was that of the caller. There are some
    /// wherever a call leaves its return address in a register.
    fn callees(&self, states: &[State]) -> BTreeSet<u64> {
        let mut open = BTreeMap::new();
        let mut found = BTreeSet::new();
        for (at, state) in states.iter().enumerate() {
            if let Some(first) = open.remove(&(state.address, state.stack_pointer)) {
                let called: &[State] = &states[first..at];
                found.extend(
                    called.iter().filter(|it| it.stack_pointer == state.stack_pointer).map(|it| it.address),
                );
            }
            if let Some(link) = self.instructions[&state.address].link(state.address) {
                open.insert((link, state.stack_pointer), at + 1);
            }
        }
        found
    }

    /// Records the bytes at an address before its first use. They may include a neighbour that has changed since the first state,
    /// such as the next slot of the stack, so the neighbours' records take precedence.
    fn touch(&mut self, address: u64) {
        if self.memory.contains_key(&address) {
            return;
        }
        let mut bytes = bytes_at(self.tracee.memory(), address);
        let reach = ACCESS_MAX as u64;
        for (at, first) in self.memory.range(address.saturating_sub(reach)..address.saturating_add(reach)) {
            let shared = bytes.iter_mut().skip(at.saturating_sub(address) as usize);
            let earlier = first.iter().skip(address.saturating_sub(*at) as usize);
            shared.zip(earlier).for_each(|(byte, earlier)| *byte = *earlier);
        }
        self.memory.insert(address, bytes);
    }

    /// Executes and records the next instruction, unless that cannot be followed.
    fn step(&mut self) -> io::Result<bool> {
        let state = self.state();
        let instruction = self.instruction_at(state.address);
        let memory = self.tracee.memory();
        if instruction.is_special() {
            return Ok(false);
        }
        self.has_missed_changes |= !instruction.is_understood();
        let registers = *self.tracee.registers();
        instruction.touches(registers).for_each(|address| self.touch(address));
        if let Some(values) = instruction.compares(registers, memory) {
            self.comparisons.entry(state.address).or_default().push(values);
        }
        let address = state.address;
        self.states.push(state);
        match (self.hidden)(address) {
            Some(original) => step_over(self.tracee, address, original),
            None => self.tracee.step(),
        }
    }

    /// Moves the thread to the instruction of its loop that is chosen wherever the thread was interrupted: a `pause`, or else
    /// the first instruction in the outermost function.
    fn settle(mut self) -> io::Result<Spin> {
        // The turn may have begun within a call.
        let callees = self.callees(&[&self.states[..], &self.states].concat());
        let rank = |(_, state): &(usize, &State)| {
            let is_pause = self.instructions[&state.address].is_pause();
            (!is_pause, Reverse(state.stack_pointer), callees.contains(&state.address), (*state).clone())
        };
        let (chosen, _) = self.states.iter().enumerate().min_by_key(rank).expect("a loop has an instruction");
        let chosen = self.states[chosen].clone();
        let length = self.states.len();
        // The registers can be the same at several points of one turn, which then differ in memory.
        let mut candidates = Vec::new();
        for distance in 0..length {
            if self.state() == chosen {
                candidates.push((self.values(), vector_registers(self.tracee)?, distance));
            }
            self.step()?;
        }
        for _ in 0..candidates.into_iter().min().map_or(0, |(.., distance)| distance) {
            self.step()?;
        }
        let memory = self.memory.keys().map(|at| (*at, bytes_at(self.tracee.memory(), *at))).collect();
        Ok(Spin { address: self.state().address, length, memory })
    }
}

#[cfg(test)]
mod tests {
    use super::is_on_a_long_way;

    #[test]
    fn a_comparison_that_keeps_returning_to_its_first_operands_has_no_end() {
        let towards = |values: [u64; 4]| is_on_a_long_way(&values.map(|value| [value, 1 << 36]));
        assert!(towards([0, 16, 32, 48]));
        assert!(!towards([0, 16, 0, 16]));
    }
}
