//! Makes one attempt of a check: logs in if necessary, sends the requests, and judges their answers.

use super::cookies::Place;
use super::predicates::{Values, rendered, typed};
use super::{Assert, Outcome, Script, ScriptedRequest, Session, Source, Text, Url, Variables, Visitor};
use crate::http::link::{Link, Message, Response};
use crate::io::Io;
use crate::tls::Tls;
use crate::{Login, Reply};
use base64::prelude::{BASE64_STANDARD as BASE64, Engine};
use serde_json::Value;
use std::cell::Cell;
use std::time::Duration;

const EXCERPT_MAX: usize = 120;
/// A shorter value of a variable may be an ordinary word or number.
const SECRET_MIN: usize = 12;
const REDIRECTS_MAX: usize = 10;
/// These statuses say that the application does not know the visitor. Laravel uses 419 for a session that has expired.
const REFUSALS: [u16; 3] = [401, 403, 419];
const LOGIN_PAGES: [&str; 2] = ["login", "signin"];
const LOGOUT_PAGES: [&str; 2] = ["logout", "signout"];

/// The parts of an attempt that a new login does not change.
struct Given<'a> {
    script: &'a Script,
    /// The variables of the script and of this attempt.
    variables: Variables,
    /// The number of UUIDs that the requests have got so far.
    uuids: Cell<u32>,
}

struct Attempt<'a> {
    io: &'a Io,
    session: Session,
    given: &'a Given<'a>,
    /// Whether the application has asked for a login.
    is_refused: bool,
    is_logging_in: bool,
}

impl Visitor {
    pub(crate) async fn visit(&self, io: &Io, value: &str) -> Reply {
        let script = &self.script;
        let given = Given::new(script, value);
        let mut attempt = Attempt {
            io,
            session: self.session.clone(),
            given: &given,
            is_refused: false,
            is_logging_in: false,
        };
        let mut result = None;
        if attempt.session.is_logged_in {
            result = Some(attempt.take_all(&script.repeated).await);
        }
        let may_be_forgotten = attempt.is_refused || matches!(result, Some(Err(Outcome::Wrong(_))));
        if result.is_none() || may_be_forgotten {
            let mut fresh = Attempt {
                io,
                session: Session::default(),
                given: &given,
                is_refused: false,
                is_logging_in: true,
            };
            // An application without its database may refuse everyone, so the old session stays until there is a new one.
            match fresh.take_all(&script.login).await {
                Ok(()) => {
                    fresh.session.is_logged_in = !script.login.is_empty();
                    fresh.is_logging_in = false;
                    // A second try must not hide a wrong answer.
                    if result.is_none() || attempt.is_refused {
                        result = Some(fresh.take_all(&script.repeated).await);
                    }
                    attempt = fresh;
                }
                Err(Outcome::Wrong(why) | Outcome::Failed(why)) => {
                    result.get_or_insert(Err(Outcome::Failed(format!("the login: {why}"))));
                }
                Err(limited) if attempt.is_refused => result = Some(Err(limited)),
                Err(other) => _ = result.get_or_insert(Err(other)),
            }
        }
        Reply::Visited(result.and_then(Result::err).unwrap_or(Outcome::Passed), attempt.session.into())
    }
}

/// Returns the UUID with this number in the attempt with this value.
fn uuid(number: u32, value: &str) -> String {
    format!("{number:08}-0000-4000-8000-{value:0>12}")
}

