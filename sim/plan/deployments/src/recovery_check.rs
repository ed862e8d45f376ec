//! Turns the field `whole` of the servers' folders into the questions of a recovery check.

use crate::redis_text::{exchange, quoted};
use firedrill_binary::roll_call::{Answer, Console, Guarantee, List, Question, QuestionRoute};
use firedrill_binary::{Command, Deployment, Program, Query, Start};
use firedrill_clients::http::wire::{self, HTTP_1_0};
use firedrill_clients::{Address, Login, Request, SessionSettings};
use firedrill_contract::Ipv4Addr;
use firedrill_gallery::profiles::{Catalog, HELP, Product, Purpose};
use firedrill_simulator::world::Data;
use regex_lite::Regex;
use serde::Deserialize;
use std::collections::BTreeMap;
use std::rc::Rc;

const ONE_WAY: &str = "each question needs exactly one of `redis`, `http`, `send`, `command` and `statement`";
const ONE_PATTERN: &str = "each question needs either `lacks`, or `counts` and perhaps `at_least`, with a `flaw`; \
    or `lists` with `entries`, and perhaps `usually`, `means` and `harmless`; or a `statement` with only `guarantees`";

/// One entry of `whole`. `firedrill manual profile` explains the fields.
#[derive(Deserialize)]
#[serde(deny_unknown_fields)]
struct Entry {
    redis: Option<String>,
    http: Option<String>,
    send: Option<String>,
    command: Option<String>,
    statement: Option<String>,
    port: Option<u16>,
    lacks: Option<String>,
    counts: Option<String>,
    at_least: Option<Number>,
    flaw: Option<String>,
    lists: Option<String>,
    entries: Option<String>,
    usually: Option<Number>,
    means: Option<String>,
    harmless: Option<bool>,
    guarantees: Option<BTreeMap<String, Vec<String>>>,
}

#[derive(Clone, Copy, Deserialize)]
#[serde(rename_all = "snake_case")]
enum Number {
    Members,
    Others,
    Replicas,
}

/// The server that is asked.
#[derive(Default)]
pub(crate) struct Member {
    pub(crate) node: usize,
    pub(crate) port: u16,
    pub(crate) login: Login,
    /// The name by which sentinels know the primary.
    pub(crate) group: String,
    pub(crate) environment: BTreeMap<String, String>,
    /// The numbers of servers of its kind and of data nodes, if they are known.
    pub(crate) numbers: Option<(usize, usize)>,
    /// The settings and the address with which a built-in client logs in there.
    pub(crate) client: Option<(SessionSettings, Address)>,
}

impl Entry {
    fn query(&self, member: &Member) -> Result<Query, String> {
        let port = self.port.unwrap_or(member.port);
        let tls = if port == member.port { member.login.tls.clone() } else { None };
        let until_closed = |request| Query::Exchange { port, request, is_complete: |_| false }.secured(tls);
        match (&self.redis, &self.http, &self.send, &self.command) {
            (Some(words), None, None, None) => {
                Ok(exchange(port, &member.login, &words.replace("{group}", &quoted(&member.group))))
            }
            (None, Some(path), None, None) => Ok(until_closed(wire::request("GET", path, HTTP_1_0, &[], ""))),
            (None, None, Some(text), None) if text.is_empty() => Ok(only_connects(port)),
            (None, None, Some(text), None) => Ok(until_closed(text.clone().into_bytes())),
            (None, None, None, Some(words)) => {
                let environment = member.environment.clone();
                Ok(Query::Command(Command { environment, ..Command::new(["/bin/sh", "-c", words]) }))
            }
            _ => Err(ONE_WAY.to_owned()),
        }
    }

    /// Returns `None` for a statement if the member has no built-in client.
    fn route(&self, member: &Member) -> Result<Option<QuestionRoute>, String> {
        let Some(statement) = &self.statement else {
            return Ok(Some(QuestionRoute::Ask(self.query(member)?)));
        };
        if [&self.redis, &self.http, &self.send, &self.command].iter().any(|other| other.is_some()) {
            return Err(ONE_WAY.to_owned());
        }
        let connect = |(settings, address)| {
            QuestionRoute::Connect(settings, Request::Query(address, statement.clone()))
        };
        Ok(member.client.clone().map(connect))
    }

