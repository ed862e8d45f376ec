//! Makes one attempt of a check: logs in if necessary, sends the requests, and judges their answers.

use super::answers::{cookie_in, plain};
use super::{Assert, Outcome, ScriptedRequest, Session, Source, Url, Variables, Visitor};
use crate::http::link::{Link, Message, Response};
use crate::io::Io;
use crate::tls::Tls;
use crate::{Login, Reply};
use base64::prelude::{BASE64_STANDARD as BASE64, Engine};
use std::time::Duration;

const EXCERPT_MAX: usize = 120;
/// A shorter value of a variable may be an ordinary word or number.
const SECRET_MIN: usize = 12;
const REDIRECTS_MAX: usize = 10;
const REDIRECTS: [u16; 5] = [301, 302, 303, 307, 308];
/// These statuses say that the application does not know the visitor. Laravel uses 419 for a session that has expired.
const REFUSALS: [u16; 3] = [401, 403, 419];
const LOGIN_PAGES: [&str; 2] = ["login", "signin"];
const LOGOUT_PAGES: [&str; 2] = ["logout", "signout"];

struct Attempt<'a> {
    io: &'a Io,
    session: Session,
    /// The variables of the script and of this attempt.
    given: &'a Variables,
    /// Whether the application has asked for a login.
    is_refused: bool,
    is_logging_in: bool,
}