impl<'a> Given<'a> {
    fn new(script: &'a Script, value: &str) -> Given<'a> {
        let mut variables = script.variables.clone();
        variables.insert("value".to_owned(), value.to_owned());
        variables.insert("newUuid".to_owned(), uuid(0, value));
        Given { script, variables, uuids: Cell::new(0) }
    }

    /// Fills the variables in. As in Hurl, each `newUuid` is a different one.
    fn fill(&self, text: &Text, variables: &Variables) -> String {
        let filled = text.fill(variables);
        let mut pieces = filled.split(&self.variables["newUuid"]);
        let first = pieces.next().unwrap_or_default().to_owned();
        pieces.fold(first, |all, piece| {
            self.uuids.set(self.uuids.get() + 1);
            all + &uuid(self.uuids.get(), &self.variables["value"]) + piece
        })
    }

    fn values(&self) -> Values {
        let value = |name: &String, text: &str| {
            if self.script.secrets.contains(name) { Value::from(text) } else { typed(text) }
        };
        self.variables.iter().map(|(name, text)| (name.clone(), value(name, text))).collect()
    }

    fn message_of(&self, step: &ScriptedRequest, variables: &Variables) -> Result<Message, Outcome> {
        let mut headers =
            Vec::from_iter(step.headers.iter().map(|(name, it)| (name.clone(), self.fill(it, variables))));
        if let Some((name, _)) = headers.iter().find(|(_, value)| value.contains(['\r', '\n'])) {
            return Err(Outcome::Failed(format!("a variable gives the header {name} several lines")));
        }
        if let Some(user) = &step.user
            && !step.has_header("authorization")
        {
            headers.push((
                "Authorization".to_owned(),
                format!("Basic {}", BASE64.encode(self.fill(user, variables))),
            ));
        }
        Ok(Message {
            method: step.method.clone(),
            path: String::new(),
            headers,
            body: self.fill(&step.body, variables),
        })
    }
}

impl Attempt<'_> {
    async fn take_all(&mut self, steps: &[ScriptedRequest]) -> Result<(), Outcome> {
        for step in steps {
            let mut variables = self.given.variables.clone();
            variables.extend(rendered(&self.session.captured));
            let (url, response) = self.fetch(step, &variables).await?;
            // The server is all that tells a single request from those of other checks.
            let place = if steps.len() > 1 {
                format!("{} {}", step.method, url.path())
            } else {
                url.server.to_string()
            };
            self.judge_status(step, &response, &place)?;
            self.read(step, &url, &response).map_err(|why| Outcome::Wrong(format!("{place}: {why}")))?;
        }
        Ok(())
    }

    /// Sends a request, and returns the last answer with its address.
    async fn fetch(
        &mut self,
        step: &ScriptedRequest,
        variables: &Variables,
    ) -> Result<(Url, Response), Outcome> {
        let invalid = || Outcome::Failed("a variable or a redirect gives no valid URL".to_owned());
        let mut url = Url::parse(&self.given.fill(&step.url, variables)).ok_or_else(invalid)?;
        let mut message = self.given.message_of(step, variables)?;
        let names_target = |it: &Assert| matches!(&it.query.source, Source::Header(name) | Source::Headers(name) if name.eq_ignore_ascii_case("location"));
        let is_open_to_all = self.is_logging_in
            || !self.session.is_logged_in && !step.captures.is_empty()
            || step.asserts.iter().any(names_target);
        let may_see_login = is_open_to_all || url.mentions(&LOGIN_PAGES) || url.mentions(&LOGOUT_PAGES);
        let mut body_type = if step.has_header("content-type") { None } else { step.body_type.clone() };
        for _ in 0..=REDIRECTS_MAX {
            let mut sent = message.clone();
            sent.headers.extend(body_type.clone().map(|it| ("Content-Type".to_owned(), it)));
            let response = self.exchange(&url, sent, step).await?;
            let location =
                if (300..400).contains(&response.status) { response.header("location") } else { None };
            let next = match location.map(|it| url.join(it)) {
                Some(Some(next)) => next,
                Some(None) if step.follows_redirects => return Err(invalid()),
                _ => return Ok((url, response)),
            };
            // A form that has stored nothing answers with the same status as one that has.
            if next.mentions(&LOGIN_PAGES) && !may_see_login {
                return Err(self.refusal(format!("{} leads to the login page {}", url.path(), next.path())));
            } else if !step.follows_redirects {
                return Ok((url, response));
            }
            let had_body = !message.body.is_empty();
            step.redirection.apply(&mut message, response.status, &url, &next);
            body_type = if had_body && message.body.is_empty() { None } else { body_type };
            url = next;
        }
        Err(Outcome::Failed(format!("{}: more than {REDIRECTS_MAX} redirects", url.server)))
    }