    /// Returns the regular expression, and the list that its matches are the entries of, if the question has one.
    fn pattern(&self) -> Result<(Regex, Option<List>), String> {
        let has_words_of_list = self.entries.is_some()
            || self.usually.is_some()
            || self.means.is_some()
            || self.harmless.is_some();
        let is_about_problem = self.flaw.is_some() && !has_words_of_list;
        let is_about_list = self.entries.is_some() && self.flaw.is_none();
        let pattern = match (&self.lacks, &self.counts, &self.lists, self.at_least) {
            (Some(pattern), None, None, None) | (None, Some(pattern), None, _) if is_about_problem => pattern,
            (None, None, Some(pattern), None) if is_about_list => pattern,
            _ => return Err(ONE_PATTERN.to_owned()),
        };
        let regex =
            Regex::new(pattern).map_err(|why| format!("`{pattern}` is not a regular expression: {why}"))?;
        let list = self.entries.clone().map(|entries| List {
            entries,
            means: self.means.clone().unwrap_or_default(),
            is_harmless: self.harmless == Some(true),
        });
        Ok((regex, list))
    }

    /// Returns the question that reads these settings, each with the patterns of its values from the weakest to the strongest.
    fn question_about_guarantees(
        &self,
        settings: &BTreeMap<String, Vec<String>>,
        member: &Member,
    ) -> Result<Option<Question>, String> {
        let others = [&self.lacks, &self.counts, &self.lists, &self.flaw, &self.entries, &self.means];
        if self.statement.is_none() || others.iter().any(|field| field.is_some()) {
            return Err(ONE_PATTERN.to_owned());
        }
        let whole_value = |pattern: &String| {
            Regex::new(&format!("(?i)^(?:{pattern})$"))
                .map_err(|why| format!("`{pattern}` is not a regular expression: {why}"))
        };
        let mut scales = BTreeMap::<String, Vec<Regex>>::new();
        let mut conditions = BTreeMap::new();
        for (key, patterns) in settings {
            let (setting, condition) = key
                .split_once(" if ")
                .map_or((key.as_str(), None), |(setting, other)| (setting, Some(other)));
            scales.insert(setting.to_owned(), patterns.iter().map(whole_value).collect::<Result<_, _>>()?);
            conditions.extend(condition.map(|other| (setting.to_owned(), other.to_owned())));
        }
        let of_row = move |row: &str| {
            let (setting, value) = row.split_once(' ').unwrap_or((row, ""));
            let strength = scales.get(setting)?.iter().position(|pattern| pattern.is_match(value))?;
            Some(Guarantee { setting: setting.to_owned(), value: value.to_owned(), strength })
        };
        let Some(route) = self.route(member)? else { return Ok(None) };
        let mut question = Question::new(member.node, route, "", |_| Answer::Counted(0));
        question.guarantees = Some(Rc::new(move |reply| {
            let all: Vec<Guarantee> = reply.lines().filter_map(&of_row).collect();
            let is_on =
                |setting: &String| all.iter().any(|other| other.setting == *setting && other.strength > 0);
            all.iter()
                .filter(|guarantee| conditions.get(&guarantee.setting).is_none_or(is_on))
                .cloned()
                .collect()
        }));
        Ok(Some(question))
    }

    fn question(self, member: &Member) -> Result<Option<Question>, String> {
        if let Some(settings) = &self.guarantees {
            return self.question_about_guarantees(settings, member);
        }
        let (regex, list) = self.pattern()?;
        let Some(route) = self.route(member)? else { return Ok(None) };
        let is_counted = self.lacks.is_none();
        let minimum = member.number_of(self.at_least);
        // A list that is still filling at the start would otherwise seem to grow later.
        let usual = member.number_of(self.usually);
        let is_redis = self.redis.is_some();
        let is_http = self.http.is_some();
        let problem = self.flaw.unwrap_or_default();
        let mut question = Question::new(member.node, route, &problem, move |reply| {
            if let Some(refusal) = refusal_in(reply, is_redis, is_http) {
                return Answer::Useless(refusal.to_owned());
            }
            if !is_counted {
                return regex
                    .find(reply)
                    .map_or(Answer::Counted(0), |found| Answer::Bad(words_of(found.as_str())));
            }
            match regex.find_iter(reply).count() {
                count if count < minimum => Answer::Bad(format!("{count} of {minimum}")),
                count => Answer::Counted(count.max(usual) as u64),
            }
        });
        question.shares_connection = is_redis;
        question.list = list;
        Ok(Some(question))
    }
}

