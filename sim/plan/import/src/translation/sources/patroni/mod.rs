//! Imports Patroni's configuration files. There is no model of Patroni, so the deployment describes the real
//! programs.
//!
//! `options` selects the options that are copied from each file, `risks` warns of those that put data at risk,
//! `store` describes etcd or Consul with its `members`, `system` writes the description and the copies, `proxy` adds HAProxy and
//! keepalived, and `placement` puts them all on their machines. `archive` and `standby` add the machines for restores and lost sites.

mod archive;
mod members;
mod options;
mod placement;
pub(super) mod proxy;
mod risks;
mod standby;
mod store;
mod system;

use crate::Error;
use crate::drills::Server;
use crate::translation::deployment::machines::Machines;
use crate::translation::deployment::placement::in_words;
use crate::translation::deployment::{Deployment, Kind};
use archive::Archive;
use firedrill_checkers::text::plural;
use firedrill_contract::terms::CompactSort;
use firedrill_engine::drills::profile::Profile;
use firedrill_files::input::Ledger;
use firedrill_files::input::yaml::{Cursor, Node};
use firedrill_gallery::profiles::{Catalog, Product};
use options::{Member, Options};
use placement::Placement;
use placement::STORE;
use proxy::{Nodes, Proxy};
use serde_json::Value;
use store::Store;

const RULES: [&str; 1] = [include_str!("../../../../rules/patroni.txt")];

const NOTE: &str = "there is no model of Patroni: the scenarios run the installed programs, and each run takes a minute or more";

/// One file does not say how many nodes there are. With fewer, a failover leaves no synchronous replica.
const ASSUMED_NODES: usize = 3;

/// Every node costs two real programs.
const NODES_MAX: usize = 9;

/// Whether a document is a `patroni.yml`, or the output of `patronictl show-config`.
pub(crate) fn is_one(document: Cursor<'_>) -> bool {
    let has = |path: &str| document.at(path).exists();
    has("bootstrap/dcs") || has("scope") && (has("postgresql") || has("restapi")) || is_dynamic(document)
}

fn is_dynamic(document: Cursor<'_>) -> bool {
    let has = |key: &str| document.get(key).exists();
    has("ttl") && has("loop_wait") && !has("scope") && !has("bootstrap")
}

/// Reads the files of one cluster: one for all nodes, or one for each.
pub(super) fn deployment(
    ledger: &Ledger,
    documents: &[Node],
    proxies: &proxy::Files,
) -> Result<Deployment, Error> {
    let (shown, mut files): (Vec<Cursor<'_>>, Vec<Cursor<'_>>) =
        documents.iter().map(Node::cursor).partition(|document| is_dynamic(*document));
    check(&files)?;
    // The first node is the first primary.
    files.compact_sort_by_key(|file| file.at("tags/nofailover").peek_bool() == Some(true));
    let mut found = Deployment { kind: Kind::Programs, ..Deployment::default() };
    let dynamic = dynamic_options(&shown, &files, &mut found)?;
    let members = members_of(&files, &mut found);
    let mut addresses = Nodes::of(&files);
    let proxy = Proxy::read(ledger, proxies, &mut addresses, &mut found)?;
    let nodes = count_nodes(files.len(), proxy.as_ref().map(|_| addresses.behind_proxy()), &mut found);
    let mut machines = Machines::default();
    let of_nodes = addresses.machines(nodes, &mut machines, &mut found);
    let store = Store::of(&files, (&mut machines, &of_nodes), &mut found)?;
    let of_proxies = proxy.as_ref().map(|proxy| proxy.machines(&mut machines, &of_nodes, &mut found));
    let placement = Placement::of(&of_nodes, &store.machines, &of_proxies.unwrap_or_default());
    found.warnings.extend(store.warning(&placement));
    found.assumed.push("every node reaches the others and the store, and accepts their logins: addresses, paths, passwords, TLS and pg_hba are replaced".to_owned());
    let [ttl, loop_wait, retry_timeout] =
        options::TIMES.map(|name| dynamic[name].as_u64().unwrap_or_default());
    if loop_wait + 2 * retry_timeout > ttl {
        found.warnings.push("loop_wait + 2 * retry_timeout exceeds ttl, so the leader key can expire before the primary demotes itself".to_owned());
    }
    (found.nodes, found.replicas, found.detection_ms) = (nodes as u32, nodes as u32 - 1, ttl * 1_000);
    found.summary = format!("Patroni with {} and {store}, ttl {ttl} s", plural(nodes as u64, "node"));
    found.warnings.extend(risks::warnings(&dynamic, &members));
    // pg_rewind needs checksums or `wal_log_hints`.
    let mut initdb = files.iter().flat_map(|file| file.at("bootstrap/initdb").items());
    let has_checksums =
        initdb.find(|option| option.peek() == Some("data-checksums")).and_then(Cursor::text).is_some();
    found.used.extend(has_checksums.then(|| "data-checksums".to_owned()));
    let server = Server::find("patroni")?;
    found.profile = server.profile.map(|usual| profile(usual, &dynamic, &placement)).transpose()?;
    found.notes.push(NOTE.to_owned());
    let (archive, is_standby) =
        (Archive::of(&dynamic, &members, &mut found), dynamic.contains_key(standby::KEY));
    if is_standby && proxy.is_some() {
        found.breaks_unseen(
            "the proxy of a standby cluster: clients cannot reach the first site through it".to_owned(),
        );
    }
    system::describe(&mut found, &server.system, dynamic, &members, (&store, &placement), has_checksums);
    proxy.map(|proxy| proxy.add_to(&mut found, &placement)).transpose()?;
    place_with_disasters(&mut found, &placement, archive.as_ref(), is_standby)?;
    documents.iter().for_each(|document| document.cursor().apply_rules(&RULES));
    Ok(found)
}

