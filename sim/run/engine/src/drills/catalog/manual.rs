//! Writes the manual's page about the standard drills.

use super::needs::Form;
use super::{Entry, Evidence, GROUPS, Need, Pitfall};

const INTRODUCTION: &str = "\
# Standard drills

<!-- Generated from sim/run/engine/src/drills/catalog. Renew it with FIREDRILL_WRITE_DOCS=1. -->

Firedrill writes these drills for a [Compose file](compose.md), for [manifests](kubernetes.md) and for a [description](any-server.md) of
real programs. `new` and `run` name each drill that your deployment does not get, with the reason. `new --format json` has that list in
`omitted`. In the column *Needs*, a name such as `switchover` is a [field](profiles.md#the-fields) of a server profile, or of the
[setting `drills`](configuration.md#settings).

In a drill's name, `cut` means a network partition. An *arbiter* or *coordinator* decides on failovers and stores none of your data.
Examples are a Redis sentinel and Patroni's etcd.

Every drill is judged by [the verdict rule](verdicts.md), with your objectives or with [default limits](#limits). The deployment must be
[healthy](recovery.md) before the first fault, and must fully recover after the last. A *long* fault lasts at least 10 s more than the
limit on an outage, and than a failover with your settings. So a system cannot pass by waiting for the fault to end. Before the first fault, the load runs for longer than the RPO, up
to five minutes, so that a larger loss can show.

## Evidence

Each fault must have an effect, such as a dropped packet or a changed reading of a clock. Some drills must also show the facts in the column
*Evidence*, which their scenarios list in `probe.evidence`. A run that would pass without them is inconclusive. On real Docker, Firedrill
cannot see the traffic, the volumes or the programs, so those results list the evidence that is missing. The report lists the failures that
got no drill under *Not tested*.

Behind a proxy or an application, a writer counts only if one of its values arrives, and health checks do not. If the traffic never shows a
value, as with TLS, any traffic counts, and the result says so.

## The victims

At the first start of containers, Firedrill counts the requests that each proxy and application sends to the data nodes and arbiters. If one
member gets more than three times as many as a peer, the drills of its role hit that member. For example, `arbiter-lost` takes the sentinel
that your application asks first. A member that another application prefers gets a drill of its own, such as `member-lost-sentinel-2`.

If all data nodes accept writes, as in Galera, the drills of the primary hit the node to which your proxy or application sends them.
The drills that must show a failover, such as `second-failover`, still hit the node that the group lists first. The
[fields](profiles.md#fields-of-one-deployment) `busiest` and `writer` override both choices.

## Power losses

When several machines lose power, the seed lets about a third of them return late, by up to a quarter of your RTO and at most
20 s. Without `--rto`, it is a quarter of the time for a failover, and the limits of `all-restart` and `restart-after-failover` include that delay.

The seed also chooses which unsynced changes survive. The second power loss of `all-restart` does not leave a torn write to chance: it
damages the last unsynced write of each file, in a way that ext4 allows. For example, a log then ends with zeros. If a write can tear in
several ways, the seed draws one. Real Docker tears nothing.

## Limits

`--rto` and `--rpo` apply to every drill. If no drill that ran has tested one of them, the test run is inconclusive. Without them, the drills have
fixed limits, which no timeout of your servers changes. The results state them.

| Figure | Default limit |
|---|---|
| An outage with Sentinel, a Redis or Valkey cluster, Patroni, CloudNativePG or a model | 60 s, and 90 s in Kubernetes |
| An outage with another server | the `recovery` of its [profile](profiles.md), such as 6 s for etcd |
| An outage in a switchover or a short fault | the `pause` of the profile, usually 10 s |
| A loss with synchronous replication | no write |
| A loss with asynchronous replication, if a machine fails | 2 s (`unsynced`) |
| The same, if the primary is isolated | 30 s (`fencing`), and 50 s with CloudNativePG |

A limit on a loss also allows the interval between two probes, which is usually at most 250 ms. You can [accept](risks.md) a failure that you cannot fix.
";

const FORMS: [(Form, &str); 3] =
    [(Form::Compose, "Compose"), (Form::Manifests, "Kubernetes"), (Form::Description, "descriptions")];

fn in_words(needs: &[Need]) -> String {
    Vec::from_iter(needs.iter().filter_map(|need| need.in_words())).join(", and ")
}

fn fact(evidence: &Evidence) -> &'static str {
    match evidence {
        Evidence::Failover => "Another node took over.",
        Evidence::Writer => "A writer reached the isolated primary.",
        Evidence::Lag => "The replicas lacked a write.",
        Evidence::DataGone => "The data was gone.",
        Evidence::OtherRelease => "The other release ran.",
        Evidence::Contention => "Operations were concurrent.",
        Evidence::Inventory => "[Your own data](recovery.md#your-own-data) is compared.",
    }
}

fn remark(pitfall: &Pitfall) -> &'static str {
    match pitfall {
        Pitfall::ShortRace => {
            " *It is a short race, so it gets [more seeds](real-programs.md#which-seeds-run).*"
        }
        Pitfall::LateFailure => " *It [waits for late failures](recovery.md#how-long-a-drill-waits).*",
        Pitfall::SideService => " *It checks the [side services](recovery.md#side-services).*",
    }
}

fn row(entry: Entry) -> String {
    let possible = FORMS.iter().filter(|(form, _)| entry.all_needs().all(|need| need.is_possible_in(*form)));
    let names = Vec::from_iter(possible.map(|(_, name)| *name));
    let platforms = if names.len() == FORMS.len() { "all".to_owned() } else { names.join(", ") };
    let drill = entry.drill;
    format!(
        "| `{}` | **{}.** {}{} | {} | {} | {platforms} |\n",
        drill.name,
        drill.title,
        drill.about,
        String::from_iter(drill.pitfalls.iter().map(remark)),
        in_words(drill.needs),
        Vec::from_iter(drill.evidence.iter().map(fact)).join(" ")
    )
}

/// Returns the text of `docs/manual/drills.md`.
pub fn manual_page() -> String {
    let mut page = INTRODUCTION.to_owned();
    for group in &GROUPS {
        page += &format!("\n## {}\n\n{}\n", group.title, group.about);
        let needs = in_words(group.needs);
        if !needs.is_empty() {
            page += &format!("These drills need {needs}.\n");
        }
        page += "\n| Drill | What happens | Needs | Evidence | Deployments |\n|---|---|---|---|---|\n";
        page.extend(group.drills.iter().map(|drill| row(Entry { group, drill })));
    }
    page
}
