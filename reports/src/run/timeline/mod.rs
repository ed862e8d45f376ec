//! Renders the timeline of one run as the numbered lines that `replay` prints. It lists the faults, role
//! changes, steps of the failover, the first bad and first good probe, and violations, in order of time.

mod addresses;
mod holds;
pub(crate) mod votes;

use super::entries;
use super::lanes::{failure_word, judged_outage, label_of, lanes, moment, node_name, role_word};
use crate::analysis::clients::{UNPROVOKED_MS, why_lost, why_unserved};
use crate::result::ViolationAt;
use crate::text::{ms, printable, since};
use firedrill_checkers::measure::{FailoverRequirement, Measurement};
use firedrill_checkers::meter::{MeterOptions, lost_writes};
use firedrill_checkers::record::{
    Fact, Failure, Instant, Life, Mark, NodeClass, NodeIndex, Note, Operation, Outcome, Purpose, Records,
    Role, SENT_AGAIN, SimTime,
};
use firedrill_contract::flat::FlatMap;
use firedrill_contract::terms::CompactSort;
use std::collections::BTreeSet;

/// Lines of a timeline that is not verbose: what fits on a screen.
pub const LINES_MAX: usize = 30;

/// How much a line matters; the least of them go first when a timeline is too long.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub enum Weight {
    /// What led to the state before the first fault; told only on request.
    Background,
    /// What many nodes say of the same change.
    Repeated,
    /// Notes, epochs of bystanders, followers' roles.
    Detail,
    /// Role changes and steps that are repeated or undone.
    Step,
    /// A failover's first step of each kind, and changes of the primary.
    Turn,
    /// Faults, heals, probes, violations: never left out.
    Key,
}

/// One line of a timeline.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Line {
    /// When.
    pub at: SimTime,
    /// What happened.
    pub text: String,
    /// How much it matters.
    pub weight: Weight,
    order: (SimTime, u64),
    /// A client said it.
    by_client: bool,
    /// It stays, however many other lines the timeline has.
    is_pinned: bool,
    /// It repeats a line of a node's log.
    pub(crate) is_log: bool,
}

impl Line {
    /// Whether it reports what clients or checks noticed, which follows from an event of the system and decides nothing.
    pub fn is_symptom(&self) -> bool {
        let symptoms = [
            "first bad probe",
            "first refused probe",
            "first acknowledged probe",
            "first good probe",
            "no good probe",
        ];
        let others = ["clients get ", "still no answer", "no request ever", "VIOLATION"];
        self.by_client || symptoms.iter().chain(&others).any(|symptom| self.text.starts_with(symptom))
    }
}

/// The events of a run in order of time, and the number of events that were left out.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct Timeline {
    /// The lines.
    pub lines: Vec<Line>,
    /// Events that were left out to keep it short.
    pub left_out: usize,
}

/// Tells a run. `violations` are moments that a judge knows; an overlap of two writable primaries is told anyway.
pub fn timeline(
    records: &Records,
    measured: Option<&Measurement>,
    violations: &[ViolationAt],
    verbose: bool,
) -> Timeline {
    let lines = told(records, measured, violations);
    if verbose { Timeline { lines, left_out: 0 } } else { shortened(lines, LINES_MAX) }
}

/// The same in so many lines at most.
pub fn story_within(
    lines_max: usize,
    records: &Records,
    measured: Option<&Measurement>,
    violations: &[ViolationAt],
) -> Timeline {
    shortened(told(records, measured, violations), lines_max)
}

fn told(records: &Records, measured: Option<&Measurement>, violations: &[ViolationAt]) -> Vec<Line> {
    let first_fault = records.journal.faults.iter().map(|fault| fault.began).min();
    let mut teller = TimelineBuilder { records, first_fault, lines: Vec::new() };
    teller.start();
    teller.faults();
    teller.life();
    teller.stacks();
    teller.observations();
    teller.conflicts(measured);
    teller.addresses();
    teller.holds();
    teller.probes(measured);
    teller.account(measured);
    teller.storage(measured);
    teller.split_votes(measured);
    teller.failed_properties(measured);
    for violation in violations {
        teller.add(after_all(violation.at), Weight::Key, format!("VIOLATION  {}", violation.what));
    }
    let mut lines = teller.lines;
    lines.compact_sort_by(|a, b| (a.order, &a.text).cmp(&(b.order, &b.text)));
    lines
}

/// An epoch as people read it: one that counts within a larger one, such as a term, is `2.4`.
fn shown(epoch: u64) -> String {
    match (epoch >> 32, epoch & u64::from(u32::MAX)) {
        (0, epoch) => epoch.to_string(),
        (term, number) => format!("{term}.{number}"),
    }
}

