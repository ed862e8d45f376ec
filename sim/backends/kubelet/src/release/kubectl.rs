//! Runs `kubectl` on a file, and repeats it while its errors may pass.

use super::Action;
use crate::{SECOND, is_due};
use firedrill_binary::orchestration::{Handle, Runtime};
use std::time::Duration;

/// These errors pass when a custom resource's definition, its webhook or a default service account has become ready.
const PASSING_ERRORS: [&str; 3] =
    ["ensure CRDs are installed first", "failed calling webhook", "error looking up service account"];
/// The pauses between the attempts double, and add up to about two minutes.
const ATTEMPTS: u32 = 7;
const ERROR_LINES_MAX: usize = 8;

#[derive(Clone)]
pub(super) struct Kubectl {
    action: Action,
    file: String,
    attempts: u32,
    next_attempt: Duration,
    command: Option<Handle>,
    /// The name of the object that was created last. The API server may have generated it.
    pub(super) created: String,
}

impl Kubectl {
    pub(super) fn new(action: Action, file: String) -> Kubectl {
        Kubectl {
            action,
            file,
            attempts: 0,
            next_attempt: Duration::ZERO,
            command: None,
            created: String::new(),
        }
    }

    fn words(&self) -> Vec<String> {
        let (verb, options): (_, &[&str]) = match self.action {
            Action::Apply => ("apply", &["--server-side=false"]),
            // An operator may have taken over a field since an earlier attempt or release.
            Action::ApplyOnServer => ("apply", &["--server-side", "--force-conflicts"]),
            Action::Create => ("create", &[]),
            Action::Delete => ("delete", &["--ignore-not-found", "--timeout=5m"]),
            Action::Remove => ("delete", &["--ignore-not-found", "--wait=false"]),
        };
        ["kubectl", verb, "--filename", &self.file].iter().chain(options).map(|it| (*it).to_owned()).collect()
    }

    /// Returns `None` until the last attempt has ended.
    pub(super) fn step(&mut self, runtime: &mut dyn Runtime, node: usize) -> Option<Result<(), String>> {
        if self.command.is_none() && is_due(runtime, self.next_attempt) {
            self.attempts += 1;
            self.command = Some(runtime.exec(node, self.words()));
        }
        let transfer = runtime.transfer(self.command?);
        let result = transfer.end.clone()?;
        let output = String::from_utf8_lossy(&transfer.bytes).into_owned();
        self.close(runtime);
        if let Some((_, name)) =
            output.lines().rev().find_map(|line| line.strip_suffix(" created")?.split_once('/'))
        {
            name.clone_into(&mut self.created);
        }
        let Err(why) = result else { return Some(Ok(())) };
        if self.attempts > 1 && exists_already(&output) {
            return Some(Ok(()));
        }
        let may_pass = PASSING_ERRORS.iter().any(|error| output.contains(error));
        if may_pass && !has_removed_version(&output) && self.attempts < ATTEMPTS {
            self.next_attempt = runtime.now() + SECOND * (1 << self.attempts);
            runtime.wake_at(self.next_attempt);
            return None;
        }
        Some(Err(self.refusal(&why, &output)))
    }

    pub(super) fn close(&mut self, runtime: &mut dyn Runtime) {
        if let Some(command) = self.command.take() {
            runtime.close(command);
        }
    }

    fn refusal(&self, why: &str, output: &str) -> String {
        let errors = errors_in(output).take(ERROR_LINES_MAX).flat_map(|line| ["\n  ", line]);
        let mut errors = errors.collect::<String>().replace(&format!("\"{}\"", self.file), "the manifests");
        if has_removed_version(output) {
            errors = errors
                .replace(PASSING_ERRORS[0], "if Kubernetes has removed that version, update `apiVersion`");
        }
        let advice = if ["field is immutable", "Forbidden: updates to"].iter().any(|it| output.contains(it)) {
            "The manifests change an immutable field. Keep its value, or replace the object in a step of its own"
        } else {
            "Correct the manifests, add what they need, or leave out the objects that it names"
        };
        format!("`kubectl {}` has failed with {why}. {advice}:{errors}", self.words()[1])
    }
}

/// Leaves out the reports of success, and the copy of a refused patch, which is long and may have a password.
fn errors_in(output: &str) -> impl Iterator<Item = &str> {
    const ENDS: [&str; 6] =
        [" created", " unchanged", " configured", "-applied", " deleted", "applying patch:"];
    const STARTS: [&str; 5] = ["Warning:", "{", "to:", "Resource:", "Name:"];
    output.lines().filter(|line| {
        !ENDS.iter().any(|end| line.ends_with(end)) && !STARTS.iter().any(|start| line.starts_with(start))
    })
}

/// Whether `kubectl create` complains only about the objects of an earlier attempt.
fn exists_already(output: &str) -> bool {
    errors_in(output).next().is_some() && errors_in(output).all(|line| line.contains("(AlreadyExists)"))
}

/// No definition can bring back a version of one of Kubernetes' own groups.
fn has_removed_version(output: &str) -> bool {
    let groups = ["apps", "batch", "extensions", "policy", "networking.k8s.io", "rbac.authorization.k8s.io"];
    groups.iter().any(|group| output.contains(&format!("in version \"{group}/v1beta")))
}

#[cfg(test)]
mod tests {
    use super::*;

    fn refusal(output: &str) -> String {
        Kubectl::new(Action::Apply, "/a".to_owned()).refusal("exit code 1", output)
    }

    #[test]
    fn a_removed_version_is_not_taken_for_a_missing_definition() {
        let output =
            |version| format!("no matches for kind \"A\" in version \"{version}\"\n{}", PASSING_ERRORS[0]);
        assert!(refusal(&output("policy/v1beta1")).ends_with("update `apiVersion`"));
        assert!(!has_removed_version(&output("gateway.networking.k8s.io/v1beta1")));
    }

    #[test]
    fn an_immutable_field_is_named_without_the_patch() {
        let text = refusal(
            "service/db unchanged\nError from server (Invalid): error when applying patch:\n{\"data\":\"hunter\"}\nto:\n\
             for: \"/a\": Secret \"db\" is invalid: data: Forbidden: field is immutable",
        );
        assert!(text.contains("change an immutable field"), "{text}");
        assert_eq!(text.lines().skip(1).count(), 1);
    }
}
