//! Finds the functions and lines of addresses in DWARF and in symbol tables.

use crate::stacks::elf::{Elf, Reader, reader, string_at};
use object::LittleEndian as Le;
use object::elf::{STT_FUNC, Sym64};
use object::read::elf::Sym;
use std::collections::BTreeMap;

/// A function, and a line in it.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct Name {
    pub function: Option<String>,
    pub file: Option<String>,
    pub line: Option<u32>,
}

pub(crate) struct Dwarf(addr2line::Context<Reader>);

impl Dwarf {
    pub(crate) fn read(elf: &Elf) -> Option<Dwarf> {
        use gimli::SectionId::{DebugLoc, DebugLocLists, DebugMacinfo, DebugMacro, DebugNames, DebugTypes};
        let load = |id: gimli::SectionId| {
            let is_unused =
                matches!(id, DebugLoc | DebugLocLists | DebugMacinfo | DebugMacro | DebugNames | DebugTypes);
            let bytes = if is_unused { None } else { elf.section(id.name()) };
            Ok::<_, gimli::Error>(reader(bytes.unwrap_or_default()))
        };
        addr2line::Context::from_dwarf(gimli::Dwarf::load(load).ok()?).ok().map(Dwarf)
    }

    /// Lists the inlined functions at an address from the innermost on, and then the function that contains them.
    pub(crate) fn names(&self, address: u64) -> Vec<Name> {
        let mut names = Vec::new();
        let Ok(mut frames) = self.0.find_frames(address).skip_all_loads() else { return names };
        while let Ok(Some(frame)) = frames.next() {
            let place = frame.location.as_ref();
            names.push(Name {
                function: frame.function.and_then(|it| Some(demangled(&it.raw_name().ok()?))),
                file: place.and_then(|it| it.file).map(str::to_owned),
                line: place.and_then(|it| it.line),
            });
        }
        names
    }
}

#[derive(Default)]
pub(crate) struct Symbols {
    /// The size and the offset of the name of each function, by its address.
    functions: BTreeMap<u64, (u64, usize)>,
    strings: Vec<u8>,
}

impl Symbols {
    pub(crate) fn read(elf: &Elf) -> Option<Symbols> {
        let tables = [(".symtab", ".strtab"), (".dynsym", ".dynstr")];
        let (table, strings) =
            tables.into_iter().find_map(|(table, strings)| elf.section(table).zip(elf.section(strings)))?;
        let mut functions = BTreeMap::new();
        for symbol in object::pod::slice_from_all_bytes::<Sym64<Le>>(&table).ok()? {
            if symbol.st_type() == STT_FUNC && symbol.st_size(Le) > 0 {
                let new = (symbol.st_size(Le), symbol.st_name(Le) as usize);
                let known = functions.entry(symbol.st_value(Le)).or_insert(new);
                // The internal aliases of the C library begin with underscores.
                if strings.get(known.1) == Some(&b'_') && strings.get(new.1) != Some(&b'_') {
                    *known = new;
                }
            }
        }
        Some(Symbols { functions, strings })
    }

    pub(crate) fn function(&self, address: u64) -> Option<String> {
        let (start, (size, name)) = self.functions.range(..=address).next_back()?;
        (address - start < *size).then(|| string_at(&self.strings, *name))?.map(|name| demangled(&name))
    }
}

/// Returns the name of a function of Rust or C++ without its hash and its parameters, and any other name unchanged.
fn demangled(name: &str) -> String {
    // Rust's older scheme is a subset of that of C++, and ends with a hash.
    let is_rust =
        name.starts_with("_R") || name.rsplit_once("17h").is_some_and(|(_, rest)| rest.find('E') == Some(16));
    if is_rust && let Ok(name) = rustc_demangle::try_demangle(name) {
        return format!("{name:#}");
    }
    let options = cpp_demangle::DemangleOptions::new().no_params().no_return_type();
    let symbol = name.starts_with("_Z").then(|| cpp_demangle::Symbol::new(name.as_bytes()).ok()).flatten();
    symbol
        .and_then(|it| it.demangle_with_options(&options).ok())
        .map(shortened)
        .unwrap_or_else(|| name.to_owned())
}

/// Leaves out the arguments of templates if they would fill more than a line.
fn shortened(name: String) -> String {
    const LENGTH_MAX: usize = 80;
    let mut short = String::new();
    let mut depth = 0;
    for letter in name.chars() {
        depth += i32::from(letter == '<') - i32::from(letter == '>');
        match (letter, depth) {
            ('<', 1) => short += "<...",
            (_, 0) => short.push(letter),
            _ => {}
        }
    }
    // The brackets of an operator have no partners.
    if name.len() > LENGTH_MAX && depth == 0 { short } else { name }
}

#[cfg(test)]
mod tests {
    use super::demangled;

    #[test]
    fn names_are_shown_as_their_languages_write_them() {
        assert_eq!(demangled("_ZN3BoxIiE3getEv"), "Box<int>::get");
        assert_eq!(demangled("_ZN4raft3Log6append17h0123456789abcdefE"), "raft::Log::append");
        assert_eq!(demangled("_RNvCs1234_4raft6commit"), "raft::commit");
        let long = "_ZNSt6vectorISt4pairIS0_IiiES1_ESaIS2_EE9push_backERKS2_";
        assert_eq!(demangled(long), "std::vector<...>::push_back");
        // Without the check of the prefix, `f` would be the type `float`.
        assert_eq!(
            ["f", "main.(*Log).Append", "_ZN99tooE"].map(demangled),
            ["f", "main.(*Log).Append", "_ZN99tooE"]
        );
    }
}