/// A position behind every event of the same time.
fn after_all(at: SimTime) -> Instant {
    Instant { at, seq: u64::MAX }
}

/// Leaves out the lightest lines, the latest of them first, until the timeline fits a screen.
fn shortened(mut lines: Vec<Line>, lines_max: usize) -> Timeline {
    let total = lines.len();
    lines.retain(|line| line.weight > Weight::Background);
    // A part of what many nodes say would only fill the screen.
    if lines.len() > lines_max {
        lines.retain(|line| line.weight > Weight::Repeated);
    }
    for weight in [Weight::Detail, Weight::Step, Weight::Turn] {
        while lines.len() > lines_max
            && let Some(at) = lines.iter().rposition(|line| line.weight == weight)
        {
            lines.remove(at);
        }
    }
    // Hundreds of faults (a flapping link) are all keys: the beginning is told, the number of the rest too.
    while lines.len() > lines_max
        && let Some(at) = lines.iter().rposition(|line| !line.is_pinned)
    {
        lines.remove(at);
    }
    Timeline { left_out: total - lines.len(), lines }
}

impl Timeline {
    /// The timeline as numbered text, one event per line.
    pub fn to_text(&self) -> String {
        self.to_text_since(None)
    }

    /// The same with times that count from a fault.
    pub fn to_text_since(&self, zero: Option<SimTime>) -> String {
        let width = self.lines.len().to_string().len().max(2);
        let times: Vec<String> = self.lines.iter().map(|line| since(zero, line.at)).collect();
        let wide = times.iter().map(String::len).max().unwrap_or(0);
        let mut out = String::new();
        for (number, (line, time)) in self.lines.iter().zip(&times).enumerate() {
            out.push_str(&format!("{:>width$}  {time:>wide$}  {}\n", number + 1, printable(&line.text)));
        }
        if self.left_out > 0 {
            out.push_str(&format!(
                "{:>width$}  {} minor events left out (--all shows them)\n",
                "..", self.left_out
            ));
        }
        out
    }
}

struct TimelineBuilder<'a> {
    records: &'a Records,
    first_fault: Option<Instant>,
    lines: Vec<Line>,
}