impl Member {
    /// Returns 0 if no number is named, or if the numbers of the deployment are unknown.
    fn number_of(&self, named: Option<Number>) -> usize {
        named.zip(self.numbers).map_or(0, |(named, (members, data))| match named {
            Number::Members => members,
            Number::Others => members.saturating_sub(1),
            Number::Replicas => data.saturating_sub(1),
        })
    }
}

fn only_connects(port: u16) -> Query {
    Query::Exchange { port, request: Vec::new(), is_complete: |_| true }
}

/// Returns a question that shows only whether a member has opened its port. A server that is still starting often has not.
pub fn takes_connections(node: usize, port: u16) -> Question {
    Question::new(node, QuestionRoute::Ask(only_connects(port)), "takes no connections", |_| {
        Answer::Counted(0)
    })
}

/// Returns the line with which a server has refused to answer.
fn refusal_in(reply: &str, is_redis: bool, is_http: bool) -> Option<&str> {
    let first = reply.lines().next().unwrap_or_default();
    // A server without a password objects to the login, and then answers.
    let is_error = |line: &&str| {
        line.starts_with('-') && !line.starts_with("-NOQUORUM") && !line.contains("AUTH <password>")
    };
    match first.split(' ').nth(1) {
        _ if is_redis => lines_outside_values(reply).find(is_error).or(reply.is_empty().then_some("")),
        Some(status) if is_http && first.starts_with("HTTP/") => status.starts_with('4').then_some(first),
        _ => is_http.then_some("no reply in HTTP"),
    }
}

/// Skips the bulk strings of a reply in the Redis protocol, because a value such as `-1` would look like an error.
fn lines_outside_values(mut reply: &str) -> impl Iterator<Item = &str> {
    std::iter::from_fn(move || {
        let line = reply.lines().next()?;
        reply = reply.split_once('\n').map_or("", |(_, rest)| rest);
        if let Some(length) = line.strip_prefix('$').and_then(|length| length.parse::<usize>().ok()) {
            reply = reply.get(length..).unwrap_or_default();
        }
        Some(line)
    })
}

/// Puts a part of a reply on one line, without the lengths of the Redis protocol.
fn words_of(text: &str) -> String {
    let words: Vec<&str> = text.split_whitespace().filter(|word| !word.starts_with('$')).collect();
    words.join(" ").chars().take(200).collect()
}

/// Returns the questions of a server's folder for one member.
pub(crate) fn questions(product: &Product, member: &Member) -> Result<Vec<Question>, String> {
    let Some(part) = &product.whole else { return Ok(Vec::new()) };
    let entries = Vec::<Entry>::deserialize(&part.value).map_err(|why| why.to_string());
    entries
        .and_then(|entries| {
            entries.into_iter().filter_map(|entry| entry.question(member).transpose()).collect()
        })
        .map_err(|why| format!("{}: whole: {why}\n  help: {HELP}", part.place))
}

/// Splits an operator's words at each `;` outside quotes.
fn lines_of_commands(words: &str) -> String {
    let mut quote = None;
    let line_end = |letter: char| {
        match quote {
            None if letter == ';' => return "\r\n".to_owned(),
            None if "\"'".contains(letter) => quote = Some(letter),
            Some(open) if open == letter => quote = None,
            _ => {}
        }
        letter.to_string()
    };
    words.trim().chars().map(line_end).collect()
}

/// Returns the way in which a member gets the commands that begin with `redis:`.
pub(crate) fn console(member: &Member) -> Console {
    let port = member.port;
    let login = member.login.clone();
    let group = quoted(&member.group);
    let query =
        move |words: &str| exchange(port, &login, &lines_of_commands(words).replace("{group}", &group));
    Console::new(member.node, query, |reply| refusal_in(reply, true, false))
}

/// Returns those ways for programs outside containers.
pub fn consoles_for_programs(deployment: &Deployment, port_of: &dyn Fn(usize) -> u16) -> Vec<Console> {
    let servers = deployment.programs.iter().filter(|(_, program)| !program.is_client);
    servers
        .map(|(node, program)| console(&InstalledServer::of(program).member(*node, port_of(*node))))
        .collect()
}

