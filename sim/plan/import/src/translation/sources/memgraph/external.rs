//! Reads `externalAccessConfig` of Memgraph's chart, which decides whether clients outside Kubernetes can
//! reach the servers, and under which names the servers are registered.
//!
//! Coordinators send clients to the registered names. The chart (`cluster-setup.yaml`) registers an external
//! name only if an annotation for external-dns provides one. Otherwise it registers the name inside
//! Kubernetes, which outside clients cannot resolve.

use super::chart::Values;
use crate::Error;
use crate::translation::deployment::Deployment;
use crate::translation::deployment::known_bugs::Number;
use firedrill_files::input::yaml::Cursor;
use serde_json::{Value, json};
use std::collections::BTreeSet;

const HOSTNAME: &str = "external-dns.alpha.kubernetes.io/hostname";

/// The first release whose chart registers the servers: before, somebody does it by hand.
const REGISTERED_SINCE: Number = [3, 8, 0];
/// The first release whose chart registers names from annotations.
const ANNOTATIONS_SINCE: Number = [3, 12, 0];
/// Before this release the first coordinator publishes its internal name, whatever is registered.
const OWN_ENTRY_SINCE: Number = [3, 0, 0];

/// How servers of one kind are reached from other networks.
#[derive(Clone, Copy, PartialEq, Eq)]
enum Way {
    Closed,
    NodePort,
    LoadBalancer,
    CommonLoadBalancer,
    Ingress,
    Gateway,
}

impl Way {
    fn name(self) -> &'static str {
        match self {
            Way::Closed => "closed",
            Way::NodePort => "NodePort",
            Way::LoadBalancer => "LoadBalancer",
            Way::CommonLoadBalancer => "CommonLoadBalancer",
            Way::Ingress => "IngressNginx",
            Way::Gateway => "gateway",
        }
    }
}

/// Data instances or coordinators: their name in `externalAccessConfig`, and in the values.
#[derive(Clone, Copy)]
struct Tier(&'static str, &'static str);

const DATA: Tier = Tier("dataInstance", "data");
const COORDINATORS: Tier = Tier("coordinator", "coordinators");

const INTERNAL_NAME: &str = "coordinator 1 gives clients its internal name, whatever is registered (fixed in Memgraph 3.0): outside of \
    Kubernetes drivers can fail when their routing table expires, after 5 minutes, or when MAIN changes";

/// Writes the names into the system, and says what follows. `release`: of the image.
pub(super) fn apply(
    values: Values<'_>,
    release: Option<Number>,
    found: &mut Deployment,
) -> Result<(), Error> {
    let (data, coordinators) = (way(values, DATA)?, way(values, COORDINATORS)?);
    if data == Way::Closed && coordinators == Way::Closed {
        found.assumed.push("clients are in the network of Kubernetes: nothing opens it to others".to_owned());
        return Ok(());
    }
    found.used.push(format!(
        "externalAccessConfig: data instances {}, coordinators {}",
        data.name(),
        coordinators.name()
    ));
    found.assumed.push(
        "clients are outside of Kubernetes, as externalAccessConfig opens it (else remove `names` from the deployment)"
            .to_owned(),
    );
    let by_hand = release.is_some_and(|release| release < REGISTERED_SINCE);
    if by_hand {
        found.assumed.push("the servers were registered by their external addresses".to_owned());
    }
    let annotated = release.is_none_or(|release| release >= ANNOTATIONS_SINCE);
    let mut named = |tier: Tier, way| {
        let (is_named, shared) = hostname(values, tier, way);
        if shared {
            found.cannot.push(format!(
                "externalAccessConfig.{}.annotations: one name for all load balancers (simulated as one for each)",
                tier.0
            ));
        }
        way != Way::Closed && (by_hand || annotated && is_named)
    };
    let (data_named, coordinators_named) = (named(DATA, data), named(COORDINATORS, coordinators));
    let shared = coordinators == Way::CommonLoadBalancer && coordinators_named;
    let word = |named| if named { "external" } else { "internal" };
    let mut names = json!({
        "clients_outside": true,
        "instances": word(data_named),
        "coordinators": if shared { "load_balancer" } else { word(coordinators_named) },
    });
    if by_hand && release.is_some_and(|release| release < OWN_ENTRY_SINCE) {
        names["self_bolt_address"] = json!("hostname");
        found.warnings.push(INTERNAL_NAME.to_owned());
    }
    let system = &mut found.system["memgraph"];
    system["names"] = names;
    if shared {
        system["service"] = probe(values)?;
    }
    if coordinators == Way::Closed {
        let count = system["coordinators"].as_u64().unwrap_or_default();
        system["policies"] = refused_outside(count);
    }
    found.warnings.extend(consequence(coordinators, data_named, coordinators_named));
    Ok(())
}

