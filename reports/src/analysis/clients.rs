//! Describes what clients noticed over all runs: how long they got no answers, how long acknowledged writes
//! were being lost, and other problems that the recovery time alone would hide.

pub use crate::result::ClientsSummary;

use crate::result::{Figure, ScenarioSummary, UnfinishedWork, Verdict};
use crate::text::{count, ms, plural, printable};
use firedrill_checkers::measure::{
    AllWaited, FailoverBlocker, FailoverRequirement, LoggedReason, LossCauses, Measurement, Span, Voters,
};
use firedrill_checkers::symptoms::MetricFamily;
use firedrill_contract::terms::CompactSort;

/// Differences below this (the usual deadline of a probe) are not worth a sentence.
pub(crate) const WORTH_SAYING_MS: f64 = 500.0;

/// Clients that get no answer for this long without a fault are reported.
pub(crate) const UNPROVOKED_MS: f64 = 5_000.0;

/// Whether service came back with the end of the fault or not at all, and no replica was promoted.
pub(crate) fn waited_for_the_heal(m: &Measurement) -> bool {
    let never = m.rto.first.is_some_and(|first| first.censored);
    !m.never_served && m.rto.outage && m.failover.count == 0 && (m.rto.after_heal.is_some() || never)
}

/// Why no replica was promoted, in plain words.
pub(crate) fn because(hindrance: &FailoverBlocker) -> String {
    let FailoverBlocker { at, voters, down, of } = hindrance;
    let (one, all) = match voters {
        Voters::Sentinels => ("sentinel", "sentinels"),
        Voters::Primaries => ("replica", "primaries"),
        Voters::Coordinators => ("coordinator", "coordinators"),
    };
    match at {
        FailoverRequirement::Replicas => "no replica was up".to_owned(),
        FailoverRequirement::Majority => format!("{down} of {of} {all} were down, and the rest are not a majority"),
        FailoverRequirement::Suspicion if *voters == Voters::Sentinels && *of == 0 => "there are no sentinels".to_owned(),
        FailoverRequirement::Suspicion => "no other node suspected the primary".to_owned(),
        FailoverRequirement::Verdict => format!("too few {all} agreed that the primary was down"),
        FailoverRequirement::Election if *voters == Voters::Primaries => {
            "no replica got the votes of a majority of the primaries that have slots".to_owned()
        }
        FailoverRequirement::Election => format!("no {one} got the votes of a majority"),
        FailoverRequirement::Choice if *voters == Voters::Coordinators => {
            "no replica was eligible for promotion (ASYNC ones only without `sync_failover_only`)".to_owned()
        }
        FailoverRequirement::Time => "the primary was back before it was declared down".to_owned(),
        FailoverRequirement::Reason => "the primary was up".to_owned(),
        FailoverRequirement::Confirmation => "the primary was up, but too few replicas confirmed its writes".to_owned(),
        FailoverRequirement::Choice => "no replica was eligible for promotion".to_owned(),
        FailoverRequirement::Promotion => {
            "the chosen replica did not take the role: it refused the command, or did not answer".to_owned()
        }
        FailoverRequirement::Tilt => {
            "too many sentinels were in TILT: they do not act for 30 s after a stall (slow DNS lookups, a slow disk) or a clock jump"
                .to_owned()
        }
        FailoverRequirement::Priority => "`replica-priority` 0 forbids it for each replica that was up".to_owned(),
        FailoverRequirement::Link => {
            "each replica had been without its primary for longer than ten times `down-after-milliseconds`"
                .to_owned()
        }
        FailoverRequirement::Candidacy => {
            "no replica stood for election: each was barred from it (`cluster-replica-no-failover`), or had been without \
             its primary for longer than `cluster-replica-validity-factor` allows (0 sets no limit)"
                .to_owned()
        }
    }
}

