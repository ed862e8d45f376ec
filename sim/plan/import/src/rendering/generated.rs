//! Keeps the values that a chart generates at each rendering, such as passwords and certificates.
//!
//! A field counts as generated if two renderings of the same input differ in it.

use super::objects::{Object, differences, joined, kind, parse, pointer};
use firedrill_files::input::Error;
use std::path::Path;

/// An object of a rendering, with the JSON pointers of its generated fields.
struct Fresh {
    object: Object,
    generated: Vec<String>,
}

fn objects_of(text: &str) -> Result<Vec<Object>, Error> {
    parse(text, Path::new("the rendered manifests"))
}

fn compared(first: Vec<Object>, second: &[Object]) -> Vec<Fresh> {
    let fresh = |(at, object): (usize, Object)| {
        let twin = second.iter().find(|it| it.is_same_as(&object)).or(second.get(at));
        let all = twin.map(|twin| differences(&object.value, &twin.value)).unwrap_or_default();
        Fresh { generated: all.iter().map(|it| pointer(&it.path)).collect(), object }
    };
    first.into_iter().enumerate().map(fresh).collect()
}

impl Fresh {
    /// Returns the object with the earlier values of those generated fields that `is_kept` chooses.
    fn with_values_of(&self, earlier: &Object, is_kept: impl Fn(&str) -> bool) -> Object {
        let mut value = self.object.value.clone();
        for field in self.generated.iter().filter(|it| is_kept(it)) {
            if let (Some(new), Some(old)) = (value.pointer_mut(field), earlier.value.pointer(field)) {
                *new = old.clone();
            }
        }
        match value {
            _ if value == earlier.value => earlier.clone(),
            _ if value == self.object.value => self.object.clone(),
            _ => self.object.with_value(value),
        }
    }
}

/// Returns the earlier documents if the fresh ones differ from them only in generated fields, and else the fresh ones.
pub(super) fn as_before(
    fresh: &str,
    earlier: &str,
    render_again: impl FnOnce() -> Result<String, Error>,
) -> Result<String, Error> {
    let first = objects_of(fresh)?;
    let Ok(earlier) = objects_of(earlier) else { return Ok(fresh.to_owned()) };
    if first.iter().all(|object| earlier.iter().any(|it| it.value == object.value)) {
        return Ok(fresh.to_owned());
    }
    // Even a name can be generated, so it cannot identify the earlier object.
    let before = |fresh: &Fresh| {
        let mut of_kind = earlier.iter().filter(|it| kind(&it.value) == kind(&fresh.object.value));
        of_kind.find(|it| fresh.with_values_of(it, |_| true).value == it.value)
    };
    let all: Option<Vec<&Object>> =
        compared(first, &objects_of(&render_again()?)?).iter().map(before).collect();
    Ok(all.map_or_else(|| fresh.to_owned(), joined))
}

/// Does the same as [`as_installed`], and takes the fields that stay new from the `earlier` text of the same release.
pub(super) fn as_upgraded_before(
    first: &str,
    second: &str,
    installed: &str,
    earlier: &str,
) -> Result<String, Error> {
    as_before(&as_installed(first, second, installed)?, earlier, || as_installed(second, first, installed))
}

/// Gives the generated fields of a new release the values that are installed, as `lookup` does in a real upgrade.
/// A generated annotation is meant to replace the pods, so it stays new, unless it is the checksum of unchanged Secrets.
pub(super) fn as_installed(first: &str, second: &str, installed: &str) -> Result<String, Error> {
    let installed = objects_of(installed)?;
    let all = compared(objects_of(first)?, &objects_of(second)?);
    let kept = |fresh: &Fresh, keeps_checksums: bool| {
        let is_kept = |field: &str| match field.split_once("/annotations/") {
            Some((_, name)) => keeps_checksums && name.contains("checksum"),
            None => true,
        };
        let earlier = installed.iter().find(|it| it.is_same_as(&fresh.object));
        earlier.map_or_else(|| fresh.object.clone(), |earlier| fresh.with_values_of(earlier, is_kept))
    };
    let has_old_data = |fresh: &Fresh| {
        let new = kept(fresh, false);
        let mut same = installed.iter().filter(|it| it.is_same_as(&new));
        same.any(|old| ["data", "stringData"].iter().all(|key| old.value[key] == new.value[key]))
    };
    let with_data = |it: &&Fresh| ["Secret", "ConfigMap"].contains(&kind(&it.object.value));
    let keeps_checksums =
        all.iter().filter(with_data).filter(|it| !it.generated.is_empty()).all(has_old_data);
    Ok(joined(&Vec::from_iter(all.iter().map(|fresh| kept(fresh, keeps_checksums)))))
}
