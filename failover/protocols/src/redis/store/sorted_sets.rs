//! This module implements the commands on sorted sets.

use super::Store;
use super::calls::{Outcome, done, error, span, syntax};
use crate::contract::WallTime;
use crate::redis::wire::message::{Error, Reply, Stored};
use crate::redis::wire::request::calls::Call;
use crate::redis::wire::scores::{Scores, parse_float, parse_score, score_text};
use alloc::boxed::Box;
use alloc::vec::Vec;
use core::ops::Range;

/// The set that a write changes: an empty one if there is no key.
fn writable<'a>(call: &Call, store: &'a mut Store) -> Result<&'a mut Scores, Error> {
    match store.stored_or(&call.keys[0], || Stored::Sorted(Box::default())) {
        Stored::Sorted(scores) => Ok(scores),
        _ => Err(Error::WrongType),
    }
}

fn readable<'a>(call: &Call, store: &'a Store, now: WallTime) -> Result<&'a Scores, Error> {
    static EMPTY: Scores = Scores::new();
    match store.stored(&call.keys[0], now) {
        None => Ok(&EMPTY),
        Some(Stored::Sorted(scores)) => Ok(scores),
        Some(_) => Err(Error::WrongType),
    }
}

fn double(score: f64) -> Reply {
    Reply::Double(score_text(score))
}

/// The options of ZADD.
#[derive(Default)]
struct Adding {
    only_new: bool,
    only_old: bool,
    only_greater: bool,
    only_less: bool,
    count_changed: bool,
    increment: bool,
}

impl Adding {
    /// The options, and how many words they are.
    fn of(call: &Call) -> Result<(Adding, usize), Error> {
        let (mut how, mut words) = (Adding { increment: call.name == "zincrby", ..Adding::default() }, 0);
        loop {
            match &*call.option(words) {
                b"nx" => how.only_new = true,
                b"xx" => how.only_old = true,
                b"gt" => how.only_greater = true,
                b"lt" => how.only_less = true,
                b"ch" => how.count_changed = true,
                b"incr" => how.increment = true,
                _ => break,
            }
            words += 1;
        }
        let rest = call.arguments.len() - words;
        let exclusive = [how.only_new, how.only_greater, how.only_less].iter().filter(|said| **said).count();
        if rest == 0 || rest % 2 == 1 {
            Err(syntax())
        } else if exclusive > 1 || (how.only_new && how.only_old) {
            Err(error("ERR these options are not compatible: use NX without XX, and one of NX, GT and LT"))
        } else if how.increment && rest > 2 {
            Err(error("ERR INCR takes one score and one member"))
        } else {
            Ok((how, words))
        }
    }

    /// The score that a member gets; `None` if a condition fails.
    fn score(&self, old: Option<f64>, given: f64) -> Result<Option<f64>, Error> {
        let Some(old) = old else { return Ok((!self.only_old).then_some(given)) };
        let new = if self.increment { old + given } else { given };
        if new.is_nan() && !self.only_new {
            return Err(error("ERR the sum of the scores is NaN"));
        }
        let fails = self.only_new || (self.only_greater && new <= old) || (self.only_less && new >= old);
        Ok((!fails).then_some(new))
    }
}

/// ZADD and ZINCRBY.
pub(super) fn add(call: &Call, store: &mut Store, _: WallTime) -> Outcome {
    let (how, options) = Adding::of(call)?;
    // One bad score refuses the whole command.
    let mut pairs = Vec::new();
    for pair in call.arguments[options..].as_chunks::<2>().0 {
        let score = parse_score(&pair[0]).ok_or_else(|| error("ERR the score is not a valid float"))?;
        pairs.push((&pair[1], score));
    }
    let scores = writable(call, store)?;
    let (before, mut changed, mut last) = (scores.len(), 0, None);
    for (member, given) in pairs {
        let old = scores.score(member);
        last = how.score(old, given)?;
        if let Some(new) = last.filter(|_| last != old) {
            scores.insert(member.clone(), new);
            changed += 1;
        }
    }
    let count = if how.count_changed { changed } else { scores.len() - before };
    let reply = if how.increment { last.map_or(Reply::Nil, double) } else { Reply::Integer(count as i64) };
    done(reply, changed > 0)
}

/// ZREM.
pub(super) fn remove(call: &Call, store: &mut Store, _: WallTime) -> Outcome {
    let scores = writable(call, store)?;
    let gone = call.arguments.iter().filter(|member| scores.remove(member)).count();
    done(Reply::Integer(gone as i64), gone > 0)
}

/// ZCARD, ZSCORE, ZRANK and ZREVRANK.
pub(super) fn look_up(call: &Call, store: &mut Store, now: WallTime) -> Outcome {
    let scores = readable(call, store, now)?;
    let integer = |number: usize| Reply::Integer(number as i64);
    let reply = match &*call.name {
        "zcard" => Some(integer(scores.len())),
        "zscore" => scores.score(&call.arguments[0]).map(double),
        "zrank" => scores.rank(&call.arguments[0]).map(integer),
        _ => scores.rank(&call.arguments[0]).map(|rank| integer(scores.len() - 1 - rank)),
    };
    done(reply.unwrap_or(Reply::Nil), false)
}