/// `no replica was promoted: 2 of 3 sentinels were down, and the rest are not a majority`, if that is why a run had no service.
pub fn why_unserved(m: &Measurement) -> Option<String> {
    let lost = why_lost(m.rpo.writes.unwrap_or(0), m.rpo.causes.storage, true);
    if let Some(why) = lost
        && m.rpo.everything
    {
        // The process was back soon, so no replica had to be promoted.
        return Some(format!("everything was lost: {why}"));
    }
    let known: Vec<String> = m
        .failover
        .hindrance
        .iter()
        .map(because)
        .chain(m.failover.logged_reasons.iter().map(quoted))
        .collect();
    (waited_for_the_heal(m) && !m.failover.incomplete && !known.is_empty())
        .then(|| format!("no replica was promoted: {}", known.join("; ")))
}

/// `db-2 and db-3 logged "My wal position exceeds maximum replication lag"`
fn quoted(reason: &LoggedReason) -> String {
    let nodes = match reason.nodes.split_last() {
        Some((last, others @ [_, ..])) => format!("{} and {last}", others.join(", ")),
        _ => reason.nodes.concat(),
    };
    format!("{nodes} logged \"{}\"", printable(&reason.text))
}

/// Why a run had no service for long: what clients reported, or else why nobody took over.
pub fn cause(m: &Measurement) -> Option<String> {
    let reported = m.clients_reported.as_ref().map(|text| format!("clients reported: {text}"));
    reported.or_else(|| why_unserved(m))
}

/// Why a run broke this expectation, if that is known.
pub fn cause_of(m: &Measurement, expectation: &str) -> Option<String> {
    let about_loss = MetricFamily::of(expectation) == MetricFamily::Rpo;
    let lost = || why_lost(m.rpo.writes.unwrap_or(0), m.rpo.causes.storage, m.rpo.everything);
    about_loss.then(lost).flatten().or_else(|| cause(m))
}

/// How most of the lost writes of a run were lost: those of the workload, or else those of the probes.
pub(crate) fn why_lost_in(m: &Measurement) -> Option<String> {
    let rpo = &m.rpo;
    let by_workload = why_lost(rpo.writes?, rpo.causes.storage, rpo.everything);
    let by_failover =
        by_failover(rpo.writes?, &rpo.causes).or(by_failover(rpo.probe_writes?, &rpo.probe_causes));
    by_workload.or(by_failover.map(str::to_owned))
}

/// How a failover lost most of these writes, if it did.
fn by_failover(lost: u64, causes: &LossCauses) -> Option<&'static str> {
    if is_by_stale_primary(lost, causes) {
        Some("the old primary went on acknowledging writes while it was replaced")
    } else if causes.unreplicated * 2 > lost {
        Some("the promoted replica had not received these writes yet")
    } else {
        None
    }
}

fn is_by_stale_primary(lost: u64, causes: &LossCauses) -> bool {
    causes.stale_primary * 2 > lost
}

/// What the storage of the servers had to do with lost writes, if it lost most of them.
pub(crate) fn why_lost(lost: u64, by_storage: u64, everything: bool) -> Option<String> {
    let by_storage = (by_storage * 2 > lost).then_some(by_storage)?;
    Some(match everything {
        true => "a server came back without its data and was the primary".to_owned(),
        // The causes are known only for the workload's writes, so their count would differ from that of the loss.
        false if by_storage == lost => {
            "the lost writes were not on disk yet when their server went down".to_owned()
        }
        false => "most lost writes were not on disk yet when their server went down".to_owned(),
    })
}

/// The settings that decide how much is not on disk yet.
fn settings_of_logs(s: &ScenarioSummary) -> &'static str {
    match &*s.system {
        _ if s.is_pika => "",
        "memgraph" => "; `storage-wal-file-flush-every-n-tx` limits how many that can be",
        "sentinel" | "cluster" => "; `appendonly` and `appendfsync` limit how many that can be",
        _ => "",
    }
}

/// The largest value of a figure: `5.70 s`, or `> 70 s` where some run ended first.
pub fn largest(figure: &Figure) -> String {
    let above = if figure.censored > 0 { "> " } else { "" };
    format!("{above}{}", ms(figure.max))
}

/// The same for one run.
pub(crate) fn waited(span: &Span) -> String {
    format!("{}{}", if span.censored { "> " } else { "" }, ms(span.ms))
}

/// `up to 3.0 s`, or `at least 3.0 s` if the end of a run has cut the time short.
pub(crate) fn up_to(time: &str, is_lower_bound: bool) -> String {
    format!("{} {time}", if is_lower_bound { "at least" } else { "up to" })
}

