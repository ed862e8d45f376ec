//! Defines certificate faults: an expired certificate (a forgotten renewal), a wrong host name (a wrong template), and
//! the steps of a rotation (a change of certificate authority that may stop halfway).

use super::{Injectable, Plan, Timing, named};
use firedrill_simulator::view::View;
use firedrill_simulator::world::{Action, CertificateChange, CertificateHarm, RotationStep};
use rand_chacha::ChaCha8Rng;
use schemars::JsonSchema;
use serde::{Deserialize, Serialize};

fault! {
    /// The target's machine gets another certificate, or trusts other certificate authorities, from its next handshake
    /// on. Open connections are not affected. The scenario's network must have `"tls"`.
    pub struct Certificates for {
        /// The processes whose machines are affected.
        pub target: String,
        /// The change to the certificate or to the trusted authorities.
        pub r#become: Become,
    }
}

/// A change to a machine's certificate or to the authorities that it trusts.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(rename_all = "snake_case")]
pub enum Become {
    /// The certificate has expired.
    Expired,
    /// The certificate names another host.
    WrongName,
    /// The machine gets a fresh certificate from the same authority.
    Renewed,
    /// In the first step of a rotation, the machine trusts both authorities.
    TrustsBoth,
    /// In the second step of a rotation, the machine gets a certificate from the second authority. Peers that have not
    /// taken the first step reject it.
    Reissued,
    /// In the last step of a rotation, the machine trusts only the second authority.
    TrustsSecond,
}

impl Become {
    fn change(self) -> CertificateChange {
        match self {
            Become::Expired => CertificateChange::Harm(CertificateHarm::Expired),
            Become::WrongName => CertificateChange::Harm(CertificateHarm::WrongName),
            Become::Renewed => CertificateChange::Step(RotationStep::Renew),
            Become::TrustsBoth => CertificateChange::Step(RotationStep::TrustBoth),
            Become::Reissued => CertificateChange::Step(RotationStep::Reissue),
            Become::TrustsSecond => CertificateChange::Step(RotationStep::TrustSecond),
        }
    }

    fn says(self) -> &'static str {
        match self {
            Become::Expired => "certificate expires",
            Become::WrongName => "certificate names another host",
            Become::Renewed => "certificate is renewed",
            Become::TrustsBoth => "both authorities are trusted",
            Become::Reissued => "certificate comes from the second authority",
            Become::TrustsSecond => "only the second authority is trusted",
        }
    }
}

impl Injectable for Certificates {
    fn names(&self) -> Vec<(&'static str, &str)> {
        vec![("target", &self.target)]
    }
    fn stays(&self) -> bool {
        matches!(self.r#become.change(), CertificateChange::Step(_))
    }
    fn plan(&self, view: &View, random: &mut ChaCha8Rng) -> Plan {
        let targets = view.resolve(&self.target, random);
        let change = self.r#become.change();
        let hosts = view.hosts_of(&targets);
        Plan {
            label: format!("{}: {}", named(view, &targets), self.r#become.says()),
            actions: hosts.into_iter().map(|host| Action::Certificates(host, change)).collect(),
            targets,
            heal_after: self.lasts().map(|span| span.draw(random)),
            ..Plan::default()
        }
    }
}
