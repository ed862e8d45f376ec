//! Typed views of a pod's JSON. Each field is spelt once, in `pod`, `container` or `volume`, so a misspelling elsewhere does not compile.
//!
//! A view borrows the JSON and copies nothing. A missing field reads as empty, as in Go, unless its type is an `Option`.
//! A new field also needs an example in `example.json`, from which the tests learn its spelling and its type.

mod container;
mod pod;
#[cfg(test)]
mod tests;
mod volume;

pub(crate) use container::{Action, Container, Mount, Probe, ResourceField, Security, Target, ValueSource};
pub(crate) use pod::{ContainerStatus, OwnerKind, Pod};
pub(crate) use volume::{File, Projection, Reference, Token, Volume};

use crate::object::Object;
use serde_json::Value;
use std::time::Duration;

/// A type that a field can have.
trait Field<'a> {
    /// Whether the value is present and has this type.
    fn fits(value: &Value) -> bool;

    fn read(value: &'a Value) -> Self;

    /// Notes for each field below the value whether it has an example there.
    #[cfg(test)]
    fn collect_examples(_: &Value, _: &mut tests::Examples) {}
}

pub(crate) type List<'a, T> = std::iter::Map<std::slice::Iter<'a, Value>, fn(&'a Value) -> T>;

/// Defines views. Each field has a name, a type, and the keys that lead to it. Without keys, it is another view of the same object.
macro_rules! views {
    ($($(#[$doc:meta])* $view:ident { $($(#[$field_doc:meta])* $field:ident: $type:ty = [$($key:literal),*],)* })*) => {$(
        $(#[$doc])*
        #[derive(Clone, Copy)]
        pub(crate) struct $view<'a>(pub(crate) &'a Value);

        impl<'a> $view<'a> {$(
            $(#[$field_doc])*
            pub(crate) fn $field(self) -> $type {
                super::Field::read(super::below(self.0, &[$($key),*]))
            }
        )*}

        impl<'a> super::Field<'a> for $view<'a> {
            fn fits(value: &Value) -> bool {
                value.is_object()
            }

            fn read(value: &'a Value) -> Self {
                $view(value)
            }

            #[cfg(test)]
            fn collect_examples(value: &Value, examples: &mut super::tests::Examples) {$(
                examples.note::<$type>(stringify!($view::$field), super::below(value, &[$($key),*]));
            )*}
        }
    )*};
}
use views;

fn below<'a>(value: &'a Value, keys: &[&str]) -> &'a Value {
    keys.iter().fold(value, |value, key| &value[key])
}

macro_rules! plain_fields {
    ($($type:ty: $read:expr, or $empty:expr;)*) => {$(
        impl<'a> Field<'a> for $type {
            fn fits(value: &Value) -> bool {
                $read(value).is_some()
            }

            fn read(value: &'a Value) -> Self {
                $read(value).unwrap_or($empty)
            }
        }
    )*};
}

plain_fields! {
    &'a str: Value::as_str, or "";
    bool: Value::as_bool, or false;
    u64: Value::as_u64, or 0;
    Duration: Object::seconds, or Duration::ZERO;
}

/// The JSON itself, for maps with free keys and for values that are only passed on.
impl<'a> Field<'a> for &'a Value {
    fn fits(value: &Value) -> bool {
        !value.is_null()
    }

    fn read(value: &'a Value) -> Self {
        value
    }
}

impl<'a, T: Field<'a>> Field<'a> for Option<T> {
    fn fits(value: &Value) -> bool {
        T::fits(value)
    }

    fn read(value: &'a Value) -> Self {
        if T::fits(value) { Some(T::read(value)) } else { None }
    }

    #[cfg(test)]
    fn collect_examples(value: &Value, examples: &mut tests::Examples) {
        T::collect_examples(value, examples);
    }
}

impl<'a, T: Field<'a>> Field<'a> for List<'a, T> {
    fn fits(value: &Value) -> bool {
        T::fits(&value[0])
    }

    fn read(value: &'a Value) -> Self {
        value.items().iter().map(T::read)
    }

    #[cfg(test)]
    fn collect_examples(value: &Value, examples: &mut tests::Examples) {
        value.items().iter().for_each(|item| T::collect_examples(item, examples));
    }
}