pub(crate) fn up_to_largest(figure: &Figure) -> String {
    up_to(&ms(figure.max), figure.censored > 0)
}

/// How long all clients of the workload waited, if that was clearly longer than the service was gone.
pub(crate) fn hung(s: &ScenarioSummary) -> Option<AllWaited> {
    let recovery = s.recovery().max.unwrap_or(0.0);
    s.clients.all_waited.filter(|all| all.span.ms - recovery > WORTH_SAYING_MS.max(recovery / 10.0))
}

/// `all 4 clients waited 15 min for an answer, though the service was back after 10.6 s`
pub(crate) fn all_waited(s: &ScenarioSummary, all: &AllWaited) -> String {
    let who = match all.clients {
        1 => "the only client".to_owned(),
        n => format!("all {} clients", count(n.into())),
    };
    let but = match (all.cut_off, all.clients) {
        (0, _) => "",
        (_, 1) => " that was not isolated",
        _ => " that were not isolated",
    };
    let back = match s.recovery().max.filter(|recovery| *recovery > 0.0 && s.recovery().censored == 0) {
        Some(recovery) => format!(", though the service was back after {}", ms(recovery)),
        None => String::new(),
    };
    format!("{who}{but} waited {} for an answer{back}", waited(&all.span))
}

/// Whether clients were answered clearly earlier than their writes were safe again.
pub fn answered_earlier(s: &ScenarioSummary) -> Option<&Figure> {
    answered_before(s, s.recovery().max?)
}

/// The longest time without an answer, if it has ended and is clearly shorter than this recovery time or write gap.
pub(crate) fn answered_before(s: &ScenarioSummary, recovery: f64) -> Option<&Figure> {
    let no_answer = s
        .clients
        .no_answer_ms
        .as_ref()
        .filter(|longest| longest.censored == 0 && s.recovery().censored == 0)?;
    (recovery - no_answer.max > WORTH_SAYING_MS.max(recovery / 10.0)).then_some(no_answer)
}

/// Whether writes were acknowledged and lost for so long that a short time without answers says little.
pub(crate) fn answers_did_not_last(s: &ScenarioSummary) -> bool {
    s.rpo.judged_ms_max().is_some_and(|span| span >= WORTH_SAYING_MS)
}

/// What a reader of the recovery time alone would get wrong, a sentence each; as a rule nothing.
pub fn remarks(s: &ScenarioSummary) -> Vec<String> {
    // A drill itself causes the outage of a managed database, and the loss before a restore.
    if (s.application.as_ref().is_some_and(|it| it.is_managed) || s.restore.is_some())
        && s.shortened.is_empty()
    {
        return Vec::new();
    }
    let clients = &s.clients;
    let mut out = Vec::new();
    let counted = s.runs - s.inert.min(s.runs);
    if !s.shortened.is_empty() && !s.unproven.iter().any(|why| why.starts_with(&s.shortened)) {
        out.push(format!("{}; the scenario allows that", s.shortened));
    }
    if s.rpo.includes_probes {
        out.push(
            "an earlier release stored these runs, and its counts of writes and reads include the probes"
                .to_owned(),
        );
    }
    let why_lost = |everything| why_lost(s.rpo.writes_total, s.rpo.causes.storage, everything);
    out.extend(nothing_left(s));
    if s.rpo.runs_with_nothing_left < s.rpo.runs_with_loss {
        out.extend(why_lost(false).map(|why| why + settings_of_logs(s)));
    }
    let is_unexplained = reasons(clients).is_empty();
    let came_back = s.verdict == Verdict::Ok && s.recovery().censored == 0 && is_unexplained;
    if came_back && clients.runs_without_promotion > 0 {
        out.push(format!(
            "no failover took place in {} of {}: the same primary served writes again after the fault had ended",
            count(clients.runs_without_promotion),
            plural(counted, "run")
        ));
    } else if let Some(not_promoted) = not_promoted(s) {
        let why = if is_unexplained { ':' } else { ';' };
        out.push(format!("{not_promoted}{why} writes were not served before the fault had ended"));
    }
    if clients.runs_promoted_in_vain > 0 {
        out.push(format!(
            "a replica was promoted in {} of {}, but writes were not served before the fault had ended",
            count(clients.runs_promoted_in_vain),
            plural(counted, "run")
        ));
    }
    out.extend(hung(s).map(|all| all_waited(s, &all)));
    let of_one = s.outage_of_one_client().map(|span| span.ms);
    let known = [s.recovery().max, clients.no_answer_ms.as_ref().map(|figure| figure.max), of_one];
    let known = known.into_iter().flatten().fold(0.0, f64::max);
    if let Some(wait) = &clients.longest_wait_ms
        && wait.max - known > WORTH_SAYING_MS.max(known / 10.0)
    {
        out.push(format!("one client got no answer for {}, including its later requests", largest(wait)));
    }
    if let Some((seed, from)) = clients.first_unprovoked {
        out.push(format!(
            "in {} of {} clients were not served for {} although no fault was active (seed {seed}: from {} on)",
            count(clients.runs_unprovoked),
            plural(counted, "run"),
            clients.unprovoked_ms.as_ref().map_or_else(String::new, largest),
            ms(from)
        ));
    }
    out.extend(reported(s));
    if s.failovers.unwanted > 0 {
        out.push(format!(
            "{}: the primary could serve, clients waited longer than the fault lasted, or writes were lost without a \
             shorter outage",
            plural(s.failovers.unwanted, "unwanted failover")
        ));
    }
    out.extend(given_up(s));
    let longer =
        |open| format!("{}. A longer `duration` shows the end", left_undone(s, open, "under way at the end"));
    out.extend(s.under_way.as_ref().map(longer));
    out
}