    async fn exchange(
        &mut self,
        url: &Url,
        mut message: Message,
        step: &ScriptedRequest,
    ) -> Result<Response, Outcome> {
        if !message.has_header("host") {
            message.headers.insert(0, ("Host".to_owned(), url.authority.clone()));
        }
        let host = message.headers.iter().find(|(name, _)| name.eq_ignore_ascii_case("host"));
        let place = Place::new(url, host.map_or(&url.authority, |(_, value)| value));
        let mut cookies = self.session.cookies.for_request(&place, self.date());
        let given = message.headers.extract_if(.., |(name, _)| name.eq_ignore_ascii_case("cookie"));
        cookies.extend(given.map(|(_, value)| value));
        message.headers.extend((!cookies.is_empty()).then(|| ("Cookie".to_owned(), cookies.join("; "))));
        message.path.clone_from(&url.target);
        let tls = url.is_secure.then(|| Tls { is_unchecked: step.accepts_any_certificate, ..Tls::default() });
        let exchange = async {
            self.io.allow_login();
            let mut link = Link::open(self.io, &url.server, &Login { tls, ..Login::default() }).await?;
            self.io.allow_answer(false);
            link.exchange(&message).await
        };
        let response = exchange.await.map_err(|failure| Outcome::Failed(failure.at(&url.server).reason))?;
        let now = self.date();
        response.all("set-cookie").for_each(|header| self.session.cookies.store(header, &place, now));
        Ok(response)
    }

    /// Returns the time since 1970.
    fn date(&self) -> Duration {
        let state = self.io.0.borrow();
        state.date + state.now
    }

    /// Notes that the application does not know the visitor, and adds the likely reason to the description.
    fn refusal(&mut self, why: String) -> Outcome {
        self.is_refused = true;
        Outcome::Failed(match &self.session.cookies.insecure {
            Some(name) => format!("{why}; the cookie {name} is `Secure`, so it needs https or localhost"),
            None => why,
        })
    }

    /// Returns the beginning of a text on one line. A secret that is cut in two could not be masked later.
    fn excerpt(&self, text: &str) -> String {
        let captured = rendered(&self.session.captured);
        let secrets =
            self.given.variables.values().chain(captured.values()).filter(|it| it.len() >= SECRET_MIN);
        let text = secrets.fold(text.to_owned(), |text, secret| text.replace(secret, "***"));
        Vec::from_iter(String::from_iter(text.chars().take(EXCERPT_MAX)).split_whitespace()).join(" ")
    }

    fn summary(&self, response: &Response) -> String {
        format!("status {} `{}`", response.status, self.excerpt(&response.body))
    }

    fn judge_status(
        &mut self,
        step: &ScriptedRequest,
        response: &Response,
        place: &str,
    ) -> Result<(), Outcome> {
        let status = response.status;
        let expected = step.status.clone().unwrap_or(200..=399);
        let target =
            response.header("location").map(|it| format!(" to {}", it.split('?').next().unwrap_or(it)));
        let why = format!("{place}: {}{}", self.summary(response), target.unwrap_or_default());
        let is_named = expected == (status..=status);
        Err(match status {
            429 if !is_named => Outcome::Limited(
                response.header("retry-after").and_then(|it| it.parse().ok()).map(Duration::from_secs),
            ),
            408 | 500.. if !is_named => Outcome::Failed(why),
            _ if expected.contains(&status) => return Ok(()),
            _ if REFUSALS.contains(&status) => self.refusal(why),
            _ => Outcome::Wrong(why),
        })
    }

    /// Takes the captures, and tests the asserts.
    fn read(&mut self, step: &ScriptedRequest, url: &Url, response: &Response) -> Result<(), String> {
        for (name, query) in &step.captures {
            let missing =
                |why: &str| format!("the capture `{name}` finds nothing in {}{why}", self.summary(response));
            let found = query.find(url, response).map_err(|why| missing(&format!(": {why}")))?;
            let value = found.ok_or_else(|| missing(""))?;
            self.session.captured.insert(name.clone(), value);
        }
        let mut values = self.given.values();
        values.extend(self.session.captured.clone());
        for assert in &step.asserts {
            let describe = |value: Option<Value>| {
                value.map_or_else(|| self.summary(response), |it| self.excerpt(&it.to_string()))
            };
            let why = match assert.query.find(url, response) {
                Ok(value) => match assert.holds(value.as_ref(), &values) {
                    Some(true) => continue,
                    Some(false) => describe(value),
                    None => format!("{}: the types do not fit", describe(value)),
                },
                Err(why) => format!("{}: {why}", self.summary(response)),
            };
            return Err(format!("`{}` does not hold for {why}", assert.written));
        }
        Ok(())
    }
}
