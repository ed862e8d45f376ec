//! Resolves host names for each zone, and applies the faults that change the answers.

use super::{FaultId, HostIndex};
use firedrill_contract::Ipv4Addr;
use firedrill_contract::flat::{FlatMap, FlatSet};
use serde::{Deserialize, Serialize};
use std::cell::RefCell;
use std::time::Duration;

/// What a name means where.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub enum Resolution {
    Ip(Ipv4Addr),
    Unknown,
    /// An address that nothing answers, not even with a refusal.
    BlackHole,
}

/// The faults that affect a machine's DNS lookups.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub enum LookUpTrouble {
    /// Each takes so much longer.
    Slow(Duration),
    /// None has a result.
    Failing,
    /// No server answers: the resolver gives up after `SILENCE`.
    Silent,
    /// Answers are those of the moment at which this began.
    Stale,
    /// The machine's own names do not exist. Only the world of real programs knows which names these are.
    OwnNameMissing,
}

/// Two attempts of five seconds, as glibc makes them.
const SILENCE: Duration = Duration::from_secs(10);

/// The resolver of every zone.
#[derive(Clone, Debug, Default)]
pub struct Names {
    book: Book,
    /// Names that mean something else since a fault.
    changed: FlatMap<(String, String), FaultId>,
    troubles: Vec<(FaultId, HostIndex, LookUpTrouble, Option<Book>)>,
    /// Names that only one port can be reached by, and the port of the machine that it leads to.
    published: FlatMap<String, (u16, u16)>,
    /// How often somebody was told so.
    told: RefCell<FlatMap<FaultId, u64>>,
}

/// What names mean at a moment.
#[derive(Clone, Debug, Default)]
struct Book {
    by_zone: FlatMap<(String, String), Resolution>,
    everywhere: FlatMap<String, Resolution>,
    /// Addresses that no name means for now, by the fault that did it.
    hidden: FlatMap<Ipv4Addr, FaultId>,
    /// Names that lead to no node for now; the last one counts.
    withdrawn: Vec<(FaultId, (String, String), Resolution)>,
}

/// A name that is written as an address stands for a virtual one, which leads to its machine without a DNS server.
fn is_address(name: &str) -> bool {
    name.parse::<Ipv4Addr>().is_ok()
}

impl Book {
    /// The meaning, and the fault that hides another one.
    fn meaning(&self, place: &(String, String)) -> (Resolution, Option<FaultId>) {
        if let Some((fault, _, meaning)) = self.withdrawn.iter().rfind(|(_, withdrawn, _)| withdrawn == place)
        {
            return (*meaning, Some(*fault));
        }
        let here = self.by_zone.get(place).or_else(|| self.everywhere.get(&place.1));
        match here.copied().unwrap_or(Resolution::Unknown) {
            Resolution::Ip(ip) if self.hidden.contains_key(&ip) => {
                (Resolution::Unknown, self.hidden.get(&ip).copied())
            }
            meaning => (meaning, None),
        }
    }
}

impl Names {
    /// Resolve `name` so in one zone.
    pub fn in_zone(&mut self, zone: &str, name: &str, to: Resolution) {
        self.book.by_zone.insert((zone.to_owned(), name.to_owned()), to);
    }

    /// Names that one zone resolves in its own way mean the same in another, unless they mean something there.
    pub fn resolve_alike(&mut self, like: &str, zone: &str) {
        let there = self.book.by_zone.iter().filter(|((place, _), _)| place == like);
        let copied: Vec<_> =
            there.map(|((_, name), meaning)| ((zone.to_owned(), name.clone()), *meaning)).collect();
        copied.into_iter().for_each(|(place, meaning)| {
            self.book.by_zone.entry(place).or_insert(meaning);
        });
    }

    /// Resolve `name` so in every zone that says nothing else.
    pub fn everywhere(&mut self, name: &str, to: Resolution) {
        self.book.everywhere.insert(name.to_owned(), to);
    }

    /// Whoever dials `name` reaches the machine's port `inner` at port `outer`, and is refused at every other port: a Service of
    /// type NodePort.
    pub fn publish(&mut self, name: &str, outer: u16, inner: u16) {
        self.published.insert(name.to_owned(), (outer, inner));
    }