/// Coordinators that clients outside of Kubernetes cannot reach.
fn refused_outside(coordinators: u64) -> Value {
    let refused =
        |number| json!({ "from": "outside", "to": format!("coordinator-{number}"), "how": "reject" });
    (1..=coordinators).map(refused).collect()
}

/// What clients outside notice of the names.
fn consequence(coordinators: Way, data: bool, by_table: bool) -> Option<String> {
    let cure = "To fix it, set `bolt_server` with UPDATE CONFIG, or (except with NodePort) annotate the services for external-dns";
    match (coordinators, data, by_table) {
        (Way::Closed, ..) => Some(
            "clients outside of Kubernetes reach no coordinator, so `neo4j://` does not work there: open the coordinators too".to_owned(),
        ),
        (_, false, _) => Some(format!(
            "clients outside of Kubernetes are never served: coordinators send them to data instances by names that only Kubernetes knows. \
             {cure}"
        )),
        (_, true, false) => Some(format!(
            "clients outside of Kubernetes fail when their routing table expires, after 5 minutes, or when MAIN changes: it names the \
             coordinators as only Kubernetes knows them. {cure}"
        )),
        (_, true, true) => None,
    }
}

fn way(values: Values<'_>, tier: Tier) -> Result<Way, Error> {
    let config = values.at("externalAccessConfig");
    let service = |tier: Tier| config.get(tier.0).get("serviceType").text().unwrap_or_default();
    let gateway = config.at("gateway/enabled").switch() == Some(true);
    let refused =
        |why: String| Err(Error::BadInput(format!("externalAccessConfig: {why}, and Helm refuses it")));
    if gateway && !service(DATA).is_empty() && !service(COORDINATORS).is_empty() {
        return refused(
            "`gateway` is for servers without a `serviceType`, but both kinds have one".to_owned(),
        );
    }
    match service(tier) {
        "" if gateway => Ok(Way::Gateway),
        "" => Ok(Way::Closed),
        "NodePort" => Ok(Way::NodePort),
        "LoadBalancer" => Ok(Way::LoadBalancer),
        "CommonLoadBalancer" if tier.0 == COORDINATORS.0 => Ok(Way::CommonLoadBalancer),
        "IngressNginx" => Ok(Way::Ingress),
        other => refused(format!("`{other}` is not a serviceType of `{}`", tier.0)),
    }
}

