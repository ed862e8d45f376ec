//! The resource `RedisFailover` of Spotahome's operator for Kubernetes.

use crate::Error;
use crate::translation::containers::image::Image;
use crate::translation::containers::site::Site;
use crate::translation::deployment::machines::Machines;
use crate::translation::deployment::placement::Placement;
use crate::translation::deployment::pods::{HookFailover, Pods};
use crate::translation::deployment::topics::Topic;
use crate::translation::deployment::{Deployment, Nodes, millis};
use crate::translation::formats::dotenv::Variables;
use crate::translation::formats::yaml::Cursor;
use crate::translation::input::Ledger;
use crate::translation::redis::line::{Line, Origin};
use crate::translation::redis::release::Release;
use crate::translation::redis::stated::Stated;
use crate::translation::redis::{conf, foreign};
use firedrill_protocols::redis::version::Product;
use serde_json::json;

const RULES: [&str; 2] =
    [include_str!("../../../../rules/charts.txt"), include_str!("../../../../rules/operator.txt")];

/// What the operator writes into redis.conf (`generator.go`); the resource adds to it.
const DATA: [&str; 2] = ["save 900 1", "save 300 10"];

/// What the sentinels have once there is a primary. The operator makes them watch it anew (`SENTINEL REMOVE`, `SENTINEL MONITOR`), which drops
/// what the file said, and then sets the options of the resource, or these if it has none (`defaults.go`).
const OPTIONS: [&str; 2] = ["down-after-milliseconds 5000", "failover-timeout 10000"];

/// `failover-timeout` of a sentinel that was told none.
const FAILOVER_TIMEOUT_MS: u64 = 180_000;

/// `defaultRedisNumber` and `defaultSentinelNumber`.
const PODS: u32 = 3;

/// Its release, and `defaultImage`.
const OPERATOR: &str = "Spotahome's redis-operator 1.3.0";
const INSTALLS: &str = "6.2.6";

/// `shutdown.sh` asks the sentinels, which have pods of their own, for a failover, and sleeps until the grace period is over.
const GRACE_MS: u64 = 30_000;

/// A pod is asked whether it is ready after this time.
const READY_AFTER_MS: u64 = 30_000;

fn placement(spec: Cursor<'_>, servers: u32, sentinels: u32) -> Placement {
    let mut machines = Machines::default();
    let data = Site::of_pod(0, 0, spec.get("redis")).machines(servers, &mut machines);
    let arbiters = Site::of_pod(1, 0, spec.get("sentinel")).machines(sentinels, &mut machines);
    Placement { data, arbiters, proxy: None }
}

pub(super) fn deployment(
    ledger: &Ledger,
    resource: Cursor<'_>,
    release: Release,
) -> Result<Deployment, Error> {
    let spec = resource.get("spec");
    foreign::check_values(&spec.peek_json(), &format!("{}: ", resource.place().file))?;
    // The operator takes 0 for a missing number.
    let pods = |of: &str| {
        spec.get(of).get("replicas").count().map(|count| count.filter(|count| *count > 0).unwrap_or(PODS))
    };
    let (servers, sentinels) = (pods("redis")?, pods("sentinel")?);
    let mut lines = Vec::from(DATA.map(Line::of));
    for item in spec.at("redis/customConfig").items() {
        let text = conf::text_lines(item.text().unwrap_or_default(), &item.place(), false);
        lines.extend(conf::parse(ledger, &text, &|_, _| Ok(None))?);
    }
    lines.push(Line::of(&format!("sentinel monitor mymaster operator 6379 {}", sentinels / 2 + 1)));
    // The operator sends each as `SENTINEL SET mymaster OPTION VALUE`.
    let in_file = |text: &str| text.trim().replacen(' ', " mymaster ", 1);
    let own = spec.at("sentinel/customConfig");
    lines.extend(
        OPTIONS
            .iter()
            .filter(|_| own.is_empty())
            .map(|text| Line::of(&format!("sentinel {}", in_file(text)))),
    );
    for item in own.items() {
        let text = format!("sentinel {}", in_file(item.text().unwrap_or_default()));
        lines.extend(conf::parse(ledger, &conf::text_lines(&text, &item.place(), false), &|_, _| Ok(None))?);
    }
    // The operator writes them into redis.conf, and nothing into sentinel.conf.
    for renamed in spec.at("redis/customCommandRenames").items() {
        let words = [
            "rename-command",
            renamed.get("from").text().unwrap_or_default(),
            renamed.get("to").text().unwrap_or_default(),
        ];
        lines.push(Line::read(ledger, renamed.place(), words.map(str::to_owned).into(), Origin::Written)?);
    }
    let image = spec.at("redis/image").text().unwrap_or_default();
    // A digest may follow the tag.
    let image = image.split('@').next().unwrap_or_default();
    let tag = image.rsplit('/').next().and_then(|name| name.split_once(':')).map(|(_, tag)| tag);
    // Its first releases had the tag in a field of its own.
    let tag = tag.or(spec.at("redis/version").text()).unwrap_or_default();
    let is_valkey = release.is_valkey || image.contains("valkey");
    let nodes = Nodes { replicas: servers - 1, sentinels, ..Nodes::default() };
    let of_sentinels = spec.at("sentinel/image").peek().and_then(|image| {
        let image = Image::of(image, &Variables::default());
        Stated::read(if image.is_valkey() { Product::Valkey } else { Product::Redis }, &image.tag)
    });
    let told = Release { is_valkey, of_sentinels, ..release }.or_tag(tag);
    let is_installed = told.version.is_none() && image.is_empty() && tag.is_empty();
    let release = if is_installed { told.or_installed(INSTALLS) } else { told };
    // `getRedisDataVolume`: an `emptyDir` unless there is a claim.
    let is_kept = spec.at("redis/storage/persistentVolumeClaim").is_map();
    let hook = Pods { failover: HookFailover::Unpaused(GRACE_MS), ..Pods::without_hook(READY_AFTER_MS) };
    let mut found = Deployment { pods: Some(hook), ..Deployment::of(lines, release, Some(nodes))? };
    found.place(&placement(spec, servers, sentinels));
    found.chart = OPERATOR.to_owned();
    found
        .assumed
        .push(format!("the operator is {OPERATOR}: other releases and forks may write other options"));
    if is_installed {
        found.withdraw(&Topic::Version);
        found.assumed.insert(
            0,
            format!("redis-6.2: the operator installs {INSTALLS}, and the resource names no image"),
        );
    }
    // `slaveof 127.0.0.1 6379` is the first line of its template, in a ConfigMap.
    found.system["sentinel"]["data"]["restarts_following_itself"] = json!(true);
    // The sentinels repair that after `failover-timeout`. The operator does it sooner: `CheckAndHeal`, each 30 s.
    let repaired =
        millis(found.system["sentinel"].get("failover-timeout")).unwrap_or(FAILOVER_TIMEOUT_MS) / 1_000;
    found.return_s = found.return_s.max(repaired);
    found.cannot.push(
        "repairs by the operator, which also points replicas that follow a wrong server to the primary"
            .to_owned(),
    );
    found.start_script = Some("the operator, which chooses a primary when none is left".to_owned());
    spec.apply_rules(&RULES);
    Ok(found.on_volumes(is_kept))
}
