//! Sets up Memgraph without coordinators. The deployment has MAIN, its replicas, a host name for clients, and an
//! operator.

use super::{Config, Machines};
use crate::release::Number;
use firedrill_checkers::record::NodeClass;
use firedrill_protocols::memgraph::message::ReplicaConfig;
use firedrill_protocols::memgraph::operator::{Operator, REPOINT};
use firedrill_protocols::memgraph::settings::InstanceSettings;
use firedrill_protocols::memgraph::{BOLT_PORT, Memgraph};
use firedrill_simulator::layout::Builder;
use firedrill_simulator::world::{Program, Resolution};
use serde_json::json;

/// The host name by which clients dial MAIN.
pub(super) const MAIN: &str = "main.example.com";

/// The operator's node and zone. The node `operator` sends the `command` faults.
const ON_CALL: &str = "on-call";

const COORDINATORS_SINCE: Number = [2, 15, 0];

/// The settings that need coordinators or their routing tables, as JSON pointers.
const OF_COORDINATORS: &str = "/unregistered /spare_coordinators /choice /locked_failover /settings /raft /service /policies \
    /client/reads /client/database /client/ttl /client/answer_timeout /client/alert_after /names/external_inside /names/node_port \
    /names/split_horizon /names/as_reached /names/internal_outside /names/instances /names/coordinators /names/self_bolt_address";

impl Config {
    pub(super) fn is_standalone(&self) -> bool {
        self.coordinators == 0
    }

    /// The options of the instances, with the defaults of the release.
    pub(super) fn instance_options(&self) -> InstanceSettings {
        let restores_role =
            self.instance.restores_role.or_else(|| self.version.forgets_roles().then_some(false));
        InstanceSettings { restores_role, ..self.instance.clone() }
    }

    /// Each instance as a MAIN would register it.
    pub(super) fn replicas(&self) -> Vec<ReplicaConfig> {
        let all = self.directory().into_iter();
        all.map(|it| ReplicaConfig { id: it.id, address: it.replication, mode: it.mode }).collect()
    }

    /// Names MAIN for clients, and adds the operator if there is one.
    pub(super) fn add_operator(&self, build: &mut Builder<Memgraph>, machines: &Machines) {
        if !self.is_standalone() {
            return;
        }
        let Some(first) = machines.instances.first() else { return };
        let main = Resolution::Ip(*build.address(*first, BOLT_PORT).ip());
        build.names().everywhere(MAIN, main);
        let Some(settings) = self.operator else { return };
        build.program(REPOINT, Program { renames: Some((0, 1)), ..Program::default() });
        let host = build.host(ON_CALL, ON_CALL, "here");
        let replicas = self.replicas();
        build.process(ON_CALL, NodeClass::Service, host, &[], None, move || {
            Box::new(Operator::new(settings, MAIN.to_owned(), replicas.clone()))
        });
    }

    /// Describes a setting that would have no effect because there are coordinators, or because there are none.
    pub(super) fn unfit_for_edition(&self) -> Option<String> {
        if self.is_standalone() {
            let given = json!(self);
            let default = json!(Config::default());
            let pointer = OF_COORDINATORS.split(' ').find(|it| given.pointer(it) != default.pointer(it))?;
            let name = pointer[1..].replace('/', ".");
            return Some(format!(
                "`{name}` has no effect without coordinators: remove it, or set `coordinators`"
            ));
        }
        let reasons = [
            (
                self.operator.is_some(),
                "coordinators promote replicas themselves: remove `operator`, or set `coordinators` to 0",
            ),
            (
                self.instance.restores_role == Some(false),
                "with coordinators Memgraph ignores `replication-restore-state-on-startup`: remove it",
            ),
            (
                self.version.number().is_some_and(|number| number < COORDINATORS_SINCE),
                "coordinators came with Memgraph 2.15: set `coordinators` to 0",
            ),
        ];
        reasons.into_iter().find(|(applies, _)| *applies).map(|(_, reason)| reason.to_owned())
    }
}