/// The first two arguments of a command on a range.
enum Bounds {
    Ranks(i64, i64),
    /// The lowest and the highest score, each with whether it is excluded.
    Scores((f64, bool), (f64, bool)),
}

impl Bounds {
    /// With `reverse`, the higher score comes first.
    fn of(call: &Call, by_score: bool, reverse: bool) -> Result<Bounds, Error> {
        if !by_score {
            return Ok(Bounds::Ranks(call.integer(0)?, call.integer(1)?));
        }
        let bound = |at: usize| {
            let word = call.arguments[at].to_bytes();
            let excluded = word.starts_with(b"(");
            let score = parse_float(&word[usize::from(excluded)..]);
            score
                .map(|score| (score, excluded))
                .ok_or_else(|| error("ERR a bound of the range is not a float"))
        };
        Ok(Bounds::Scores(bound(usize::from(reverse))?, bound(usize::from(!reverse))?))
    }

    /// The ranks within the bounds; with `reverse`, counted from the highest score.
    fn ranks(&self, scores: &Scores, reverse: bool) -> Range<usize> {
        let len = scores.len();
        match *self {
            Bounds::Ranks(start, stop) => span(start, stop, len),
            Bounds::Scores((min, above), (max, below)) => {
                let start = scores.below(min, above);
                let end = scores.below(max, !below).max(start);
                if reverse { len - end..len - start } else { start..end }
            }
        }
    }
}

/// ZCOUNT.
pub(super) fn count(call: &Call, store: &mut Store, now: WallTime) -> Outcome {
    let ranks = Bounds::of(call, true, false)?.ranks(readable(call, store, now)?, false);
    done(Reply::Integer(ranks.len() as i64), false)
}

/// ZREMRANGEBYSCORE and ZREMRANGEBYRANK.
pub(super) fn remove_range(call: &Call, store: &mut Store, _: WallTime) -> Outcome {
    let bounds = Bounds::of(call, call.name.ends_with("score"), false)?;
    let scores = writable(call, store)?;
    let ranks = bounds.ranks(scores, false);
    let gone = ranks.len();
    scores.remove_ranks(ranks);
    done(Reply::Integer(gone as i64), gone > 0)
}

/// Members with their scores; with `reverse`, ranks count from the highest score.
fn pairs(scores: &Scores, ranks: Range<usize>, reverse: bool) -> Vec<(Reply, Reply)> {
    let pair = |rank| {
        let (member, score) = scores.at(if reverse { scores.len() - 1 - rank } else { rank });
        (Reply::Bulk(member.clone()), double(*score))
    };
    ranks.map(pair).collect()
}

/// ZRANGE, and the older commands that have its options in their names.
pub(super) fn range(call: &Call, store: &mut Store, now: WallTime) -> Outcome {
    let (mut reverse, mut by_score) = (call.name.starts_with("zrev"), call.name.ends_with("score"));
    let (mut with_scores, mut offset, mut limit) = (false, 0, -1);
    let (general, mut at) = (call.name == "zrange", 2);
    while at < call.arguments.len() {
        match &*call.option(at) {
            b"withscores" => with_scores = true,
            b"limit" if at + 2 < call.arguments.len() => {
                (offset, limit) = (call.integer(at + 1)?, call.integer(at + 2)?);
                at += 2;
            }
            b"rev" if general && !reverse => reverse = true,
            b"byscore" if general && !by_score => by_score = true,
            b"bylex" if general => return Err(error("ERR ZRANGE with BYLEX is not simulated")),
            _ => return Err(syntax()),
        }
        at += 1;
    }
    if limit != -1 && !by_score {
        return Err(error("ERR syntax error: LIMIT needs BYSCORE"));
    }
    let bounds = Bounds::of(call, by_score, reverse)?;
    let scores = readable(call, store, now)?;
    let mut ranks = bounds.ranks(scores, reverse);
    if by_score {
        // A negative offset skips all, and a negative limit is none.
        let at_most =
            |number: i64, most: usize| usize::try_from(number).map_or(most, |number| number.min(most));
        ranks.start += at_most(offset, ranks.len());
        ranks.end = ranks.start + at_most(limit, ranks.len());
    }
    let pairs = pairs(scores, ranks, reverse);
    let reply = match with_scores {
        true => Reply::Pairs(pairs),
        false => Reply::Array(pairs.into_iter().map(|(member, _)| member).collect()),
    };
    done(reply, false)
}

/// ZPOPMIN and ZPOPMAX.
pub(super) fn pop(call: &Call, store: &mut Store, _: WallTime) -> Outcome {
    let (count, highest) = (call.count()?, call.name == "zpopmax");
    let scores = writable(call, store)?;
    let (len, gone) = (scores.len(), count.unwrap_or(1).min(scores.len()));
    let mut pairs = pairs(scores, 0..gone, highest);
    scores.remove_ranks(if highest { len - gone..len } else { 0..gone });
    let reply = match count {
        Some(_) => Reply::Pairs(pairs),
        // Flat in RESP3 too.
        None => Reply::Array(pairs.pop().map_or(Vec::new(), |pair| <[Reply; 2]>::from(pair).into())),
    };
    done(reply, gone > 0)
}
