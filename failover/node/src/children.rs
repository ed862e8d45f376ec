//! This module runs a node's child processes, such as the scripts that an operator configures for a sentinel.
//!
//! A child process that is still running when the node exits keeps running.

use firedrill_contract::flat::FlatMap;
use firedrill_contract::{ChildId, Ended};
use std::cell::RefCell;
use std::os::unix::process::ExitStatusExt;
use std::process::{Child, Command, ExitStatus, Stdio};
use std::rc::Rc;
use std::time::Duration;

/// How often ends are looked for. The starter of a program hears of its end at its own tick, which is rarer.
const LOOK: Duration = Duration::from_millis(20);
/// A program that cannot be started ends as one that says that it must not be run again.
const NOT_STARTED: u8 = 2;

/// The programs that run.
#[derive(Clone, Debug, Default)]
pub(crate) struct Children {
    running: Rc<RefCell<FlatMap<ChildId, Child>>>,
}

impl Children {
    /// Starts a program; `tell` is told its end, once, by a task of the node's own set.
    pub fn run(&self, id: ChildId, program: &str, arguments: &[String], tell: impl FnOnce(Ended) + 'static) {
        match Command::new(program).args(arguments).stdin(Stdio::null()).spawn() {
            Ok(child) => drop(self.running.borrow_mut().insert(id, child)),
            Err(error) => {
                eprintln!("{program} was not started: {error}");
                return tell(Ended::Code(NOT_STARTED));
            }
        }
        let children = self.clone();
        tokio::task::spawn_local(async move { tell(children.end_of(id).await) });
    }

    /// Kills one, if it still runs.
    pub fn kill(&self, id: ChildId) {
        if let Some(child) = self.running.borrow_mut().get_mut(&id) {
            // An error says that it has ended already.
            let _ = child.kill();
        }
    }

    async fn end_of(&self, id: ChildId) -> Ended {
        loop {
            tokio::time::sleep(LOOK).await;
            let looked = self.running.borrow_mut().get_mut(&id).map(Child::try_wait);
            if let Some(Ok(None)) = looked {
                continue;
            }
            self.running.borrow_mut().remove(&id);
            return match looked {
                Some(Ok(Some(status))) => ended(status),
                // Its end cannot be known; nothing is gained by running it again.
                _ => Ended::Code(NOT_STARTED),
            };
        }
    }
}

fn ended(status: ExitStatus) -> Ended {
    match (status.code(), status.signal()) {
        (Some(code), _) => Ended::Code(code as u8),
        (None, signal) => Ended::Signal(signal.unwrap_or(0) as u8),
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use tokio::sync::oneshot;
    use tokio::task::LocalSet;

    /// How `sh -c` ends with these words, killed at once if asked for.
    async fn end_of(words: &str, kill: bool) -> Ended {
        let (children, (sender, receiver)) = (Children::default(), oneshot::channel());
        let arguments = ["-c".to_owned(), words.to_owned()];
        children.run(ChildId(1), "/bin/sh", &arguments, |ended| sender.send(ended).expect("awaited"));
        if kill {
            children.kill(ChildId(1));
        }
        let ended = receiver.await.expect("every end is told");
        assert!(children.running.borrow().is_empty());
        ended
    }

    #[tokio::test]
    async fn ends_are_told_by_exit_code_or_signal() {
        let test = async {
            assert_eq!(end_of("exit 0", false).await, Ended::Code(0));
            assert_eq!(end_of("exit 7", false).await, Ended::Code(7));
            assert_eq!(end_of("exec sleep 60", true).await, Ended::Signal(9));
        };
        LocalSet::new().run_until(test).await;
    }

    #[tokio::test]
    async fn a_program_that_does_not_exist_is_not_to_be_run_again() {
        let (sender, receiver) = oneshot::channel();
        Children::default()
            .run(ChildId(1), "/no/such/program", &[], |ended| sender.send(ended).expect("awaited"));
        assert_eq!(receiver.await, Ok(Ended::Code(2)));
    }
}
