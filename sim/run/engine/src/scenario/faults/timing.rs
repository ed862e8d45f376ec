//! Defines the fields that all kinds of faults share: when a fault starts, how often it repeats, and how long it lasts.

use crate::scenario::units::{At, Length, Span};

/// What [`fault!`] gives to each kind.
pub(super) trait Timing {
    fn at(&self) -> &At;
    /// How often it begins, and how long after each other.
    fn repeats(&self) -> (u32, Option<Span>);
    /// How long it lasts, for kinds that have the field `for`; `None`: until all faults heal.
    fn lasts(&self) -> Option<Length>;
}

/// Without `times`.
pub(super) fn once() -> u32 {
    1
}

/// Declares a kind of fault with its own fields, and gives it those that all kinds have. A name that is followed by `for`
/// has that field too.
macro_rules! fault {
    ($(#[$about:meta])* pub struct $name:ident for { $($own:tt)* }) => {
        fault! {
            @declare $(#[$about])* $name |fault| fault.span,
            /// How long the fault lasts, or a range from which each seed picks a duration. By default it lasts until
            /// all faults heal.
            #[serde(default, rename = "for", skip_serializing_if = "Option::is_none")]
            pub span: Option<crate::scenario::units::Length>,
            $($own)*
        }
    };
    ($(#[$about:meta])* pub struct $name:ident { $($own:tt)* }) => {
        fault! { @declare $(#[$about])* $name |_fault| None, $($own)* }
    };
    (@declare $(#[$about:meta])* $name:ident |$fault:ident| $lasts:expr, $($fields:tt)*) => {
        #[derive(Clone, Debug, PartialEq, Serialize, Deserialize, JsonSchema)]
        $(#[$about])*
        #[serde(deny_unknown_fields)]
        pub struct $name {
            /// When the fault starts.
            pub at: crate::scenario::units::At,
            /// How many times the fault starts in total.
            #[serde(default = "crate::scenario::faults::timing::once")]
            pub times: u32,
            /// The time from one start to the next, if `times` is more than 1.
            #[serde(default, skip_serializing_if = "Option::is_none")]
            pub every: Option<crate::scenario::units::Span>,
            $($fields)*
        }

        impl crate::scenario::faults::timing::Timing for $name {
            fn at(&self) -> &crate::scenario::units::At {
                &self.at
            }
            fn repeats(&self) -> (u32, Option<crate::scenario::units::Span>) {
                (self.times, self.every)
            }
            fn lasts(&self) -> Option<crate::scenario::units::Length> {
                let $fault = self;
                $lasts
            }
        }
    };
}
