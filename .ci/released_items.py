#!/usr/bin/env python3
"""Checks that every public path of a release still names an item with the same fields, methods, traits and signatures.

RELEASED and CURRENT are folders with the JSON documentation of each crate, private and hidden items included. Unlike
cargo-semver-checks, this follows re-exports and aliases into the other crates of the folder, and compares types.
With --documented, the items that the release has hidden from its documentation may change.
Rustdoc leaves out an `impl` of an outside trait that names its type by an alias, so write the type's own name there.
"""

import json
import sys
from collections.abc import Callable, Iterator
from dataclasses import dataclass
from pathlib import Path
from typing import Any

Json = dict[str, Any]
# Each entry describes one thing that users can rely on.
Facts = dict[str, object]
WITH_DEFAULT = "the literal with `Default`"

VALUES = ("function", "constant", "static")
MACROS = ("macro", "proc_macro", "proc_attribute", "proc_derive")
# The compiler implements these, and stable Rust cannot name them.
UNSTABLE_TRAITS = ("Freeze", "UnsafeUnpin", "StructuralPartialEq", "TrivialClone")
NO_ARGUMENTS: tuple[Json | None, ...] = (None, {"angle_bracketed": {"args": [], "constraints": []}})


@dataclass(frozen=True)
class Item:
    """An item by its number in the JSON of the crate that defines it. An item of an outside crate has only a path."""

    crate: str
    id: str


class Release:
    """The crates of one release, in which numbers can be followed from one crate to another."""

    def __init__(self, folder: Path, with_hidden: bool = True) -> None:
        self.crates: dict[str, Json] = {path.stem: json.loads(path.read_text()) for path in sorted(folder.glob("*.json"))}
        if not self.crates:
            sys.exit(f"{folder} has no JSON documentation")
        self.definitions = {
            ("::".join(entry["path"]), entry["kind"]): Item(name, number)
            for name, crate in self.crates.items()
            for number, entry in crate["paths"].items()
            if entry["crate_id"] == 0
        }
        self.with_hidden = True
        self.all_paths = self.find_paths()
        if not with_hidden:
            self.with_hidden = False
            self.find_paths()

    def find_paths(self) -> dict[tuple[str, str], Item]:
        self.paths: dict[tuple[str, str], Item] = {}
        for name, crate in self.crates.items():
            self.paths[name, "type"] = root = Item(name, str(crate["root"]))
            self.walk(root, name, {root})
        return self.paths

    def find(self, crate: str, number: object) -> Item:
        entry = self.crates[crate]["paths"].get(str(number))
        if entry is None or entry["crate_id"] == 0:
            return Item(crate, str(number))
        path = "::".join(entry["path"])
        if entry["path"][0] in self.crates and (path, entry["kind"]) not in self.definitions:
            sys.exit(f"{crate} uses {path}, which is not in the documentation of its crate")
        return self.definitions.get((path, entry["kind"]), Item("", f"{entry['kind']} {path}"))

    def json(self, item: Item) -> Json:
        outside: Json = {"name": item.id, "inner": {item.id.split()[0]: {}}, "span": None}
        return self.crates[item.crate]["index"].get(item.id, outside) if item.crate else outside

    def kind(self, item: Item) -> str:
        return str(next(iter(self.json(item)["inner"])))

    def inner(self, item: Item) -> Any:
        return self.json(item)["inner"][self.kind(item)]

    def members(self, parent: Item, numbers: list[int | None]) -> list[Item]:
        index = self.crates[parent.crate]["index"]
        return [Item(parent.crate, str(number)) for number in numbers if str(number) in index]

    def is_public(self, item: Item) -> bool:
        return self.json(item)["visibility"] in ("public", "default") and self.is_promised(item)

    def is_promised(self, item: Item) -> bool:
        return self.with_hidden or "doc(hidden)" not in str(self.json(item).get("attrs"))

    def exports(self, module: Item, seen: set[Item]) -> dict[tuple[str, str], Item]:
        """The public items of a module or the variants of an enum, by name and namespace. An item hides one that a glob brings."""
        named: dict[tuple[str, str], Item] = {}
        globbed: dict[tuple[str, str], Item] = {}
        for item in self.members(module, self.inner(module).get("items") or self.inner(module).get("variants", [])):
            name = self.json(item)["name"]
            if not self.is_public(item) or self.kind(item) == "impl":
                continue
            if self.kind(item) == "use":
                use = self.inner(item)
                name, item = use["name"], self.find(item.crate, use["id"])
                if use["is_glob"] and item.crate:
                    globbed |= {} if item in seen else self.exports(item, seen | {item})
                    continue
            elif self.kind(item) == "extern_crate":
                # Which of the two fields has the crate's own name depends on the compiler.
                own = [it for it in self.inner(item).values() if it in self.crates]
                item = Item(own[0], str(self.crates[own[0]]["root"])) if own else item
            if not self.is_promised(item):
                continue
            kind = self.kind(item)
            named[name, "value" if kind in VALUES else "macro" if kind in MACROS else "type"] = item
        return globbed | named

    def walk(self, module: Item, path: str, seen: set[Item]) -> None:
        for (name, namespace), item in self.exports(module, {module}).items():
            self.paths[f"{path}::{name}", namespace] = target = self.behind_alias(item)
            if target.crate and self.kind(target) == "module" and target not in seen:
                self.walk(target, f"{path}::{name}", seen | {target})

    def behind_alias(self, item: Item) -> Item:
        """The type of which an alias is only another name, as `type Old<T> = New<T>` is."""
        if not item.crate or self.kind(item) != "type_alias" or not (path := self.inner(item)["type"].get("resolved_path")):
            return item
        own = [{"lifetime": it["name"]} if "lifetime" in it["kind"] else {"type": {"generic": it["name"]}} for it in self.parameters(item)]
        return self.behind_alias(self.find(item.crate, path["id"])) if arguments_of(path) == own else item

    def parameters(self, item: Item) -> list[Json]:
        return list(self.inner(item)["generics"]["params"])

    def impls(self) -> Iterator[Item]:
        for name, crate in self.crates.items():
            for number, item in crate["index"].items():
                if "impl" in item["inner"] and item["crate_id"] == 0 and not item["inner"]["impl"]["blanket_impl"]:
                    yield Item(name, number)

    def place(self, item: Item) -> str:
        span = self.json(item)["span"]
        return f" ({span['filename']}:{span['begin'][0]})" if span else ""