    /// The machine's port that a dial of `name` leads to. Nothing listens at port 0.
    pub fn port(&self, name: &str, dialled: u16) -> u16 {
        match self.published.get(name) {
            Some((outer, inner)) if *outer == dialled => *inner,
            Some(_) => 0,
            None => dialled,
        }
    }

    /// By a fault, `name` means something else in one zone: another address for good, or no node until [`Names::undo`]. Who asks for it
    /// from now on shows the effect.
    pub fn change(&mut self, fault: FaultId, zone: &str, name: &str, to: Resolution) {
        let place = (zone.to_owned(), name.to_owned());
        if self.book.meaning(&place).0 == to {
            return;
        }
        if matches!(to, Resolution::Ip(_)) {
            self.book.withdrawn.retain(|(_, withdrawn, _)| *withdrawn != place);
            self.in_zone(zone, name, to);
            self.changed.insert(place, fault);
        } else {
            self.book.withdrawn.push((fault, place, to));
        }
    }

    /// By a fault, names that mean this address mean nothing for now.
    pub fn hide(&mut self, fault: FaultId, ip: Ipv4Addr) {
        self.book.hidden.insert(ip, fault);
    }

    /// Names that meant the one address, or nothing for now, mean the other.
    pub fn point(&mut self, from: Ipv4Addr, to: Ipv4Addr) {
        self.book.hidden.remove(&from);
        for meaning in self.book.by_zone.values_mut().chain(self.book.everywhere.values_mut()) {
            if *meaning == Resolution::Ip(from) {
                *meaning = Resolution::Ip(to);
            }
        }
    }

    /// A machine gets other answers until [`Names::undo`].
    pub fn trouble(&mut self, fault: FaultId, host: HostIndex, trouble: LookUpTrouble) {
        let stale = (trouble == LookUpTrouble::Stale).then(|| self.book.clone());
        self.troubles.push((fault, host, trouble, stale));
    }

    /// The machines that this fault troubled get right answers again, and names that it withdrew are back.
    pub fn undo(&mut self, fault: FaultId) {
        self.book.withdrawn.retain(|(by, ..)| *by != fault);
        self.troubles.retain(|(by, ..)| *by != fault);
    }

    /// How often somebody was told another meaning because of this fault.
    pub fn effects(&self, fault: FaultId) -> u64 {
        self.told.borrow().get(&fault).copied().unwrap_or(0)
    }

    fn count(&self, fault: FaultId) {
        *self.told.borrow_mut().entry(fault).or_default() += 1;
    }

    /// What `name` means in `zone`.
    pub fn resolve(&self, zone: &str, name: &str) -> Resolution {
        let place = (zone.to_owned(), name.to_owned());
        let (meaning, hidden_by) = self.book.meaning(&place);
        self.changed.get(&place).into_iter().chain(&hidden_by).for_each(|fault| self.count(*fault));
        meaning
    }

    /// What a machine in `zone` learns, and how long it takes.
    pub fn look_up(&self, host: HostIndex, zone: &str, name: &str) -> (Resolution, Duration) {
        let mut meaning = self.resolve(zone, name);
        let mut took = Duration::ZERO;
        let troubles =
            self.troubles.iter().filter(|(_, troubled, ..)| *troubled == host && !is_address(name));
        for (fault, _, trouble, stale) in troubles {
            let right = meaning;
            match trouble {
                LookUpTrouble::Slow(span) => took += *span,
                LookUpTrouble::Failing => meaning = Resolution::Unknown,
                LookUpTrouble::Silent => {
                    meaning = Resolution::Unknown;
                    took += SILENCE;
                }
                LookUpTrouble::OwnNameMissing => continue,
                LookUpTrouble::Stale => {
                    let place = (zone.to_owned(), name.to_owned());
                    meaning = stale.as_ref().map_or(right, |book| book.meaning(&place).0);
                }
            }
            if meaning != right || !took.is_zero() {
                self.count(*fault);
            }
        }
        (meaning, took)
    }

    /// Whether a machine's lookups get no answer at all, and whether they get an error in place of one.
    pub fn outage_of(&self, host: HostIndex) -> (bool, bool) {
        let has = |kind| {
            self.troubles.iter().any(|(_, troubled, trouble, _)| *troubled == host && *trouble == kind)
        };
        (has(LookUpTrouble::Silent), has(LookUpTrouble::Failing))
    }

