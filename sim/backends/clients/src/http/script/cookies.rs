//! Keeps the cookies of a visitor by the rules of libcurl, which Hurl uses too.

use super::Url;
use std::cmp::Reverse;
use std::time::Duration;

/// The content of a header `Set-Cookie`. No part is trimmed, except the names of the attributes.
pub(super) struct SetCookie<'a> {
    pub(super) name: &'a str,
    pub(super) value: &'a str,
    attributes: &'a str,
}

#[derive(Clone, PartialEq, Eq)]
struct Cookie {
    name: String,
    value: String,
    domain: String,
    includes_subdomains: bool,
    path: String,
    is_secure: bool,
    /// The time since 1970 from which it is no longer sent.
    expires: Option<Duration>,
}

/// The cookies of one visitor, with the oldest first.
#[derive(Clone, Default, PartialEq, Eq)]
pub(super) struct Jar {
    cookies: Vec<Cookie>,
    /// The name of the last cookie that was dropped because it is `Secure` and came over plain HTTP.
    pub(super) insecure: Option<String>,
}

/// The request that gets or sends cookies.
pub(super) struct Place<'a> {
    /// The name in the header `Host`, in lower case and without a port.
    host: String,
    path: &'a str,
    is_secure: bool,
}

impl<'a> Place<'a> {
    pub(super) fn new(url: &'a Url, host_header: &str) -> Place<'a> {
        let named = Url::parse(&format!("http://{host_header}"));
        let host = named.as_ref().unwrap_or(url).server.host.to_ascii_lowercase();
        let is_secure = url.is_secure || ["localhost", "127.0.0.1", "::1"].contains(&&*host);
        Place { host, path: url.path(), is_secure }
    }

    fn is_below(&self, domain: &str) -> bool {
        self.host.parse::<std::net::IpAddr>().is_err() && self.host.ends_with(&format!(".{domain}"))
    }
}

impl<'a> SetCookie<'a> {
    pub(super) fn parse(header: &'a str) -> Option<SetCookie<'a>> {
        let (pair, attributes) = header.split_once(';').unwrap_or((header, ""));
        pair.split_once('=').map(|(name, value)| SetCookie { name, value, attributes })
    }

    /// Returns the value of each attribute with this name. An attribute such as `Secure` has none.
    pub(super) fn all(&self, name: &str) -> impl Iterator<Item = Option<&'a str>> {
        let pairs =
            self.attributes.split(';').map(|it| it.split_once('=').map_or((it, None), |(a, b)| (a, Some(b))));
        pairs.filter(move |(own, _)| own.trim().eq_ignore_ascii_case(name)).map(|(_, value)| value)
    }

    fn last(&self, name: &str) -> Option<&'a str> {
        self.all(name).flatten().last().map(|it| it.trim().trim_matches('"'))
    }

    fn expiry(&self, now: Duration) -> Option<Duration> {
        match self.last("max-age") {
            Some(seconds) => Some(now.saturating_add(Duration::from_secs(seconds.parse().unwrap_or(0)))),
            None => date_in(self.last("expires")?),
        }
    }

    /// Returns the path without a slash at its end, so that the root is empty.
    fn path(&self, place: &Place<'a>) -> &'a str {
        match self.last("path") {
            Some(path) if path.starts_with('/') => path.strip_suffix('/').unwrap_or(path),
            Some(_) => "",
            None => place.path.rsplit_once('/').map_or("", |(folder, _)| folder),
        }
    }
}

/// Reads a date in any of the three forms of HTTP, and returns its time since 1970. An earlier date gives zero.
pub(super) fn date_in(text: &str) -> Option<Duration> {
    const MONTHS: [&str; 12] =
        ["jan", "feb", "mar", "apr", "may", "jun", "jul", "aug", "sep", "oct", "nov", "dec"];
    let text = text.to_ascii_lowercase();
    let words = || text.split([' ', ',', '-']);
    let month = words().find_map(|word| MONTHS.iter().position(|it| word.starts_with(it)))? as i64;
    let mut numbers = words().filter_map(|word| word.parse::<u16>().ok()).map(i64::from);
    let day = numbers.next()?;
    let year = match numbers.next()? {
        short @ 0..70 => short + 2000,
        short @ 70..100 => short + 1900,
        year => year,
    };
    let mut clock = words().find(|word| word.contains(':'))?.split(':').take(3);
    let seconds = clock.try_fold(0, |all, part| Some(60 * all + i64::from(part.parse::<u8>().ok()?)))?;
    // A year that begins in March has its leap day at its end.
    let years = year - i64::from(month < 2);
    let days_of_months = (153 * ((month + 10) % 12) + 2) / 5;
    let days = 365 * years + years / 4 - years / 100 + years / 400 + days_of_months + day - 719_469;
    Some(Duration::from_secs((86_400 * days + seconds).max(0) as u64))
}

impl Cookie {
    fn is_for(&self, place: &Place<'_>, now: Duration) -> bool {
        let below_path = place.path.strip_prefix(&self.path);
        (self.domain == place.host || self.includes_subdomains && place.is_below(&self.domain))
            && below_path.is_some_and(|rest| rest.is_empty() || rest.starts_with('/'))
            && (place.is_secure || !self.is_secure)
            && self.expires.is_none_or(|end| now < end)
    }
}

impl Jar {
    /// Takes a header `Set-Cookie`. `now` is the time since 1970.
    pub(super) fn store(&mut self, header: &str, place: &Place<'_>, now: Duration) {
        let Some(given) = SetCookie::parse(header) else { return };
        let domain = given.last("domain").map(|it| it.trim_start_matches('.').to_ascii_lowercase());
        let domain = domain.filter(|it| !it.is_empty());
        let cookie = Cookie {
            name: given.name.trim().to_owned(),
            value: given.value.trim().to_owned(),
            includes_subdomains: domain.is_some(),
            domain: domain.unwrap_or_else(|| place.host.clone()),
            path: given.path(place).to_owned(),
            is_secure: given.all("secure").any(|value| value.is_none()),
            expires: given.expiry(now),
        };
        if cookie.is_secure && !place.is_secure {
            self.insecure = Some(cookie.name);
            return;
        }
        let is_own =
            cookie.domain == place.host || cookie.domain.contains('.') && place.is_below(&cookie.domain);
        let fits_prefix = match cookie.name.starts_with("__Host-") {
            true => cookie.is_secure && cookie.path.is_empty() && !cookie.includes_subdomains,
            false => cookie.is_secure || !cookie.name.starts_with("__Secure-"),
        };
        if !is_own || !fits_prefix {
            return;
        }
        let is_same =
            |it: &&mut Cookie| it.name == cookie.name && it.domain == cookie.domain && it.path == cookie.path;
        match self.cookies.iter_mut().find(is_same) {
            Some(old) => *old = cookie,
            None => self.cookies.push(cookie),
        }
        self.cookies.retain(|it| it.expires.is_none_or(|end| now < end));
    }

