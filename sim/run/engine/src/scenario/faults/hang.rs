//! Defines the hang of one program among the processes of a node, such as a deadlock of Patroni beside its PostgreSQL.

use super::{Injectable, Plan, Timing, named};
use firedrill_simulator::view::View;
use rand_chacha::ChaCha8Rng;
use schemars::JsonSchema;
use serde::{Deserialize, Serialize};

fault! {
    /// One real program gets SIGSTOP, while the other processes of its node run on. The node needs `/bin/sh` and `tr`.
    pub struct Hang for {
        /// The nodes on which the program hangs.
        pub target: String,
        /// The file name of the program or script, with or without its extension, such as `patroni`.
        pub program: String,
    }
}

impl Hang {
    /// Returns a command that fails unless a process has got the signal. The first process of a container would ignore it.
    fn command(&self, signal: &str) -> String {
        let program = &self.program;
        format!(
            "found=; for path in /proc/[0-9]*; do id=${{path##*/}}; set -f; set -- $(tr '\\0' ' ' 2> /dev/null < $path/cmdline); \
             case ${{1##*/}} in python* | perl* | ruby* | sh | bash) shift ;; esac; \
             case ${{1##*/}} in {program} | {program}[.:]*) [ $id != 1 ] && kill -{signal} $id && found=$id ;; esac; done; \
             [ -n \"$found\" ] || {{ echo '{program} does not run, or only as process 1'; false; }}"
        )
    }
}

impl Injectable for Hang {
    fn names(&self) -> Vec<(&'static str, &str)> {
        vec![("target", &self.target)]
    }

    fn is_nothing(&self) -> Option<(&'static str, &'static str)> {
        let is_name = self.program.starts_with(|it: char| it.is_ascii_alphanumeric())
            && self.program.chars().all(|it| it.is_ascii_alphanumeric() || "._-".contains(it));
        (!is_name)
            .then_some(("`program` is not the name of a file", "write it without a path, as in `patroni`"))
    }

    fn plan(&self, view: &View, random: &mut ChaCha8Rng) -> Plan {
        let targets = view.resolve(&self.target, random);
        let on_each = |signal| targets.iter().map(|node| (*node, self.command(signal))).collect();
        Plan {
            label: format!("{} on {} hangs", self.program, named(view, &targets)),
            commands: on_each("STOP"),
            healing_commands: on_each("CONT"),
            heal_after: self.lasts().map(|span| span.draw(random)),
            targets,
            ..Plan::default()
        }
    }
}
