//! The types of the arguments of system calls, and the macro that turns the table of calls into code.

pub type Fd = i32;
pub type Int = i32;
/// A number that is never negative, such as a signal or a command.
pub type Uint = u32;
pub type Flags = u32;
/// A length or a position. Handlers refuse one that is negative as a signed number where Linux does.
pub type Size = u64;
/// An address in the guest, or a word whose meaning depends on another argument.
pub type Address = u64;
/// The address of a string.
pub type Path = u64;
/// The address of the bytes that the call reads or writes.
pub type Bytes = u64;

/// The type of an argument, which decides how the log of calls shows it.
#[derive(Clone, Copy)]
pub enum Type {
    Fd,
    Int,
    Uint,
    Flags,
    Size,
    Address,
    Path,
    Bytes,
}

/// Defines `handle`, `types_of` and `FAMILIES` from rows of the form `name(argument: Type) support => handler;`. A call that is
/// refused has no handler.
macro_rules! calls {
    ($linux:ident, $call:ident;
     $($family:literal { $($name:ident ($($argument:ident: $type:ident),*) $support:expr $(=> $handler:expr)?;)* })*) => {
        pub(super) fn handle($linux: &mut Linux, $call: &mut Call, number: Sysno) -> Reply {
            match number {
                $($(Sysno::$name => {
                    let row = const { Row { name: stringify!($name), support: $support } };
                    let [$($argument,)* ..] = $call.arguments;
                    $(let $argument = $argument as super::arguments::$type;)*
                    calls!(@reply $linux, row $(, $handler)?)
                })*)*
                _ => {
                    $linux.meet(Row { name: number.name(), support: MISSING });
                    Err(Halt::Unsupported(format!("the system call `{}`", number.name()), Errno::NOSYS))
                }
            }
        }

        pub fn types_of(number: Sysno) -> &'static [Type] {
            match number {
                $($(Sysno::$name => &[$(Type::$type),*],)*)*
                _ => &[],
            }
        }

        #[cfg(test)]
        pub const FAMILIES: &[(&str, &[Row])] =
            &[$(($family, &[$(Row { name: stringify!($name), support: $support }),*])),*];
    };
    (@reply $linux:ident, $row:ident) => { Err($linux.refuse($row)) };
    (@reply $linux:ident, $row:ident, $handler:expr) => {{
        $linux.meet($row);
        $handler
    }};
}

pub(super) use calls;