def arguments_of(path: Json) -> list[Json]:
    return list((path["args"] or {}).get("angle_bracketed", {}).get("args", []))


class Description:
    """States the facts of a release without its numbers and its files, so that a moved item has the same facts."""

    def __init__(self, release: Release, public_name: Callable[[Item], str | None], hidden_names: dict[Item, str]) -> None:
        self.release, self.public_name, self.hidden_names = release, public_name, hidden_names
        self.has_private_part = False
        self.inherent: dict[Item, list[Item]] = {}
        self.with_default: set[Item] = set()
        self.trait_impls: Facts = {}
        for impl in filter(release.is_promised, release.impls()):
            self.add_impl(impl)

    def plain(self, crate: str, value: Any, bound: Json) -> Any:
        """A type or a signature with names for its numbers, with aliases expanded, and with the parameters in `bound` replaced."""
        if isinstance(value, list):
            return [self.plain(crate, each, bound) for each in value]
        if not isinstance(value, dict):
            return value
        for kind in ("generic", "lifetime"):
            if isinstance(value.get(kind), str) and value[kind] in bound:
                return bound[value[kind]]
        if path := value.get("resolved_path"):
            item = self.release.find(crate, path["id"])
            if item.crate and self.release.kind(item) == "type_alias":
                return self.expanded(item, self.plain(crate, arguments_of(path), bound))
        if "id" in value:
            return {"name": self.name(self.release.find(crate, value["id"])), "args": self.arguments(crate, value["args"], bound)}
        if "is_c_variadic" in value:
            # The names of parameters are not part of a signature, apart from `self`.
            value = value | {"inputs": [[name == "self", kind] for name, kind in value["inputs"]]}
        return {key: self.plain(crate, each, bound) for key, each in value.items()}

    def arguments(self, crate: str, value: Json | None, bound: Json) -> Any:
        return None if value in NO_ARGUMENTS else self.plain(crate, value, bound)

    def expanded(self, alias: Item, arguments: list[Json]) -> Any:
        lifetimes, types = (iter([it for it in arguments if ("lifetime" in it) == wanted]) for wanted in (True, False))
        bound: Json = {}
        for parameter in self.release.parameters(alias):
            if "lifetime" in parameter["kind"]:
                bound[parameter["name"]] = next(lifetimes, {"lifetime": "'_"})
            else:
                default = self.plain(alias.crate, parameter["kind"].get("type", {}).get("default"), bound)
                argument = next(types, {"type": default})
                bound[parameter["name"]] = argument.get("type", argument)
        return self.plain(alias.crate, self.release.inner(alias)["type"], bound)

    def name(self, item: Item) -> str:
        name = self.public_name(item) if item.crate else item.id.split()[1]
        self.has_private_part |= name is None
        return name or self.hidden_names.get(item) or str(self.release.json(item)["name"])

    def add_impl(self, impl: Item) -> None:
        release, inner = self.release, self.release.inner(impl)
        path = inner["for"].get("resolved_path")
        owner = release.behind_alias(release.find(impl.crate, path["id"])) if path else impl
        if not inner["trait"]:
            self.inherent.setdefault(owner, []).append(impl)
            return
        self.has_private_part = False
        trait, target = self.plain(impl.crate, inner["trait"], {}), self.plain(impl.crate, inner["for"], {})
        if self.has_private_part or inner["is_negative"] or trait["name"].split("::")[-1] in UNSTABLE_TRAITS:
            return
        if trait["name"] == "core::default::Default":
            self.with_default.add(owner)
        members = release.members(impl, inner["items"])
        types = sorted([release.json(it)["name"], release.inner(it)["type"]] for it in members if release.kind(it) == "assoc_type")
        # The bounds of an automatic trait follow from private fields.
        generics = None if inner["is_synthetic"] else inner["generics"]
        claim = f"impl {words(self.plain(impl.crate, inner['trait'], {'Self': target}))} for {words(target)}"
        self.trait_impls[claim] = self.plain(impl.crate, [generics, types], {"Self": target})

    def facts(self, item: Item) -> Facts:
        kind, inner = self.release.kind(item), self.release.inner(item)
        if not item.crate:
            return {"its definition": item.id}
        facts: Facts = {"its kind": kind}
        if kind in ("struct", "enum", "union", "trait", "type_alias"):
            facts["its list of parameters"] = self.plain(item.crate, inner["generics"], {})
        if kind in ("struct", "union"):
            facts |= self.fields(item, "")
        elif kind == "enum":
            for variant in filter(self.release.is_promised, self.release.members(item, inner["variants"])):
                facts |= self.fields(variant, f" of the variant {self.release.json(variant)['name']}")
        elif kind == "trait":
            facts |= self.trait(item)
        elif kind in (*VALUES, "type_alias"):
            facts |= self.signature(item, "its signature", {})
        for impl in self.inherent.get(item, []):
            generics, target = (self.plain(impl.crate, self.release.inner(impl)[key], {}) for key in ("generics", "for"))
            for member in filter(self.release.is_public, self.release.members(impl, self.release.inner(impl)["items"])):
                name = f"{words(target).removeprefix(self.name(item))}::{self.release.json(member)['name']}".removeprefix("::")
                facts |= self.signature(member, f"`{name}`", {"Self": target}) | {f"the bounds of `{name}`": generics}
        return facts

    def fields(self, item: Item, whose: str) -> Facts:
        """The public fields of a struct or a variant. Where users can write a literal without `Default`, no field may be added."""
        release, shape = self.release, self.release.inner(item).get("kind") or {"plain": self.release.inner(item)}
        form, numbers = next(iter(shape.items())) if isinstance(shape, dict) else ("unit", [])
        fields = release.members(item, numbers["fields"] if isinstance(numbers, dict) else numbers)
        types = {release.json(it)["name"]: self.plain(it.crate, release.inner(it), {}) for it in fields if release.is_public(it)}
        facts: Facts = {f"the field {name}{whose}": kind for name, kind in types.items()}
        if whose:
            facts[f"the form{whose}"] = form
        if len(types) == len(fields) and "non_exhaustive" not in str(release.json(item)["attrs"]):
            facts[f"the literal{whose}"] = [form, sorted(types)]
            if item in self.with_default and form == "plain":
                facts[WITH_DEFAULT] = True
        return facts

    def trait(self, item: Item) -> Facts:
        inner, required = self.release.inner(item), []
        facts: Facts = {"its set of supertraits": sorted(map(words, self.plain(item.crate, inner["bounds"], {}))), "`unsafe`": inner["is_unsafe"]}
        if inner["is_dyn_compatible"]:
            facts["its use with `dyn`"] = True
        for member in self.release.members(item, inner["items"]):
            name, parts = self.release.json(member)["name"], self.release.inner(member)
            facts |= self.signature(member, f"`{name}`", {}) if self.release.is_promised(member) else {}
            if not parts.get("has_body") and not parts.get("value"):
                required.append(name)
        return facts | {"the set of required items": frozenset(required)}

    def signature(self, item: Item, name: str, bound: Json) -> Facts:
        inner = self.release.inner(item)
        header = inner.get("header", {})
        parts = [inner.get(key) for key in ("sig", "generics", "type", "bounds", "is_mutable")]
        facts: Facts = {name: self.plain(item.crate, [*parts, header | {"is_const": None}], bound)}
        return facts | ({f"`const` of {name}": True} if header.get("is_const") else {})


