//! Finds the servers that keep data and are no part of the model.
//!
//! A verdict is read as one about all of the user's files. So no drill passes on a model while such a server goes untested.

use crate::translation::containers::{Program, Started};
use crate::translation::deployment::Deployment;
use crate::translation::input::rules::is_listed;
use firedrill_checkers::record::Sentence;
use firedrill_servers::Catalog;
use serde_json::Value;

/// The words that may follow the name of a server in that of its image or chart.
const EDITIONS: &str = "server cluster ha db database primary replica standby node single community enterprise oss ce ee official custom \
    alpine debian ubuntu ubi slim management pg";

/// The client programs that come with the images of servers, and the commands that scripts put around them.
const CLIENTS: &str = "psql pg_dump pg_dumpall pg_restore pg_isready createdb mysql mysqladmin mysqldump mariadb mariadb-admin mariadb-dump \
    mongo mongosh mongodump mongorestore mongoimport etcdctl cqlsh clickhouse-client cypher-shell rabbitmqctl kafka-topics* mc \
    sleep echo cat gzip gunzip set exit true done fi";

/// The words that may stand before the program of a command.
const BEFORE_PROGRAM: &str = "sh bash exec until while do if then else ! -*";

/// The values by which the chart of a further Redis or Valkey differs from that of an exporter or a user interface.
const OF_REDIS: [&str; 5] = ["architecture", "master", "primary", "replica", "sentinel"];

impl Deployment {
    /// Notes a server that runs in a service or a workload, and that the model lacks.
    pub(crate) fn leave_out(&mut self, name: &str, server: &str) {
        self.leave_out_with(name, server, "it, add `--real` to the command that reads your files");
    }

    /// Notes a dependency of an umbrella chart, if it is a server that keeps data.
    pub(super) fn leave_out_dependency(&mut self, name: &str, values: &Value) {
        if let Some(server) = server_of_dependency(name, values) {
            self.leave_out_with(name, server, "it, give the output of `helm template`, and add `--real`");
        }
    }

    fn leave_out_with(&mut self, name: &str, server: &str, next_step: &str) {
        // An entry of this form has its own next step, so a run does not suggest deleting it.
        let entry = Sentence::UntestedRelease.with(&[&format!("the {server} of `{name}`"), &next_step]);
        if !self.not_simulated.contains(&entry) {
            self.breaks_unseen(entry);
        }
    }
}

/// Returns Memgraph's name if a container starts it. Further servers of Redis are found when their processes are joined.
pub(super) fn started_server(started: &Started) -> Option<&'static str> {
    started.launch_of(Program::Memgraph).map(|_| "Memgraph")
}

/// Returns the server that a container runs. `command` has its entry point and its arguments.
pub(super) fn server_of_container(image: &str, command: &[&str]) -> Option<&'static str> {
    if runs_only_clients(command) {
        return None;
    }
    server_of_image(image)
}

/// The last word decides what an image is: `shop-postgres` is a database, but `postgres-exporter` and `mongo-express` are not.
fn last_word(name: &str) -> Option<String> {
    let name = name.to_lowercase();
    let words = name.split(|c: char| !c.is_ascii_alphanumeric());
    let mut words = words.map(|word| word.trim_end_matches(|c: char| c.is_ascii_digit()));
    words.rfind(|word| !word.is_empty() && !is_listed(EDITIONS, word)).map(str::to_owned)
}

fn server_of_image(reference: &str) -> Option<&'static str> {
    let name = reference.split('@').next()?.rsplit('/').next()?.split(':').next()?;
    let word = last_word(name)?;
    let mut all = Catalog::built_in().products().iter().filter_map(|product| product.files.as_ref());
    all.find(|files| is_listed(&files.images, &word)).map(|files| files.of.as_str())
}

/// Whether a command uses a server's image only for its clients. A command that we do not know may start the server.
fn runs_only_clients(command: &[&str]) -> bool {
    let script = command.join(" ");
    let programs = script.split([';', '&', '|', '\n']).filter_map(|command| {
        let mut words = command.split_whitespace().filter_map(|word| word.rsplit('/').next());
        // A number is the rest of a redirection such as `2>&1`.
        words.find(|word| !is_listed(BEFORE_PROGRAM, word) && word.parse::<u8>().is_err())
    });
    let programs = Vec::from_iter(programs);
    !programs.is_empty() && programs.iter().all(|program| is_listed(CLIENTS, program))
}

fn server_of_dependency(name: &str, values: &Value) -> Option<&'static str> {
    // Values that only name a host tell the application about a server that the chart does not deploy.
    let is_external = values["enabled"] != true && !values["host"].is_null();
    if !values.is_object() || values["enabled"] == false || is_external {
        return None;
    }
    let image = values["image"].as_str().or(values["image"]["repository"].as_str()).unwrap_or_default();
    let has_servers = OF_REDIS.iter().any(|key| !values[key].is_null());
    let is_named = |server: &&str| {
        let server = server.to_lowercase();
        last_word(name).as_ref() == Some(&server) || has_servers && name.to_lowercase().contains(&server)
    };
    server_of_image(name)
        .or_else(|| server_of_image(image))
        .or_else(|| ["Redis", "Valkey", "Memgraph"].into_iter().find(is_named))
}
