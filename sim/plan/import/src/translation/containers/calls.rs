//! The commands that scripts send to servers with `redis-cli` or `mgconsole`.

use crate::translation::input::rules::is_listed;
use crate::translation::input::{Place, unknown};

/// The options of `redis-cli` that take a value.
const WITH_VALUE: &str = "-h -p -s -a -u -n -t -r -i -d -D --user --pass --cacert --cacertdir --cert --key --sni --tls-ciphers \
    --cluster-replicas --cluster-timeout";

/// The commands that only ask, or that change only data.
const HARMLESS: &str = "ping info role echo get set del incr exists keys scan dbsize auth hello save bgsave bgrewriteaof lastsave time quit \
    wait config:get client:list acl:list acl:whoami cluster:info cluster:nodes cluster:slots cluster:shards cluster:myid --cluster:check \
    --cluster:info sentinel:get-*-addr-by-name sentinel:master* sentinel:primar* sentinel:replicas sentinel:slaves sentinel:sentinels \
    sentinel:ckquorum sentinel:myid --version";

#[derive(Clone, Debug)]
pub(crate) struct Call {
    pub place: Place,
    /// The command with its arguments in lower case, without the options of the client.
    pub words: Vec<String>,
    /// The value of `--cluster-replicas`.
    pub cluster_replicas: Option<String>,
    /// Whether it goes to Memgraph.
    pub is_cypher: bool,
}

impl Call {
    pub fn of_redis_cli(arguments: &[&str], place: &Place) -> Call {
        let mut call =
            Call { place: place.clone(), words: Vec::new(), cluster_replicas: None, is_cypher: false };
        let mut arguments = arguments.iter();
        while let Some(&argument) = arguments.next() {
            match argument {
                "--cluster-replicas" => {
                    call.cluster_replicas = arguments.next().map(|value| (*value).to_owned())
                }
                _ if is_listed(WITH_VALUE, argument) => drop(arguments.next()),
                _ if argument.starts_with('-') && argument != "--cluster" => {}
                _ => call.words.push(argument.to_lowercase()),
            }
        }
        call
    }

    fn word(&self, at: usize) -> &str {
        self.words.get(at).map_or("", String::as_str)
    }

    /// Whether it begins with these words.
    pub fn is(&self, command: &str) -> bool {
        command.split(' ').enumerate().all(|(at, word)| self.word(at) == word)
    }

    pub fn is_harmless(&self) -> bool {
        let with_subcommand = format!("{}:{}", self.word(0), self.word(1));
        self.is_cypher
            || self.words.is_empty()
            || is_listed(HARMLESS, self.word(0))
            || is_listed(HARMLESS, &with_subcommand)
    }

    /// Whether it asks a sentinel which server is the primary.
    pub fn asks_sentinel(&self) -> bool {
        self.is("sentinel") && self.is_harmless()
    }

    /// Whether its answer tells which server is the primary.
    pub fn asks_for_role(&self) -> bool {
        self.asks_sentinel() || self.is("role") || self.is("info")
    }

    /// Returns the command's name, without arguments, which may be passwords.
    pub fn name(&self) -> String {
        let length =
            if is_listed("config sentinel cluster --cluster client acl", self.word(0)) { 2 } else { 1 };
        let words = self.words.iter().take(length).filter(|word| !unknown::is_in(word));
        ["redis-cli"].into_iter().chain(words.map(String::as_str)).collect::<Vec<_>>().join(" ")
    }
}
