//! Tries a system without faults, and leaves out the checks that it cannot pass even then.

use crate::Error;
use crate::lab::{Lab, NOT_WHOLE_AT_START, Ran};
use crate::plan::Plan;
use crate::subject::Subject;
use firedrill_engine::backends::Backend;
use firedrill_engine::scenario::Loaded;
use serde_json::Value;
use std::path::Path;

const CLIENT: &str = "/system/programs/client";

impl Subject {
    /// Fails if the description is invalid, or if containers cannot be started to learn it. It makes one to three runs.
    pub fn new(loaded: &Loaded, backend: Backend, gallery: &Path) -> Result<Subject, Error> {
        let mut subject = Subject::described(loaded, backend, gallery)?;
        let library = subject.use_built_in_client();
        let mut ran = subject.rehearse();
        if let Some((library, why)) = library.zip(ran.as_ref().err()) {
            subject.left_out.push(format!("the built-in client: {}", why.lines().next().unwrap_or_default()));
            subject.base.pointer_mut(CLIENT).into_iter().for_each(|client| *client = library.clone());
            ran = subject.rehearse();
        }
        if let Some(flaw) = ran.as_ref().err().and_then(|why| why.strip_prefix(NOT_WHOLE_AT_START)) {
            subject.left_out.push(format!("the rule `not_whole`: even without faults, {flaw}"));
            subject.description.whole = Default::default();
            ran = subject.rehearse();
        }
        // The search reports any other error at its first run.
        let digests = ran.ok().flatten().map(|ran| ran.outcome.records.digests).unwrap_or_default();
        let failure = digests
            .iter()
            .find(|it| !it.is_ok)
            .map(|it| format!("on {} its command failed: {}", it.node, it.text));
        let differ = digests
            .iter()
            .any(|one| digests.iter().any(|other| one.shard == other.shard && one.text != other.text));
        if let Some(why) =
            failure.or(differ.then(|| "the copies have different ones even without faults".to_owned()))
        {
            subject.left_out.push(format!("the digest of all data: {why}"));
            subject.description.digest.clear();
        }
        subject.keep_possible_settings(&loaded.scenario);
        Ok(subject)
    }

    /// The client libraries that come with Firedrill cost more than most servers do. Returns the one that it has replaced.
    fn use_built_in_client(&mut self) -> Option<Value> {
        let (built_in, client) = self.description.client.clone().zip(self.base.pointer_mut(CLIENT))?;
        let is_library = client.is_string()
            || client["library"].is_string() && client["command"].as_str().is_none_or(str::is_empty);
        is_library.then(|| std::mem::replace(client, built_in))
    }

    /// Returns no run if the user has interrupted it.
    fn rehearse(&self) -> Result<Option<Ran>, String> {
        Lab::new(self, 1, &|_| false).run(&Plan { seed: 1, ..Plan::default() }).ok().transpose()
    }
}
