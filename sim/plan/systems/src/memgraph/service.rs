//! Adds load balancers between external clients and Memgraph servers. With `service`, all coordinators share one load
//! balancer. With `split_horizon`, each server has its own.

use super::names::external;
use super::{Config, Machines, OUTSIDE, coordinator_name, instance_name};
use firedrill_checkers::record::NodeClass;
use firedrill_protocols::memgraph::{BOLT_PORT, Kind, Memgraph};
use firedrill_protocols::proxy::{Check, Forward, KubeProxy, Kubelet};
use firedrill_simulator::layout::Builder;
use firedrill_simulator::world::Resolution;

/// Where it hears of pods.
const PORT_PODS: u16 = 10256;

/// Where those of single servers are.
const BALANCERS: &str = "load-balancers";

impl Config {
    /// Outside, external names mean a load balancer each.
    pub(super) fn split_horizon(&self, build: &mut Builder<Memgraph>, machines: &Machines) {
        if !self.names.split_horizon {
            return;
        }
        let coordinators =
            machines.coordinators.iter().enumerate().map(|(at, host)| (coordinator_name(at), *host));
        let instances = machines.instances.iter().enumerate().map(|(at, host)| (instance_name(at), *host));
        for (name, host) in coordinators.chain(instances) {
            let server = build.address(host, BOLT_PORT);
            let own = format!("balancer-{name}");
            let machine = build.host(&own, BALANCERS, "here");
            let balancer = Resolution::Ip(*build.address(machine, BOLT_PORT).ip());
            build.names().in_zone(OUTSIDE, &external(&name), balancer);
            build.process(&own, NodeClass::Service, machine, &[(BOLT_PORT, Kind::Bolt)], None, move || {
                Box::new(Forward::new(server))
            });
        }
    }

    /// The load balancer on a machine of its own, and a kubelet on each coordinator's.
    pub(super) fn add_load_balancer(&self, build: &mut Builder<Memgraph>, machines: &Machines) {
        let Some(settings) = self.service else { return };
        let host = build.host("load-balancer", OUTSIDE, "here");
        let clients = build.address(host, BOLT_PORT);
        let pods = build.address(host, PORT_PODS);
        build.names().everywhere(&external("coordinators"), Resolution::Ip(*clients.ip()));
        let ports = [(BOLT_PORT, Kind::Bolt), (PORT_PODS, Kind::Metrics)];
        build.process("load-balancer", NodeClass::Service, host, &ports, None, move || {
            Box::new(KubeProxy::new(settings, BOLT_PORT))
        });
        for (host, number) in machines.coordinators.iter().zip(1..) {
            let pod = build.address(*host, BOLT_PORT);
            build.process(&format!("kubelet-{number}"), NodeClass::Service, *host, &[], None, move || {
                Box::new(Kubelet::new(settings, Check::new(Vec::new()), pod, vec![pods]))
            });
        }
    }
}
