//! Builds the parts of a request that curl and Hurl have in common.

use firedrill_clients::http::script::{Encoding, ScriptedRequest, Text, Url, Variables};

pub(super) const FORM: &str = "application/x-www-form-urlencoded";
pub(super) const JSON: &str = "application/json";
const BOUNDARY: &str = "------------------------firedrill";
/// The client frames its messages itself, and asks for no compression.
const OWN_HEADERS: [&str; 4] = ["accept-encoding", "content-length", "expect", "transfer-encoding"];

pub(super) fn verbatim(text: &str) -> Result<Text, String> {
    Ok(Text::from_template(text, Encoding::None)?)
}

/// Sets the URL without its fragment, and takes a login out of it. A login that the request already has takes precedence.
pub(super) fn set_url(step: &mut ScriptedRequest, url: &str) -> Result<(), String> {
    let url = url.split('#').next().unwrap_or_default();
    let (scheme, rest) = url.split_once("://").unwrap_or(("", url));
    let login = rest.split(['/', '?']).next().and_then(|it| it.rsplit_once('@')).map(|it| it.0);
    let url = login.map_or(url.to_owned(), |login| format!("{scheme}://{}", &rest[login.len() + 1..]));
    if let Some(login) = login
        && step.user.is_none()
    {
        let colon = if login.contains(':') || login.contains("{{") { "" } else { ":" };
        step.user = Some(Text::wholly_encoded(&format!("{login}{colon}"), Encoding::FromUrl)?);
    }
    step.url = verbatim(&url)?;
    match url.contains("{{") || Url::parse(&url).is_some() {
        true => Ok(()),
        false => Err("write a URL such as http://web:8000/orders".to_owned()),
    }
}

pub(super) fn add_header(step: &mut ScriptedRequest, name: &str, value: &str) -> Result<(), String> {
    if name.is_empty() || !name.bytes().all(|it| it.is_ascii_alphanumeric() || b"-_.".contains(&it)) {
        return Err("write a header as `Name: value`".to_owned());
    } else if !OWN_HEADERS.contains(&&*name.to_ascii_lowercase()) {
        step.headers.push((name.to_owned(), verbatim(value.trim())?));
    }
    Ok(())
}

pub(super) fn default_header(step: &mut ScriptedRequest, name: &str, value: &str) {
    if !step.has_header(name) {
        step.headers.push((name.to_owned(), Text::literal(value)));
    }
}

pub(super) fn add_query(step: &mut ScriptedRequest, parameters: Text) {
    let separator = match step.url.fill(&Variables::new()).split_once('?') {
        Some((_, "")) => "",
        Some(_) => "&",
        None => "?",
    };
    step.url.append(separator, parameters);
}

/// Adds the fields of a multipart form, and the headers that both programs send by themselves.
pub(super) fn finish(step: &mut ScriptedRequest, parts: &[(String, String)]) -> Result<(), String> {
    if !parts.is_empty() {
        if !step.body.0.is_empty() {
            return Err("a request cannot have a multipart form and another body".to_owned());
        }
        let part = |(name, value): &(String, String)| {
            let name = name.replace('"', "%22");
            format!("--{BOUNDARY}\r\nContent-Disposition: form-data; name=\"{name}\"\r\n\r\n{value}\r\n")
        };
        step.body = verbatim(&format!("{}--{BOUNDARY}--\r\n", String::from_iter(parts.iter().map(part))))?;
        step.body_type = Some(format!("multipart/form-data; boundary={BOUNDARY}"));
        for (_, kind) in step.headers.iter_mut().filter(|(name, _)| name.eq_ignore_ascii_case("content-type"))
        {
            kind.append("; ", Text::literal(&format!("boundary={BOUNDARY}")));
        }
    }
    default_header(step, "Accept", "*/*");
    default_header(step, "User-Agent", "firedrill");
    Ok(())
}
