//! Puts what a first start has shown into the roles of the nodes, the times of the drills, and words for the user.

use super::certificates::date_in_words;
use super::watch::{Formation, Route, Server};
use super::{Node, Subject};
use crate::programs::choices::present_values;
use crate::programs::description::ClientOperation;
use firedrill_checkers::text::plural;
use firedrill_checkers::text::{UNTESTED_DATABASE, listed};
use firedrill_engine::topology::ManagedDatabase;
use firedrill_engine::topology::NodeRole;
use firedrill_gallery::profiles::{OWN_FOLDERS, Product, Purpose};
use serde_json::{Map, Value, json};
use std::collections::BTreeMap;

/// Whether the data nodes report which of them is the primary.
pub(crate) fn has_primary(subject: &Subject, formation: &Formation) -> bool {
    let first = &formation.with_role(NodeRole::Data)[0];
    subject.managed.is_none()
        && (first.tells_role()
            || formation.is_primary_told
            || first.product.status.is_some()
            || subject.instances[formation.first_target()].hints.tell_primary())
}

/// Whether a run asks sentinels for their primary. It leaves alone the nodes whose hints tell their roles.
pub(crate) fn asks_sentinels(subject: &Subject, formation: &Formation) -> bool {
    formation.group.is_some() && subject.instances.iter().all(|it| !it.hints.tell_primary())
}

/// Whether the clients of the workload are built in, and speak the protocol of a database.
pub(crate) fn has_built_in_client(formation: &Formation) -> bool {
    formation.built_in_client().is_some_and(|it| !matches!(it.protocol, firedrill_clients::Protocol::Http(_)))
}

/// The addresses of the user's application, if the clients use that in the place of the database.
pub(crate) fn application(formation: &Formation) -> Option<String> {
    if formation.route != Route::Application {
        return None;
    }
    let client = formation.client.as_ref()?;
    Some(listed(&Vec::from_iter(client.servers.iter().map(ToString::to_string))))
}

/// Returns the containers with the roles, products, ports and shards that the drills store. Of several servers in a
/// container, the one whose role comes first in [`NodeRole`] counts. A hinted role overrides the discovered one.
pub(crate) fn nodes(subject: &Subject, formation: &Formation) -> Vec<Node> {
    let mut nodes = subject.nodes.clone();
    for (at, node) in nodes.iter_mut().enumerate() {
        let own = || formation.servers.iter().filter(|server| server.node == at);
        if let Some(main) = own().min_by_key(|server| server.role) {
            // A run finds the client of a server's folder by this name.
            let manager =
                own().find(|it| it.product.purpose == Purpose::Manager && main.product.client.is_none());
            node.role = main.role;
            node.product = manager.unwrap_or(main).product.name.clone();
            node.port = (main.role < NodeRole::Service).then_some(main.port);
        }
        node.role = subject.instances[at]
            .hints
            .role
            .or(formation.jobs.contains(&at).then_some(NodeRole::Job))
            .unwrap_or(node.role);
        node.shard = formation.shard_of.get(&at).map(|shard| shard.0);
        add_settings(node, subject, formation);
    }
    nodes
}

/// Stores the facts from which the advice starts: the servers of a container, their settings, and those of its clients.
fn add_settings(node: &mut Node, subject: &Subject, formation: &Formation) {
    if node.role < NodeRole::Service {
        node.settings = formation.timing.running.of(&node.name, &node.product, &subject.catalog);
    }
    if node.role == NodeRole::Data {
        node.profiles =
            std::collections::BTreeSet::from_iter(formation.timing.folders.clone()).into_iter().collect();
        let of_client = formation.built_in_client().map(present_values).unwrap_or_default();
        node.settings.extend(of_client.into_iter().map(|(field, value)| (format!("client.{field}"), value)));
    }
}

/// Groups the names of the data nodes, arbiters and proxies whose settings are equal. The function gets the index of a node.
pub(crate) fn groups_by(nodes: &[Node], settings: &dyn Fn(usize) -> String) -> Vec<Vec<String>> {
    let mut groups: Vec<(String, Vec<String>)> = Vec::new();
    for (at, node) in nodes.iter().enumerate().filter(|(_, node)| node.role < NodeRole::Service) {
        let copies =
            nodes.iter().filter(|other| other.role == node.role && other.shard == node.shard).count();
        let key = format!("{:?} {copies} {}", node.role, settings(at));
        match groups.iter_mut().find(|(other, _)| *other == key) {
            Some((_, names)) => names.push(node.name.clone()),
            None => groups.push((key, vec![node.name.clone()])),
        }
    }
    groups.into_iter().map(|(_, names)| names).collect()
}