    /// Returns the cookies for a request as `name=value`. Servers take the first of a name, so the longest path comes first.
    pub(super) fn for_request(&self, place: &Place<'_>, now: Duration) -> Vec<String> {
        let own = self.cookies.iter().enumerate().filter(|(_, it)| it.is_for(place, now));
        let ordered = std::collections::BTreeMap::from_iter(
            own.map(|(age, it)| (Reverse((it.path.len(), it.domain.len(), it.name.len(), age)), it)),
        );
        ordered.values().map(|it| format!("{}={}", it.name, it.value)).collect()
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    const NOW: Duration = Duration::from_secs(1_700_000_000);

    /// Returns the cookies that `from` has set and that a request to `to` carries ten seconds later.
    fn sent(from: &str, headers: &[&str], to: &str) -> String {
        let [from, to] = [from, to].map(|it| Url::parse(it).unwrap());
        let mut jar = Jar::default();
        headers.iter().for_each(|header| jar.store(header, &Place::new(&from, &from.authority), NOW));
        jar.for_request(&Place::new(&to, &to.authority), NOW + Duration::from_secs(10)).join("; ")
    }

    #[test]
    fn a_cookie_goes_only_to_its_path() {
        let headers =
            ["a=1", "b=2; Path=/", "c=3; Path=/shop/cart", "d=4; path=/shopping", "b=5; Path=/shop/"];
        let at = |path| sent("http://web/shop/login", &headers, &format!("http://WEB:8000{path}"));
        assert_eq!(["/shop/cart?x", "/shopping", "/"].map(at), ["c=3; b=5; a=1; b=2", "d=4; b=2", "b=2"]);
    }

    #[test]
    fn a_secure_cookie_needs_tls_or_localhost() {
        let with = |(from, to)| sent(from, &["a=1; Secure", "__Secure-b=2", "c="], to);
        let ways = [
            ("https://web", "https://web"),
            ("https://web", "http://web"),
            ("http://web", "https://web"),
            ("http://localhost", "http://localhost"),
        ];
        assert_eq!(ways.map(with), ["c=; a=1", "c=", "c=", "c=; a=1"]);
    }

    #[test]
    fn a_cookie_reaches_other_hosts_only_within_its_domain() {
        let headers = ["a=1", "b=2; Domain=.shop.test", "c=3; Domain=api.shop.test", "d=4; Domain=test"];
        assert_eq!(sent("http://login.shop.test", &headers, "http://api.shop.test"), "b=2");
    }

    #[test]
    fn a_cookie_expires() {
        let headers = [
            "a=1",
            "a=gone; Expires=Sat, 01-Jan-00 00:00:00 GMT",
            "b=2; Max-Age=10",
            "c=3; Max-Age=011; Expires=Thu, 01 Jan 1970 00:00:00 GMT",
            "d=4; Expires=Tue, 14 Nov 2023 22:13:31 GMT",
            "e=5; Expires=Tue Nov 14 22:13:30 2023",
        ];
        assert_eq!(sent("http://web", &headers, "http://web"), "d=4; c=3");
        assert_eq!(date_in("Thu, 29 Feb 2024 00:00:01 GMT"), Some(Duration::from_secs(1_709_164_801)));
    }
}
