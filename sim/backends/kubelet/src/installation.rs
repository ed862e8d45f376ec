//! Starts the control plane and the nodes in their order, and then installs the manifests.

use crate::api::Client;
use crate::control_plane::{
    API_SERVER, CERTIFICATE, CONTROLLER_MANAGER, ETCD, KEY, KUBECTL, PROCESSES, SCHEDULER,
};
use crate::release::Procedure;
use crate::{KubeletSettings, SECOND, Slot};
use firedrill_binary::orchestration::Runtime;
use serde_json::Value;

#[derive(Clone)]
pub(crate) enum Installation {
    New,
    AwaitsCertificate,
    AwaitsApiServer(Client),
    AwaitsNodes,
    Installs(Box<Procedure>),
    Done,
}

impl Installation {
    pub(crate) fn has_api_server(&self) -> bool {
        matches!(self, Installation::AwaitsNodes | Installation::Installs(_) | Installation::Done)
    }

    pub(crate) fn step(
        &mut self,
        runtime: &mut dyn Runtime,
        settings: &KubeletSettings,
        slots: &[Slot],
        nodes_accept_pods: impl Fn() -> bool,
    ) {
        while let Some(next) = self.next(runtime, settings, slots, &nodes_accept_pods) {
            *self = next;
        }
    }

    fn next(
        &mut self,
        runtime: &mut dyn Runtime,
        settings: &KubeletSettings,
        slots: &[Slot],
        nodes_accept_pods: &dyn Fn() -> bool,
    ) -> Option<Installation> {
        let kubectl = settings.process(KUBECTL);
        Some(match self {
            Installation::New => {
                [ETCD, API_SERVER].iter().for_each(|name| runtime.start_node(settings.process(name)));
                Installation::AwaitsCertificate
            }
            Installation::AwaitsCertificate => {
                runtime.wake_at(runtime.now() + SECOND / 2);
                // The key is written last.
                for path in [KEY, CERTIFICATE] {
                    let bytes = runtime
                        .read_file(settings.process(API_SERVER), path)
                        .filter(|bytes| !bytes.is_empty())?;
                    [CONTROLLER_MANAGER, SCHEDULER, KUBECTL]
                        .iter()
                        .for_each(|name| runtime.put_file(settings.process(name), path, &bytes));
                }
                runtime.start_node(kubectl);
                Installation::AwaitsApiServer(Client::new(kubectl))
            }
            Installation::AwaitsApiServer(client) => {
                if !client.take_reply(runtime).is_some_and(|reply| reply.is_success()) {
                    if client.is_free(runtime) {
                        client.send(runtime, "GET", "/readyz", &Value::Null);
                    }
                    return None;
                }
                (0..PROCESSES.len() + usize::from(settings.nodes))
                    .for_each(|at| runtime.start_node(settings.first_process + at));
                Installation::AwaitsNodes
            }
            Installation::AwaitsNodes if nodes_accept_pods() => {
                Installation::Installs(Procedure::new(&settings.installation).into())
            }
            Installation::Installs(procedure) => {
                if let Err(why) = procedure.step(runtime, settings, slots)? {
                    runtime.abort(why);
                }
                Installation::Done
            }
            Installation::AwaitsNodes | Installation::Done => return None,
        })
    }
}
