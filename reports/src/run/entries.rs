//! Gives words to the entries of a run's account, for the timeline and the pictures.

use crate::text::plural;
use firedrill_checkers::expect::AS_LONG_AS_THE_FAULT;
use firedrill_checkers::measure::Phases;
use firedrill_checkers::measure::account::{Ending, ErasureKind, Loss, Outage, Service};

/// Returns the phases of an outage that took any time, in their order. They add up to its length, or there are none.
pub(crate) fn named_phases(phases: Phases, length_ms: f64) -> Vec<(&'static str, f64)> {
    let Phases { detect, elect, fence, promote, redirect } = phases;
    // Without a failover, the measured phase begins only when the primary is back.
    let away = phases.total_us().map(|us| (length_ms - us as f64 / 1e3).trunc());
    let all = [
        ("primary away", away),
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
        Service::Shard(shard) if shards > 1 => format!(" in shard {shard}"),
        Service::Shard(_) => String::new(),
        Service::Check(service) => format!(" in the check of {service}"),
    };
    let mut words = format!("outage of {}{subject}", ms(outage.elapsed_ms()));
    if outage.only_new_connections {
        words += " for new connections";
    }
    match outage.ending {
        Ending::Recovered => {}
        Ending::WithFault => words += &format!(", {AS_LONG_AS_THE_FAULT}"),
        Ending::Never => words += ", without an end",
    }
    if outage.left_out.is_some() {
        words += &format!(", of which {} count", ms(outage.counted_ms));
    }
    let phases = named_phases(outage.phases, outage.elapsed_ms())
        .into_iter()
        .map(|(name, length)| format!("{name} {}", ms(length)));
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
    // Earlier primaries may have acknowledged a part of all data.
    let node = match &loss.acknowledged_by {
        Some(node) if !loss.is_everything => node,
        _ => "the database",
    };
    let verb = if loss.writes == 1 { "was" } else { "were" };
    let event = loss.erased_by.as_ref().map_or("at the end".to_owned(), |event| match event.kind {
        ErasureKind::Promotion => format!("when {} took over", event.node),
        ErasureKind::OldPrimary => format!("when {} led again", event.node),
        ErasureKind::Restart => format!("when {} restarted", event.node),
    });
    format!("loss of {length}: {} that {node} acknowledged {verb} gone {event}", plural(loss.writes, "write"))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_phases_add_up_to_the_outage_also_without_a_failover() {
        let restart = Phases { redirect: Some(144.0), ..Phases::default() };
        assert_eq!(named_phases(restart, 72_400.0), [("primary away", 72_256.0), ("redirect", 144.0)]);
        let failover = Phases { detect: Some(5_000.25), ..restart };
        assert_eq!(named_phases(failover, 5_144.25), [("detect", 5_000.25), ("redirect", 144.0)]);
        assert_eq!(named_phases(Phases::default(), 1_000.0), []);
    }
}
