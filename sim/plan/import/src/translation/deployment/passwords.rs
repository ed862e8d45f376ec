//! Checks whether replicas and sentinels use the password that the data nodes require. A mismatch makes the
//! next reconnection fail, while matching passwords do not affect a failover. Passwords are only compared,
//! and are never written to a scenario.

use crate::translation::deployment::topics::Topic;
use crate::translation::deployment::users::Users;
use crate::translation::deployment::{Deployment, Kind};
use serde_json::json;

/// Stands for the password that data nodes ask for.
pub(crate) const RIGHT: &str = "right";
const WRONG: &str = "wrong";

/// What the parts of a deployment say to each other.
#[derive(Default)]
pub(crate) struct Passwords {
    /// What data nodes ask for.
    pub requirepass: Option<String>,
    /// What replicas say.
    masterauth: Option<String>,
    /// What sentinels say.
    auth_pass: Option<String>,
    /// The files have all options of the data nodes: one that is not there is not set.
    pub shows_servers: bool,
    /// The same of the sentinels.
    pub shows_sentinels: bool,
}

/// What comes of it when a replica or a sentinel logs in to a data node.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum Login {
    /// It says no password and needs none.
    Needless,
    Right,
    /// It needs a password, and the files do not show whether it has one.
    Assumed,
    /// The files have only a hash of the right password, or do not describe the user.
    Unchecked,
    /// It needs a password and has none.
    Missing,
    Wrong,
    /// It says a password to a server that has none, which answers with an error.
    Unasked,
}

impl Login {
    /// Its password in a scenario.
    pub fn word(self) -> Option<&'static str> {
        match self {
            Login::Needless => None,
            Login::Right | Login::Assumed | Login::Unchecked => Some(RIGHT),
            Login::Missing => Some(""),
            Login::Wrong | Login::Unasked => Some(WRONG),
        }
    }

    fn fails(self) -> bool {
        matches!(self, Login::Missing | Login::Wrong | Login::Unasked)
    }

    /// Reports it. `option` has the password, and `comes` is the consequence of a refusal.
    fn say(self, option: &str, user: Option<&str>, comes: &str, found: &mut Deployment) {
        let whose = user.map_or("the data nodes".to_owned(), |user| format!("user `{user}`"));
        let why = match self {
            Login::Needless | Login::Right => return,
            Login::Assumed => {
                return found
                    .assumed
                    .push(format!("{option} is set to the password of {whose}: else {comes}"));
            }
            Login::Unchecked => {
                let why = "the files do not have that in plain text";
                return found.assumed.push(format!("{option} is the password of {whose}: {why}"));
            }
            Login::Missing => format!("no {option}, but the data nodes ask for a password"),
            Login::Wrong => format!("{option} is not accepted as the password of {whose}"),
            Login::Unasked => {
                format!("{option} without requirepass, and a server without a password refuses it")
            }
        };
        let step = if self == Login::Unasked {
            "Set both or neither"
        } else {
            "Set the same password on both sides"
        };
        let warning = format!("{why}: {comes}. {step}");
        match self {
            Login::Missing => found.state(Topic::MissingPassword(option.to_owned()), warning),
            _ => found.warnings.push(warning),
        }
    }
}

/// The logins on which a failover depends.
#[derive(Clone, Copy, Debug)]
pub(crate) struct Logins {
    pub replica: Login,
    pub sentinel: Login,
}

impl Passwords {
    /// Takes one that is about data nodes; false if the option is another one.
    pub fn take(&mut self, option: &str, value: &str) -> bool {
        let place = match option {
            "requirepass" => &mut self.requirepass,
            "masterauth" => &mut self.masterauth,
            "auth-pass" => &mut self.auth_pass,
            _ => return false,
        };
        *place = Some(value.to_owned()).filter(|value| !value.is_empty());
        true
    }

    /// Reports and simulates the logins that fail. `has_replica`: a file is that of a replica.
    pub fn apply(&self, users: &Users, has_replica: bool, found: &mut Deployment) {
        let logins = self.logins(users, has_replica || found.kind == Kind::Cluster, found);
        let comes = "no server can replicate another";
        logins.replica.say("masterauth", users.replica.as_deref(), comes, found);
        let comes = "the sentinels consider all data nodes down and promote none";
        logins.sentinel.say("sentinel auth-pass", users.sentinel.as_deref(), comes, found);
        if !users.apply(self.requirepass.is_some(), logins, found) {
            self.write(logins, found);
        }
    }

    fn logins(&self, users: &Users, all_follow: bool, found: &Deployment) -> Logins {
        let required = self.requirepass.as_deref();
        let is_open = users.is_open(required);
        let without = |is_shown: bool| match (is_open, is_shown) {
            (true, _) => Login::Needless,
            (false, true) => Login::Missing,
            (false, false) => Login::Assumed,
        };
        let replica = match &self.masterauth {
            _ if found.replicas == 0 => Login::Needless,
            Some(_) if is_open && users.replica.is_none() && self.shows_servers => Login::Unasked,
            Some(_) if is_open && users.replica.is_none() => Login::Needless,
            Some(said) => users.login(users.replica.as_deref(), said, required),
            // The file of a primary does not tell what those of its replicas have.
            None => without(self.shows_servers && all_follow),
        };
        let sentinel = match &self.auth_pass {
            // A sentinel ignores the answer to AUTH, and goes on as the default user.
            _ if !found.has_sentinels() || is_open && users.sentinel.is_none() => Login::Needless,
            Some(said) => match users.login(users.sentinel.as_deref(), said, required) {
                Login::Wrong if is_open => Login::Needless,
                login => login,
            },
            None => without(self.shows_sentinels),
        };
        Logins { replica, sentinel }
    }

    /// A scenario has passwords only if a login fails.
    fn write(&self, logins: Logins, found: &mut Deployment) {
        let Logins { replica, sentinel } = logins;
        if !replica.fails() && !sentinel.fails() {
            let given = [
                ("requirepass", &self.requirepass),
                ("masterauth", &self.masterauth),
                ("sentinel auth-pass", &self.auth_pass),
            ];
            let is_checked =
                [replica, sentinel].iter().all(|login| matches!(login, Login::Needless | Login::Right));
            let first = given.iter().find(|(_, password)| is_checked && password.is_some());
            found.ignored.extend(first.map(|(name, _)| (*name).to_owned()));
            return;
        }
        if let Some(word) = replica.word() {
            found.data_nodes()["masterauth"] = json!(word);
        }
        if let Some(word) = sentinel.word() {
            found.settings()["auth-pass"] = json!(word);
        }
        if replica != Login::Unasked {
            found.data_nodes()["requirepass"] = json!(RIGHT);
            found.settings()["client"]["password"] = json!(RIGHT);
        }
    }
}