/// The command of a program outside containers, and the text of its configuration files.
struct InstalledServer {
    command: Command,
    configuration: String,
}

impl InstalledServer {
    fn of(program: &Program) -> InstalledServer {
        let start = Start { ip: Ipv4Addr::UNSPECIFIED, is_first: true, is_replaced: false, data: Data::Kept };
        let launch = (program.launch)(&start);
        let files = program.files.iter().chain(&launch.files).filter(|(path, _)| path.ends_with(".conf"));
        let configuration = files.map(|(_, bytes)| String::from_utf8_lossy(bytes) + "\n").collect();
        InstalledServer { command: launch.command, configuration }
    }

    fn setting(&self, name: &str) -> String {
        let mut values =
            self.configuration.lines().filter_map(|line| line.strip_prefix(name)?.split_whitespace().next());
        values.next_back().unwrap_or_default().trim_matches('"').to_owned()
    }

    fn member(&self, node: usize, port: u16) -> Member {
        let login = Login { password: self.setting("requirepass "), ..Login::default() };
        let group = self.setting("sentinel monitor ");
        let environment = self.command.environment.clone();
        Member { node, port, login, group, environment, ..Member::default() }
    }
}

/// Returns the questions for programs outside containers. Their commands show which of the built-in servers they run.
pub fn questions_for_programs(deployment: &Deployment, port_of: &dyn Fn(usize) -> u16) -> Vec<Question> {
    let servers = deployment.programs.iter().filter(|(_, program)| !program.is_client);
    servers.flat_map(|(node, program)| questions_for_program(*node, port_of(*node), program)).collect()
}

fn questions_for_program(node: usize, port: u16, program: &Program) -> Vec<Question> {
    let server = InstalledServer::of(program);
    let catalog = Catalog::built_in();
    let parts = server.command.words.iter().chain(&server.command.path);
    let words: Vec<String> = parts.flat_map(|word| word.split([' ', ';', '\n'])).map(str::to_owned).collect();
    let mut products: Vec<_> = words.iter().filter_map(|word| catalog.by_process(word, &words)).collect();
    if server.setting("cluster-enabled ") == "yes" {
        products.extend(catalog.with_purpose(Purpose::Cluster).cloned());
    }
    let products: BTreeMap<&str, &Product> =
        products.iter().map(|product| (product.id(), &**product)).collect();
    let of_product = |product: &Product| {
        let port = if product.purpose == Purpose::Manager { product.port } else { port };
        questions(product, &server.member(node, port)).expect("a test checks the built-in folders")
    };
    products.into_values().flat_map(of_product).collect()
}

#[cfg(test)]
mod tests {
    use super::*;

    fn answers(folder: &str, reply: &str) -> Vec<Answer> {
        let member = Member { numbers: Some((3, 3)), ..Member::default() };
        let all = questions(Catalog::built_in().by_id(folder).unwrap(), &member).unwrap();
        let about_problems = all.iter().filter(|question| question.list.is_none());
        about_problems.map(|question| (question.read)(reply)).collect()
    }

    #[test]
    fn a_sentinel_is_quoted_without_the_lengths_of_its_protocol() {
        let reply = "$5\r\nflags\r\n$5\r\nslave\r\n$13\r\nrole-reported\r\n$5\r\nslave\r\n+PONG\r\n";
        let bad = |quote: &str| Answer::Bad(quote.to_owned());
        assert_eq!(
            answers("sentinel", reply)[..3],
            [bad("role-reported slave"), Answer::Counted(0), bad("1 of 2")]
        );
    }

