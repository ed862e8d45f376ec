#!/usr/bin/env python3
"""Tests `released_items.py` on a small crate whose items move into another one, whole or with one change each."""

import os
import subprocess
import tempfile
import unittest
from pathlib import Path

from released_items import Release, breaks

ITEMS = """
pub type Outcome<T> = Result<T, Kind>;
#[derive(Clone, Default)]
pub struct Config { pub port: u16, pub kind: Option<Kind> }
pub struct Pair { pub left: u8 }
pub struct Handle<T>(T, u8);
#[derive(Clone, Copy)]
pub enum Kind { Plain, Sized { bytes: u32 } }
impl Config {
    pub const fn port(&self) -> u16 { self.port }
    pub fn with(self, kind: Kind) -> Outcome<Self> { Err(kind) }
}
impl From<u16> for Config { fn from(_: u16) -> Config { todo!() } }
impl Iterator for Pair { type Item = Kind; fn next(&mut self) -> Option<Self::Item> { None } }
pub trait Base {}
pub trait Store: Base { type Key; fn get(&self) -> u8; fn has(&self) -> bool { true } }
impl Base for Config {}
#[doc(hidden)]
pub fn open(name: &str) -> Config { todo!() }
pub const LIMIT: u32 = 1;
pub use std::time::Duration;
pub mod nested { pub fn deep() {} }
"""
MACRO = "#[macro_export] macro_rules! shout { () => {} }"
MOVED = "pub use lower::shout; pub mod items { pub use lower::*; }"

# The released text, its replacement, and a part of the report.
BREAKS = [
    ("pub const fn port", "const fn port", "Config: `port` is missing"),
    ("pub const fn port", "pub fn port", "`const` of `port` is missing"),
    ("port(&self)", "port(&mut self)", "Config: `port` has changed"),
    ("pub port", "port", "Config: the field port is missing"),
    ("Option<Kind>", "Option<u8>", "the field kind has changed"),
    ("pub left: u8", "pub left: u8, pub right: u8", "Pair: the literal has changed"),
    ("pub struct Pair {", "#[derive(Default)] pub struct Pair { pub right: u8,", "Pair: the literal has changed"),
    ("pub struct Pair", "#[non_exhaustive] pub struct Pair", "Pair: the literal is missing"),
    ("Clone, Default", "Default", "impl core::clone::Clone for lower::Config is missing"),
    ("From<u16> for Config { fn from(_: u16)", "From<u8> for Config { fn from(_: u8)", "From<u16> for lower::Config is missing"),
    ("Item = Kind", "Item = u8", "Iterator for lower::Pair has changed"),
    ("impl Base for Config {}", "", "impl lower::Base for lower::Config is missing"),
    ("(T, u8)", "(T, std::rc::Rc<u8>)", "Send for lower::Handle<T> is missing"),
    ("Handle<T>", "Handle<T: Copy>", "Handle: its list of parameters has changed"),
    ("Plain, ", "", "the variant Plain is missing"),
    ("bytes: u32", "bytes: u64", "the field bytes of the variant Sized has changed"),
    ("Result<T, Kind>", "Result<(T,), Kind>", "`with` has changed"),
    ("Store: Base", "Store", "its set of supertraits has changed"),
    ("bool { true }", "bool;", "the set of required items has changed"),
    ("name: &str", "name: String", "open: its signature has changed"),
    ("LIMIT: u32", "LIMIT: u64", "LIMIT: its signature has changed"),
    ("pub use std::time::Duration", "pub struct Duration", "Duration: its definition is missing"),
    ("pub fn deep", "fn deep", "upper::items::nested::deep is missing"),
]
COMPATIBLE = [
    ("", ""),
    ("pub port: u16,", "pub port: u16, pub host: u8,"),
    ("pub struct Pair", "#[derive(Default)] pub struct Pair"),
    ("Plain, ", "Plain, Other, "),
    ("name: &str", "path: &str"),
    ("Outcome<Self>", "Result<Config, Kind>"),
    ("-> u8;", "-> u8 { 0 } fn more(&self) {}"),
    ("pub struct Handle<T>", "pub type Handle<T> = Grip<T>; pub struct Grip<T>"),
]


def documented(crates: dict[str, str], with_hidden: bool = True) -> Release:
    """Each crate may use those before it."""
    with tempfile.TemporaryDirectory() as folder:
        options = ["--edition", "2024", "--crate-type", "lib", "--cap-lints", "allow", "-L", "."]
        json = ["-Z", "unstable-options", "--output-format", "json", "--document-private-items", "--document-hidden-items", "-o", "."]
        for name, text in crates.items():
            Path(folder, f"{name}.rs").write_text(text)
            is_used = name != list(crates)[-1]
            for command in [["rustdoc", *json]] + [["rustc", "--emit", "metadata"]] * is_used:
                subprocess.run([*command, *options, f"{name}.rs"], cwd=folder, env=os.environ | {"RUSTC_BOOTSTRAP": "1"}, check=True)
            options += ["--extern", f"{name}=lib{name}.rmeta"]
        return Release(Path(folder), with_hidden)


class MovedItems(unittest.TestCase):
    released = documented({"upper": f"{MACRO} pub mod items {{ {ITEMS} }}"})

    def breaks_after(self, old: str, new: str, upper: str = MOVED) -> list[str]:
        self.assertIn(old, ITEMS)
        lower = f"{MACRO} mod private {{ {ITEMS.replace(old, new)} }} pub use private::*;"
        return breaks(self.released, documented({"lower": lower, "upper": upper}))

    def test_a_compatible_move_breaks_nothing(self) -> None:
        for old, new in COMPATIBLE:
            with self.subTest(new):
                self.assertEqual(self.breaks_after(old, new), [])

    def test_each_break_of_a_moved_item_is_named(self) -> None:
        for old, new, expected in BREAKS:
            with self.subTest(expected):
                self.assertIn(expected, "\n".join(self.breaks_after(old, new)))

    def test_a_forgotten_export_is_named(self) -> None:
        self.assertEqual(self.breaks_after("", "", "pub mod items { pub use lower::*; }"), ["upper::shout is missing"])


class HiddenItems(unittest.TestCase):
    TEXT = """
    #[doc(hidden)] pub mod inner { #[derive(Clone)] pub struct Part(pub u8); }
    mod private { #[doc(hidden)] pub fn shared(_: u8) {} }
    pub use private::shared;
    pub struct Open { #[doc(hidden)] pub secret: u8, pub part: inner::Part, pub count: u32 }
    impl Open { #[doc(hidden)] pub fn peek(&self) -> u8 { 0 } }
    """

    def test_only_a_release_that_froze_them_keeps_them(self) -> None:
        changed = documented({"one": self.TEXT.replace("u8", "u16").replace("Clone", "Debug")})
        self.assertEqual(len(breaks(documented({"one": self.TEXT}), changed)), 5)
        self.assertEqual(breaks(documented({"one": self.TEXT}, with_hidden=False), changed), [])

    def test_a_documented_item_beside_them_stays_frozen(self) -> None:
        found = breaks(documented({"one": self.TEXT}, with_hidden=False), documented({"one": self.TEXT.replace("u32", "u64")}))
        self.assertIn("the field count has changed", "".join(found))


if __name__ == "__main__":
    unittest.main()
