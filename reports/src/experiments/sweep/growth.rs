//! Shows how the recovery time and the time without redundancy grow with the data, and up to which size the RTO holds.

use super::Point;
use crate::formats::svg::{Drawing, Scale, round_ticks, unit};
use crate::text::{data_size, ms, number};
use firedrill_contract::terms::CompactSort;
use serde::Serialize;

const GIB: f64 = (1_u64 << 30) as f64;
const HEIGHT: f64 = 280.0;
/// The margins of the plot at its left, right, top and bottom.
const MARGINS: [f64; 4] = [58.0, 24.0, 44.0, 42.0];

/// The result of a sweep that varies only the size of the data.
#[derive(Clone, Debug, Default, PartialEq, Serialize)]
pub struct Growth {
    /// The sizes that have runs, with the smallest first.
    pub sizes: Vec<AtSize>,
    /// The limit of the recovery time in the scenario that misses it first.
    pub rto_ms: Option<f64>,
    /// The size in bytes at which that happens, between the two tested ones around it. It is `None` if all meet the limit or none does.
    pub holds_up_to: Option<u64>,
    /// The result in words.
    pub finding: String,
}

/// The worst times at one size.
#[derive(Clone, Copy, Debug, Default, PartialEq, Serialize)]
pub struct AtSize {
    /// The size.
    pub bytes: u64,
    /// The recovery time. It is `None` if it was not measured, or if a run never recovered.
    pub recovery_ms: Option<f64>,
    /// The time until the deployment was whole again, in the same way.
    pub without_redundancy_ms: Option<f64>,
}

/// Returns the longest time, unless one of them never ended.
fn worst(times: impl Iterator<Item = (f64, bool)>) -> Option<f64> {
    times
        .map(|(ms, is_endless)| if is_endless { f64::INFINITY } else { ms })
        .reduce(f64::max)
        .filter(|ms| ms.is_finite())
}

/// Returns the size at which these times pass a limit. A recovery that never ends gives no line, so the last good size counts then.
fn crossing(times: &[(u64, f64)], limit: f64) -> Option<u64> {
    let at = times.iter().position(|(_, ms)| *ms > limit)?;
    let Some(((low, fast), (high, slow))) = at.checked_sub(1).map(|before| (times[before], times[at])) else {
        return Some(0);
    };
    Some(low + ((high - low) as f64 * (limit - fast) / (slow - fast)) as u64)
}

impl AtSize {
    fn of(bytes: u64, point: &Point) -> AtSize {
        let whole = point.scenarios.iter().filter_map(|s| {
            let whole = s.whole.as_ref()?;
            let data = s.data.as_deref().cloned().unwrap_or_default();
            Some((
                whole.after_ms?.max + data.calculated_copy_ms.unwrap_or(0.0),
                whole.runs_not_whole > 0 || !data.exceeded.is_empty(),
            ))
        });
        let recovery =
            point.scenarios.iter().filter_map(|s| Some((s.recovery().max?, s.recovery().censored > 0)));
        AtSize { bytes, recovery_ms: worst(recovery), without_redundancy_ms: worst(whole) }
    }
}

impl Growth {
    /// `points` has each point with its size in bytes.
    pub fn of(mut points: Vec<(u64, &Point)>) -> Option<Growth> {
        points.retain(|(_, point)| point.scenarios.iter().all(|s| s.runs > s.inert));
        points.compact_sort_by_key(|(bytes, _)| *bytes);
        let (&(smallest, first), &(largest, _)) = points.first().zip(points.last())?;
        let limited = first.scenarios.iter().enumerate().filter_map(|(column, s)| {
            let time = |(bytes, point): &(u64, &Point)| {
                let rto = point.scenarios.get(column)?.recovery();
                Some((*bytes, if rto.censored > 0 { f64::INFINITY } else { rto.max? }))
            };
            let times: Vec<_> = points.iter().map(time).collect::<Option<_>>()?;
            let limit = s.recovery().target?;
            Some((crossing(&times, limit), limit, &s.name))
        });
        let decisive = limited.min_by_key(|(bytes, ..)| bytes.unwrap_or(u64::MAX));
        let mut finding = match decisive.map(|(bytes, limit, name)| (bytes, ms(limit), name)) {
            None => "no scenario limits the recovery time (`--rto` sets yours)".to_owned(),
            Some((None, limit, _)) => {
                format!("the RTO of {limit} is met at every tested size, up to {}", data_size(largest))
            }
            Some((Some(0), limit, name)) => {
                format!("{name} misses the RTO of {limit} already at {}", data_size(smallest))
            }
            Some((Some(bytes), limit, name)) => format!(
                "the RTO of {limit} is met up to about {}, beyond which {name} misses it",
                data_size(bytes)
            ),
        };
        let exceeded = points.iter().find_map(|(bytes, it)| {
            Some((bytes, it.scenarios.iter().find_map(|s| s.data.as_ref()?.exceeded.first())?))
        });
        finding
            .extend(exceeded.map(|(bytes, limit)| format!(". With {}: {}", data_size(*bytes), limit.text)));
        Some(Growth {
            sizes: points.iter().map(|(bytes, point)| AtSize::of(*bytes, point)).collect(),
            rto_ms: decisive.map(|(_, limit, _)| limit),
            holds_up_to: decisive.and_then(|(bytes, ..)| bytes).filter(|bytes| *bytes > 0),
            finding,
        })
    }