/// Returns one phrase for each choice of the discovery: the roles, the primary, the route, the login, the date and the
/// user's profiles.
pub(crate) fn choices(subject: &Subject, nodes: &[Node], formation: &Formation) -> Vec<String> {
    let mut choices = roles_in_words(subject, nodes, formation);
    if let Some(application) = &formation.application
        && !application.members.is_empty()
    {
        let libraries = if application.libraries.is_empty() {
            String::new()
        } else {
            format!(" (with {})", listed(&application.libraries))
        };
        choices.push(format!("application: {}{libraries}", listed(&application.members)));
    }
    if let Some(primary) = formation.primary {
        let name = &nodes[primary].name;
        choices.push(format!("each run asks the data nodes for the primary, which was {name} this time"));
    }
    if let Some(service) = &formation.service {
        choices.push(format!("clients connect to the Service {service}"));
    }
    if formation.is_primary_told {
        choices
            .push("each run learns the primary from the output or the status of the data nodes".to_owned());
    }
    choices.push(route_in_words(subject, nodes, formation));
    if let Some(login) = &formation.login {
        choices.push(format!("clients log in {login}"));
    }
    choices.extend(formation.choices_in_words());
    if let Some(date) = subject.date {
        let end = subject.certificates.first_to_expire(date);
        let end = end
            .map(|(file, end)| format!(", and the certificate in {file} expires at {}", date_in_words(end)));
        choices.push(format!("the clocks begin at {}{}", date_in_words(date), end.unwrap_or_default()));
    }
    let used = subject.catalog.own().filter(|product| is_used(product, formation));
    choices.extend(used.map(|it| format!("your folder {OWN_FOLDERS}/{} describes {}", it.id(), it.name)));
    choices
}

fn is_on_path(node: &Node, formation: &Formation) -> bool {
    formation.dependencies.iter().any(|it| it.containers.contains(&node.name))
}

/// Returns one phrase for the containers of each role and server. Those of the application and of other stores are left out.
fn roles_in_words(subject: &Subject, nodes: &[Node], formation: &Formation) -> Vec<String> {
    let mut groups = BTreeMap::<(NodeRole, bool, &str), Vec<String>>::new();
    let members = formation.application.as_ref().map_or(&[][..], |it| &it.members);
    let further = super::stores::further(subject, formation);
    let is_elsewhere = |node: &Node| {
        subject.store.is_some() && node.role >= NodeRole::Service
            || further.iter().any(|it| it.data.contains(&node.name))
    };
    for node in
        nodes.iter().filter(|it| !it.name.is_empty() && !members.contains(&it.name) && !is_elsewhere(it))
    {
        groups
            .entry((node.role, !is_on_path(node, formation), &node.product))
            .or_default()
            .push(node.name.clone());
    }
    let group = |((role, is_off_path, product), names): ((NodeRole, bool, &str), Vec<String>)| {
        let title = match role {
            NodeRole::Data => "data nodes",
            NodeRole::Arbiter => "arbiters",
            NodeRole::Proxy => "proxies",
            NodeRole::Service if !is_off_path => "further containers on the path",
            NodeRole::Service if formation.route == Route::Application => "other containers",
            NodeRole::Service => "other containers, which run but get no workload",
            NodeRole::Operator => "operator",
            NodeRole::Job => "jobs, which exit before a drill begins",
        };
        format!(
            "{title}: {}{}",
            listed(&names),
            if product.is_empty() { String::new() } else { format!(" ({product})") }
        )
    };
    groups.into_iter().map(group).collect()
}

/// Returns the phrase that tells the user how the clients reach the data.
fn route_in_words(subject: &Subject, nodes: &[Node], formation: &Formation) -> String {
    let proxies = formation.with_role(NodeRole::Proxy);
    let proxies = Vec::from_iter(proxies.iter().map(|it| format!("{}:{}", nodes[it.node].name, it.port)));
    match formation.route {
        _ if let Some(address) = formation.floating_address => {
            let behind = if proxies.is_empty() {
                String::new()
            } else {
                format!(", which leads to {}", listed(&proxies))
            };
            format!("clients connect to the floating address {address}{behind}")
        }
        Route::Direct if !formation.shards.is_empty() => {
            format!("clients follow the slots of {}", plural(formation.shards.len() as u64, "shard"))
        }
        Route::Direct if subject.managed.is_some() => {
            "Firedrill's clients measure the database at its endpoint".to_owned()
        }
        Route::Direct if formation.service.is_some() => {
            "clients reconnect until a node takes their writes".to_owned()
        }
        Route::Direct => "clients try each data node until one takes their writes".to_owned(),
        Route::Sentinels => format!(
            "clients ask the sentinels for the primary of `{}`",
            formation.group.as_deref().unwrap_or_default()
        ),
        Route::Routers => "clients follow the routing table of the arbiters".to_owned(),
        Route::Proxies => format!("clients connect through {}", listed(&proxies)),
        Route::Hinted => format!("clients work as {} says", subject.origin_of_client()),
        Route::Application => {
            format!(
                "clients use your application at {}, as {} says",
                application(formation).unwrap_or_default(),
                subject.origin_of_client()
            )
        }
    }
}

