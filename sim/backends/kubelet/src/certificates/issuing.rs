//! Makes the files that cert-manager puts into the Secret of a Certificate.

use super::key::Key;
use super::x509::{self, Names};
use super::{Authority, Files};
use crate::object::Object;
use firedrill_clients::der::{blocks, pem};
use serde_json::{Value, json};
use std::time::Duration;

/// A certificate is valid from this long before its issue. In production it would be old enough for a clock that is set back.
const BACKDATING: Duration = Duration::from_secs(86_400);
const CERTIFICATE: &str = "CERTIFICATE";
/// The fields of a Certificate that are simulated, or that have no effect within a run.
const KNOWN: &str = "secretName issuerRef commonName subject dnsNames ipAddresses uris emailAddresses isCA usages duration \
    privateKey secretTemplate additionalOutputFormats renewBefore renewBeforePercentage revisionHistoryLimit encodeUsagesInRequest";

/// Certificates in DER, with the key of the first.
type SigningChain = (Vec<Vec<u8>>, Key);

/// Returns the certificates of an authority, with its own first, and its key.
fn chain_of(authority: &Authority, date: Duration) -> Result<Option<SigningChain>, String> {
    match authority {
        Authority::SelfSigned => Ok(None),
        Authority::StandIn => {
            // The dates are the same for all certificates of a run, so that these have one root.
            let key = Key::derive("authority", "ECDSA", 0).ok_or("the authority has no key")?;
            let spec = json!({ "commonName": "Firedrill's stand-in authority", "isCA": true });
            let root = x509::write(&spec, &key, date - BACKDATING..date + 3_650 * BACKDATING, None)?;
            Ok(Some((vec![root], key)))
        }
        Authority::Secret(files) => {
            let file = |name: &str| files.get(name).map_or(&[][..], Vec::as_slice);
            let mut chain = Vec::new();
            for (label, der) in [blocks(file("tls.crt")), blocks(file("ca.crt"))].concat() {
                if label == CERTIFICATE && !chain.contains(&der) {
                    chain.push(der);
                }
            }
            let key = Key::read(file("tls.key"))
                .ok_or("the Secret of its issuer needs a `tls.key` of RSA with up to 4096 bits, P-256, P-384 or Ed25519")?;
            Ok(Some((chain, key)))
        }
    }
}

/// Returns the files, and the fields that have had no effect. `date` is the beginning of the run, and `now` the time since then.
pub(super) fn issue(
    certificate: &Value,
    authority: &Authority,
    (date, now): (Duration, Duration),
    lifetime: Duration,
) -> Result<(Files, Vec<String>), String> {
    let spec = &certificate["spec"];
    let is_set =
        |value: &Value| value.fields().any(|(_, store)| store["create"] != false) || !value.is_object();
    let unknown =
        spec.fields().filter(|(name, value)| !KNOWN.split(' ').any(|it| it == *name) && is_set(value));
    let mut ignored = Vec::from_iter(unknown.map(|(name, _)| format!("`{name}`")));
    let usages = spec["usages"].items().iter().filter(|it| !x509::knows_usage(it.text()));
    ignored.extend(usages.map(|it| format!("the usage {it}")));
    let name = format!("{}/{}", certificate.namespace(), certificate.name());
    let wish = &spec["privateKey"];
    let key = Key::derive(&name, wish["algorithm"].text(), wish["size"].as_u64().unwrap_or(0));
    ignored.extend(key.is_none().then(|| "the algorithm or the size in `privateKey`".to_owned()));
    let key = key.or_else(|| Key::derive(&name, "RSA", 0)).ok_or("no key could be made")?;

    let valid = date + now - BACKDATING..date + now + lifetime;
    let chain = match chain_of(authority, date)? {
        None => vec![x509::write(spec, &key, valid, None)?],
        Some((chain, signer)) => {
            let names = chain
                .first()
                .and_then(|it| Names::of(it))
                .ok_or("the Secret of its issuer has no `tls.crt`")?;
            [vec![x509::write(spec, &key, valid, Some((&names, &signer)))?], chain].concat()
        }
    };
    // The root is only in `ca.crt`. If the chain lacks one, that file has the highest certificate.
    let is_root = |der: &&Vec<u8>| Names::of(der).is_some_and(|it| it.is_root());
    let served = chain[..1].iter().chain(chain[1..].iter().filter(|it| !is_root(it)));
    let served: String = served.map(|it| pem(CERTIFICATE, it)).collect();
    let highest = chain[1..].iter().find(is_root).unwrap_or(&chain[chain.len() - 1]);
    let (label, private) = key.encoded(wish["encoding"] == "PKCS8");
    let mut files = Files::new();
    for format in spec["additionalOutputFormats"].items() {
        match format["type"].text() {
            "DER" => files.insert("key.der".to_owned(), private.clone()),
            _ => files
                .insert("tls-combined.pem".to_owned(), format!("{}\n{served}", pem(label, &private)).into()),
        };
    }
    let texts =
        [("tls.key", pem(label, &private)), ("tls.crt", served), ("ca.crt", pem(CERTIFICATE, highest))];
    files.extend(texts.map(|(name, text)| (name.to_owned(), text.into_bytes())));
    Ok((files, ignored))
}

