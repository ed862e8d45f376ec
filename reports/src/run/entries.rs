//! Gives words to the entries of a run's account, for the timeline and the pictures.

use crate::text::plural;
use firedrill_checkers::expect::AS_LONG_AS_THE_FAULT;
use firedrill_checkers::measure::Phases;
use firedrill_checkers::measure::account::{Ending, ErasureKind, Loss, Outage, Service};

/// Returns the phases that took any time, in their order.
pub(crate) fn named_phases(phases: Phases) -> Vec<(&'static str, f64)> {
    let Phases { detect, elect, fence, promote, redirect } = phases;
    let all = [
        ("detect", detect),
        ("elect", elect),
        ("fence", fence),
        ("promote", promote),
        ("redirect", redirect),
    ];
    all.into_iter().filter_map(|(name, ms)| ms.filter(|ms| *ms > 0.0).map(|ms| (name, ms))).collect()
}

/// Returns words such as `outage of 6.44 s: detect 5.10 s + elect 1.34 s`. `ms` writes a time.
pub(crate) fn outage(outage: &Outage, shards: u16, ms: fn(f64) -> String) -> String {
    let subject = match &outage.service {
        _ if outage.only_new_connections => " for new connections".to_owned(),
        Service::Shard(shard) if shards > 1 => format!(" in shard {shard}"),
        Service::Shard(_) => String::new(),
        Service::Check(service) => format!(" in the check of {service}"),
    };
    let mut words = format!("outage of {}{subject}", ms(outage.elapsed_ms()));
    match outage.ending {
        Ending::Recovered => {}
        Ending::WithFault => words += &format!(", {AS_LONG_AS_THE_FAULT}"),
        Ending::Never => words += ", without an end",
    }
    if outage.left_out.is_some() {
        words += &format!(", of which {} count", ms(outage.counted_ms));
    }
    let phases =
        named_phases(outage.phases).into_iter().map(|(name, length)| format!("{name} {}", ms(length)));
    match phases.reduce(|sum, phase| format!("{sum} + {phase}")) {
        Some(sum) => format!("{words}: {sum}"),
        None => words,
    }
}

/// Returns words such as `loss of 3.10 s: 71 writes that redis-1 acknowledged were gone when redis-2 took over`.
pub(crate) fn loss(loss: &Loss, ms: fn(f64) -> String) -> String {
    let length = match loss.ending {
        _ if loss.is_everything => "all data".to_owned(),
        Ending::WithFault => format!("{}, {AS_LONG_AS_THE_FAULT}", ms(loss.ms())),
        Ending::Recovered | Ending::Never => ms(loss.ms()),
    };
    let node = loss.acknowledged_by.as_deref().unwrap_or("the database");
    let verb = if loss.writes == 1 { "was" } else { "were" };
    let event = loss.erased_by.as_ref().map_or("at the end".to_owned(), |event| match event.kind {
        ErasureKind::Promotion => format!("when {} took over", event.node),
        ErasureKind::OldPrimary => format!("when {} led again", event.node),
        ErasureKind::Restart => format!("when {} restarted", event.node),
    });
    format!("loss of {length}: {} that {node} acknowledged {verb} gone {event}", plural(loss.writes, "write"))
}
