//! Suggests the closest valid name for a misspelled one.

/// No name is as long as this, and comparing longer texts takes much memory.
const LENGTH_MAX: usize = 200;

/// The name with the fewest edits from `wrong`, if it is near enough to be what was meant.
pub fn nearest<'a>(wrong: &str, names: impl Iterator<Item = &'a str>) -> Option<&'a str> {
    if wrong.len() > LENGTH_MAX {
        return None;
    }
    let near = |name: &str| strsim::damerau_levenshtein(wrong, name);
    names
        .map(|name| (near(name), name))
        .filter(|(edits, _)| *edits <= wrong.len().div_ceil(3))
        .min()
        .map(|(_, name)| name)
}

/// Whether a key that could have any name was surely meant to be `name`. One that only adds a suffix, as anchors do, was not.
pub fn is_misspelling(key: &str, name: &str) -> bool {
    let is_own = key.strip_prefix(name).is_some_and(|rest| !rest.starts_with(char::is_alphabetic));
    !is_own && key.len() <= LENGTH_MAX && strsim::damerau_levenshtein(&key.to_lowercase(), name) <= 2
}

#[cfg(test)]
mod tests {
    use super::nearest;

    #[test]
    fn only_a_near_miss_is_a_misspelling() {
        let keys =
            ["x-firedril", "x-Firedrill", "x-firedrills", "x-firedrill", "x-firedrill-2", "x-firewall"];
        assert_eq!(
            keys.map(|key| super::is_misspelling(key, "x-firedrill")),
            [true, true, true, false, false, false]
        );
    }

    #[test]
    fn a_slip_finds_its_name_and_nonsense_finds_none() {
        assert_eq!(nearest("pasue", ["pause", "crash"].into_iter()), Some("pause"));
        assert_eq!(nearest("node-1", ["probe-1"].into_iter()), None);
        assert_eq!(nearest("xyzzyx", ["pause", "crash"].into_iter()), None);
        assert_eq!(nearest(&"pause".repeat(1_000_000), ["pause"].into_iter()), None);
    }
}
