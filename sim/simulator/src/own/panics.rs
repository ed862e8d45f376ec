//! Detects panics in tasks, which tokio would otherwise swallow. In a drill a panic ends the process, as in a program
//! built with `panic = "abort"`.

use std::cell::{Cell, RefCell};
use std::sync::Once;

thread_local! {
    static WATCHED: Cell<bool> = const { Cell::new(false) };
    static FIRST: RefCell<Option<String>> = const { RefCell::new(None) };
}

/// Run a part of a process; where it panicked first, and what it said.
pub(super) fn watch<T>(run: impl FnOnce() -> T) -> (T, Option<String>) {
    static HOOK: Once = Once::new();
    HOOK.call_once(|| {
        let before = std::panic::take_hook();
        std::panic::set_hook(Box::new(move |panic| {
            // The test prints the first one with its process; those that follow say nothing new.
            if !WATCHED.get() {
                return before(panic);
            }
            FIRST.with_borrow_mut(|first| {
                first.get_or_insert_with(|| describe(panic));
            });
        }));
    });
    let watch = Watch;
    WATCHED.set(true);
    let result = run();
    drop(watch);
    (result, FIRST.take())
}

struct Watch;

impl Drop for Watch {
    fn drop(&mut self) {
        WATCHED.set(false);
        // Not a task of the process, but what drives it.
        if std::thread::panicking()
            && let Some(text) = FIRST.take()
        {
            eprintln!("panicked at {text}");
        }
    }
}

fn describe(panic: &std::panic::PanicHookInfo<'_>) -> String {
    let payload = panic.payload();
    let text = payload.downcast_ref::<String>().map(String::as_str);
    let text = text.or(payload.downcast_ref::<&str>().copied()).unwrap_or("a panic without a text");
    let place = panic.location().map_or(String::new(), |at| format!("{at}: "));
    let advice = if text.contains("enable_io") || text.contains("signal driver") {
        "\n  It uses real sockets or signals. Give it those of firedrill::own, by one of the ways in `firedrill manual own-servers`."
    } else {
        ""
    };
    format!("{place}{text}{advice}")
}