/// Names each database that gets no drills, with its containers. Those without a folder for containers are known by the
/// names of their images. `are_excluded` selects either the containers that the user has given the role `service`, or the others.
fn other_databases(
    subject: &Subject,
    nodes: &[Node],
    formation: &Formation,
    are_excluded: bool,
) -> Vec<String> {
    if subject.store.is_some() {
        return Vec::new();
    }
    let tested = &formation.with_role(NodeRole::Data)[0].product;
    let with_drills = super::stores::of_other_stores(subject, formation);
    let mut others = BTreeMap::<_, Vec<_>>::new();
    for (at, node) in nodes.iter().enumerate().filter(|(_, node)| node.role == NodeRole::Service) {
        let own = Vec::from_iter(formation.servers.iter().filter(|it| it.node == at).map(|it| &it.product));
        let is_application = formation.application.iter().any(|it| it.members.contains(&node.name));
        if own.is_empty() || is_application || with_drills.iter().any(|it| it.node == at) {
            continue;
        }
        let known = own.into_iter().find(|it| matches!(it.purpose, Purpose::Store(_)));
        let Some(store) = known.or_else(|| subject.known_by_image(&node.image)) else {
            continue;
        };
        // A member without data belongs to the tested database, unless a hint has set it apart.
        let is_excluded = subject.instances[at].hints.role.is_some();
        if is_excluded == are_excluded && (is_excluded || store.name != tested.name) {
            others.entry((&store.name, is_on_path(node, formation))).or_default().push(node.name.clone());
        }
    }
    let in_words = |((product, is_on_path), names): ((&String, bool), Vec<String>)| {
        // A drill fails a database on the path, but no client checks what it has stored.
        let part = if is_on_path { "the data of " } else { "" };
        format!("{UNTESTED_DATABASE}{part}{product} in {}", listed(&names))
    };
    others.into_iter().map(in_words).collect()
}

/// Returns the parts that keep a test run from passing, because no drill tests them and the user has not excluded them.
pub(crate) fn gaps(subject: &Subject, nodes: &[Node], formation: &Formation) -> Vec<String> {
    let [test, exclude] = ["role: data", "role: service"].map(|role| subject.wording().hint(role));
    let with_steps = |database| {
        format!(
            "{database}. Give it {test} to test it in the place of the other database, or {exclude} to exclude it"
        )
    };
    let databases = other_databases(subject, nodes, formation, false).into_iter().map(with_steps);
    databases.chain(formation.gaps.clone()).collect()
}

/// Names each group of unknown servers with the same image and port, which may be the database that the user wants to test.
fn unknown_groups(subject: &Subject, nodes: &[Node], formation: &Formation) -> Vec<String> {
    let is_tested = |node: &Node| {
        formation.route == Route::Application
            || formation.application.iter().any(|it| it.members.contains(&node.name))
    };
    let mut groups = BTreeMap::<_, Vec<&String>>::new();
    for server in formation.servers.iter().filter(|it| it.product.name.is_empty()) {
        let node = &nodes[server.node];
        if node.role == NodeRole::Service
            && subject.instances[server.node].hints.role.is_none()
            && !is_tested(node)
            && !node.image.contains("exporter")
        {
            groups.entry((&node.image, server.port)).or_default().push(&node.name);
        }
    }
    let groups = std::collections::BTreeSet::from_iter(groups.into_values().filter(|names| names.len() > 1));
    let hint = subject.wording().hint("role: data");
    let warning = |names: Vec<&String>| {
        format!(
            "{UNTESTED_DATABASE}the group of {} (they get no workload; {hint} chooses them as the database)",
            listed(&names)
        )
    };
    groups.into_iter().map(warning).collect()
}

fn is_used(product: &Product, formation: &Formation) -> bool {
    // Such a program is no server of the formation, because it listens on no port.
    product.purpose == Purpose::FloatingAddress
        || formation.timing.folders.iter().any(|id| id == product.id())
        || formation.servers.iter().any(|server| server.product.id() == product.id())
}