/// The machines of an archive or another site are never shared, so they are added after the others have been placed.
fn place_with_disasters(
    found: &mut Deployment,
    placement: &Placement,
    archive: Option<&Archive>,
    is_standby: bool,
) -> Result<(), Error> {
    archive.iter().for_each(|_| Archive::add_script(found));
    let upstream = is_standby.then(|| standby::follow_upstream(found));
    place(found, placement);
    let of_archive = archive.map(|archive| archive.add_machine(found));
    let fields = upstream.map(|upstream| standby::add_site(upstream, placement, found)).or(of_archive);
    if let Some((profile, fields)) = found.profile.as_mut().zip(fields) {
        profile.set_disasters(Profile::of_fields(fields).map_err(|why| Error::BadInput(why.to_string()))?);
    }
    Ok(())
}

/// Moves the processes onto the machines that they share, in the description and in the drills that change it.
fn place(found: &mut Deployment, placement: &Placement) {
    let patches = found.profile.iter_mut().flat_map(Profile::patches);
    let of_drills = patches.filter_map(|patch| patch.pointer_mut("/system/programs/machines"));
    for machines in of_drills.chain([&mut found.system["programs"]["machines"]]) {
        *machines = placement.arrange(machines);
    }
    found.used.extend(in_words(&placement.shared()));
}

/// Returns the number of nodes, which the files of Patroni or the servers of its proxy tell.
fn count_nodes(files: usize, behind_proxy: Option<usize>, found: &mut Deployment) -> usize {
    let nodes =
        if files > 1 { files } else { behind_proxy.filter(|nodes| *nodes > 1).unwrap_or(ASSUMED_NODES) };
    if files < 2 {
        found.assumed.push(format!("{nodes} nodes with the same options (give the file of each node, or set `count` in deployment.json)"));
    }
    if let Some(known) = behind_proxy.filter(|known| *known < nodes) {
        found.warnings.push(format!(
            "HAProxy knows only {known} of the {nodes} nodes, so clients cannot write while another one leads"
        ));
    }
    nodes
}

/// Returns the options of each node, or only one set if all nodes have the same.
fn members_of(files: &[Cursor<'_>], found: &mut Deployment) -> Vec<Member> {
    let mut members: Vec<Member> = files.iter().map(|file| Member::of(*file, found)).collect();
    if members.windows(2).all(|pair| pair[0] == pair[1]) {
        members = vec![members.pop().unwrap_or_default()];
    }
    if members.iter().all(|member| member.tags.get("nofailover") == Some(&Value::Bool(true))) {
        found.warnings.push(
            "every node has the tag nofailover, so none is ever promoted: give the file of each node"
                .to_owned(),
        );
    }
    members
}

fn product() -> &'static Product {
    Catalog::built_in().by_id("patroni").expect("the gallery has this folder")
}

/// Fits the drills to the user's timeouts.
fn profile(mut profile: Profile, dynamic: &Options, placement: &Placement) -> Result<Profile, Error> {
    let fitted =
        crate::drills::profile_of_product(product(), product().drills_with(&dynamic.clone().into())?)?;
    (profile.detection, profile.recovery) = (fitted.detection, fitted.recovery);
    (profile.settles, profile.round, profile.rejoins) = (fitted.settles, fitted.round, fitted.rejoins);
    (profile.coordinator, profile.asynchronous) =
        (Some(placement.names(STORE).join("+")), fitted.asynchronous);
    // The drills are about the user's own settings.
    profile.keep_settings();
    Ok(profile)
}

fn check(files: &[Cursor<'_>]) -> Result<(), Error> {
    if let Some(file) = files.get(NODES_MAX) {
        return Err(file.place().error(
            &format!("more than {NODES_MAX} nodes of Patroni are not simulated"),
            "give fewer files",
        ));
    }
    let mut scopes = files.iter().map(|file| file.get("scope")).filter(|scope| scope.peek().is_some());
    let first = scopes.next().and_then(Cursor::peek);
    match scopes.find(|scope| scope.peek() != first) {
        Some(other) => {
            Err(other
                .error("this file is of another cluster than the first", "give the files of one cluster"))
        }
        None => Ok(()),
    }
}

/// Returns the options that all nodes share. Patroni reads `bootstrap.dcs` only when it creates the cluster.
fn dynamic_options(
    shown: &[Cursor<'_>],
    files: &[Cursor<'_>],
    found: &mut Deployment,
) -> Result<Options, Error> {
    let initial = files.iter().map(|file| file.at("bootstrap/dcs")).filter(|dcs| dcs.exists());
    let mut all = shown.iter().copied().chain(initial);
    let chosen = all.next().unwrap_or_default();
    for other in all {
        match () {
            () if other.peek_json() == chosen.peek_json() => other.ignore("another file says the same"),
            () if shown.len() == 1 => other.ignore("the running cluster's configuration replaces it"),
            () => other.reject("another file has other values; give one output of `patronictl show-config`"),
        }
    }
    if shown.is_empty() {
        let values = if chosen.exists() { "the values of bootstrap.dcs" } else { "Patroni's defaults" };
        found.assumed.push(format!(
            "the running cluster has {values} (give the output of `patronictl show-config` too)"
        ));
    }
    options::dynamic(chosen, found)
}