/// Whether annotations give these servers names outside of Kubernetes, and whether it is one name where each needs its own.
fn hostname(values: Values<'_>, tier: Tier, way: Way) -> (bool, bool) {
    let config = values.at("externalAccessConfig");
    let name = |annotations: Cursor<'_>| {
        annotations.get(HOSTNAME).text().filter(|name| !name.is_empty()).map(str::to_owned)
    };
    let of_tier = |tier: Tier| name(config.get(tier.0).get("annotations"));
    let is_named = match way {
        Way::Closed | Way::NodePort => false,
        Way::CommonLoadBalancer => of_tier(tier).is_some(),
        Way::Gateway => name(config.at("gateway/annotations")).is_some(),
        // One controller for both kinds: the name of either leads to it.
        Way::Ingress => [DATA, COORDINATORS].into_iter().any(|other| {
            config.get(other.0).get("serviceType").peek() == Some("IngressNginx") && of_tier(other).is_some()
        }),
        Way::LoadBalancer if of_tier(tier).is_some() => return (true, true),
        // Each server has a load balancer of its own, so it needs a name of its own.
        Way::LoadBalancer => {
            let servers = Vec::from_iter(values.at(tier.1).items());
            let names: BTreeSet<String> =
                servers.iter().filter_map(|server| name(server.get("externalAccessAnnotations"))).collect();
            !servers.is_empty() && names.len() == servers.len()
        }
    };
    (is_named, false)
}

/// The readiness probe of coordinators, which decides where their common load balancer leads.
fn probe(values: Values<'_>) -> Result<Value, Error> {
    let own = values.at("container/coordinators/readinessProbe");
    let defaults = [("periodSeconds", 5), ("timeoutSeconds", 10), ("failureThreshold", 20)];
    defaults
        .into_iter()
        .map(|(name, default)| Ok((name, own.get(name).number()?.unwrap_or(default))))
        .collect()
}

#[cfg(test)]
mod tests {
    use super::*;

    fn of(config: Value, release: Number) -> (Value, Vec<String>) {
        let server = |name: &str| json!({ "externalAccessAnnotations": { HOSTNAME: name } });
        let values = json!({ "externalAccessConfig": config, "data": [server("a"), server("b")], "coordinators": [{}] });
        let documents = firedrill_files::input::yaml::documents(
            &Default::default(),
            &values.to_string(),
            &Default::default(),
        )
        .expect("JSON is YAML");
        let mut found =
            Deployment { system: json!({ "memgraph": { "coordinators": 3 } }), ..Deployment::default() };
        apply(Values(documents[0].cursor()), Some(release), &mut found).expect("Helm takes it");
        (found.system["memgraph"]["names"].take(), found.warnings)
    }

    #[test]
    fn servers_are_registered_by_the_names_that_annotations_give_them() {
        let shared = json!({ "serviceType": "CommonLoadBalancer", "annotations": { HOSTNAME: "c" } });
        let (names, told) = of(
            json!({ "dataInstance": { "serviceType": "LoadBalancer" }, "coordinator": shared }),
            [3, 12, 0],
        );
        assert_eq!(
            (&names["instances"], &names["coordinators"]),
            (&json!("external"), &json!("load_balancer"))
        );
        assert!(told.is_empty(), "{told:?}");
        let (names, told) = of(
            json!({ "dataInstance": { "serviceType": "LoadBalancer" }, "coordinator": { "serviceType": "LoadBalancer" } }),
            [3, 12, 0],
        );
        assert_eq!((&names["instances"], &names["coordinators"]), (&json!("external"), &json!("internal")));
        assert!(told[0].contains("routing table expires"), "{told:?}");
    }

    #[test]
    fn a_node_port_is_never_registered_by_the_chart() {
        let both = json!({ "dataInstance": { "serviceType": "NodePort" }, "coordinator": { "serviceType": "NodePort" } });
        assert!(of(both.clone(), [3, 12, 0]).1[0].contains("never served"));
        assert!(of(both.clone(), [3, 2, 0]).1.is_empty(), "older charts left it to people");
        assert_eq!(of(both, [2, 22, 0]).0["self_bolt_address"], "hostname");
    }

    #[test]
    fn without_external_access_clients_are_inside() {
        assert_eq!(of(json!({}), [3, 12, 0]), (Value::Null, Vec::new()));
        let (_, told) = of(json!({ "dataInstance": { "serviceType": "NodePort" } }), [3, 12, 0]);
        assert!(told[0].contains("reach no coordinator"), "{told:?}");
    }
}
