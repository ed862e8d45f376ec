//! Turns the `requests` of a built-in HTTP client into the endpoints that it calls.

use super::built_in_description::{BuiltInClient, ClientOperation, HttpPattern, HttpRequest, HttpResponse};
use super::mistake::Mistake;
use super::observations::regex;
use super::templates::Variables;
use firedrill_clients::http::{Api, Endpoint, Extraction, Meaning, Message, Pattern};
use firedrill_clients::{Action, Operation};
use std::collections::BTreeMap;

impl ClientOperation {
    /// An action with which the templates can be tried.
    fn example(self) -> Action {
        let value = "1".to_owned();
        match self {
            ClientOperation::Append => Action::Append(value),
            ClientOperation::ReadList => Action::ReadList,
            ClientOperation::Write => Action::Write(value),
            ClientOperation::Read => Action::Read,
            ClientOperation::Cas => Action::Cas { expected: None, value },
            ClientOperation::Remove => Action::Remove,
        }
    }

    fn is_read(self) -> bool {
        matches!(self, ClientOperation::Read | ClientOperation::ReadList)
    }
}

pub(super) fn api(client: &BuiltInClient, variables: &Variables) -> Result<Api, Mistake> {
    if client.requests.is_empty() {
        let what = "the protocol `http` needs `requests`, as {\"read\": {\"path\": \"/{{ key }}\"}, \"write\": {...}}";
        return Err(Mistake::new(what));
    }
    let shared = headers(&client.headers, variables)?;
    let endpoint = |(kind, request): (&ClientOperation, &HttpRequest)| {
        let name = kind.example().name();
        Ok((name, request.endpoint(*kind, &shared, variables).map_err(|it| it.below(&["requests", name]))?))
    };
    client.requests.iter().map(endpoint).collect()
}

fn headers(
    templates: &BTreeMap<String, String>,
    variables: &Variables,
) -> Result<Vec<(String, String)>, Mistake> {
    let header = |name: &str, template: &str| {
        let value = variables.fill(template)?;
        if !is_token(name) || value.contains(['\r', '\n']) {
            return Err(Mistake::new(
                "a header needs a name without spaces and colons, and a value of one line",
            ));
        }
        if ["content-length", "transfer-encoding"].iter().any(|own| name.eq_ignore_ascii_case(own)) {
            return Err(Mistake::new(
                "the client gives the length of the body itself: leave this header out",
            ));
        }
        Ok((name.to_owned(), value))
    };
    templates
        .iter()
        .map(|(name, value)| header(name, value).map_err(|it| it.below(&["headers", name])))
        .collect()
}

fn is_token(text: &str) -> bool {
    !text.is_empty() && text.bytes().all(|byte| byte.is_ascii_graphic() && byte != b':')
}

/// Adds the variables of an operation. A text that it does not have is empty.
fn variables_of(shared: &Variables, Operation { key, action }: &Operation, node: Option<&str>) -> Variables {
    let variables = shared.with("key", key.as_str());
    match action {
        Action::Read | Action::ReadList => variables.with("node", node.unwrap_or_default()),
        Action::Append(value) | Action::Write(value) => variables.with("value", value.as_str()),
        Action::Cas { expected, value } => {
            variables.with("value", value.as_str()).with("expected", expected.as_deref().unwrap_or_default())
        }
        Action::Remove => variables,
    }
}

impl HttpRequest {
    fn endpoint(
        &self,
        kind: ClientOperation,
        shared: &[(String, String)],
        variables: &Variables,
    ) -> Result<Endpoint, Mistake> {
        self.check_fields(kind)?;
        let request = self.clone();
        let shared = shared.to_vec();
        let variables = variables.clone();
        let render = move |operation: &Operation, node: Option<&str>| {
            request.message(kind, &shared, &variables_of(&variables, operation, node))
        };
        render(&Operation { key: "k1".to_owned(), action: kind.example() }, None)?;
        let render = Box::new(move |operation: &Operation, node: Option<&str>| Ok(render(operation, node)?));
        Ok(Endpoint { render, meanings: self.meanings()?, extraction: self.extraction()? })
    }