/// Returns all warnings of the discovery: problems of the cluster before any fault, risky settings, and the parts that
/// no drill tests.
pub(crate) fn warnings(subject: &Subject, nodes: &[Node], formation: &Formation) -> Vec<String> {
    let mut problems = BTreeMap::<&String, Vec<String>>::new();
    formation
        .problems
        .iter()
        .for_each(|(node, problem)| problems.entry(problem).or_default().push(nodes[*node].name.clone()));
    let problems = problems.into_iter().map(|(problem, names)| {
        format!(
            "before any fault, {}{} {problem}",
            if names.len() > 1 { "each of " } else { "" },
            listed(&names)
        )
    });
    let silent = formation.silent.iter().map(|node| {
        let name = &nodes[*node].name;
        let hint = subject.wording().hint("role: service");
        format!("{name} listens on no port that others can reach ({hint} says that it need not, and `role: job` that the drills must wait for it to exit)")
    });
    let unused = subject.catalog.own().filter(|product| !is_used(product, formation));
    let unused = unused.map(|it| {
        format!(
            "your server profile {OWN_FOLDERS}/{} was not used, because no container was recognised as {}",
            it.id(),
            it.name
        )
    });
    let alone = formation.with_role(NodeRole::Data).len() == 1 && subject.managed.is_none();
    problems
        .chain(formation.discord.iter().map(|discord| format!("before any fault, {discord}")))
        .chain(silent)
        .chain(other_databases(subject, nodes, formation, true))
        .chain(unknown_groups(subject, nodes, formation))
        .chain(unused)
        .chain(formation.risks.clone())
        .chain(formation.bypassed.clone())
        .chain(formation.application.as_ref().and_then(|it| it.doubt.clone()))
        .chain(alone.then(|| "there is only one data node, so nothing can take over".to_owned()))
        .collect()
}

/// A group that decides by a quorum.
pub(crate) struct Quorum {
    pub(crate) name: String,
    /// The containers that can have a vote. Among a cluster's primaries, these are more than its `size`.
    pub(crate) candidates: Vec<String>,
    pub(crate) size: usize,
    pub(crate) needed: usize,
}

/// Returns the name of each group that decides by a quorum, with the number of its members and the number that it needs.
pub(crate) fn quorums(subject: &Subject, formation: &Formation) -> Vec<(String, usize, usize)> {
    voting_groups(subject, formation).into_iter().map(|it| (it.name, it.size, it.needed)).collect()
}

pub(crate) fn voting_groups(subject: &Subject, formation: &Formation) -> Vec<Quorum> {
    let group = |name: &str, candidates: &[Server], size: usize, quorum: usize| Quorum {
        name: name.to_owned(),
        candidates: candidates.iter().map(|it| subject.nodes[it.node].name.clone()).collect(),
        size,
        needed: quorum.max(size / 2 + 1),
    };
    let data = formation.with_role(NodeRole::Data);
    let mut arbiters = formation.with_role(NodeRole::Arbiter);
    arbiters.retain(|it| !formation.is_witness(it));
    let of_data = formation.timing.folders.iter().filter_map(|id| subject.catalog.by_id(id));
    // The arbiters of MongoDB vote together with its data nodes.
    let (voters, arbiters): (Vec<_>, Vec<_>) = arbiters
        .into_iter()
        .partition(|it| it.product.needs_majority && it.product.name == data[0].product.name);
    let voters = [data.clone(), voters].concat();
    let of_data = of_data.filter(|it| it.needs_majority).map(|it| group(&it.name, &voters, voters.len(), 0));
    let of_arbiters =
        arbiters.first().map(|it| group(&it.product.name, &arbiters, arbiters.len(), formation.quorum));
    let shards = formation.shards.len();
    let of_primaries = (shards > 0).then(|| group("the cluster's group of primaries", &data, shards, 0));
    of_data.chain(of_arbiters).chain(of_primaries).collect()
}

/// Returns a phrase for each fact that the drills assume because the discovery could not find it out.
pub(crate) fn assumed(subject: &Subject, formation: &Formation) -> Vec<String> {
    let mut assumed = formation.size.clone().unwrap_or_default().assumed;
    if let Some(count @ 1..) = formation.client.as_ref().map(|it| it.login.wait_replicas) {
        assumed.push(format!(
            "your application sends `WAIT {count} 100` after each write and treats a smaller reply as an error, as the setting `wait_replicas` says"
        ));
    }
    if let Some(ManagedDatabase { primary, standby, .. }) = &subject.managed {
        let added = standby.as_ref().map(|name| format!(", so Firedrill has added the standby {name} from the same image, and the name {primary} is their endpoint"));
        assumed.insert(0, format!(
            "{primary} stands for a managed database{} (`firedrill manual application` lists the settings for its timing)",
            added.unwrap_or_default()
        ));
        return assumed;
    }
    if formation.group.is_some() && !formation.logs_votes {
        assumed.push(
            "detection and election count as promotion, because the sentinels do not log to their output"
                .to_owned(),
        );
    }
    if formation.timing.setting.is_none() {
        let detection = formation.timing.fields["detection"].as_str().unwrap_or_default();
        let hint = subject.wording().hint("drills: {detection: TIME}");
        assumed.push(format!("failures are detected after {detection} or more ({hint} sets yours)"));
    }
    assumed
}

