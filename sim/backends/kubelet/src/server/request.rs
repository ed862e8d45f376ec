//! Reads the head of an HTTP request. It comes from the API server, which has validated its parameters.

use firedrill_clients::http::wire::head_of;

pub(super) struct Request {
    pub(super) path: String,
    query: Vec<(String, String)>,
    head: String,
}

impl Request {
    /// Removes a head from the bytes, once it is complete.
    pub(super) fn take(bytes: &mut Vec<u8>) -> Option<Request> {
        let length = head_of(bytes)?.1;
        let head = String::from_utf8_lossy(bytes.drain(..length).as_slice()).into_owned();
        let target = head.split(' ').nth(1).unwrap_or_default();
        let (path, query) = target.split_once('?').unwrap_or((target, ""));
        Some(Request {
            path: path.to_owned(),
            query: form_urlencoded::parse(query.as_bytes()).into_owned().collect(),
            head,
        })
    }

    pub(super) fn values(&self, name: &'static str) -> impl Iterator<Item = &str> {
        self.query.iter().filter(move |(own, _)| own == name).map(|(_, value)| &**value)
    }

    pub(super) fn flag(&self, name: &'static str) -> bool {
        self.values(name).any(|value| ["1", "true"].contains(&value))
    }

    pub(super) fn number(&self, name: &'static str) -> Option<usize> {
        self.values(name).next()?.parse().ok()
    }

    /// Returns the items of all headers with this name.
    pub(super) fn header(&self, name: &'static str) -> impl Iterator<Item = &str> {
        let fields = self.head.lines().filter_map(|line| line.split_once(':'));
        fields
            .filter(move |(own, _)| own.eq_ignore_ascii_case(name))
            .flat_map(|(_, items)| items.split(','))
            .map(str::trim)
    }
}
