//! Watches the Certificates and the objects that want an authority, and makes one change at a time until none is left.

use super::objects::{self, CERTIFICATE_NAME, GROUP, ISSUED_FOR, files_of};
use super::{Authority, OWN_NAMESPACE, StandIn, issuing};
use crate::api::{Client, INVALID, Mirror};
use crate::control_plane::KUBECTL;
use crate::object::Object;
use crate::{KubeletSettings, is_due};
use firedrill_binary::orchestration::{KUBERNETES_STEP, Runtime};
use serde_json::Value;
use sha1::{Digest, Sha1};
use std::collections::BTreeMap;
use std::time::Duration;

/// An issuer that stands after its Certificate in the manifests has arrived within this time.
const ISSUER_PATIENCE: Duration = Duration::from_secs(5);
/// The collections into which authorities are injected. The last two are large, and only watched if the manifests need that.
const TARGETS: [&str; 4] = [
    "/apis/admissionregistration.k8s.io/v1/mutatingwebhookconfigurations",
    "/apis/admissionregistration.k8s.io/v1/validatingwebhookconfigurations",
    "/apis/apiextensions.k8s.io/v1/customresourcedefinitions",
    "/apis/apiregistration.k8s.io/v1/apiservices",
];

#[derive(Clone)]
pub(crate) struct CertManager {
    node: usize,
    client: Client,
    certificates: Mirror,
    issuers: Mirror,
    cluster_issuers: Mirror,
    secrets: Mirror,
    targets: Vec<Mirror>,
    /// Whether an object may need a change.
    has_work: bool,
    /// For the UID of each Certificate that lacks its issuer, the time at which the stand-in authority takes over.
    waiting: BTreeMap<String, Duration>,
    /// For the name of each Certificate, the time at which cert-manager would renew it.
    renewals: BTreeMap<String, Duration>,
    omissions: Vec<String>,
    power_losses: u32,
}

