//! The CPU that programs see. Libraries choose their code by its features, so every host of one architecture shows the same ones.

use super::arch::{Feature, OPTIONAL_FEATURES as OPTIONAL, USUAL_FEATURES as USUAL, host_has};

/// Every simulated machine has this many cores.
pub const CPUS: u32 = 2;

#[derive(Clone, Hash)]
pub struct Cpu(pub(super) Vec<Feature>);

impl Default for Cpu {
    /// An older host shows only the features that it has.
    fn default() -> Cpu {
        Cpu(USUAL.into_iter().filter(|(name, ..)| host_has(name)).collect())
    }
}

impl Cpu {
    /// The usual features that this host lacks.
    pub fn missing() -> Vec<&'static str> {
        USUAL.into_iter().map(|(name, ..)| name).filter(|name| !host_has(name)).collect()
    }

    /// With every feature that a scenario could ask for on this host.
    pub fn complete() -> Cpu {
        Cpu(USUAL.into_iter().chain(OPTIONAL).filter(|(name, ..)| host_has(name)).collect())
    }

    /// # Errors
    /// A feature is unknown, or the host lacks it.
    pub fn with(names: &[String]) -> Result<Cpu, String> {
        let mut cpu = Cpu::default();
        for name in names {
            let Some(feature) =
                USUAL.iter().chain(&OPTIONAL).find(|(known, ..)| known.eq_ignore_ascii_case(name))
            else {
                let known = OPTIONAL.map(|(name, ..)| name).join(", ");
                return Err(format!("`cpu_features` has the unknown feature `{name}`: choose among {known}"));
            };
            if !host_has(feature.0) {
                return Err(format!(
                    "`cpu_features` asks for `{name}`, which this machine's CPU lacks: use another machine"
                ));
            }
            cpu.0.extend((!cpu.0.contains(feature)).then_some(*feature));
        }
        Ok(cpu)
    }
}