#[cfg(test)]
mod tests {
    use super::*;
    use firedrill_binary::orchestration::EPOCH;
    use rustls::client::danger::ServerCertVerifier;
    use rustls::pki_types::{CertificateDer, ServerName, UnixTime};

    fn issued(name: &str, spec: Value, authority: &Authority) -> (Files, Vec<String>) {
        let certificate = json!({ "metadata": { "name": name }, "spec": spec });
        issue(&certificate, authority, (EPOCH, Duration::ZERO), Duration::from_secs(3_600)).unwrap()
    }

    /// Lets rustls check a server's chain against `ca.crt`.
    fn is_trusted(files: &Files, host: &str, time: Duration) -> bool {
        let read = |name: &str| {
            Vec::from_iter(blocks(&files[name]).into_iter().map(|it| CertificateDer::from(it.1)))
        };
        let mut roots = rustls::RootCertStore::empty();
        roots.add_parsable_certificates(read("ca.crt"));
        #[expect(deprecated, reason = "the provider with post-quantum keys needs a long build of C code")]
        let provider = rustls::crypto::ring::default_provider().into();
        let verifier =
            rustls::client::WebPkiServerVerifier::builder_with_provider(roots.into(), provider).build();
        let chain = read("tls.crt");
        let host = ServerName::try_from(host).unwrap();
        verifier
            .unwrap()
            .verify_server_cert(&chain[0], &chain[1..], &host, &[], UnixTime::since_unix_epoch(time))
            .is_ok()
    }

    #[test]
    #[cfg_attr(not(debug_assertions), ignore = "long")]
    fn a_chain_through_each_kind_of_key_is_valid_for_its_names_and_its_duration() {
        let keys = [
            json!({}),
            json!({ "algorithm": "ECDSA", "size": 384 }),
            json!({ "algorithm": "Ed25519" }),
            json!({ "algorithm": "ECDSA", "encoding": "PKCS8" }),
        ];
        let mut authority = Authority::SelfSigned;
        for (at, key) in keys.iter().enumerate() {
            let spec = json!({ "commonName": format!("level {at}"), "isCA": true, "privateKey": key });
            authority = Authority::Secret(issued(&at.to_string(), spec, &authority).0);
        }
        let spec = json!({ "dnsNames": ["*.db"], "ipAddresses": ["10.0.0.9"], "usages": ["server auth"], "privateKey": keys[2] });
        let (files, ignored) = issued("server", spec.clone(), &authority);
        assert_eq!((blocks(&files["tls.crt"]).len(), ignored.len()), (4, 0));
        assert!(is_trusted(&files, "10.0.0.9", EPOCH) && !is_trusted(&files, "10.0.0.8", EPOCH));
        assert!(!is_trusted(&files, "10.0.0.9", EPOCH + Duration::from_secs(3_601)));
        assert_eq!(files, issued("server", spec, &authority).0);
    }

    #[test]
    fn a_keystore_is_reported_and_the_rest_is_issued() {
        let key = json!({ "algorithm": "ECDSA" });
        let spec = |create| json!({ "dnsNames": ["db"], "privateKey": key, "keystores": { "jks": { "create": create } } });
        let (files, ignored) = issued("server", spec(true), &Authority::StandIn);
        assert!(is_trusted(&files, "db", EPOCH));
        assert_eq!(ignored, ["`keystores`"]);
        assert!(issued("server", spec(false), &Authority::StandIn).1.is_empty());
    }
}