/// Returns the fields that fit the standard drills to this deployment. They begin with the servers'
/// timeouts, and the setting `drills` overrides them.
pub(crate) fn profile(subject: &Subject, formation: &Formation, software: &str) -> Value {
    let timing = &formation.timing;
    let data = formation.with_role(NodeRole::Data);
    let about = [software.to_owned(), plural(data.len() as u64, "data node")]
        .into_iter()
        .chain(timing.setting.clone());
    let mut profile = Value::from(timing.fields.clone());
    profile["about"] = json!(about.collect::<Vec<_>>().join(", "));
    let requests = subject
        .hints
        .built_in_client()
        .map(|client| &client.requests)
        .filter(|requests| !requests.is_empty());
    if requests.is_some_and(|requests| !requests.contains_key(&ClientOperation::Append)) {
        profile["workload"] = json!("register");
    }
    // The user's own client may read in a way for which the server promises less.
    if subject.hints.client.is_some() && profile["linearizable"] == true {
        profile["linearizable"] = json!(false);
    }
    if let Some(proxy) = formation.with_role(NodeRole::Proxy).first() {
        profile["proxy"] = json!(subject.nodes[proxy.node].name);
    }
    if subject.managed.is_none() && data.len() > 1 && formation.lacks_manager() {
        profile["final_failover"] = json!(false);
    }
    if subject.managed.is_some() {
        profile["without"] = json!({});
    } else if formation.never_syncs {
        for drill in ["slow-disk", "disk-full"] {
            profile["without"][drill] = json!("without `appendonly`, the primary does not wait for its disk");
        }
    }
    add_hinted_fields(&mut profile, &subject.hints.drills);
    if let Some(resource) = subject.resource_of(data[0].node) {
        resource.fill_in(&mut profile);
    }
    if !subject.hints.accept.is_empty() {
        let mut all = profile["accept"].as_object().cloned().unwrap_or_default();
        all.extend(subject.hints.accept.clone());
        profile["accept"] = all.into();
    }
    if subject.hints.drills.contains_key("renew") {
        add_expiry(&mut profile, subject, formation);
    }
    profile
}

pub(crate) fn derived_times(subject: &Subject, formation: &Formation) -> crate::derived_times::DerivedTimes {
    crate::derived_times::of(&formation.timing, &subject.catalog, &subject.hints.drills)
}

/// A field of the setting `drills` replaces that of the servers. Only `consistency` is merged, so that a demand keeps the promises.
fn add_hinted_fields(profile: &mut Value, hinted: &Map<String, Value>) {
    for (field, value) in hinted {
        match (&mut profile[field], value) {
            (Value::Object(own), Value::Object(more)) if field == "consistency" => own.extend(more.clone()),
            (own, _) => *own = value.clone(),
        }
    }
}

/// Lets the drill `certificate-expired` begin shortly before a certificate expires. Another start may take longer than this one.
fn add_expiry(profile: &mut Value, subject: &Subject, formation: &Formation) {
    const DRILL: &str = "certificate-expired";
    let Some(end) = formation.expiry else {
        return profile["without"][DRILL] = json!(
            "the clients use no certificate of the deployment's files, so they would not notice when it expires"
        );
    };
    let lead = std::time::Duration::from_secs(2 * formation.start_time.as_secs() + 30);
    profile["expires_within"] = json!(firedrill_contract::units::Span(lead));
    let system = if subject.is_in_pods { "kubernetes" } else { "compose" };
    profile["drills"][DRILL]["system"][system]["date"] = json!(date_in_words(end - lead));
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_demand_keeps_the_promises_of_the_servers() {
        let mut profile = json!({"consistency": {"promises": [1]}, "without": {"a": "b"}});
        let hinted = json!({"consistency": {"demand": "serializable"}, "without": {}});
        add_hinted_fields(&mut profile, hinted.as_object().unwrap());
        assert_eq!(
            profile,
            json!({"consistency": {"promises": [1], "demand": "serializable"}, "without": {}})
        );
    }
}