    /// The faults that hide a machine's own names from it.
    fn hiding_own_name(&self, host: HostIndex) -> impl Iterator<Item = FaultId> {
        let troubles = self.troubles.iter();
        troubles
            .filter(move |(_, troubled, trouble, _)| {
                (*troubled, *trouble) == (host, LookUpTrouble::OwnNameMissing)
            })
            .map(|(fault, ..)| *fault)
    }

    /// Whether a machine cannot resolve its own names now.
    pub fn misses_own_name(&self, host: HostIndex) -> bool {
        self.hiding_own_name(host).next().is_some()
    }

    /// Counts a lookup that failed because the machine's own names are missing.
    pub fn count_missed_own_name(&self, host: HostIndex) {
        self.hiding_own_name(host).for_each(|fault| self.count(fault));
    }

    /// All host names, and the zones that resolve some of them in their own way.
    pub fn known(&self) -> (FlatSet<String>, FlatSet<String>) {
        let (zones, names): (FlatSet<String>, FlatSet<String>) = self.book.by_zone.keys().cloned().unzip();
        let everywhere = self.book.everywhere.keys().filter(|name| !is_address(name)).cloned();
        (names.into_iter().chain(everywhere).collect(), zones)
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    const FIRST: Ipv4Addr = Ipv4Addr::new(10, 1, 0, 1);
    const SECOND: Ipv4Addr = Ipv4Addr::new(10, 1, 16, 1);
    const HERE: HostIndex = HostIndex(3);

    fn names() -> Names {
        let mut names = Names::default();
        names.everywhere("data-1", Resolution::Ip(FIRST));
        names
    }

    #[test]
    fn a_hidden_name_means_nothing_until_its_machine_is_back() {
        let mut names = names();
        names.hide(FaultId(1), FIRST);
        assert_eq!(names.resolve("a", "data-1"), Resolution::Unknown);
        assert_eq!(names.effects(FaultId(1)), 1);
        names.point(FIRST, SECOND);
        assert_eq!(names.resolve("a", "data-1"), Resolution::Ip(SECOND));
    }

    #[test]
    fn a_withdrawn_name_is_back_when_the_fault_heals_and_a_new_address_stays() {
        let mut names = names();
        names.change(FaultId(1), "a", "data-1", Resolution::Unknown);
        assert_eq!(names.resolve("a", "data-1"), Resolution::Unknown);
        assert_eq!(names.resolve("b", "data-1"), Resolution::Ip(FIRST));
        names.undo(FaultId(1));
        assert_eq!(names.resolve("a", "data-1"), Resolution::Ip(FIRST));
        assert_eq!(names.effects(FaultId(1)), 1);
        names.change(FaultId(2), "a", "data-1", Resolution::BlackHole);
        names.change(FaultId(3), "a", "data-1", Resolution::Ip(SECOND));
        names.undo(FaultId(2));
        names.undo(FaultId(3));
        assert_eq!(names.resolve("a", "data-1"), Resolution::Ip(SECOND));
    }

    #[test]
    fn a_published_name_leads_to_its_port_only() {
        let mut names = names();
        assert_eq!(names.port("data-1", 7687), 7687);
        names.publish("data-1", 31_000, 7687);
        assert_eq!((names.port("data-1", 31_000), names.port("data-1", 7687)), (7687, 0));
    }

    #[test]
    fn a_stale_resolver_answers_as_before_until_the_fault_heals() {
        let mut names = names();
        names.trouble(FaultId(2), HERE, LookUpTrouble::Stale);
        names.point(FIRST, SECOND);
        assert_eq!(names.look_up(HERE, "a", "data-1"), (Resolution::Ip(FIRST), Duration::ZERO));
        assert_eq!(names.look_up(HostIndex(4), "a", "data-1").0, Resolution::Ip(SECOND));
        names.undo(FaultId(2));
        assert_eq!(names.look_up(HERE, "a", "data-1").0, Resolution::Ip(SECOND));
        assert_eq!(names.effects(FaultId(2)), 1);
    }

    #[test]
    fn without_a_name_server_a_look_up_fails_after_ten_seconds() {
        let mut names = names();
        names.trouble(FaultId(0), HERE, LookUpTrouble::Silent);
        assert_eq!(names.look_up(HERE, "a", "data-1"), (Resolution::Unknown, Duration::from_secs(10)));
    }
}