impl TimelineBuilder<'_> {
    fn add(&mut self, instant: Instant, weight: Weight, text: String) {
        self.lines.push(Line {
            at: instant.at,
            text,
            weight,
            order: (instant.at, instant.seq),
            by_client: false,
            is_pinned: false,
            is_log: false,
        });
    }

    fn name(&self, node: NodeIndex) -> String {
        node_name(self.records, node)
    }

    /// The roles just before the first fault, or the first ones where there is none, in one line.
    fn start(&mut self) {
        let mut roles: FlatMap<(NodeIndex, u16), Role> = FlatMap::new();
        let mut at = None;
        for o in &self.records.observations {
            let Fact::Role(role) = o.fact else { continue };
            at = at.or(Some(o.instant));
            match self.first_fault {
                Some(fault) if o.instant < fault => drop(roles.insert((o.node, o.shard.0), role)),
                Some(_) => {}
                None => drop(roles.entry((o.node, o.shard.0)).or_insert(role)),
            }
        }
        let mut by_role: FlatMap<Role, Vec<String>> = FlatMap::new();
        for ((node, _), role) in &roles {
            let names = by_role.entry(*role).or_default();
            let name = self.name(*node);
            // One that moved to another shard has a role in both.
            if !names.contains(&name) {
                names.push(name);
            }
        }
        let words: Vec<String> = by_role
            .iter()
            .map(|(role, names)| format!("{} {}", role_word(*role), names.join(", ")))
            .collect();
        // Told at the moment of the fault, whose own line sorts behind it.
        let told_at = self.first_fault.map(|fault| Instant { at: fault.at, seq: 0 }).or(at);
        if let Some(told_at) = told_at
            && !words.is_empty()
        {
            self.add(told_at, Weight::Key, words.join("; "));
        }
    }

    /// How much an event of a node weighs: before the first fault it is background.
    fn weight(&self, instant: Instant, weight: Weight) -> Weight {
        let before = self.first_fault.is_some_and(|fault| instant < fault);
        if before { Weight::Background } else { weight }
    }

    fn faults(&mut self) {
        for fault in &self.records.journal.faults {
            let kind = if fault.planned { "ACTION" } else { "FAULT" };
            let label = label_of(fault);
            let proof = if fault.effects == 0 { "  (no effect)" } else { "" };
            self.add(fault.began, Weight::Key, format!("{kind}  {label}{proof}"));
            if let Some(healed) = fault.healed {
                self.add(healed, Weight::Key, format!("HEALED  end of the fault \"{label}\""));
            }
        }
        for how in self.records.journal.shortened.values() {
            self.add(after_all(self.records.healed), Weight::Key, format!("SHORTENED  {how}"));
        }
    }

    /// Adds the first failure of each broken property. Only the earliest ones are pinned, because the others often follow from them.
    fn failed_properties(&mut self, measured: Option<&Measurement>) {
        const PINNED_MAX: usize = 5;
        let properties = measured.and_then(Measurement::properties);
        let mut failures = Vec::from_iter(properties.into_iter().flat_map(|it| it.failures()));
        failures.compact_sort_by_key(|(_, failure)| failure.at);
        for (rank, (property, failure)) in failures.into_iter().enumerate() {
            let separator = if failure.details.is_empty() { "" } else { ": " };
            let what = property.describe_with_calls(failure);
            let text = format!("VIOLATION  {what}{separator}{}", failure.details);
            self.add(after_all(failure.at), Weight::Key, text);
            if let Some(line) = self.lines.last_mut() {
                line.is_pinned = rank < PINNED_MAX;
            }
        }
    }

    /// Process life, where no fault has told it already: a fault and its effect on its target share their moment.
    fn life(&mut self) {
        let mut seen = BTreeSet::new();
        for event in &self.records.journal.life {
            // Real programs start a moment after the run, and their start is as ordinary as that of a model.
            let is_first_start = seen.insert(event.node) && self.records.programs.is_some();
            if is_first_start
                || event.instant.at == SimTime(0)
                || self.told_by_fault(event.instant.at, event.node)
            {
                continue;
            }
            let what = match event.life {
                Life::Up => "is up again",
                Life::Exited => "exits by itself",
                Life::Killed => "is killed",
                Life::HostLost => "goes down with its host",
                Life::Paused => "is paused",
                Life::Resumed => "is resumed",
                Life::Isolated => "is cut off",
                Life::Rejoined => "is no longer cut off",
            };
            self.add(event.instant, Weight::Turn, format!("{} {what}", self.name(event.node)));
        }
    }

    /// Names the innermost functions of each crash that has a stack.
    fn stacks(&mut self) {
        let records = self.records;
        for (index, crash) in records.programs.iter().flat_map(|programs| &programs.crashes).enumerate() {
            let Some(stack) = &crash.stack else { continue };
            let clause = stack.calls().map(|calls| format!(" in {calls}")).unwrap_or_default();
            // The crashes of a loop of restarts would fill the screen.
            let weight = if index == 0 { Weight::Key } else { Weight::Step };
            self.add(after_all(crash.at), weight, format!("{} got {}{clause}", crash.node, stack.event));
        }
    }

    fn told_by_fault(&self, at: SimTime, node: NodeIndex) -> bool {
        self.records.journal.faults.iter().any(|fault| {
            (fault.began.at == at || fault.healed.is_some_and(|healed| healed.at == at))
                && fault.targets.contains(&node)
        })
    }

    fn observations(&mut self) {
        let mut seen_marks: FlatMap<(Mark, Option<NodeIndex>), u32> = FlatMap::new();
        let mut epochs: FlatMap<NodeIndex, u64> = FlatMap::new();
        let mut roles: FlatMap<(NodeIndex, u16), Role> = FlatMap::new();
        let mut writable: FlatMap<(NodeIndex, u16), bool> = FlatMap::new();
        let mut primaries: FlatMap<u16, NodeIndex> = FlatMap::new();
        let (mut said, mut logged): (BTreeSet<&str>, BTreeSet<(NodeIndex, u64)>) = Default::default();
        for o in &self.records.observations {
            let name = self.name(o.node);
            let before = self.lines.len();
            match &o.fact {
                Fact::Role(role) => {
                    let before = roles.insert((o.node, o.shard.0), *role);
                    // A change of primaries that no fault explains is part of the timeline.
                    let new_primary = *role == Role::Primary
                        && primaries.insert(o.shard.0, o.node).is_some_and(|old| old != o.node);
                    if before.is_some() && before != Some(*role) {
                        let usual = if *role == Role::Primary { Weight::Turn } else { Weight::Step };
                        let weight = if new_primary { usual } else { self.weight(o.instant, usual) };
                        let epoch = epochs.get(&o.node).map(|epoch| format!(" (epoch {})", shown(*epoch)));
                        let text = format!("{name} is {}{}", role_word(*role), epoch.unwrap_or_default());
                        self.add(o.instant, weight, text);
                    }
                }
                Fact::Epoch(epoch) => {
                    let before = epochs.insert(o.node, *epoch);
                    if before.is_some() && before != Some(*epoch) {
                        let text = format!("{name} acts under epoch {}", shown(*epoch));
                        self.add(o.instant, self.weight(o.instant, Weight::Detail), text);
                    }
                }
                Fact::Mark { mark, about } => self.step(o.instant, o.node, *mark, *about, &mut seen_marks),
                Fact::Writable(now) => {
                    let before = writable.insert((o.node, o.shard.0), *now);
                    let new = before != Some(*now) && (before.is_some() || *now);
                    if new && o.instant.at > SimTime(0) {
                        let word = if *now { "accepts writes" } else { "accepts no more writes" };
                        self.add(o.instant, self.weight(o.instant, Weight::Step), format!("{name} {word}"));
                    }
                }
                // The whole line has a note of its own, and the cause of the outage quotes the reason.
                Fact::Note(note) if matches!(Note::parse(note), Note::FailoverBlocked(_)) => {}
                Fact::Note(note) if matches!(Note::parse(note), Note::Kubernetes(_)) => {
                    self.add(o.instant, self.weight(o.instant, Weight::Turn), note.clone())
                }
                Fact::Note(note) => {
                    // Real programs log much at once, and the first line of a second mostly says what it is about.
                    let mut is_first_of_second = || logged.insert((o.node, o.instant.at.0 / 1_000_000));
                    let is_first =
                        said.insert(note) && (self.records.programs.is_none() || is_first_of_second());
                    let usual = self.weight_of_note(o.node, is_first);
                    self.add(o.instant, self.weight(o.instant, usual), format!("{name}: {note}"));
                    self.lines[before].is_log = true;
                }
                Fact::Gauge { name: gauge, value } if gauge == SENT_AGAIN => {
                    let usual = if said.insert(gauge) { Weight::Turn } else { Weight::Repeated };
                    let text = format!("{name}: {}", self.sent_again(*value as usize));
                    self.add(o.instant, self.weight(o.instant, usual), text);
                }
                Fact::Gauge { .. } => {}
            }
            let by_client = self.records.topology.nodes[usize::from(o.node.0)].class.is_client();
            self.lines[before..].iter_mut().for_each(|line| line.by_client = by_client);
        }
    }

    /// What a client says of its server often explains an outage; the others say the same.
    fn weight_of_note(&self, node: NodeIndex, is_first: bool) -> Weight {
        match self.records.topology.nodes[node.0 as usize].class {
            NodeClass::Service => Weight::Step,
            _ if !is_first => Weight::Repeated,
            class if class.is_client() => Weight::Turn,
            _ => Weight::Detail,
        }
    }

    fn sent_again(&self, operation: usize) -> String {
        let value = self.records.history.operations.get(operation).and_then(|asked| asked.action.value());
        let what = value.map_or("a removal".to_owned(), |value| format!("the write of {value}"));
        format!("no answer to {what}: the client library sends it again")
    }

    /// A step of a failover; the first of its kind matters most.
    fn step(
        &mut self,
        at: Instant,
        node: NodeIndex,
        mark: Mark,
        about: Option<NodeIndex>,
        seen: &mut FlatMap<(Mark, Option<NodeIndex>), u32>,
    ) {
        let times = seen.entry((mark, about)).or_default();
        *times += 1;
        let usual = match (*times, mark) {
            (1, _) => Weight::Turn,
            (_, Mark::Routed) => Weight::Repeated,
            _ => Weight::Step,
        };
        let name = self.name(node);
        // In a switchover, a sentinel becomes the leader although it has declared no primary down.
        let runs_failover = mark == Mark::Elected
            && (seen.contains_key(&(Mark::Declared, about))
                || about != Some(node) && self.becomes_leader(node, at.at));
        let text = match about {
            Some(lost) if runs_failover => {
                format!("{name} is elected to run the failover of {}", self.name(lost))
            }
            _ => self.mark(&name, mark, about),
        };
        self.add(at, self.weight(at, usual), text);
    }

    fn becomes_leader(&self, node: NodeIndex, at: SimTime) -> bool {
        let mut own = self.records.observations.iter().filter(|it| it.node == node && it.instant.at == at);
        own.any(|it| it.fact == Fact::Role(Role::Leader))
    }

    fn mark(&self, name: &str, mark: Mark, about: Option<NodeIndex>) -> String {
        let whom = about.map_or("the primary".to_owned(), |node| self.name(node));
        let own = whom == name;
        match mark {
            Mark::Suspected => format!("{name} suspects {whom}"),
            Mark::Declared => format!("{name} declares {whom} down"),
            Mark::Elected if own => format!("{name} is elected to run the failover"),
            Mark::Elected => format!("{name} sees {whom} elected"),
            Mark::Fenced => format!("{name} knows {whom} fenced"),
            Mark::Promoting if own => format!("{name} promotes itself"),
            Mark::Promoting => format!("{name} promotes {whom}"),
            Mark::Promoted if own => format!("{name} is promoted"),
            Mark::Promoted => format!("{name} sees {whom} promoted"),
            Mark::Writable => format!("{name} accepts writes as the new primary"),
            Mark::Routed => format!("{name} sends clients to {whom}"),
            Mark::Settled => format!("{name} sees the failover settled"),
            Mark::Aborted => format!("{name} gives the failover up"),
        }
    }

    fn conflicts(&mut self, measured: Option<&Measurement>) {
        let is_unused = measured.is_some_and(|m| m.split_brain.is_harmless());
        let drawn =
            measured.into_iter().fold(lanes(self.records), |drawn, it| drawn.as_measured(self.records, it));
        for conflict in drawn.conflicts {
            let from = after_all(conflict.from);
            let length = ms((conflict.until.0 - conflict.from.0) as f64 / 1_000.0);
            let text = match is_unused {
                true => {
                    format!("two primaries for {length}, but {}", crate::analysis::damage::UNUSED)
                }
                false => format!("TWO PRIMARIES are writable for {length}"),
            };
            self.add(from, Weight::Key, text);
            if conflict.until < self.records.end {
                self.add(
                    after_all(conflict.until),
                    Weight::Key,
                    "only one primary accepts writes again".to_owned(),
                );
            }
        }
    }

    /// The first bad write probe after the fault, and the good one that ends the outage. The meter's own figure
    /// decides which one that is, because an acknowledged write may still have been lost.
    fn probes(&mut self, measured: Option<&Measurement>) {
        let records = self.records;
        let served_until = self.unprovoked(measured);
        let Some(fault) = super::lanes::outage_fault(records, measured) else { return };
        let is_of_logins = measured.and_then(judged_outage).is_some_and(|outage| outage.only_new_connections);
        let purpose = if is_of_logins { Purpose::NewConnection } else { Purpose::Probe };
        let probes = || records.history.operations.iter().filter(|o| o.purpose == purpose && o.is_write());
        let Some(bad) = probes().find(|o| o.invoked.at >= fault && !o.outcome.is_ok()) else { return };
        if measured.is_some_and(|measured| measured.never_served) {
            let text = "no request ever succeeded, not even before the fault".to_owned();
            return self.add(bad.invoked, Weight::Key, text);
        }
        if served_until.is_some_and(|(from, until)| (from..=until).contains(&bad.invoked.at)) {
            // Clients had no service before the fault: it is not to blame.
            return;
        }
        let completed = bad.completed.unwrap_or(bad.invoked);
        self.add(completed, Weight::Key, format!("first bad probe: {}", self.outcome(bad)));
        self.refused(bad);
        let first = measured.and_then(super::lanes::outage_length);
        let from = match first {
            Some(span) if span.censored => records.end,
            Some(span) => SimTime(fault.0 + (span.ms * 1_000.0).round() as u64),
            None => bad.invoked.at,
        };
        let answered = probes().filter(|o| o.invoked > bad.invoked && o.outcome.is_ok());
        let mut answered = answered.filter_map(|o| o.completed.map(|completed| (completed, o)));
        let early: Vec<_> = answered.clone().filter(|(completed, _)| completed.at < from).collect();
        if let Some((completed, early)) = self.first_lost(&early) {
            let text = format!("first acknowledged probe: {}, but lost later", self.outcome(early));
            self.add(completed, Weight::Key, text);
        }
        // A loss of all data has its cause where it happened.
        let cause = measured.filter(|measured| !measured.rpo.everything).and_then(why_unserved);
        if first.is_some_and(|span| span.censored) {
            self.cause(after_all(records.end), cause);
            let last = probes().rfind(|o| !o.outcome.is_ok()).unwrap_or(bad);
            let text = format!("no good probe until the end; the last one: {}", self.outcome(last));
            return self.add(after_all(records.end), Weight::Key, text);
        }
        if let Some((completed, good)) = answered.find(|(completed, _)| completed.at >= from) {
            self.cause(completed, cause);
            let out = ms((completed.at.0 - fault.0) as f64 / 1_000.0);
            let is_later = records.journal.faults.iter().all(|it| it.began.at != fault);
            let since = if is_later { "the last good one" } else { "the fault" };
            let mut text = format!("first good probe: {}", self.outcome(good));
            // The account has the length of the outage, which the workload or another client may have ended.
            if !measured.is_some_and(|it| it.rto.judges_longest) {
                text += &format!(", {out} after {since}");
            }
            self.add(completed, Weight::Key, text);
        }
    }

    /// Lists each outage at its end, and each loss where it was erased. A run with several failovers has more than the judged ones.
    fn account(&mut self, measured: Option<&Measurement>) {
        let Some(measured) = measured.filter(|measured| measured.rto.judges_longest) else { return };
        for outage in &measured.account.outages {
            let weight = if outage.elapsed_ms() >= UNPROVOKED_MS { Weight::Key } else { Weight::Repeated };
            self.add(
                after_all(moment(outage.end_ms)),
                weight,
                entries::outage(outage, self.records.topology.shards, ms),
            );
        }
        for loss in &measured.account.losses {
            let erased_ms = loss.erased_by.as_ref().map_or(loss.end_ms, |event| event.at_ms.max(loss.end_ms));
            self.add(after_all(moment(erased_ms)), Weight::Key, entries::loss(loss, ms));
        }
    }

    /// The first split vote is a cause, unless no candidate could have won. Further ones only repeat it.
    fn split_votes(&mut self, measured: Option<&Measurement>) {
        let hindrance = measured.and_then(|m| m.failover.hindrance);
        if hindrance.is_some_and(|hindrance| hindrance.at == FailoverRequirement::Majority) {
            return;
        }
        for (nth, split) in votes::split_votes(self.records).into_iter().enumerate() {
            let weight = if nth == 0 { Weight::Key } else { Weight::Repeated };
            self.add(after_all(split.at.at), weight, format!("CAUSE  {}", split.text));
        }
    }

    /// Adds the cause of a loss at the event of the worst one, or else where the first server came back.
    fn storage(&mut self, measured: Option<&Measurement>) {
        let Some(rpo) = measured.map(|m| &m.rpo) else { return };
        let why = rpo.writes.and_then(|lost| why_lost(lost, rpo.causes.storage, rpo.everything));
        let class = |node: NodeIndex| self.records.topology.nodes[usize::from(node.0)].class;
        let mut life = self.records.journal.life.iter().filter(|event| class(event.node) == NodeClass::Data);
        let ended = life.find(|event| matches!(event.life, Life::Exited | Life::Killed | Life::HostLost));
        let back = ended.and_then(|_| life.find(|event| event.life == Life::Up)).map(|event| event.instant);
        let erasure = measured.and_then(|m| m.account.worst_loss()?.erased_by.as_ref());
        if let Some(back) = erasure.map(|event| after_all(moment(event.at_ms))).or(back) {
            self.cause(back, why);
        }
    }

    /// Why nobody took over, told where clients were served again or the run ended.
    fn cause(&mut self, at: Instant, cause: Option<String>) {
        cause.into_iter().for_each(|cause| self.add(at, Weight::Key, format!("CAUSE  {cause}")));
    }

    /// A server that answers again and still refuses writes: the outage has another cause from then on.
    fn refused(&mut self, bad: &Operation) {
        let is_refused = |o: &&Operation| o.is_write() && o.outcome == Outcome::Fail(Failure::Unsafe);
        if is_refused(&bad) {
            return;
        }
        let operations = &self.records.history.operations;
        let mut later = operations.iter().filter(|o| o.purpose == Purpose::Probe && o.invoked > bad.invoked);
        if let Some(refused) = later.find(is_refused) {
            let text = format!("first refused probe: {}", self.outcome(refused));
            self.add(refused.completed.unwrap_or(refused.invoked), Weight::Key, text);
        }
    }

    /// The first of these writes that is missing at the end. Others were answered late, by another shard or on the cut side.
    fn first_lost<'o>(&self, acknowledged: &[(Instant, &'o Operation)]) -> Option<(Instant, &'o Operation)> {
        if acknowledged.is_empty() {
            return None;
        }
        let options = MeterOptions::default();
        let lost = lost_writes(self.records, &options)?;
        let lost: BTreeSet<Instant> = lost.iter().map(|write| write.invoked).collect();
        acknowledged.iter().find(|(_, write)| lost.contains(&write.invoked)).copied()
    }

    /// When clients were not served although no fault was active, if that took long enough to be reported.
    fn unprovoked(&mut self, measured: Option<&Measurement>) -> Option<(SimTime, SimTime)> {
        let clients = &measured?.clients;
        let span = clients.unprovoked.filter(|span| span.ms >= UNPROVOKED_MS)?;
        let time = |ms: f64| SimTime((ms * 1_000.0).round() as u64);
        let from = time(clients.unprovoked_from_ms?);
        let until = SimTime(from.0 + time(span.ms).0);
        let text = "clients get no more answers, although no fault is active".to_owned();
        self.add(after_all(from), Weight::Key, text);
        // The figure is a lower bound also if this outage has ended and a shorter one has not.
        let mut writes =
            self.records.history.operations.iter().filter(|it| it.is_write() && it.outcome.is_ok());
        let is_open = span.censored && !writes.any(|write| write.invoked.at > until);
        let text = if is_open { "still no answer at the end" } else { "clients get answers again" };
        self.add(after_all(until), Weight::Key, format!("{text}, {} later", ms(span.ms)));
        Some((from, until))
    }

    fn outcome(&self, operation: &Operation) -> String {
        let what = match &operation.outcome {
            Outcome::Ok(_) => "acknowledged".to_owned(),
            Outcome::Fail(Failure::Unsafe) => {
                "refused (too few replicas, a failed save, or no lease or quorum)".to_owned()
            }
            Outcome::Fail(why) => format!("failed, {}", failure_word(*why)),
            Outcome::Info(why) => format!("outcome unknown, {}", failure_word(*why)),
        };
        match operation.answered_by {
            Some(node) => format!("{} {what} by {}", self.name(operation.client), self.name(node)),
            None => format!("{} {what}", self.name(operation.client)),
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::sample;
    use firedrill_checkers::measure::Span;
    use firedrill_checkers::record::{Action, Returned};

    fn told(scenario: usize, verbose: bool) -> Timeline {
        let campaign = sample::campaign();
        let run = &campaign.scenarios[scenario].stored[0];
        timeline(&run.records, Some(&run.measurement), &run.violations, verbose)
    }

    #[test]
    fn an_epoch_within_a_term_has_two_small_numbers() {
        assert_eq!([shown(7), shown(2 << 32 | 4)], ["7", "2.4"]);
    }

    #[test]
    fn a_crash_is_told_in_order() {
        let text = told(0, false).to_text();
        let steps = [
            "FAULT  data-1: process killed",
            "first bad probe",
            "sentinel-1 suspects data-1",
            "sentinel-2 declares data-1 down",
            "sentinel-2 is elected",
            "sentinel-2 promotes data-2",
            "data-2 is primary",
            "first good probe",
            "HEALED",
        ];
        let at: Vec<Option<usize>> = steps.iter().map(|step| text.find(step)).collect();
        assert!(at.iter().all(Option::is_some) && at.is_sorted(), "{at:?}\n{text}");
        assert!(text.starts_with(" 1  20.400s  primary data-1; replica data-2, data-3; "), "{text}");
    }

    #[test]
    fn a_switchover_has_no_template_and_names_the_elected_sentinel() {
        let mut campaign = sample::campaign();
        let records = &mut campaign.scenarios[0].stored[0].records;
        records.journal.faults[0].label = "operator to sentinel-2: SENTINEL FAILOVER {group}".to_owned();
        records.observations.retain(|it| !matches!(it.fact, Fact::Mark { mark: Mark::Declared, .. }));
        let mut all = records.observations.iter_mut();
        let elected = all.find(|it| matches!(it.fact, Fact::Mark { mark: Mark::Elected, .. })).unwrap();
        elected.fact = Fact::Mark { mark: Mark::Elected, about: Some(NodeIndex(0)) };
        let mut leads = elected.clone();
        leads.fact = Fact::Role(Role::Leader);
        records.observations.push(leads);
        let text = timeline(records, None, &[], true).to_text();
        assert!(text.contains("sentinel-2 is elected to run the failover of data-1"), "{text}");
        assert!(!text.contains("{group}"), "{text}");
    }

    #[test]
    fn an_outage_that_began_before_the_fault_is_not_blamed_on_it() {
        let mut campaign = sample::campaign();
        let run = &mut campaign.scenarios[0].stored[0];
        run.measurement.clients.unprovoked = Some(Span { ms: 40_000.0, censored: true });
        run.measurement.clients.unprovoked_from_ms = Some(12_000.0);
        run.records.history.operations.retain(|operation| operation.invoked.at <= SimTime(52_000_000));
        let text = timeline(&run.records, Some(&run.measurement), &[], false).to_text();
        assert!(text.contains("12.000s  clients get no more answers, although no fault is active"), "{text}");
        assert!(text.contains("52.000s  still no answer at the end, 40.0 s later"), "{text}");
        assert!(!text.contains("first bad probe"), "{text}");
    }

    #[test]
    fn an_answer_that_did_not_last_does_not_end_the_outage() {
        let mut campaign = sample::campaign();
        let run = &mut campaign.scenarios[0].stored[0];
        run.measurement.rto.first = Some(Span { ms: 17_000.0, censored: false });
        let text = timeline(&run.records, Some(&run.measurement), &[], false).to_text();
        assert!(!text.contains("lost later"), "nothing shows that a write is lost: {text}");
        let nothing_left = Operation {
            purpose: Purpose::FinalRead { node: NodeIndex(1) },
            action: Action::Read,
            outcome: Outcome::Ok(Returned::List { shared: 0, tail: Vec::new() }),
            answered_by: Some(NodeIndex(1)),
            ..run.records.history.operations.last().expect("clients were at work").clone()
        };
        run.records.history.operations.push(nothing_left);
        let text = timeline(&run.records, Some(&run.measurement), &[], false).to_text();
        let order = [
            "first bad probe",
            "first acknowledged probe: probe-1 acknowledged, but lost later",
            "first good",
        ];
        let at: Vec<Option<usize>> = order.iter().map(|step| text.find(step)).collect();
        assert!(at.iter().all(Option::is_some) && at.is_sorted(), "{at:?}\n{text}");
    }

    #[test]
    fn two_primaries_and_the_violation_are_never_left_out() {
        let text = told(1, false).to_text();
        assert!(text.contains("TWO PRIMARIES are writable for 14.6 s"), "{text}");
        assert!(text.contains("VIOLATION  data-1 acknowledges"), "{text}");
    }

    #[test]
    fn a_long_timeline_is_cut_to_a_screen_and_says_so() {
        let mut campaign = sample::campaign();
        let records = &mut campaign.scenarios[0].stored[0].records;
        let note = records.observations[0].clone();
        for i in 0..500 {
            let mut note = note.clone();
            note.instant.at = SimTime(30_000_000);
            note.fact = Fact::Note(format!("note {i}"));
            records.observations.push(note);
        }
        let short = timeline(records, None, &[], false);
        let long = timeline(records, None, &[], true);
        assert_eq!(short.lines.len(), LINES_MAX);
        assert_eq!(short.left_out + LINES_MAX, long.lines.len());
        assert!(short.to_text().contains("FAULT") && short.to_text().contains("minor events left out"));
    }

    #[test]
    fn what_many_nodes_repeat_does_not_hide_what_one_says() {
        let mut campaign = sample::campaign();
        let records = &mut campaign.scenarios[0].stored[0].records;
        let first = records.observations[0].clone();
        for at in 0..500 {
            let mut routed = first.clone();
            routed.instant.at = SimTime(30_000_000 + at);
            routed.fact = Fact::Mark { mark: Mark::Routed, about: Some(NodeIndex(1)) };
            records.observations.push(routed);
        }
        let mut note = first;
        note.instant.at = SimTime(31_000_000);
        note.fact = Fact::Note("migrates to a primary without a replica".to_owned());
        records.observations.push(note);
        let text = timeline(records, None, &[], false).to_text();
        assert!(text.contains("migrates to a primary without a replica"), "{text}");
        assert!(text.matches("sends clients to data-2").count() < 3, "{text}");
    }

    #[test]
    fn what_led_to_the_first_state_is_background_but_a_change_of_primaries_is_not() {
        let mut campaign = sample::campaign();
        let records = &mut campaign.scenarios[0].stored[0].records;
        let mut early = records.observations[0].clone();
        // At the start data-1 is primary; the failover of the run itself comes much later.
        for (i, (node, role)) in
            [(1, Role::Primary), (1, Role::Replica), (0, Role::Primary)].into_iter().enumerate()
        {
            early.instant = Instant { at: SimTime(1_000 * (i as u64 + 1)), seq: 0 };
            early.node = NodeIndex(node);
            early.fact = Fact::Role(role);
            records.observations.insert(9 + i, early.clone());
        }
        let text = timeline(records, None, &[], false).to_text();
        assert!(text.contains("0.001s  data-2 is primary") && !text.contains("0.002s"), "{text}");
    }

    #[test]
    fn a_run_without_anything_is_an_empty_timeline() {
        assert_eq!(timeline(&Records::default(), None, &[], false).to_text(), "");
    }
}
