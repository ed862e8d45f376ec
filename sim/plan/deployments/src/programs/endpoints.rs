//! Checks at each start that the clients can log in at the addresses from which they read.

use firedrill_binary::{Deployment, Startup, Watcher};
use firedrill_clients::transaction::ReadsFrom;
use firedrill_clients::{Request, SessionSettings};
use std::time::Duration;

/// A proxy or a Service may need this long to notice the replicas of a cluster that has just formed.
const PATIENCE: Duration = Duration::from_secs(30);
const ATTEMPTS_APART: Duration = Duration::from_secs(1);

pub(crate) const HOW_TO_CORRECT: &str = "In `reads_from` of `client`, name a host and a port that the clients can reach, and that take their login";

/// Waits until a client on the node `from` has logged in at each of its addresses for reads. `help` ends the error.
pub(crate) fn await_endpoints(
    world: &mut dyn Startup,
    from: usize,
    client: &SessionSettings,
    help: &str,
) -> Result<(), String> {
    let ReadsFrom::Endpoints(addresses) = &client.login.choices.reads_from else { return Ok(()) };
    let deadline = world.now() + PATIENCE;
    for address in addresses {
        while let Err(failure) = world.request_exactly(from, client.clone(), Request::Role(address.clone())) {
            if world.now() >= deadline || !world.wait(ATTEMPTS_APART) {
                return Err(format!("clients cannot read from {address} ({}). {help}", failure.reason));
            }
        }
    }
    Ok(())
}

/// Lets each start of a system without a discovery check those addresses, if the client has any.
pub(super) fn add_check(deployment: &mut Deployment, from: usize, client: &SessionSettings) {
    if let ReadsFrom::Endpoints(_) = client.login.choices.reads_from {
        let client = client.clone();
        watch_after_forming(
            deployment,
            Box::new(move |world| await_endpoints(world, from, &client, HOW_TO_CORRECT)),
        );
    }
}

/// Adds a step to those that each start takes when the cluster has formed.
pub(super) fn watch_after_forming(deployment: &mut Deployment, step: Watcher) {
    let earlier = deployment.watcher.take();
    deployment.watches_after_forming = true;
    deployment.watcher = Some(Box::new(move |world| {
        if let Some(earlier) = earlier {
            earlier(world)?;
        }
        step(world)
    }));
}
