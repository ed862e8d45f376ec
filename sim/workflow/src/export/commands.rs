//! Exports an operator's commands as workflow tasks, each of which runs `redis-cli` in its own pod.

use super::pods::name;
use firedrill_engine::scenario::Scenario;
use firedrill_protocols::redis::commands::operator::typed;
use firedrill_systems::SystemConfig;
use serde_json::{Value, json};

/// The commands that mean the same on a real server. The others name nodes of the model, or stand for work that takes a given time.
const PORTABLE: [&str; 9] = [
    "sentinel failover",
    "sentinel reset",
    "cluster failover",
    "client pause",
    "client unpause",
    "client kill",
    "bgsave",
    "bgrewriteaof",
    "config rewrite",
];

#[derive(Debug, clap::Args)]
#[group(id = "commands")]
pub(super) struct Args {
    /// For `command` faults: an image with redis-cli, such as redis:7.4.
    #[arg(long, value_name = "IMAGE", requires = "service")]
    cli_image: Option<String>,
    /// For `command` faults: the headless Service under which the pods have host names.
    #[arg(long, value_name = "NAME", requires = "cli_image", value_parser = name)]
    service: Option<String>,
    /// For `command` faults: the Secret and its key that hold the servers' password, as `redis/redis-password`.
    #[arg(long, value_name = "SECRET/KEY", requires = "cli_image", value_parser = secret)]
    password_secret: Option<(String, String)>,
    /// For `command` faults: the name under which the sentinels watch the primary.
    #[arg(long, value_name = "NAME", default_value = "mymaster")]
    group: String,
    /// Leave `command` faults out, because they imitate preStop hooks that the pods run themselves.
    #[arg(long, conflicts_with = "cli_image")]
    pub without_commands: bool,
}

fn secret(text: &str) -> Result<(String, String), String> {
    let (secret, key) = text
        .split_once('/')
        .ok_or("expected the name of a Secret, `/` and a key, such as `redis/redis-password`")?;
    Ok((name(secret)?, key.to_owned()))
}

fn split(words: &str) -> Vec<String> {
    typed(words).unwrap_or_default().iter().map(|word| String::from_utf8_lossy(word).into_owned()).collect()
}

/// Recognises a command that only deletes the pod of its target, and returns the grace period in seconds if it gives one.
pub(super) fn deletion(words: &str) -> Option<Option<u64>> {
    let words = words
        .split_whitespace()
        .filter(|word| !["--namespace", "-n", "$NAMESPACE", "--wait=false"].contains(word));
    match Vec::from_iter(words).strip_prefix(&["kubectl", "delete", "pod", "$POD"])? {
        [] => Some(None),
        ["--force"] => Some(Some(0)),
        [option] => option.strip_prefix("--grace-period=")?.parse().ok().map(Some),
        _ => None,
    }
}

impl Args {
    /// Why a command cannot become a task. Its arguments are not repeated, because one may be a password.
    pub fn refusal(&self, scenario: &Scenario, words: &str) -> Option<String> {
        let name = split(words).into_iter().take(2).collect::<Vec<_>>().join(" ").to_lowercase();
        let is_redis =
            matches!(SystemConfig::of(scenario), SystemConfig::Sentinel(_) | SystemConfig::Cluster(_));
        if self.without_commands {
            None
        } else if matches!(SystemConfig::of(scenario), SystemConfig::Kubernetes(_)) {
            deletion(words).is_none().then(|| {
                "of the commands in Kubernetes, only `kubectl delete pod $POD` is exported".to_owned()
            })
        } else if !is_redis || !PORTABLE.iter().any(|known| name.starts_with(known)) {
            Some(format!(
                "`command` `{name}`: only these commands of Redis are exported: {}",
                PORTABLE.join(", ")
            ))
        } else {
            let help = "give --cli-image and --service, or --without-commands if it imitates a preStop hook";
            self.cli_image.is_none().then(|| format!("`command` `{name}` needs a task that sends it: {help}"))
        }
    }

    /// The task that sends a command to a pod.
    pub fn task(&self, pod: &str, is_sentinel: bool, words: &str) -> Value {
        let host = format!("{pod}.{}", self.service.as_deref().unwrap_or_default());
        let port = if is_sentinel { "26379" } else { "6379" };
        let words =
            split(words).into_iter().map(|word| if word == "mymaster" { self.group.clone() } else { word });
        // With -e an error reply fails the task.
        let command: Vec<String> =
            ["redis-cli", "-e", "-h", &host, "-p", port].map(String::from).into_iter().chain(words).collect();
        let mut container = json!({ "name": "redis-cli", "image": self.cli_image, "command": command });
        if let Some((name, key)) = &self.password_secret {
            container["env"] = json!([{ "name": "REDISCLI_AUTH", "valueFrom": { "secretKeyRef": { "name": name, "key": key } } }]);
        }
        json!({ "container": container })
    }
}
