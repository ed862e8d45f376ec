//! Refuses the parts of a scenario that have no meaning where Kubernetes decides on places, addresses and volumes.

pub(crate) use firedrill_deployments::kubernetes::Config;
use firedrill_engine::scenario::Scenario;
use firedrill_engine::scenario::faults::{DnsHarm, Fault, Keeps, Shape};
use firedrill_engine::scenario::{Checked, Invalid, refuse_if};

pub(crate) fn check(config: &Config, scenario: &Scenario) -> Checked {
    let Scenario { machines, racks, zones, .. } = scenario;
    for (field, count) in [("machines", machines.len()), ("racks", racks.len()), ("zones", zones.len())] {
        refuse_if(count > 0, || {
            Invalid::new(field, "in Kubernetes, the scheduler places the pods")
                .help("leave it out, and use `nodes` and `zones` of the system")
        })?;
    }
    for (at, fault) in scenario.faults.iter().enumerate() {
        let has_standby = matches!(fault, Fault::Failover(_)) && config.managed.is_some();
        if let Some((what, help)) = unsupported(fault)
            && !has_standby
        {
            return Err(Invalid::new(
                format!("faults[{at}].{}", fault.kind()),
                format!("{what} is not simulated in Kubernetes"),
            )
            .help(help));
        }
    }
    Ok(())
}

fn unsupported(fault: &Fault) -> Option<(&'static str, &'static str)> {
    const DELETE_POD: &str = "use a `command` with the words `kubectl delete pod $POD --wait=false`";
    let names_pod = fault.names().iter().any(|(_, target)| target.contains("pod:"));
    let (data, name_vanishes) = match fault {
        Fault::HostCrash(_) | Fault::Suspend(_) if names_pod => {
            return Some(("this fault of a pod without its node", "leave `pod:` out"));
        }
        Fault::Crash(it) => (it.data, it.name_vanishes),
        Fault::HostCrash(it) => (it.data, it.name_vanishes),
        Fault::Terminate(_) => return Some(("a stop without the kubelet", DELETE_POD)),
        Fault::Damage(_) => return Some(("`damage`", "change the file in a `command`, and delete the pod")),
        Fault::Upgrade(_) => return Some(("`upgrade`", "run `kubectl set image` in a `command`")),
        Fault::Rename(_) | Fault::Failover(_) => {
            return Some(("a change of a name", "change the Service with `kubectl` in a `command`"));
        }
        Fault::Cut(cut) if cut.shape != Shape::Split => {
            return Some(("this `shape`", "combine `cut` faults that name nodes in `target` and `from`"));
        }
        Fault::Dns(dns) if matches!(dns.harm, DnsHarm::Stale | DnsHarm::OwnNameMissing) => {
            return Some(("this `harm`", "raise `dns_cache` of the system"));
        }
        _ => return None,
    };
    if data == Keeps::NewContainer {
        return Some(("`new_container`", DELETE_POD));
    }
    let loses_data = matches!(data, Keeps::FirstStart | Keeps::Wiped | Keeps::VolumeLost)
        .then_some(("`data`", "delete the claims with `kubectl`, as the drill `volume-lost` does"));
    loses_data.or((name_vanishes || fault.readdresses())
        .then_some(("a change of a pod's name or address by a fault", DELETE_POD)))
}
