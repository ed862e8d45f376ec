//! Marks each line of a `haproxy.cfg` in the ledger as used or ignored, so that the rest is reported.

use super::{HaProxy, OF_SERVER, cfg};
use crate::Error;
use crate::translation::redis::conf::TextLine;
use firedrill_files::input::Ledger;
use firedrill_files::input::rules::is_listed;

/// The keywords of `global` and of the sections that only serve others.
const OF_PROCESS: &str = "ca-base chroot cpu-map crt-base daemon debug description expose-* external-check gid group hard-stop-after \
    insecure-* log log-* lua-load master-worker maxconn maxconnrate maxpipes maxsslconn nbproc nbthread node pidfile quiet spread-checks \
    ssl-* stats tune.* uid ulimit-n user accepted_payload_size hold nameserver parse-resolv-conf resolve_retries timeout";

/// The keywords of a proxy that the settings have taken, or on which no failover depends.
const HARMLESS: &str = "balance bind capture compression cookie default_backend description errorfile errorloc fullconn hash-type http-* id \
    log log-* maxconn mode monitor monitor-uri retries stats tcp-check unique-id-*";

/// The same for the words after `option` and `timeout`.
const HARMLESS_OPTIONS: &str = "abortonclose clitcpka contstats dontlog-normal dontlognull external-check forwardfor http-* httpchk httpclose \
    httplog log-* logasap nolinger redis-check redispatch splice-* srvtcpka tcp-check tcp-smart-* tcpka tcplog";
const HARMLESS_TIMEOUTS: &str =
    "check client client-fin connect http-* queue server server-fin tarpit tunnel";

/// The keywords that choose among servers in ways that the simulated proxy lacks.
const NOT_SIMULATED: &str =
    "acl use_backend use-server tcp-request tcp-response stick stick-table external-check";

/// The options of `server` lines on which no failover depends.
const HARMLESS_OF_SERVER: &str =
    "check backup addr port maxconn maxqueue minconn weight id init-addr resolve-prefer resolve-opts cookie";

/// The options of `server` lines that have no value.
const ALONE: &str =
    "check backup disabled ssl check-ssl send-proxy send-proxy-v2 check-send-proxy agent-check non-stick";

pub(super) fn lines(ledger: &Ledger, lines: &[TextLine], proxy: &mut HaProxy) -> Result<(), Error> {
    let (mut kind, mut name) = (String::new(), String::new());
    for line in lines {
        let words = cfg::words(&line.text);
        let Some(keyword) = words.first().filter(|first| !first.starts_with('.')) else { continue };
        ledger.secrets().learn_text(&words.join(" ").replace("\\r", " "));
        let word = |at: usize| words.get(at).map_or("", String::as_str);
        let (keyword, argument) = if keyword == "no" { (word(1), word(2)) } else { (word(0), word(1)) };
        let shown = if ["option", "timeout"].contains(&keyword) {
            format!("{keyword} {argument}")
        } else {
            keyword.to_owned()
        };
        let entry = ledger.add(line.place.clone(), &shown)?;
        let is_simulated = kind == "defaults" || name == proxy.name || proxy.frontends.contains(&name);
        let is_of_process = ["global", "resolvers"].contains(&&*kind);
        match keyword {
            _ if cfg::begins_section(&line.text) => {
                (kind, name) = (keyword.to_owned(), argument.to_owned());
                entry.mark_used();
            }
            _ if is_of_process && is_listed(OF_PROCESS, keyword) => {
                entry.ignore("it sets up the process of HAProxy, and not its checks")
            }
            _ if is_of_process => {}
            _ if !is_simulated => entry.ignore("this section of HAProxy does not lead to the primary"),
            "server" | "default-server" | "server-template" => {
                let skipped = match keyword {
                    "server" => 3,
                    "server-template" => 4,
                    _ => 1,
                };
                let mut options = words.iter().skip(skipped);
                while let Some(option) = options.next() {
                    if !is_listed(ALONE, option) {
                        options.next();
                    }
                    if !OF_SERVER.contains(&&**option) && !is_listed(HARMLESS_OF_SERVER, option) {
                        entry.child(line.place.clone(), option)?;
                    }
                }
                entry.mark_used();
            }
            _ if is_listed(HARMLESS, keyword)
                || keyword == "option" && is_listed(HARMLESS_OPTIONS, argument)
                || keyword == "timeout" && is_listed(HARMLESS_TIMEOUTS, argument)
                // Without a condition it is a `default_backend`.
                || keyword == "use_backend" && words.len() == 2 =>
            {
                proxy.ignored.push(format!("haproxy: {keyword}"));
                entry.mark_used();
            }
            _ if is_listed(NOT_SIMULATED, keyword) => {
                proxy.cannot.push(format!("haproxy: {keyword}"));
                entry.mark_used();
            }
            _ => {}
        }
    }
    Ok(())
}