/// `in 3 of 3 runs no earlier write survived`, and why.
pub(crate) fn nothing_left(s: &ScenarioSummary) -> Option<String> {
    let why = why_lost(s.rpo.writes_total, s.rpo.causes.storage, true);
    let empty = why.map_or_else(String::new, |why| format!(": {why}"));
    let runs = s.rpo.runs_with_nothing_left;
    let counted = s.runs - s.inert.min(s.runs);
    let said =
        || format!("in {} of {} no earlier write survived{empty}", count(runs), plural(counted, "run"));
    (runs > 0).then(said)
}

/// Where most lost writes went, unless the storage lost them.
pub(crate) fn lost_by_failover(s: &ScenarioSummary) -> Option<String> {
    let helps = match &*s.system {
        _ if s.is_pika => "",
        "sentinel" | "cluster" => {
            "; `min-replicas-to-write` shortens that (if the failover was planned, `client pause` prevents it)"
        }
        _ => "",
    };
    let why = by_failover(s.rpo.writes_total, &s.rpo.causes)?;
    Some(format!("{why}{}", if is_by_stale_primary(s.rpo.writes_total, &s.rpo.causes) { helps } else { "" }))
}

/// `given up in 1 of 3 runs (seed 7): resharder: 2 slots not moved`
pub(crate) fn given_up(s: &ScenarioSummary) -> Option<String> {
    s.given_up.as_ref().map(|given_up| left_undone(s, given_up, "given up"))
}

fn left_undone(s: &ScenarioSummary, left: &UnfinishedWork, when: &str) -> String {
    let runs = plural(s.runs, "run");
    let what = left.what.join("; ");
    format!("{when} in {} of {runs} (seed {}): {what}", count(left.runs), left.seed)
}

/// `no replica was promoted in 3 of 5 runs: 2 of 3 sentinels were down, and the rest are not a majority`
pub(crate) fn not_promoted(s: &ScenarioSummary) -> Option<String> {
    let without = s.clients.runs_without_promotion;
    let counted = s.runs - s.inert.min(s.runs);
    let said = || format!("no replica was promoted in {} of {}", count(without), plural(counted, "run"));
    (without > 0).then(|| said() + &reasons(&s.clients))
}

/// What clients reported most often while they were not served.
pub(crate) fn reported(s: &ScenarioSummary) -> Option<String> {
    // The first of equals: which server it names differs from run to run.
    let (text, runs) = s.clients.reported.iter().rev().max_by_key(|(_, runs)| **runs)?;
    let counted = s.runs - s.inert.min(s.runs);
    Some(format!("clients reported in {} of {}: {text}", count(*runs), plural(counted, "run")))
}