    #[test]
    fn a_semicolon_ends_a_command_only_outside_quotes() {
        assert_eq!(
            lines_of_commands(r#" select 1; eval "a('b'); c" 0"#),
            "select 1\r\n eval \"a('b'); c\" 0"
        );
    }

    #[test]
    fn a_negative_value_is_no_refusal() {
        let reply = "$21\r\nmaster-link-down-time\r\n$2\r\n-1\r\n";
        assert_eq!(refusal_in(reply, true, false), None);
        assert_eq!(refusal_in(&format!("{reply}-ERR no\r\n"), true, false), Some("-ERR no"));
    }

    #[test]
    fn a_peer_that_once_took_the_primary_for_down_still_counts() {
        let peers = |second: &str| {
            let reply =
                format!("$5\r\nflags\r\n$8\r\nsentinel\r\n$5\r\nflags\r\n${}\r\n{second}\r\n", second.len());
            answers("sentinel", &reply).remove(3)
        };
        assert_eq!(peers("sentinel,master_down"), Answer::Counted(2));
        assert_eq!(peers("sentinel,disconnected,master_down"), Answer::Bad("1 of 2".to_owned()));
    }

    #[test]
    fn the_list_of_sentinels_counts_the_dead_ones_and_is_never_shorter_than_usual() {
        let member = Member { numbers: Some((3, 3)), ..Member::default() };
        let all = questions(Catalog::built_in().by_id("sentinel").unwrap(), &member).unwrap();
        let list = all.iter().find(|question| question.list.is_some()).unwrap();
        let known = |flags: &[&str]| {
            let peer = |flags: &&str| format!("$5\r\nflags\r\n${}\r\n{flags}\r\n", flags.len());
            (list.read)(&String::from_iter(flags.iter().map(peer)))
        };
        assert_eq!(known(&["sentinel"]), Answer::Counted(2));
        assert_eq!(known(&["sentinel", "s_down,sentinel,disconnected", "sentinel"]), Answer::Counted(3));
    }

    #[test]
    fn the_fields_of_a_list_and_of_a_problem_do_not_mix() {
        let is_valid = |fields: serde_json::Value| Entry::deserialize(fields).unwrap().pattern().is_ok();
        assert!(is_valid(serde_json::json!({"lists": "a", "entries": "peers", "usually": "others"})));
        assert!(!is_valid(serde_json::json!({"lists": "a", "flaw": "is alone"})));
        assert!(!is_valid(serde_json::json!({"counts": "a", "flaw": "is alone", "usually": "others"})));
        assert!(!is_valid(serde_json::json!({"counts": "a"})));
    }

    #[test]
    fn a_guarantee_is_as_strong_as_the_first_pattern_that_matches_its_whole_value() {
        let client = (SessionSettings::new(firedrill_clients::Protocol::Redis), "db:1".parse().unwrap());
        let member = Member { client: Some(client), ..Member::default() };
        let entry =
            serde_json::json!({"statement": "a", "guarantees": {"copies": ["", "1", "\\d+"], "log": ["no"]}});
        let question = Entry::deserialize(entry).unwrap().question(&member).unwrap().unwrap();
        let strengths =
            |reply| Vec::from_iter(question.guarantees.as_ref().unwrap()(reply).iter().map(|it| it.strength));
        assert_eq!(strengths("copies \ncopies\ncopies 1\ncopies 12\nlog NO"), [0, 0, 1, 2, 0]);
        assert!(strengths("log none\nport 1").is_empty());
    }

    #[test]
    fn a_guarantee_counts_only_while_the_setting_that_it_needs_is_on() {
        let client = (SessionSettings::new(firedrill_clients::Protocol::Redis), "db:1".parse().unwrap());
        let member = Member { client: Some(client), ..Member::default() };
        let entry = serde_json::json!({"statement": "a", "guarantees": {"fence": ["0", "1"], "lag if fence": ["9", "2"]}});
        let read = Entry::deserialize(entry).unwrap().question(&member).unwrap().unwrap().guarantees.unwrap();
        assert_eq!(["lag 2\nfence 0", "lag 2\nfence 1"].map(|reply| read(reply).len()), [1, 2]);
    }

    #[test]
    fn a_refusal_is_no_answer_and_so_counts_nothing() {
        let is_useless =
            |folder, reply| answers(folder, reply).iter().all(|it| matches!(it, Answer::Useless(_)));
        assert!(is_useless("sentinel", "-NOAUTH Authentication required.\r\n"));
        assert!(
            is_useless("patroni", "HTTP/1.0 401 Unauthorized\r\n\r\n") && is_useless("etcd", "\u{15}\u{3}")
        );
        assert!(matches!(
            answers("etcd", "HTTP/1.0 503 Unavailable\r\n\r\n{\"health\":\"false\"}")[0],
            Answer::Bad(_)
        ));
    }
}
