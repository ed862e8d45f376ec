//! Times the drills and the search of the library's `Cluster` on a small and a large input. `xtask/bench/features.py` times the commands.

use super::figure::{Bar, Table, median};
use super::{Bench, Error};
use firedrill::own::{Cluster, Env, Failure, Fault, Op, Outcome, Target, secs};
use serde_json::json;
use std::collections::BTreeMap;
use std::io::{self, Write};
use std::sync::{Arc, Mutex};

/// Stores one list for each key, which survives a crash only if the store is durable.
async fn serve(env: Env, is_durable: bool) -> io::Result<()> {
    env.announce_leader(true);
    let empty = Mutex::<BTreeMap<_, Vec<_>>>::default;
    let lists = if is_durable { env.keep(empty) } else { Arc::new(empty()) };
    env.serve(move |op| {
        let mut lists = lists.lock().expect("no server panics");
        std::future::ready(match op {
            Op::Append { key, value, .. } => {
                lists.entry(key).or_default().push(value);
                Outcome::Done
            }
            Op::Read { key } | Op::ReadAt { key, .. } => {
                Outcome::List(lists.entry(key).or_default().as_slice().into())
            }
            _ => Outcome::Fail(Failure::Rejected),
        })
    })
    .await
}

fn cluster(is_durable: bool, operations_a_second: u64) -> Cluster {
    // Each client waits for its answer, so few clients cannot reach a high rate.
    let append = json!({ "clients": operations_a_second / 50, "rate": format!("{operations_a_second}/s") });
    let load = json!({ "workload": { "append": append } }).to_string();
    Cluster::new(1, move |env| serve(env, is_durable)).rto(secs(3)).linearizable().patch(&load)
}

/// Returns the exit code.
fn crash(cluster: &Cluster, seeds: u64) -> u8 {
    cluster.faults([Fault::crash(Target::Primary).lasting(secs(1))]).run(1..=seeds).exit()
}

struct Feature {
    /// The size takes the place of `N`.
    name: &'static str,
    small_size: u64,
    /// Returns whether the result is the expected one.
    run: fn(u64) -> bool,
}

const FEATURES: [Feature; 5] = [
    Feature {
        name: "`faults`, N operations a second",
        small_size: 200,
        run: |n| crash(&cluster(true, n), 1) == 0,
    },
    Feature {
        name: "the same with lost writes, N",
        small_size: 200,
        run: |n| crash(&cluster(false, n), 1) == 1,
    },
    Feature { name: "`faults`, N seeds", small_size: 10, run: |n| crash(&cluster(true, 200), n) == 0 },
    Feature {
        name: "`standard_drills`, N operations a second",
        small_size: 200,
        // A single server loses its data with its volume.
        run: |n| cluster(true, n).standard_drills().run([1]).exit() == 1,
    },
    Feature {
        name: "`search`, N runs",
        small_size: 20,
        run: |n| cluster(true, 200).name("search").search().runs(n).run().exit == 0,
    },
];

pub(super) fn measure<W: Write>(bench: &Bench<'_>, table: &mut Table<W>) -> Result<(), Error> {
    table.heading(&format!("the library, with its reports (median of {} calls)", bench.runs))?;
    for feature in FEATURES {
        for size in [feature.small_size, 10 * feature.small_size] {
            let name = feature.name.replace('N', &size.to_string());
            let seconds = |_| {
                let began = cpu_time::ProcessTime::now();
                assert!((feature.run)(size), "{name} has another verdict");
                began.elapsed().as_secs_f64()
            };
            table.figure(&name, median((0..bench.runs).map(seconds).collect()), "CPU-s", Bar::None)?;
        }
    }
    Ok(())
}