/// The reasons for which no replica was promoted, the most frequent first; nothing if none is known.
fn reasons(clients: &ClientsSummary) -> String {
    let mut known: Vec<(&String, u64)> =
        clients.why_without_promotion.iter().map(|(why, runs)| (why, *runs)).collect();
    known.compact_sort_by_key(|(_, runs)| std::cmp::Reverse(*runs));
    let all = clients.runs_without_promotion;
    let said = |(why, runs): &(&String, u64)| match *runs == all {
        true => (*why).clone(),
        false => format!("{why} (in {})", plural(*runs, "run")),
    };
    let logged = clients.first_logged_reasons.as_ref().map(|(seed, reasons)| {
        let lines = reasons.iter().map(quoted).collect::<Vec<_>>().join("; ");
        if all > 1 { format!("with seed {seed}, {lines}") } else { lines }
    });
    let known: Vec<String> = known.iter().map(said).chain(logged).collect();
    if known.is_empty() { String::new() } else { format!(": {}", known.join("; ")) }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::analysis::summarise::summarise;
    use crate::result::{RunLine, Seed};
    use firedrill_checkers::measure::Span;

    fn runs(change: impl Fn(&mut Measurement)) -> Vec<RunLine> {
        let mut line = RunLine { seed: Seed(7), ..RunLine::default() };
        line.measurement.rto.first = Some(Span { ms: 17_200.0, censored: false });
        line.measurement.rto.outage = true;
        line.measurement.failover.count = 1;
        line.measurement.probes_apart = true;
        change(&mut line.measurement);
        vec![line; 3]
    }

    fn span(ms: f64, censored: bool) -> Option<Span> {
        Some(Span { ms, censored })
    }

    #[test]
    fn answers_that_did_not_last_are_told_from_the_time_without_any() {
        let s = summarise(&runs(|m| {
            m.clients.no_answer = span(5_700.0, false);
            m.rpo.span_ms = Some(11_050.0);
        }));
        assert_eq!(answered_earlier(&s).map(largest).as_deref(), Some("5.70 s"));
        assert!(answers_did_not_last(&s));
    }

    #[test]
    fn counts_that_include_the_probes_are_named_as_such() {
        let said = |probes_apart| {
            remarks(&summarise(&runs(|m| {
                m.rpo.writes = Some(9);
                m.probes_apart = probes_apart;
            })))
            .concat()
        };
        assert!(said(false).contains("include the probes") && said(true).is_empty());
    }

    #[test]
    fn the_loss_of_everything_is_no_loss_of_some_writes() {
        let mut lines = runs(|m| {
            m.rpo.writes = Some(2_639);
            m.rpo.everything = true;
            m.rpo.causes.storage = 2_639;
        });
        let empty = ": a server came back without its data and was the primary";
        let all = "in 3 of 3 runs no earlier write survived".to_owned();
        assert_eq!(remarks(&summarise(&lines)), [all + empty]);
        lines.iter_mut().for_each(|line| line.measurement.rpo.everything = false);
        let unsaved = "the lost writes were not on disk yet when their server went down";
        assert_eq!(remarks(&summarise(&lines)), [unsaved]);
        let s = ScenarioSummary { system: "memgraph".to_owned(), ..summarise(&lines) };
        assert!(remarks(&s)[0].contains("; `storage-wal-file-flush-every-n-tx` limits"), "{:?}", remarks(&s));
        assert_eq!(
            cause_of(&lines[0].measurement, "rpo.writes == 0").as_deref(),
            Some(&*unsaved.replace("7,917", "2,639"))
        );
        assert_eq!(cause_of(&lines[0].measurement, "rto.max <= 1s"), None);
        lines.iter_mut().for_each(|line| line.measurement.rpo.causes.storage = 12);
        assert!(remarks(&summarise(&lines)).is_empty(), "most were lost otherwise");
    }

    #[test]
    fn the_way_on_which_most_writes_were_lost_is_named() {
        let said = |stale_primary, unreplicated| {
            lost_by_failover(&summarise(&runs(|m| {
                m.rpo.writes = Some(100);
                m.rpo.causes.stale_primary = stale_primary;
                m.rpo.causes.unreplicated = unreplicated;
            })))
        };
        assert!(said(90, 10).is_some_and(|text| text.starts_with("the old primary went on")));
        assert!(said(10, 90).is_some_and(|text| text.starts_with("the promoted replica")));
        assert_eq!(said(10, 10), None);
    }

    #[test]
    fn a_recovery_that_is_only_the_end_of_the_fault_is_called_that() {
        let healed = |count| {
            remarks(&summarise(&runs(|m| {
                m.failover.count = count;
                m.rto.after_heal = span(600.0, false);
            })))
        };
        assert_eq!(
            healed(0),
            [
                "no failover took place in 3 of 3 runs: the same primary served writes again after the fault had ended"
            ]
        );
        assert!(healed(1).is_empty());
    }

    #[test]
    fn the_reason_why_no_replica_was_promoted_is_given() {
        let of = |at, voters, down| Some(FailoverBlocker { at, voters, down, of: 3 });
        let mut lines = runs(|m| {
            m.failover.count = 0;
            m.rto.after_heal = span(600.0, false);
            m.failover.hindrance = of(FailoverRequirement::Majority, Voters::Primaries, 2);
        });
        let note = |lines: &[RunLine]| remarks(&summarise(lines)).concat();
        let majority = "2 of 3 primaries were down, and the rest are not a majority";
        let told = note(&lines);
        assert!(told.contains(&format!("in 3 of 3 runs: {majority}; writes were not served")), "{told}");
        lines[0].measurement.failover.hindrance = of(FailoverRequirement::Election, Voters::Sentinels, 1);
        let told = note(&lines);
        let both = format!("{majority} (in 2 runs); no sentinel got the votes of a majority (in 1 run); ");
        assert!(told.contains(&both), "{told}");
    }

    #[test]
    fn what_a_run_leaves_undone_is_reported_with_what_is_left() {
        let mut lines = runs(|m| m.under_way = vec!["resharder: 34 slots left to move".to_owned()]);
        lines[0].measurement.given_up.push("resharder: 2 slots not moved: an error".to_owned());
        assert_eq!(
            remarks(&summarise(&lines)),
            [
                "given up in 1 of 3 runs (seed 7): resharder: 2 slots not moved: an error",
                "under way at the end in 3 of 3 runs (seed 7): resharder: 34 slots left to move. A longer `duration` shows the end",
            ]
        );
    }

    #[test]
    fn a_client_that_hangs_longer_than_the_probes_is_reported() {
        let wait = |ms| remarks(&summarise(&runs(|m| m.clients.longest_wait = span(ms, false))));
        assert_eq!(
            wait(930_000.0),
            ["one client got no answer for 15 min 30 s, including its later requests"]
        );
        assert!(wait(17_400.0).is_empty());
    }

    #[test]
    fn clients_that_all_hang_are_counted_and_kept_apart_from_the_recovery_of_the_service() {
        let s = |clients, cut_off, ms| {
            summarise(&runs(|m| {
                let span = Span { ms, censored: false };
                m.clients.all_waited = Some(AllWaited { span, clients, cut_off });
                m.clients.no_answer = Some(span);
                m.clients.longest_wait = Some(span);
            }))
        };
        let back = "for an answer, though the service was back after 17.2 s";
        assert_eq!(remarks(&s(4, 0, 930_000.0)), [format!("all 4 clients waited 15 min 30 s {back}")]);
        assert_eq!(
            remarks(&s(1, 2, 40_000.0)),
            [format!("the only client that was not isolated waited 40.0 s {back}")]
        );
        assert!(remarks(&s(4, 0, 17_400.0)).is_empty());
    }

    #[test]
    fn clients_that_are_not_served_without_a_fault_are_reported_with_a_seed() {
        let s = summarise(&runs(|m| {
            m.clients.unprovoked = span(72_400.0, true);
            m.clients.unprovoked_from_ms = Some(18_050.0);
        }));
        let expected = "in 3 of 3 runs clients were not served for > 72.4 s although no fault was active \
                        (seed 7: from 18.1 s on)";
        assert_eq!(remarks(&s), [expected]);
    }
}