/// The method, the path and the body of a request.
type Request = (&'static str, String, Value);

fn status_request(object: &Value, resource: &str, date: Duration) -> Option<Request> {
    let namespace = object["metadata"]["namespace"].as_str().map(|it| format!("namespaces/{it}/"));
    let path =
        format!("/apis/{GROUP}/v1/{}{resource}/{}/status", namespace.unwrap_or_default(), object.name());
    Some(("PUT", path, objects::made_ready(object, date)?))
}

impl CertManager {
    pub(crate) fn new(settings: &KubeletSettings) -> Option<CertManager> {
        let StandIn { injects_definitions } = settings.cert_manager?;
        let node = settings.process(KUBECTL);
        let own = |resource| Mirror::new(node, &format!("/apis/{GROUP}/v1/{resource}"), "");
        let targets = &TARGETS[..if injects_definitions { 4 } else { 2 }];
        Some(CertManager {
            node,
            client: Client::new(node),
            certificates: own("certificates"),
            issuers: own("issuers"),
            cluster_issuers: own("clusterissuers"),
            secrets: Mirror::new(node, "/api/v1/secrets", ""),
            targets: targets.iter().map(|path| Mirror::new(node, path, "")).collect(),
            has_work: false,
            waiting: BTreeMap::new(),
            renewals: BTreeMap::new(),
            omissions: Vec::new(),
            power_losses: 0,
        })
    }

    /// Returns what was asked for since the last step, and is not simulated.
    pub(crate) fn step(&mut self, runtime: &mut dyn Runtime) -> Vec<String> {
        let state = runtime.state(self.node);
        let has_lost_power =
            std::mem::replace(&mut self.power_losses, state.power_losses) != state.power_losses;
        let own = [&mut self.certificates, &mut self.issuers, &mut self.cluster_issuers, &mut self.secrets];
        for mirror in own.into_iter().chain(&mut self.targets) {
            if has_lost_power {
                mirror.close(runtime);
            }
            self.has_work |= state.is_running && mirror.step(runtime);
        }
        // After a success, the change itself arrives and brings the next look.
        if let Some(reply) = self.client.take_reply(runtime) {
            self.has_work |= !reply.is_success();
            if reply.code == INVALID {
                runtime.abort(format!(
                    "the stand-in for cert-manager was refused: {}",
                    reply.body["message"].text()
                ));
            }
        }
        let is_overdue = self.waiting.values().min().is_some_and(|time| is_due(runtime, *time));
        if (self.has_work || is_overdue) && state.is_running && self.client.is_free(runtime) {
            self.has_work = false;
            if let Some((method, path, body)) = self.next_request(runtime) {
                self.client.send(runtime, method, &path, &body);
            }
        }
        let due = self.renewals.iter().filter(|(_, time)| **time <= runtime.now());
        self.omissions.extend(due.map(|(name, _)| format!("the renewal of the Certificate {name}")));
        std::mem::take(&mut self.omissions)
    }

    fn next_request(&mut self, runtime: &mut dyn Runtime) -> Option<Request> {
        let date = runtime.date() + runtime.now();
        let certificates = self.certificates.objects.clone();
        self.waiting.retain(|uid, _| certificates.contains_key(uid));
        let of_issuers = self.issuers.all().find_map(|it| status_request(it, "issuers", date));
        of_issuers
            .or_else(|| self.cluster_issuers.all().find_map(|it| status_request(it, "clusterissuers", date)))
            .or_else(|| certificates.values().find_map(|it| self.request_for(runtime, it)))
            .or_else(|| self.injection())
    }

    /// Returns `None` while another Certificate is yet to fill the issuer's Secret.
    fn authority_of(&self, certificate: &Value) -> Option<Authority> {
        let reference = &certificate["spec"]["issuerRef"];
        let name = reference["name"].text();
        let (issuer, namespace) = match reference["kind"].text() {
            _ if !["", GROUP].contains(&reference["group"].text()) => return Some(Authority::StandIn),
            "ClusterIssuer" => (self.cluster_issuers.all().find(|it| it.name() == name), OWN_NAMESPACE),
            _ => (self.issuers.named(certificate.namespace(), name), certificate.namespace()),
        };
        let spec = issuer.map_or(&Value::Null, |it| &it["spec"]);
        let Some(name) = spec["ca"]["secretName"].as_str() else {
            return Some(if spec["selfSigned"].is_object() {
                Authority::SelfSigned
            } else {
                Authority::StandIn
            });
        };
        let will_fill = |it: &Value| it.namespace() == namespace && it["spec"]["secretName"] == name;
        match self.secrets.named(namespace, name) {
            Some(secret) if !secret["data"]["tls.key"].text().is_empty() => {
                Some(Authority::Secret(files_of(secret)))
            }
            _ => (!self.certificates.all().any(will_fill)).then_some(Authority::StandIn),
        }
    }

    /// Returns the request that fills the Secret of a Certificate, or else the one that makes it ready.
    fn request_for(&mut self, runtime: &mut dyn Runtime, certificate: &Value) -> Option<Request> {
        let deadline = self.waiting.remove(certificate.uid()).unwrap_or(runtime.now() + ISSUER_PATIENCE);
        let authority = self.authority_of(certificate)?;
        let is_stand_in = matches!(authority, Authority::StandIn);
        let spec = &certificate["spec"];
        let issued_for: String = hex::encode(Sha1::digest(format!("{spec}{is_stand_in}")));
        let namespace = certificate.namespace();
        let earlier = self.secrets.named(namespace, spec["secretName"].text());
        let annotations = earlier.map_or(&Value::Null, |it| &it["metadata"]["annotations"]);
        if annotations[ISSUED_FOR] == *issued_for {
            return status_request(certificate, "certificates", runtime.date() + runtime.now());
        }
        // Two Certificates must not overwrite one Secret in turns.
        let owner = self.certificates.named(namespace, annotations[CERTIFICATE_NAME].text());
        if owner
            .is_some_and(|it| it.uid() != certificate.uid() && it["spec"]["secretName"] == spec["secretName"])
        {
            return None;
        }
        if is_stand_in && !is_due(runtime, deadline) {
            self.waiting.insert(certificate.uid().to_owned(), deadline);
            return None;
        }
        let name = certificate.name();
        let issued = objects::lifetime(spec).and_then(|(lifetime, renewal)| {
            self.renewals.insert(name.to_owned(), runtime.now() + renewal);
            issuing::issue(certificate, &authority, (runtime.date(), runtime.now()), lifetime)
        });
        let (files, ignored) = issued
            .map_err(|why| runtime.abort(format!("the Certificate {name} cannot be issued: {why}")))
            .ok()?;
        self.omissions.extend(ignored.iter().map(|field| format!("{field} of the Certificate {name}")));
        let signer = if is_stand_in { ", by a stand-in for its issuer" } else { "" };
        runtime.note(self.node, format!("{KUBERNETES_STEP}the Certificate {name} is issued{signer}"));
        let path = format!("/api/v1/namespaces/{namespace}/secrets");
        let body = objects::secret(certificate, earlier, &files, &issued_for);
        Some(match earlier {
            Some(secret) => ("PUT", format!("{path}/{}", secret.name()), body),
            None => ("POST", path, body),
        })
    }

    /// Returns the encoded authority that the annotations of an object ask for, once it exists.
    fn wanted_authority(&self, object: &Value) -> Option<&Value> {
        let reference = |name: &str| object["metadata"]["annotations"][name].text().split_once('/');
        let secret = match reference("cert-manager.io/inject-ca-from") {
            Some((namespace, name)) => self
                .secrets
                .named(namespace, self.certificates.named(namespace, name)?["spec"]["secretName"].text()),
            None => reference("cert-manager.io/inject-ca-from-secret")
                .and_then(|(namespace, name)| self.secrets.named(namespace, name))
                .filter(|it| {
                    it["metadata"]["annotations"]["cert-manager.io/allow-direct-injection"] == "true"
                }),
        };
        secret?["data"].get("ca.crt")
    }

    fn injection(&mut self) -> Option<Request> {
        const OF_API_SERVER: &str = "cert-manager.io/inject-apiserver-ca";
        let unserved = self
            .targets
            .iter()
            .flat_map(Mirror::all)
            .filter(|it| it["metadata"]["annotations"][OF_API_SERVER] == "true");
        self.omissions.extend(unserved.map(|it| format!("the annotation {OF_API_SERVER} of {}", it.name())));
        self.targets.iter().zip(TARGETS).find_map(|(mirror, path)| {
            let changed = mirror.all().find_map(|it| objects::injected(it, self.wanted_authority(it)?))?;
            Some(("PUT", format!("{path}/{}", changed.name()), changed))
        })
    }
}