    fn check_fields(&self, kind: ClientOperation) -> Result<(), Mistake> {
        let is_cas = kind == ClientOperation::Cas;
        let foreign = [
            ("absent", !self.absent.is_empty() && !kind.is_read() && kind != ClientOperation::Remove),
            ("mismatch", !self.mismatch.is_empty() && !is_cas),
            ("value_at", self.value_at.is_some() && !kind.is_read()),
            ("value_matches", self.value_matches.is_some() && !kind.is_read()),
        ];
        if let Some((field, _)) = foreign.into_iter().find(|(_, is_foreign)| *is_foreign) {
            let what = format!("`{}` has no `{field}`: leave it out", kind.example().name());
            return Err(Mistake::new(what).below(&[field]));
        }
        match is_cas && self.mismatch.is_empty() {
            true => Err(Mistake::new(
                "`cas` needs `mismatch`, the responses for a key with another value, as [409]",
            )),
            false => Ok(()),
        }
    }

    fn message(
        &self,
        kind: ClientOperation,
        shared: &[(String, String)],
        variables: &Variables,
    ) -> Result<Message, Mistake> {
        let fill = |field: &str, template: &str| variables.fill(template).map_err(|it| it.below(&[field]));
        let usual = match kind {
            ClientOperation::Read | ClientOperation::ReadList => "GET",
            ClientOperation::Remove => "DELETE",
            _ => "POST",
        };
        let method = fill("method", self.method.as_deref().unwrap_or(usual))?;
        let path = fill("path", &self.path)?;
        if !is_token(&method) {
            return Err(Mistake::new("a method is one word, such as PUT").below(&["method"]));
        }
        if !path.starts_with('/') || !path.bytes().all(|byte| byte.is_ascii_graphic()) {
            let what =
                "a request needs a `path` that begins with `/` and has no spaces, such as \"/kv/{{ key }}\"";
            return Err(Mistake::new(what).below(&["path"]));
        }
        let own = headers(&self.headers, variables)?;
        let is_kept =
            |(name, _): &&(String, String)| own.iter().all(|(other, _)| !other.eq_ignore_ascii_case(name));
        let headers = shared.iter().filter(is_kept).chain(&own).cloned().collect();
        Ok(Message { method, path, headers, body: fill("body", &self.body)? })
    }

    /// Success comes last, because some servers report errors with the status 200.
    fn meanings(&self) -> Result<Vec<(Pattern, Meaning)>, Mistake> {
        let mut meanings = Vec::new();
        for (field, responses, meaning) in [
            ("absent", &self.absent, Meaning::Absent),
            ("mismatch", &self.mismatch, Meaning::Mismatch),
            ("failed", &self.failed, Meaning::Failed),
            ("ok", &self.ok, Meaning::Ok),
        ] {
            for (index, response) in responses.iter().enumerate() {
                meanings.push((response.pattern().map_err(|it| it.in_item(index).below(&[field]))?, meaning));
            }
        }
        meanings
            .extend(self.ok.is_empty().then_some((Pattern { statuses: 200..=299, body: None }, Meaning::Ok)));
        Ok(meanings)
    }

    fn extraction(&self) -> Result<Extraction, Mistake> {
        match (&self.value_at, &self.value_matches) {
            (None, None) => Ok(Extraction::Body),
            (Some(pointer), None) if pointer.starts_with('/') => Ok(Extraction::Pointer(pointer.clone())),
            (Some(_), None) => {
                Err(Mistake::new("a JSON pointer begins with `/`, as in \"/data/value\"")
                    .below(&["value_at"]))
            }
            (None, Some(pattern)) => regex(pattern, "value_matches").map(Extraction::Matches),
            (Some(_), Some(_)) => {
                Err(Mistake::new("a request has only one of `value_at` and `value_matches`"))
            }
        }
    }
}

impl HttpResponse {
    fn pattern(&self) -> Result<Pattern, Mistake> {
        let (status, matches) = match self {
            HttpResponse::Status(status) => (Some(*status), None),
            HttpResponse::Pattern(HttpPattern { status, matches }) => (*status, matches.as_deref()),
        };
        let statuses = match status {
            Some(status @ 200..=599) => status..=status,
            Some(other) => return Err(Mistake::new(format!("{other} is not a status from 200 to 599"))),
            None if matches.is_some() => 200..=599,
            None => return Err(Mistake::new("a response needs a `status`, `matches`, or both")),
        };
        Ok(Pattern { statuses, body: matches.map(|pattern| regex(pattern, "matches")).transpose()? })
    }
}
