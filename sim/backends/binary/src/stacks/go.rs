//! Reads the table in which Go's runtime keeps the names, lines and frame sizes of its functions (`pclntab`). Stripped programs
//! have it too.

use crate::stacks::elf::{Elf, string_at};

/// The layouts of the table, by the first release that has each.
#[derive(Clone, Copy, PartialEq, Eq)]
enum Layout {
    Go1_2,
    Go1_16,
    Go1_18,
}

/// The indices of a function's fields, which follow its address.
const NAME: usize = 0;
const FRAME_SIZES: usize = 3;
const FILES: usize = 4;
const LINES: usize = 5;
const UNIT: usize = 7;

pub(crate) struct Table {
    bytes: Vec<u8>,
    layout: Layout,
    count: usize,
    /// The address from which newer layouts count those of the functions.
    text: u64,
    /// The offsets of the table's parts.
    names: usize,
    units: usize,
    files: usize,
    values: usize,
    functions: usize,
}

/// A function, and an address in it.
pub(crate) struct Place<'a> {
    table: &'a Table,
    fields: usize,
    distance: u64,
}

fn layout_of(header: &[u8]) -> Option<Layout> {
    match header {
        [0xfb, 0xff, 0xff, 0xff, 0, 0, 1 | 4, 8, ..] => Some(Layout::Go1_2),
        [0xfa, 0xff, 0xff, 0xff, 0, 0, 1 | 4, 8, ..] => Some(Layout::Go1_16),
        [0xf0 | 0xf1, 0xff, 0xff, 0xff, 0, 0, 1 | 4, 8, ..] => Some(Layout::Go1_18),
        _ => None,
    }
}

fn number(bytes: &[u8], at: usize, size: usize) -> Option<u64> {
    Some(bytes.get(at..)?.get(..size)?.iter().rev().fold(0, |sum, byte| sum << 8 | u64::from(*byte)))
}

fn varint(bytes: &mut &[u8]) -> Option<u32> {
    let mut value = 0;
    for shift in (0..32).step_by(7) {
        let byte = *bytes.split_off_first()?;
        value |= u32::from(byte & 0x7f) << shift;
        if byte < 0x80 {
            return Some(value);
        }
    }
    None
}

impl Table {
    pub(crate) fn read(elf: &Elf) -> Option<Table> {
        let own = elf.section(".gopclntab").or_else(|| elf.section(".data.rel.ro.gopclntab"));
        let bytes = own.or_else(|| {
            // The system's linker merges the table of a position-independent program into another section.
            elf.address_of(".go.buildinfo")?;
            let mut all = elf.section(".data.rel.ro")?;
            let start = all.chunks(8).position(|header| layout_of(header).is_some())?;
            Some(all.split_off(8 * start))
        })?;
        Table::parse(bytes, elf.address_of(".text")?)
    }

    fn parse(bytes: Vec<u8>, text_section: u64) -> Option<Table> {
        let layout = layout_of(&bytes)?;
        // Every count and offset lies within the table, so no sum of them overflows.
        let word =
            |index: usize| Some(number(&bytes, 8 + 8 * index, 8)? as usize).filter(|it| *it < bytes.len());
        let count = word(0)?;
        let parts = |first: usize| {
            Some([word(first)?, word(first + 1)?, word(first + 2)?, word(first + 3)?, word(first + 4)?])
        };
        let [names, units, files, values, functions] = match layout {
            Layout::Go1_2 => [0, number(&bytes, 24 + 16 * count, 4)? as usize, 0, 0, 16],
            Layout::Go1_16 => parts(2)?,
            Layout::Go1_18 => parts(3)?,
        };
        let text = match (layout, number(&bytes, 24, 8)?) {
            (Layout::Go1_18, 0) => text_section,
            (Layout::Go1_18, start) => start,
            _ => 0,
        };
        Some(Table { bytes, layout, count, text, names, units, files, values, functions })
    }

    pub(crate) fn find(&self, address: u64) -> Option<Place<'_>> {
        let size = if self.layout == Layout::Go1_18 { 4 } else { 8 };
        let entry =
            |index: usize, half: usize| number(&self.bytes, self.functions + (2 * index + half) * size, size);
        let wanted = address.checked_sub(self.text)?;
        let mut range = 0..self.count;
        if !(entry(0, 0)?..entry(self.count, 0)?).contains(&wanted) {
            return None;
        }
        while range.len() > 1 {
            let middle = range.start.midpoint(range.end);
            range = if entry(middle, 0)? <= wanted { middle..range.end } else { range.start..middle };
        }
        let base = if self.layout == Layout::Go1_2 { 0 } else { self.functions };
        let fields = base + entry(range.start, 1)? as u32 as usize + size;
        Some(Place { table: self, fields, distance: wanted.checked_sub(entry(range.start, 0)?)? })
    }
}

impl Place<'_> {
    fn field(&self, index: usize) -> Option<usize> {
        number(&self.table.bytes, self.fields + 4 * index, 4).map(|value| value as usize)
    }

    /// Decodes a list of changes of a value, each with the length of the code for which it holds.
    fn value(&self, field: usize) -> Option<u32> {
        let Table { bytes, values, .. } = self.table;
        let mut changes = bytes.get(values + self.field(field).filter(|offset| *offset != 0)?..)?;
        let mut value = -1_i32;
        let mut end = 0;
        while end <= self.distance {
            let change = varint(&mut changes).filter(|change| *change != 0 || end == 0)?;
            value = value.wrapping_add((change >> 1) as i32 ^ -((change & 1) as i32));
            end += u64::from(varint(&mut changes)?) * u64::from(bytes[6]);
        }
        value.try_into().ok()
    }

    pub(crate) fn function(&self) -> Option<String> {
        string_at(&self.table.bytes, self.table.names + self.field(NAME)?)
    }

    pub(crate) fn file(&self) -> Option<String> {
        let Table { bytes, layout, units, files, .. } = self.table;
        let unit = if *layout == Layout::Go1_2 { 0 } else { self.field(UNIT)? };
        let offset = number(bytes, units + 4 * (unit + self.value(FILES)? as usize), 4)?;
        string_at(bytes, files + offset as usize)
    }

    pub(crate) fn line(&self) -> Option<u32> {
        self.value(LINES)
    }

    /// The bytes by which the function has lowered the stack pointer.
    pub(crate) fn frame_size(&self) -> Option<u64> {
        self.value(FRAME_SIZES).map(u64::from)
    }
}
