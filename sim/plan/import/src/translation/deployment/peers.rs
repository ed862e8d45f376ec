//! Checks whether the sentinels accept each other's requests. A sentinel gives no vote if it rejects the
//! password of its peers or their `SENTINEL is-master-down-by-addr` command. Such sentinels look healthy
//! until a failover is needed.

use crate::translation::deployment::Deployment;
use crate::translation::deployment::passwords::Login;
use crate::translation::deployment::topics::Topic;
use crate::translation::deployment::users::Users;
use serde_json::json;

/// What a rule must name to allow `SENTINEL is-master-down-by-addr`, or to forbid it (`commands/sentinel-is-master-down-by-addr.json`).
const QUESTION: [&str; 6] =
    ["@all", "@admin", "@slow", "@dangerous", "sentinel", "sentinel|is-master-down-by-addr"];

const COMES: &str = "the sentinels get no votes from each other, so no replica is promoted";

/// What sentinels ask of each other, and say.
#[derive(Default)]
pub(crate) struct Peers {
    users: Users,
    requirepass: Option<String>,
    /// `sentinel-user` and `sentinel-pass`.
    user: Option<String>,
    password: Option<String>,
    is_renamed: bool,
    aclfile: Option<String>,
}

impl Peers {
    /// Takes an option of a sentinel; false if it is about something else.
    pub fn take(&mut self, words: &[String]) -> bool {
        let value = words.get(1).filter(|value| !value.is_empty()).cloned();
        match &*words[0].to_lowercase() {
            "user" => self.users.add(&words[1..]),
            "requirepass" => self.requirepass = value,
            "sentinel-user" => self.user = value.filter(|name| name != "default"),
            "sentinel-pass" => self.password = value,
            "aclfile" => self.aclfile = value,
            "rename-command" if value.is_some_and(|name| name.eq_ignore_ascii_case("sentinel")) => {
                self.is_renamed = true;
            }
            _ => return false,
        }
        true
    }

    /// Reports and simulates a refusal. `is_whole`: the files have all options of the sentinels.
    pub fn apply(&self, found: &mut Deployment, is_whole: bool) {
        if self.requirepass.is_some() {
            found.assumed.push("requirepass in sentinel.conf: clients know this password too".to_owned());
        }
        if let Some(file) = self.aclfile.as_ref().filter(|_| self.users.is_empty()) {
            return found.lacks_users(file);
        }
        match self.refusal(is_whole).filter(|_| found.sentinels() > 1) {
            Some((why, step, topic)) => {
                let warning = format!("{why}: {COMES}. {step}");
                match topic {
                    Some(topic) => found.state(topic, warning),
                    None => found.warnings.push(warning),
                }
                refused_by(found, "sentinels");
            }
            None if self.users.is_empty() && self.password.is_none() => {}
            None => found.ignored.push("logins of the sentinels at each other".to_owned()),
        }
    }

    /// Why a sentinel's question is refused, and what helps. It says `sentinel-pass`, or else its own `requirepass`
    /// (`sentinelSendAuthIfNeeded`); if that fails it goes on as the default user.
    fn refusal(&self, is_whole: bool) -> Option<(String, &'static str, Option<Topic>)> {
        if self.is_renamed {
            return Some(("rename-command SENTINEL in sentinel.conf".to_owned(), "Remove the line", None));
        }
        let required = self.requirepass.as_deref();
        let user = self.user.as_deref().filter(|_| self.password.is_some());
        let said = self.password.as_deref().or(required);
        let is_there = user.is_none_or(|name| self.users.rules(name).is_some());
        let is_in =
            is_there && said.is_some_and(|said| self.users.login(user, said, required) != Login::Wrong);
        if !is_in && !self.users.is_open(required) {
            let why = "the sentinels refuse each other's login".to_owned();
            let step = "Set `sentinel-user` and `sentinel-pass` to a user of sentinel.conf that is on";
            return is_whole.then_some((why, step, Some(Topic::PeerLogin)));
        }
        let name = user.filter(|_| is_in).unwrap_or("default");
        let why = format!("user `{name}` of the sentinels may not run `sentinel|is-master-down-by-addr`");
        let is_refused = self.users.rules(name).is_some_and(|rules| !may_ask(rules));
        is_refused.then_some((why, "Give `+@all` to the user that `sentinel-user` names", None))
    }
}

