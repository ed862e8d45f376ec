//! Provides assertions with the names and arguments of those in Antithesis' Rust SDK.
//!
//! The SDK itself reports only the first failure of an assertion in a program, so it would miss that of a second run. Import this module in
//! its place, as `use firedrill::own::assertions as antithesis_sdk`. Outside a drill the macros only evaluate their condition.
//!
//! Each takes a constant message, and then optionally a reference to details that serde can serialize.

#[doc(inline)]
pub use crate::{
    assert_always, assert_always_or_unreachable, assert_reachable, assert_sometimes, assert_unreachable,
};
#[doc(hidden)]
pub use {firedrill_checkers::record::properties::PropertyKind, inventory::submit};

use super::invariants::Invariant;
use super::{current, logs};
use firedrill_checkers::record::SimTime;
use firedrill_checkers::record::properties::{AssertionFailure, Location, Properties, Property};
use std::path::Path;

/// The names that the SDK's prelude has.
pub mod prelude {
    pub use super::{
        antithesis_init, assert_always, assert_always_or_unreachable, assert_reachable, assert_sometimes,
        assert_unreachable,
    };
}

/// Does nothing, because the assertions are known without it.
pub fn antithesis_init() {}

/// An assertion in the user's code.
#[doc(hidden)]
pub struct Site {
    pub kind: PropertyKind,
    pub message: &'static str,
    pub module: &'static str,
    pub file: &'static str,
    pub line: u32,
}

#[doc(hidden)]
pub struct Declared(pub &'static Site);

inventory::collect!(Declared);

impl Site {
    fn location(&self) -> Location {
        Location { file: self.file.to_owned(), line: self.line.into(), ..Location::default() }
    }

    fn crate_name(&self) -> &'static str {
        self.module.split_once(':').map_or(self.module, |(name, _)| name)
    }

    pub fn evaluate(&self, has_passed: bool, details: &dyn Fn() -> String) {
        current::with(|process| process.board.assertions.borrow_mut().declare_crate(self.crate_name()));
        let failure = (!has_passed).then_some(details);
        evaluate(self.message, self.kind, &|| self.location(), failure);
    }
}

#[doc(hidden)]
pub fn to_json(details: &(impl serde::Serialize + ?Sized)) -> String {
    serde_json::to_string(details)
        .unwrap_or_else(|error| format!("the details cannot be serialized: {error}"))
}

/// Returns the program's assertions in these source files, none of which has been evaluated.
#[doc(hidden)]
pub fn declared(is_included: impl Fn(&Path) -> bool) -> Properties {
    let mut assertions = Assertions::new(&[]);
    for Declared(site) in inventory::iter::<Declared>().filter(|it| is_included(Path::new(it.0.file))) {
        assertions.property(site.message, site.kind, &|| site.location());
    }
    assertions.properties
}

/// The properties of a run.
pub(super) struct Assertions {
    properties: Properties,
    /// The crates whose assertions are declared. A test program may also link those of servers that this run does not start.
    crates: Vec<&'static str>,
}

impl Assertions {
    pub(super) fn new(invariants: &[Invariant]) -> Assertions {
        let mut assertions = Assertions { properties: Properties::default(), crates: Vec::new() };
        for invariant in invariants {
            assertions.property(&invariant.name, PropertyKind::Invariant, &|| invariant.location.clone());
        }
        assertions
    }

    fn declare_crate(&mut self, name: &'static str) {
        if self.crates.contains(&name) {
            return;
        }
        self.crates.push(name);
        for Declared(site) in inventory::iter::<Declared>().filter(|declared| declared.0.crate_name() == name)
        {
            self.property(site.message, site.kind, &|| site.location());
        }
    }

    fn property(
        &mut self,
        message: &str,
        kind: PropertyKind,
        location: &dyn Fn() -> Location,
    ) -> &mut Property {
        let at = self.properties.position(message, kind).unwrap_or_else(|at| {
            let new =
                Property { message: message.to_owned(), kind, location: location(), ..Property::default() };
            self.properties.all.insert(at, new);
            at
        });
        &mut self.properties.all[at]
    }

