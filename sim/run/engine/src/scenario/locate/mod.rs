//! Finds the position of a value in the text of a JSON document.

mod origin;

pub(super) use origin::traced;

use std::borrow::Cow;

/// A step from a value to one inside it.
enum PathSegment<'a> {
    Key(Cow<'a, str>),
    Index(usize),
}

/// The steps of a path such as `faults[1].crash.at` or `files["client.py"]`.
fn steps(mut path: &str) -> Vec<PathSegment<'_>> {
    let mut steps = Vec::new();
    while !path.is_empty() {
        if let Some(quoted) = path.strip_prefix('[').filter(|rest| rest.starts_with('"')) {
            let mut keys = serde_json::Deserializer::from_str(quoted).into_iter::<String>();
            if let Some(Ok(key)) = keys.next() {
                steps.push(PathSegment::Key(key.into()));
                path = quoted[keys.byte_offset()..].trim_start_matches(']');
                continue;
            }
        }
        let rest = path.strip_prefix(['.', '[']).unwrap_or(path);
        let (part, after) = rest.split_at(rest.find(['.', '[']).unwrap_or(rest.len()));
        let index = part.strip_suffix(']').and_then(|index| index.parse().ok());
        steps.extend(
            (!part.is_empty()).then(|| index.map_or(PathSegment::Key(part.into()), PathSegment::Index)),
        );
        path = after;
    }
    steps
}

/// Where a value begins, as bytes of the text.
#[derive(Clone, Copy)]
pub(super) struct Place {
    pub(super) value: usize,
    /// Its key; the value itself if it has none.
    pub(super) key: usize,
    /// The number of steps at the end of the path that the text does not have.
    pub(super) missing: usize,
}

/// The place of the value at `path`, or of the innermost value around it that is there. `None`: the text before it is no
/// JSON.
pub(super) fn place(text: &str, path: &str) -> Option<Place> {
    let json = Json(text.as_bytes());
    let start = json.space(0);
    let steps = steps(path);
    let mut place = Place { value: start, key: start, missing: steps.len() };
    for step in steps {
        match json.enter(place.value, &step)? {
            Some(inner) => place = Place { missing: place.missing - 1, ..inner },
            None => break,
        }
    }
    Some(place)
}

/// Line and column (in characters) of a byte, both from 1.
pub(super) fn line_and_column(text: &str, at: usize) -> (usize, usize) {
    let before = text.get(..at).unwrap_or(text);
    let line = before.matches('\n').count() + 1;
    let column = before.rsplit('\n').next().unwrap_or("").chars().count() + 1;
    (line, column)
}

struct Json<'a>(&'a [u8]);

impl Json<'_> {
    fn byte(&self, at: usize) -> Option<u8> {
        self.0.get(at).copied()
    }

    /// The first byte from `at` on that is no space.
    fn space(&self, at: usize) -> usize {
        let rest = self.0.get(at..).unwrap_or_default();
        at + rest.iter().take_while(|byte| byte.is_ascii_whitespace()).count()
    }

    /// The value that a step leads to from the object or array at `at`. Inner `None`: there is none.
    fn enter(&self, at: usize, step: &PathSegment<'_>) -> Option<Option<Place>> {
        let object = match (self.byte(at)?, step) {
            (b'{', PathSegment::Key(_)) => true,
            (b'[', PathSegment::Index(_)) => false,
            _ => return Some(None),
        };
        let mut at = self.space(at + 1);
        let mut index = 0;
        while !matches!(self.byte(at)?, b'}' | b']') {
            let begins = at;
            let mut found = matches!(step, PathSegment::Index(wanted) if *wanted == index);
            if object {
                let end = self.skip(at)?;
                let key = serde_json::from_slice::<String>(self.0.get(at..end)?).ok();
                found = matches!(step, PathSegment::Key(wanted) if key.as_deref() == Some(wanted));
                let colon = self.space(end);
                if self.byte(colon)? != b':' {
                    return None;
                }
                at = self.space(colon + 1);
            }
            if found {
                return Some(Some(Place { value: at, key: begins, missing: 0 }));
            }
            at = self.space(self.skip(at)?);
            if self.byte(at)? == b',' {
                at = self.space(at + 1);
            }
            index += 1;
        }
        Some(None)
    }

    /// The byte after the value or key that begins at `at`.
    fn skip(&self, at: usize) -> Option<usize> {
        let mut at = at;
        let mut depth = 0_usize;
        loop {
            match self.byte(at)? {
                b'"' => {
                    at += 1;
                    while self.byte(at)? != b'"' {
                        at += if self.byte(at)? == b'\\' { 2 } else { 1 };
                    }
                }
                b'{' | b'[' => depth += 1,
                b'}' | b']' => depth = depth.checked_sub(1)?,
                _ => {}
            }
            at += 1;
            let ends = matches!(self.byte(at), None | Some(b',' | b'}' | b']' | b':'));
            if depth == 0 && (ends || self.byte(at).is_some_and(|byte| byte.is_ascii_whitespace())) {
                return Some(at);
            }
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_path_leads_to_its_value() {
        let text = "{\"a\": [1, {\"b\": \"x, \\\"]}\", \"c\": {\"d\" : true}}], \"b\": -2.5}";
        let at = |path: &str| text[place(text, path).expect("it is JSON").value..].chars().next();
        for (path, first) in [("a", '['), ("a[0]", '1'), ("a[1].b", '"'), ("a[1].c.d", 't'), ("b", '-')] {
            assert_eq!(at(path), Some(first), "{path}");
        }
        assert_eq!(at("a[1].missing"), Some('{'), "the object that should have it");
        assert_eq!(at("a[7]"), Some('['));
        assert_eq!(place(text, "a[1].c").map(|place| &text[place.key..place.key + 3]), Some("\"c\""));
        assert!(place("{\"a\": [1, ", "a[3]").is_none());
        let files = r#"{"files": {"a": 1, "a.b\/\"c": [2, 3]}}"#;
        assert_eq!(
            place(files, r#"files["a.b/\"c"][1]"#).map(|it| (&files[it.value..], it.missing)),
            Some(("3]}}", 0))
        );
        assert_eq!(line_and_column("é\nüx", 5), (2, 2));
    }
}