/// The last rule that concerns the question counts. Those in parentheses are selectors, each of which may allow it by itself.
fn may_ask(rules: &[String]) -> bool {
    let says = |rule: &str| match &*rule.to_lowercase() {
        "allcommands" => Some(true),
        "nocommands" | "reset" => Some(false),
        rule => QUESTION.contains(&rule.strip_prefix(['+', '-'])?).then_some(rule.starts_with('+')),
    };
    let text = rules.join(" ");
    let parts: Vec<&str> = text.split(['(', ')']).collect();
    let own = parts.iter().step_by(2).copied().collect::<Vec<_>>().join(" ");
    let allows = |rules: &str| rules.split_whitespace().rev().find_map(says).unwrap_or(false);
    allows(&own) || parts.iter().skip(1).step_by(2).any(|selector| allows(selector))
}

/// These nodes refuse the sentinels: `sentinels` or `replicas`.
pub(crate) fn refused_by(found: &mut Deployment, nodes: &str) {
    let place = &mut found.system["sentinel"]["refused_by"];
    let mut all = place.as_array().cloned().unwrap_or_default();
    if !all.contains(&json!(nodes)) {
        all.push(json!(nodes));
    }
    *place = json!(all);
}

#[cfg(test)]
mod tests {
    use crate::translation::deployment::tests::of_files;
    use serde_json::json;

    const LOGIN: &str = "sentinel sentinel-user peer\nsentinel sentinel-pass geheim";

    fn warning(lines: &str, more: &[&str]) -> Option<String> {
        let file = format!("sentinel monitor m 10.0.0.1 6379 2\n{lines}");
        let (_, found) = of_files(&[&[&*file], more].concat());
        assert!(found.cannot.is_empty() && !format!("{found:?}").contains("geheim"), "{found:?}");
        let is_simulated = found.system["sentinel"]["refused_by"] == json!(["sentinels"]);
        assert_eq!(is_simulated, !found.warnings.is_empty(), "{found:?}");
        found.warnings.first().cloned()
    }

    #[test]
    fn sentinels_that_let_each_other_in_get_no_warning() {
        let open = [
            "requirepass geheim".to_owned(),
            "user default on nopass sanitize-payload ~* &* +@all".to_owned(),
            "requirepass geheim\nuser default on #5e88 ~* &* +@all".to_owned(),
            format!("user default off\nuser peer on >geheim +@all\n{LOGIN}"),
            format!("user peer on >geheim -@all +ping +SENTINEL\n{LOGIN}"),
            "user default on nopass +@all (~a* -@all +get)".to_owned(),
            // The login fails, and the default user needs none.
            LOGIN.to_owned(),
        ];
        assert_eq!(open.iter().find(|lines| warning(lines, &[]).is_some()), None);
    }

    #[test]
    fn a_refused_login_prevents_failovers() {
        let closed = [
            "requirepass geheim\nuser default on >other ~* &* +@all".to_owned(),
            "requirepass geheim\nuser default off".to_owned(),
            "requirepass other\nsentinel sentinel-pass geheim".to_owned(),
            format!("requirepass geheim\n{LOGIN}"),
        ];
        for lines in closed {
            assert!(
                warning(&lines, &[]).is_some_and(|text| text.contains("refuse each other's login")),
                "{lines}"
            );
        }
    }

    #[test]
    fn so_does_a_question_that_may_not_be_asked() {
        let few = format!("user default off\nuser peer on >geheim -@all +ping +sentinel|master\n{LOGIN}");
        assert!(
            warning(&few, &[]).is_some_and(|text| text.starts_with("user `peer` of the sentinels may not"))
        );
        let users = "user default on nopass +@all -@dangerous";
        assert!(
            warning("aclfile /etc/users.acl", &[users])
                .is_some_and(|text| text.starts_with("user `default`"))
        );
        assert!(
            warning("rename-command SENTINEL geheim", &[])
                .is_some_and(|text| text.ends_with("Remove the line"))
        );
    }
}
