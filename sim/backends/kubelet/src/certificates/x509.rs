//! Writes the certificate that the `spec` of a Certificate describes, with the extensions that cert-manager gives it.

use super::key::{Key, derived};
use crate::object::Object;
use firedrill_clients::der::{
    self, BITS, BOOLEAN, FIELD, OCTETS, OID, SEQUENCE, bits, element, integer, sequence,
};
use serde_json::Value;
use std::net::IpAddr;
use std::ops::Range;
use std::time::Duration;

/// The fields of `subject` in the order of Go's `pkix.Name`, each with the last number of its attribute.
const SUBJECT: [(&str, u8); 7] = [
    ("countries", 6),
    ("provinces", 8),
    ("localities", 7),
    ("streetAddresses", 9),
    ("postalCodes", 17),
    ("organizations", 10),
    ("organizationalUnits", 11),
];
/// The usages in the order of their bits.
const KEY_USAGES: [&[&str]; 7] = [
    &["digital signature", "signing"],
    &["content commitment"],
    &["key encipherment"],
    &["data encipherment"],
    &["key agreement"],
    &["cert sign"],
    &["crl sign"],
];
const EXTENDED_USAGES: [(&str, &[u8]); 8] = [
    ("any", b"\x55\x1d\x25\x00"),
    ("server auth", b"\x2b\x06\x01\x05\x05\x07\x03\x01"),
    ("client auth", b"\x2b\x06\x01\x05\x05\x07\x03\x02"),
    ("code signing", b"\x2b\x06\x01\x05\x05\x07\x03\x03"),
    ("email protection", b"\x2b\x06\x01\x05\x05\x07\x03\x04"),
    ("s/mime", b"\x2b\x06\x01\x05\x05\x07\x03\x04"),
    ("timestamping", b"\x2b\x06\x01\x05\x05\x07\x03\x08"),
    ("ocsp signing", b"\x2b\x06\x01\x05\x05\x07\x03\x09"),
];
/// The last numbers of the extensions.
const KEY_ID: u8 = 14;
const KEY_USAGE: u8 = 15;
const OTHER_NAMES: u8 = 17;
const CONSTRAINTS: u8 = 19;
const ISSUER_KEY_ID: u8 = 35;
const EXTENDED_USAGE: u8 = 37;

pub(super) fn knows_usage(usage: &str) -> bool {
    KEY_USAGES.concat().contains(&usage) || EXTENDED_USAGES.iter().any(|(name, _)| *name == usage)
}

/// The fields of a certificate that link it into a chain.
pub(super) struct Names {
    pub(super) issuer: Vec<u8>,
    pub(super) subject: Vec<u8>,
    key_id: Option<Vec<u8>>,
    issuer_key_id: Option<Vec<u8>>,
}

impl Names {
    pub(super) fn of(certificate: &[u8]) -> Option<Names> {
        let fields = der::elements(der::fields(certificate).first()?.1);
        // The algorithm, the issuer, the validity and the subject are the first sequences.
        let sequences = Vec::from_iter(fields.iter().filter(|(tag, _)| *tag == SEQUENCE));
        let extensions = fields.iter().filter(|(tag, _)| *tag == FIELD + 3).flat_map(|it| der::fields(it.1));
        let extensions = Vec::from_iter(extensions.map(|it| der::elements(it.1)));
        let value = |number: u8| {
            let found =
                extensions.iter().find(|it| it.first().is_some_and(|id| id.1 == [0x55, 0x1d, number]));
            Some(found?.last()?.1)
        };
        Some(Names {
            issuer: element(SEQUENCE, sequences.get(1)?.1),
            subject: element(SEQUENCE, sequences.get(3)?.1),
            key_id: value(KEY_ID).and_then(|it| Some(der::elements(it).first()?.1.to_vec())),
            issuer_key_id: value(ISSUER_KEY_ID).and_then(|it| Some(der::fields(it).first()?.1.to_vec())),
        })
    }

    pub(super) fn is_root(&self) -> bool {
        self.issuer == self.subject && (self.issuer_key_id.is_none() || self.issuer_key_id == self.key_id)
    }
}

fn subject_of(spec: &Value) -> Vec<u8> {
    let attribute = |number: u8, text: &str| {
        let is_printable = text.chars().all(|it| it.is_ascii_alphanumeric() || " '()+,-./:=?".contains(it));
        let value = element(if is_printable { 0x13 } else { 0x0c }, text.as_bytes());
        element(0x31, &sequence(&[element(OID, &[0x55, 0x04, number]), value]))
    };
    let mut all = Vec::new();
    for (field, number) in SUBJECT {
        all.extend(spec["subject"][field].items().iter().map(|it| attribute(number, it.text())));
    }
    for (value, number) in [(&spec["commonName"], 3), (&spec["subject"]["serialNumber"], 5)] {
        all.extend((!value.text().is_empty()).then(|| attribute(number, value.text())));
    }
    sequence(&all)
}