    /// Gives the times without redundancy in words, if any has ended.
    pub(super) fn redundancy(&self) -> Option<String> {
        let part = |it: &AtSize| {
            format!(
                "{} at {}",
                it.without_redundancy_ms.map_or("endless".to_owned(), ms),
                data_size(it.bytes)
            )
        };
        let is_known = self.sizes.iter().any(|it| it.without_redundancy_ms.is_some());
        is_known.then(|| {
            format!(
                "the time without redundancy is {}",
                Vec::from_iter(self.sizes.iter().map(part)).join(", ")
            )
        })
    }

    pub(super) fn picture(&self, id: &str, width: f64) -> String {
        let [left, right, top, bottom] = MARGINS;
        let times = self
            .sizes
            .iter()
            .flat_map(|it| [it.recovery_ms, it.without_redundancy_ms, self.rto_ms])
            .flatten();
        let seconds = round_ticks(times.fold(1e3, f64::max) / 1e3, 5);
        let sizes =
            round_ticks(self.sizes.last().map_or(1.0, |it| it.bytes as f64 / GIB), width as usize / 100);
        let x = Scale::new((0.0, sizes.last().copied().unwrap_or(1.0)), (left, width - right));
        let y = Scale::new((0.0, seconds.last().copied().unwrap_or(1.0)), (HEIGHT - bottom, top));
        let mut drawing = Drawing::new(id, "Times by the size of the data", &self.finding, width, HEIGHT);
        for tick in seconds {
            drawing.line("grid", (left, y.at(tick)), (width - right, y.at(tick)));
            drawing.text("num end", left - 6.0, y.at(tick) + 4.0, &format!("{} s", number(tick)));
        }
        sizes
            .into_iter()
            .for_each(|tick| drawing.text("num mid", x.at(tick), HEIGHT - bottom + 16.0, &number(tick)));
        drawing.text("axis mid", (left + width - right) / 2.0, HEIGHT - 6.0, "data on each node, in GiB");
        if let Some(limit) = self.rto_ms.map(|ms| y.at(ms / 1e3)) {
            drawing.line("target", (left, limit), (width - right, limit));
            drawing.text("target-label end", width - right, limit - 5.0, "RTO");
        }
        for (class, name, row) in
            [("beaten", "time without redundancy", 28.0), ("front", "recovery time", 12.0)]
        {
            let time = |it: &AtSize| if class == "front" { it.recovery_ms } else { it.without_redundancy_ms };
            let dots = Vec::from_iter(
                self.sizes.iter().filter_map(|it| Some((x.at(it.bytes as f64 / GIB), y.at(time(it)? / 1e3)))),
            );
            if !dots.is_empty() {
                let corners = Vec::from_iter(dots.iter().map(|(x, y)| format!("{} {}", unit(*x), unit(*y))));
                drawing.path(&format!("curve {class}"), &format!("M{}", corners.join("L")));
                dots.into_iter()
                    .chain([(left + 5.0, row)])
                    .for_each(|(x, y)| drawing.dot(&format!("dot {class}"), x, y, 4.5));
                drawing.text("axis", left + 16.0, row + 4.0, name);
            }
        }
        drawing.finish()
    }
}

#[cfg(test)]
mod tests {
    use super::crossing;

    #[test]
    fn the_limit_is_passed_between_the_last_good_size_and_the_first_bad_one() {
        let times = [(10, 20.0), (30, 60.0), (50, f64::INFINITY)];
        assert_eq!([10.0, 40.0, 70.0].map(|limit| crossing(&times, limit)), [Some(0), Some(20), Some(30)]);
        assert_eq!(crossing(&times[..2], 60.0), None);
    }
}
