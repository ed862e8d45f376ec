//! Prints the stacks of processes.

use firedrill_binary::examination::{Failure, Process, Thread};
use firedrill_reports::text::{plural, printable};
use std::time::Duration;

pub(super) fn seconds(at: Duration) -> String {
    format!("{:.3} s", at.as_secs_f64())
}

pub(super) fn name_of(process: &Process) -> String {
    format!("process {} ({})", process.pid, printable(&process.program))
}

/// Describes a failure, as `SIGABRT on data-1 at 2.000 s`.
pub(super) fn describe(failure: &Failure) -> String {
    let when = failure.at.map_or("before the run began".to_owned(), |at| format!("at {}", seconds(at)));
    printable(&format!("{} on {} {when}", failure.event, failure.node))
}

pub(super) fn print_failures(failures: &[Failure]) {
    let (shown, others) = failures.split_at(failures.partition_point(|it| !it.process.threads.is_empty()));
    for failure in shown {
        println!("\nSTACKS  {}, {}", describe(failure), name_of(&failure.process));
        print_threads(&failure.process.threads[..1], ", which has failed");
        print_threads(&failure.process.threads[1..], "");
    }
    if !others.is_empty() {
        println!("--all also prints the stacks of {}", plural(others.len() as u64, "later failure"));
    }
}

pub(super) fn print_process(process: &Process) {
    println!("\n{}, {}", name_of(process), plural(process.threads.len() as u64, "thread"));
    print_threads(&process.threads, "");
}

/// Threads with the same stack are printed together, because a pool can have hundreds.
fn print_threads(threads: &[Thread], remark: &str) {
    let is_like = |one: &Thread, other: &Thread| one.call == other.call && one.frames == other.frames;
    for (index, thread) in threads.iter().enumerate() {
        if threads[..index].iter().any(|earlier| is_like(earlier, thread)) {
            continue;
        }
        let ids = Vec::from_iter(threads.iter().filter(|it| is_like(it, thread)).map(|it| it.id.to_string()));
        let call = thread.call.as_ref().map(|call| format!(", in {call}")).unwrap_or_default();
        println!("  {} {}{call}{remark}", if ids.len() == 1 { "thread" } else { "threads" }, ids.join(", "));
        for (depth, frame) in thread.frames.iter().enumerate() {
            println!("    #{depth:<2} {}", printable(&frame.to_string()));
        }
        if thread.is_truncated {
            println!("    ... and more frames");
        }
    }
}