fn other_names(spec: &Value) -> Result<Vec<Vec<u8>>, String> {
    let mut all = Vec::new();
    for (field, tag) in [("dnsNames", 0x82), ("emailAddresses", 0x81), ("uris", 0x86)] {
        all.extend(spec[field].items().iter().map(|it| element(tag, it.text().as_bytes())));
    }
    for address in spec["ipAddresses"].items() {
        all.push(match address.text().parse().map_err(|_| format!("{address} is no IP address"))? {
            IpAddr::V4(address) => element(0x87, &address.octets()),
            IpAddr::V6(address) => element(0x87, &address.octets()),
        });
    }
    Ok(all)
}

fn extension(number: u8, is_critical: bool, value: &[u8]) -> Vec<u8> {
    let critical = if is_critical { element(BOOLEAN, &[0xff]) } else { Vec::new() };
    sequence(&[element(OID, &[0x55, 0x1d, number]), critical, element(OCTETS, value)])
}

fn usage_extensions(spec: &Value) -> Vec<Vec<u8>> {
    let mut usages = Vec::from_iter(spec["usages"].items().iter().map(Object::text));
    if usages.is_empty() {
        usages = vec!["digital signature", "key encipherment"];
    }
    usages.extend((spec["isCA"] == true).then_some("cert sign"));
    let has = |names: &[&str]| u8::from(names.iter().any(|it| usages.contains(it)));
    let flags = KEY_USAGES.iter().fold(0, |flags, names| flags << 1 | has(names)) << 1;
    let extended = EXTENDED_USAGES.iter().filter(|(name, _)| usages.contains(name));
    let extended = Vec::from_iter(extended.map(|(_, id)| element(OID, id)));
    let authority = if spec["isCA"] == true { element(BOOLEAN, &[0xff]) } else { Vec::new() };
    let mut all = Vec::new();
    all.extend(
        (flags != 0)
            .then(|| extension(KEY_USAGE, true, &element(BITS, &[flags.trailing_zeros() as u8, flags]))),
    );
    all.extend((!extended.is_empty()).then(|| extension(EXTENDED_USAGE, false, &sequence(&extended))));
    all.push(extension(CONSTRAINTS, true, &sequence(&[authority])));
    all
}

/// RFC 5280 wants two digits for the years before 2050.
fn time(since_1970: Duration) -> Vec<u8> {
    let text = (jiff::Timestamp::UNIX_EPOCH + since_1970).strftime("%Y%m%d%H%M%SZ").to_string();
    if &*text < "2050" { element(0x17, &text.as_bytes()[2..]) } else { element(0x18, text.as_bytes()) }
}

/// Returns the DER of a certificate. Without an issuer, it is signed with its own key.
pub(super) fn write(
    spec: &Value,
    key: &Key,
    valid: Range<Duration>,
    issuer: Option<(&Names, &Key)>,
) -> Result<Vec<u8>, String> {
    let subject = subject_of(spec);
    let others = other_names(spec)?;
    if others.is_empty() && spec["commonName"].text().is_empty() && spec["literalSubject"].is_null() {
        return Err("it needs `commonName`, `dnsNames` or another name".to_owned());
    }
    let own_id = derived(&format!("{:?}", key.public()), 20);
    let mut extensions = usage_extensions(spec);
    extensions.extend((spec["isCA"] == true).then(|| extension(KEY_ID, false, &element(OCTETS, &own_id))));
    let issuer_id = issuer.and_then(|(names, _)| names.key_id.as_ref());
    extensions.extend(issuer_id.map(|id| extension(ISSUER_KEY_ID, false, &sequence(&[element(0x80, id)]))));
    extensions.extend(
        (!others.is_empty()).then(|| extension(OTHER_NAMES, subject == sequence(&[]), &sequence(&others))),
    );
    let (issuer_name, signer) = issuer.map_or((&subject, key), |(names, key)| (&names.subject, key));
    let signed = sequence(&[
        element(FIELD, &integer(&[2])),
        integer(&derived(&format!("{own_id:?} {valid:?} {spec}"), 16)),
        signer.signature_algorithm(),
        issuer_name.clone(),
        sequence(&[time(valid.start), time(valid.end)]),
        subject.clone(),
        key.public_info(),
        element(FIELD + 3, &sequence(&extensions)),
    ]);
    let signature = signer.sign(&signed).ok_or("the key of its issuer cannot sign")?;
    Ok(sequence(&[signed, signer.signature_algorithm(), bits(&signature)]))
}
