//! Declares the switches for a system's known bugs.

/// A struct with a switch for each historical fault, all off by default. Scenarios list the names of those that are on.
#[macro_export]
macro_rules! quirks {
    ($(#[$about:meta])* pub struct $type:ident of $name:ident { $($(#[$doc:meta])* $field:ident,)* }) => {
        $(#[$about])*
        #[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
        pub struct $type {
            $($(#[$doc])* pub $field: bool,)*
        }

        /// The name of one of them.
        #[derive(Clone, Copy, serde::Serialize, serde::Deserialize, schemars::JsonSchema)]
        #[expect(non_camel_case_types, reason = "the names are those of the fields")]
        enum $name {
            $($(#[$doc])* $field,)*
        }

        impl $type {
            /// Whether all are off.
            pub fn is_empty(&self) -> bool {
                *self == $type::default()
            }
        }

        impl serde::Serialize for $type {
            fn serialize<S: serde::Serializer>(&self, serializer: S) -> Result<S::Ok, S::Error> {
                let all = [$((self.$field, $name::$field)),*];
                serializer.collect_seq(all.into_iter().filter_map(|(is_on, name)| is_on.then_some(name)))
            }
        }

        impl<'de> serde::Deserialize<'de> for $type {
            fn deserialize<D: serde::Deserializer<'de>>(deserializer: D) -> Result<Self, D::Error> {
                let mut quirks = $type::default();
                for name in <alloc::vec::Vec<$name> as serde::Deserialize>::deserialize(deserializer)? {
                    match name {
                        $($name::$field => quirks.$field = true,)*
                    }
                }
                Ok(quirks)
            }
        }

        impl schemars::JsonSchema for $type {
            fn schema_name() -> alloc::borrow::Cow<'static, str> {
                concat!(stringify!($name), "s").into()
            }
            fn json_schema(generator: &mut schemars::SchemaGenerator) -> schemars::Schema {
                <alloc::vec::Vec<$name> as schemars::JsonSchema>::json_schema(generator)
            }
            fn inline_schema() -> bool {
                true
            }
        }
    };
}