def words(value: Any) -> str:
    """A short text that tells types apart, such as `core::convert::From<u8>`."""
    if isinstance(value, list):
        return ", ".join(map(words, value))
    if not isinstance(value, dict):
        return str(value)
    if value.keys() == {"name", "args"}:
        return str(value["name"]) + (f"<{words(value['args'])}>" if value["args"] else "")
    is_shown = ("borrowed_ref", "raw_pointer", "slice", "array", "tuple", "dyn_trait", "is_mutable")
    return " ".join(f"{key}({words(part)})" if key in is_shown else words(part) for key, part in value.items() if part or key == "tuple")


def differences(released: Facts, current: Facts) -> Iterator[str]:
    for claim, before in released.items():
        # A struct may gain fields only if the release already let users complete its literal.
        if claim == "the literal" and claim in current and WITH_DEFAULT in released:
            continue
        now = current.get(claim)
        if claim not in current:
            yield f"{claim} is missing"
        elif not (now <= before if isinstance(before, frozenset) and isinstance(now, frozenset) else now == before):
            yield f"{claim} has changed"


def breaks(released: Release, current: Release) -> list[str]:
    """One line for each promise that is broken."""
    # An item is known by its shortest path today. A released item takes the name of the item that its path leads to today.
    names: dict[Item, str] = {}
    for (path, _), item in sorted(current.paths.items(), key=lambda entry: (len(entry[0][0]), entry[0])):
        names.setdefault(item, path)
    found: list[str] = []
    successors: dict[Item, tuple[str, Item]] = {}
    for (path, namespace), item in sorted(released.paths.items(), key=lambda entry: (len(entry[0][0]), entry[0])):
        if (now := current.paths.get((path, namespace))) is None:
            found.append(f"{path} is missing")
        elif (first := successors.setdefault(item, (path, now)))[1] != now and released.kind(item) in ("struct", "enum", "union", "trait"):
            found.append(f"{path} is no longer the same as {first[0]}")
    hidden_names = {item: names[current.paths[key]] for key, item in released.all_paths.items() if key in current.paths}
    before = Description(released, lambda item: names[successors[item][1]] if item in successors else None, hidden_names)
    after = Description(current, names.get, {})
    for item, now in {(item, current.paths[key]): None for key, item in released.paths.items() if key in current.paths}:
        found += [f"{successors[item][0]}: {line}{current.place(now)}" for line in differences(before.facts(item), after.facts(now))]
    return sorted({*found, *differences(before.trait_impls, after.trait_impls)})


def main() -> int:
    if len(sys.argv) < 3 or sys.argv[3:] not in ([], ["--documented"]):
        sys.exit(f"usage: {sys.argv[0]} RELEASED CURRENT [--documented]")
    released, current = Release(Path(sys.argv[1]), with_hidden=not sys.argv[3:]), Release(Path(sys.argv[2]))
    found = breaks(released, current)
    print(*found, f"{len(found)} breaks in {len(released.paths)} paths of {len(released.crates)} crates", sep="\n")
    return 1 if found else 0


if __name__ == "__main__":
    sys.exit(main())
