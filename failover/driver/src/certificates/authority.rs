//! This module creates certificate authorities and the certificates that they sign.

use super::Validity;
use firedrill_contract::{Ipv4Addr, WallTime};
use rcgen::{
    BasicConstraints, CertificateParams, DnType, ExtendedKeyUsagePurpose, IsCa, Issuer, KeyPair,
    KeyUsagePurpose, PKCS_ED25519, SignatureAlgorithm, date_time_ymd,
};
use std::io;
use std::time::Duration;

/// Its signatures have one length, so that every handshake of a simulated network takes the same bytes.
const ALGORITHM: &SignatureAlgorithm = &PKCS_ED25519;

pub struct Authority {
    issuer: Issuer<'static, KeyPair>,
    pem: String,
}

impl std::fmt::Debug for Authority {
    fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        f.write_str("Authority")
    }
}

impl Authority {
    /// A new one, of this name, with a key of its own.
    ///
    /// # Errors
    /// The machine has no randomness to give.
    pub fn new(name: &str) -> io::Result<Authority> {
        let key = KeyPair::generate_for(ALGORITHM).map_err(io::Error::other)?;
        let mut params = CertificateParams::default();
        params.distinguished_name.push(DnType::CommonName, name);
        params.is_ca = IsCa::Ca(BasicConstraints::Constrained(0));
        params.key_usages = vec![KeyUsagePurpose::KeyCertSign, KeyUsagePurpose::CrlSign];
        let pem = params.self_signed(&key).map_err(io::Error::other)?.pem();
        Ok(Authority { issuer: Issuer::new(params, key), pem })
    }

    /// Its own certificate: who has it in its [`TRUST`](crate::tls::TRUST) believes what it signs.
    pub fn pem(&self) -> &str {
        &self.pem
    }

    /// A certificate, with its key, for the host of this address, as client and as server.
    ///
    /// # Errors
    /// The machine has no randomness to give, or the times are outside of what certificates can say.
    pub fn identity(&self, host: Ipv4Addr, valid: Validity) -> io::Result<String> {
        let key = KeyPair::generate_for(ALGORITHM).map_err(io::Error::other)?;
        let mut params = CertificateParams::new([host.to_string()]).map_err(io::Error::other)?;
        params.distinguished_name.push(DnType::CommonName, host.to_string());
        params.extended_key_usages =
            vec![ExtendedKeyUsagePurpose::ServerAuth, ExtendedKeyUsagePurpose::ClientAuth];
        let second = |at: WallTime| {
            let micros = u64::try_from(at.0).unwrap_or(0);
            date_time_ymd(1970, 1, 1) + Duration::from_micros(micros)
        };
        params.not_before = second(valid.from);
        params.not_after = second(valid.to);
        let certificate = params.signed_by(&key, &self.issuer).map_err(io::Error::other)?;
        Ok(format!("{}{}", certificate.pem(), key.serialize_pem()))
    }
}
