//! Declares a server's options once, for use as its configuration, in scenario files and in their schema.

/// A struct of options. Each line has the name of the real server, older names that are still read, the field, its type and its
/// default; without names the field's own is used.
///
/// ```text
/// /// Writes are refused with fewer replicas; 0: never.
/// "min-replicas-to-write" | "min_replicas" => min_replicas: u32 = 0,
/// ```
///
/// Other structs include the options with `#[serde(flatten)]`, one level deep: serde loses unknown names of deeper ones.
#[macro_export]
macro_rules! settings {
    ($($(#[$about:meta])* pub struct $type:ident {
        $($(#[$doc:meta])* $($name:literal $(| $old:literal)* =>)? $field:ident: $kind:ty = $default:expr,)*
    })*) => {$(
        #[derive(Clone, Debug, PartialEq, Eq, serde::Serialize, serde::Deserialize, schemars::JsonSchema)]
        #[serde(deny_unknown_fields, default)]
        $(#[$about])*
        pub struct $type {
            $(
                $(#[$doc])*
                $(
                    #[serde(rename = $name $(, alias = $old)*)]
                    #[schemars(extend("x-old-names" = [$($old),*]))]
                )?
                pub $field: $kind,
            )*
        }

        impl Default for $type {
            fn default() -> Self {
                $type { $($field: $default,)* }
            }
        }
    )*};
}