    pub(super) fn properties(&self) -> Option<Properties> {
        (!self.properties.all.is_empty()).then(|| self.properties.clone())
    }
}

pub(super) fn evaluate_invariant(invariant: &Invariant, violation: Option<String>) {
    let details = || violation.clone().unwrap_or_default();
    let failure = violation.is_some().then_some(&details as &dyn Fn() -> String);
    evaluate(&invariant.name, PropertyKind::Invariant, &|| invariant.location.clone(), failure);
}

/// Counts a pass, or a failure with these details. The first failure on each node and the first pass are also lines of the log.
fn evaluate(
    message: &str,
    kind: PropertyKind,
    location: &dyn Fn() -> Location,
    failure: Option<&dyn Fn() -> String>,
) {
    let line = current::with(|process| {
        if process.is_dead.get() {
            return None;
        }
        let mut assertions = process.board.assertions.borrow_mut();
        let property = assertions.property(message, kind, location);
        let Some(details) = failure else {
            property.passes += 1;
            return (property.passes == 1).then(|| format!("assertion held: {message}"));
        };
        property.failures += 1;
        let earlier = &mut property.first_failures;
        let is_repeated = earlier.iter().any(|failure| *failure.node == *process.name);
        if !kind.is_invariant() || is_repeated || earlier.len() >= Property::FAILURES_MAX {
            return None;
        }
        let details = details();
        let line = format!("assertion failed: {message} {details}").trim_end().to_owned();
        earlier.push(AssertionFailure {
            node: process.name.to_string(),
            at: SimTime(process.board.now.get()),
            location: location(),
            details,
            ..AssertionFailure::default()
        });
        Some(line)
    });
    if let Some(line) = line.flatten() {
        logs::write(|| line);
    }
}

#[doc(hidden)]
#[macro_export]
macro_rules! assertion {
    ($kind:ident, $has_passed:expr, $message:expr) => {
        $crate::assertion!(@ $kind, $has_passed, $message, ::std::string::String::new())
    };
    ($kind:ident, $has_passed:expr, $message:expr, $details:expr) => {
        $crate::assertion!(@ $kind, $has_passed, $message, $crate::own::assertions::to_json($details))
    };
    (@ $kind:ident, $has_passed:expr, $message:expr, $details:expr) => {{
        static SITE: $crate::own::assertions::Site = $crate::own::assertions::Site {
            kind: $crate::own::assertions::PropertyKind::$kind,
            message: $message,
            module: ::std::module_path!(),
            file: ::std::file!(),
            line: ::std::line!(),
        };
        $crate::own::assertions::submit! { $crate::own::assertions::Declared(&SITE) }
        SITE.evaluate($has_passed, &|| $details)
    }};
}

/// Fails the run if the condition is false. It is reported as untested if no run reaches it.
#[doc(hidden)]
#[macro_export]
macro_rules! assert_always {
    ($($arguments:expr),+ $(,)?) => { $crate::assertion!(Always, $($arguments),+) };
}

/// Fails the run if the condition is false.
#[doc(hidden)]
#[macro_export]
macro_rules! assert_always_or_unreachable {
    ($($arguments:expr),+ $(,)?) => { $crate::assertion!(AlwaysOrUnreachable, $($arguments),+) };
}

/// Is reported as untested if the condition is true in no run.
#[doc(hidden)]
#[macro_export]
macro_rules! assert_sometimes {
    ($($arguments:expr),+ $(,)?) => { $crate::assertion!(Sometimes, $($arguments),+) };
}

/// Is reported as untested if no run reaches it. It takes no condition.
#[doc(hidden)]
#[macro_export]
macro_rules! assert_reachable {
    ($($arguments:expr),+ $(,)?) => { $crate::assertion!(Reachable, true, $($arguments),+) };
}

/// Fails the run if it is reached. It takes no condition.
#[doc(hidden)]
#[macro_export]
macro_rules! assert_unreachable {
    ($($arguments:expr),+ $(,)?) => { $crate::assertion!(Unreachable, false, $($arguments),+) };
}