impl Visitor {
    pub(crate) async fn visit(&self, io: &Io, value: &str) -> Reply {
        let script = &self.script;
        let mut given = self.script.variables.clone();
        given.insert("value".to_owned(), value.to_owned());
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

fn message_of(step: &ScriptedRequest, variables: &Variables) -> Result<Message, Outcome> {
    let mut headers =
        Vec::from_iter(step.headers.iter().map(|(name, it)| (name.clone(), it.fill(variables))));
    if let Some((name, _)) = headers.iter().find(|(_, value)| value.contains(['\r', '\n'])) {
        return Err(Outcome::Failed(format!("a variable gives the header {name} several lines")));
    }
    let basic = step.user.as_ref().map(|it| format!("Basic {}", BASE64.encode(it.fill(variables))));
    headers.extend(basic.map(|value| ("Authorization".to_owned(), value)));
    Ok(Message { method: step.method.clone(), path: String::new(), headers, body: step.body.fill(variables) })
}

/// Changes a request for the target of a redirect. As in curl, credentials go only to their own server.
fn redirect(message: &mut Message, status: u16, is_same_server: bool) {
    let mut dropped = if is_same_server { Vec::new() } else { vec!["authorization", "cookie", "host"] };
    if status == 303 && message.method != "HEAD" || status < 303 && message.method == "POST" {
        message.method = "GET".to_owned();
        message.body = String::new();
        dropped.push("content-type");
    }
    message.headers.retain(|(name, _)| !dropped.contains(&&*name.to_ascii_lowercase()));
}

impl Attempt<'_> {
    async fn take_all(&mut self, steps: &[ScriptedRequest]) -> Result<(), Outcome> {
        for (at, step) in steps.iter().enumerate() {
            let mut variables = self.given.clone();
            let uuid = format!("{at:08}-0000-4000-8000-{:0>12}", variables["value"]);
            variables.extend(self.session.captured.clone().into_iter().chain([("newUuid".to_owned(), uuid)]));
            let (url, response) = self.fetch(step, &variables).await?;
            // The server is all that tells a single request from those of other checks.
            let place = if steps.len() > 1 {
                format!("{} {}", step.method, url.path())
            } else {
                url.server.to_string()
            };
            self.judge_status(step, &response, &place)?;
            self.read(step, (&url, &response), variables)
                .map_err(|why| Outcome::Wrong(format!("{place}: {why}")))?;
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
        let mut url = Url::parse(&step.url.fill(variables)).ok_or_else(invalid)?;
        let mut message = message_of(step, variables)?;
        let names_target = |it: &Assert| matches!(&it.query.source, Source::Header(name) if name.eq_ignore_ascii_case("location"));
        let is_open_to_all = self.is_logging_in
            || !self.session.is_logged_in && !step.captures.is_empty()
            || step.asserts.iter().any(names_target);
        let may_see_login = is_open_to_all || url.mentions(&LOGIN_PAGES) || url.mentions(&LOGOUT_PAGES);
        for _ in 0..=REDIRECTS_MAX {
            let response = self.exchange(&url, message.clone(), step).await?;
            let location =
                if REDIRECTS.contains(&response.status) { response.header("location") } else { None };
            let Some(next) = location.and_then(|it| url.join(it)) else { return Ok((url, response)) };
            // A form that has stored nothing answers with the same status as one that has.
            if next.mentions(&LOGIN_PAGES) && !may_see_login {
                self.is_refused = true;
                return Err(Outcome::Failed(format!(
                    "{} leads to the login page {}",
                    url.path(),
                    next.path()
                )));
            } else if !step.follows_redirects {
                return Ok((url, response));
            }
            redirect(&mut message, response.status, next.server == url.server);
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
        let host = &url.server.host;
        let given = message.headers.extract_if(.., |(name, _)| name.eq_ignore_ascii_case("cookie"));
        let kept = self.session.cookies.iter().filter(|((own, _), _)| own == host);
        let cookies = kept.map(|((_, name), value)| format!("{name}={value}")).chain(given.map(|it| it.1));
        let cookies = Vec::from_iter(cookies).join("; ");
        message.headers.extend((!cookies.is_empty()).then(|| ("Cookie".to_owned(), cookies)));
        if !message.has_header("host") {
            message.headers.insert(0, ("Host".to_owned(), url.authority.clone()));
        }
        message.path.clone_from(&url.target);
        let tls = url.is_secure.then(|| Tls { is_unchecked: step.accepts_any_certificate, ..Tls::default() });
        let exchange = async {
            self.io.allow_login();
            let mut link = Link::open(self.io, &url.server, &Login { tls, ..Login::default() }).await?;
            self.io.allow_answer(false);
            link.exchange(&message).await
        };
        let response = exchange.await.map_err(|failure| Outcome::Failed(failure.at(&url.server).reason))?;
        for (name, value, attributes) in response.all("set-cookie").filter_map(cookie_in) {
            let key = (host.clone(), name.to_owned());
            let attributes = attributes.to_ascii_lowercase();
            match value.is_empty()
                || ["max-age=0", "max-age=-", "1970 "].iter().any(|it| attributes.contains(it))
            {
                true => self.session.cookies.remove(&key),
                false => self.session.cookies.insert(key, value.to_owned()),
            };
        }
        Ok(response)
    }

    /// Returns the beginning of a text on one line. A secret that is cut in two could not be masked later.
    fn excerpt(&self, text: &str) -> String {
        let secrets =
            self.given.values().chain(self.session.captured.values()).filter(|it| it.len() >= SECRET_MIN);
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
            _ if REFUSALS.contains(&status) => {
                self.is_refused = true;
                Outcome::Failed(why)
            }
            _ => Outcome::Wrong(why),
        })
    }

    /// Takes the captures, and tests the asserts.
    fn read(
        &mut self,
        step: &ScriptedRequest,
        (url, response): (&Url, &Response),
        mut variables: Variables,
    ) -> Result<(), String> {
        for (name, query) in &step.captures {
            let missing = || format!("the capture `{name}` finds nothing in {}", self.summary(response));
            let value = query.find(url, response).ok_or_else(missing)?;
            self.session.captured.insert(name.clone(), plain(&value));
        }
        variables.extend(self.session.captured.clone());
        for assert in &step.asserts {
            let value = assert.query.find(url, response);
            // A value that is missing is not unequal to another, because the query may just be wrong.
            let is_about_existence = matches!(assert.predicate, super::Predicate::Exists);
            let holds = value.as_ref().and_then(|it| assert.predicate.holds(it, &variables));
            if holds.or(is_about_existence.then_some(false)) != Some(!assert.is_negated) {
                let found = value.map_or_else(|| self.summary(response), |it| self.excerpt(&it.to_string()));
                return Err(format!("`{}` does not hold for {found}", assert.written));
            }
        }
        Ok(())
    }
}
