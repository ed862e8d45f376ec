//! Finds the certificates and keys among a deployment's files, and chooses a date at which they are valid.

use super::HOW_TO_UPDATE;
use firedrill_binary::orchestration::EPOCH;
use firedrill_clients::tls::{Certificate, Identity, PrivateKey, Tls};
use firedrill_contract::terms::CompactSort;
use std::sync::Arc;
use std::time::Duration;

/// A file with more certificates is a list of public authorities.
const CHAIN_MAX: usize = 8;
/// Each identity costs a connection in every round of a start.
const IDENTITIES_MAX: usize = 6;
/// A run needs this much room on both sides, because it lasts and because faults shift clocks.
const MARGIN: Duration = Duration::from_secs(86_400);

/// The names and the texts of files.
pub(crate) type Texts = Vec<(String, String)>;

#[derive(Clone, Default)]
pub(crate) struct Certificates {
    /// Each chain has the name of its file.
    chains: Vec<(String, Vec<Certificate>)>,
    keys: Vec<PrivateKey>,
}

pub(crate) fn date_in_words(date: Duration) -> String {
    format!("{:.0}", jiff::Timestamp::UNIX_EPOCH + date)
}

/// Reads a day, or a time in the form of RFC 3339.
pub(crate) fn read_date(text: &str) -> Result<Duration, String> {
    let read = |text: &str| text.parse::<jiff::Timestamp>().ok();
    let seconds = read(text).or_else(|| read(&format!("{text}T00:00:00Z"))).map(|time| time.as_second());
    // The clocks count nanoseconds in 63 bits, which last until 2262.
    let seconds = seconds.filter(|it| (946_684_800..7_258_118_400).contains(it));
    let wrong = || {
        format!("`{text}` is not a `date` from 2000 to 2199: write it as 2027-03-01 or 2027-03-01T12:00:00Z")
    };
    seconds.map(|it| Duration::from_secs(it as u64)).ok_or_else(wrong)
}

impl Certificates {
    pub(crate) fn of(texts: &Texts) -> Certificates {
        let mut all = Certificates::default();
        all.add(texts);
        all
    }

    pub(super) fn add(&mut self, texts: &Texts) {
        for (name, text) in texts {
            let chain = Certificate::all_in(text);
            if (1..=CHAIN_MAX).contains(&chain.len()) && self.chains.iter().all(|(_, own)| *own != chain) {
                self.chains.push((name.clone(), chain));
            }
            self.keys.extend(PrivateKey::all_in(text));
        }
    }

    pub(super) fn all(&self) -> impl Iterator<Item = (&String, &Certificate)> + Clone {
        self.chains.iter().flat_map(|(name, chain)| chain.iter().map(move |it| (name, it)))
    }

    /// Returns the file whose certificate is the first to expire after this date, with the time at which it does.
    pub(crate) fn first_to_expire(&self, date: Duration) -> Option<(&String, Duration)> {
        let ends = self.all().map(|(name, it)| (name, it.not_after));
        ends.filter(|(_, end)| *end > date).min_by_key(|(_, end)| *end)
    }

    /// Returns the date at which runs must begin, unless the usual one will do.
    pub(crate) fn date(&self) -> Option<Duration> {
        let from = self.all().map(|(_, it)| it.not_before).max()?;
        let (_, until) = self.first_to_expire(from)?;
        let suits = from <= EPOCH && EPOCH + MARGIN <= until;
        (!suits).then(|| from + MARGIN.min(Duration::from_secs((until - from).as_secs() / 2)))
    }

    /// Returns a further sentence for a start that has failed, if a certificate is not valid at its date.
    pub(crate) fn objection_to(&self, date: Duration) -> Option<String> {
        let (name, it) = self.all().find(|(_, it)| !(it.not_before..=it.not_after).contains(&date))?;
        let [date, from, until] = [date, it.not_before, it.not_after].map(date_in_words);
        Some(format!(
            "\n  note: the clocks begin at {date}, but the certificate in {name} is valid from {from} to {until}. If it is new, {HOW_TO_UPDATE}"
        ))
    }

    /// Whether this certificate has signed another known one.
    pub(super) fn is_authority(&self, certificate: &Certificate) -> bool {
        self.all().any(|(_, other)| other != certificate && other.is_issued_by(certificate))
    }

    /// Returns the ways in which a client may speak TLS. Each one with a certificate of its own has the name of that file.
    pub(super) fn ways(&self) -> Vec<(Tls, Option<String>)> {
        let is_issuer = |it: &&Certificate| self.all().any(|(_, issued)| issued.is_issued_by(it));
        let tls = Tls {
            authorities: self.all().map(|(_, it)| it).filter(is_issuer).cloned().collect(),
            ..Tls::default()
        };
        let mut chains = self.chains.clone();
        chains.compact_sort_by_key(|(name, chain)| (!name.contains("client"), is_issuer(&&chain[0])));
        let with_identity = |(name, chain): (String, Vec<Certificate>)| {
            let mut tls = tls.clone();
            tls.identity =
                Some(Arc::new(self.keys.iter().find_map(|key| Identity::new(chain.clone(), key.clone()))?));
            Some((tls, Some(name)))
        };
        let identities = chains.into_iter().filter_map(with_identity).take(IDENTITIES_MAX);
        [(tls.clone(), None)].into_iter().chain(identities).collect()
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_date_is_a_day_or_a_time() {
        assert_eq!(read_date("2026-01-01"), Ok(EPOCH));
        assert_eq!(
            read_date("2027-03-01T14:00:00+02:00").map(date_in_words).unwrap(),
            "2027-03-01T12:00:00Z"
        );
        assert!(["tomorrow", "1969-12-31", "9999-01-01", ""].iter().all(|text| read_date(text).is_err()));
    }
}
