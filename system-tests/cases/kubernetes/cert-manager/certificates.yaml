# A root, an intermediate authority and a server, in an order that makes each wait for its issuer.
apiVersion: cert-manager.io/v1
kind: Certificate
metadata: {name: store}
spec:
  secretName: store-tls
  dnsNames: [store, store.default.svc.cluster.local]
  usages: [digital signature, key encipherment, server auth, client auth]
  secretTemplate: {labels: {team: shop}}
  issuerRef: {name: team}
---
apiVersion: cert-manager.io/v1
kind: Certificate
metadata: {name: team}
spec:
  secretName: team-ca
  commonName: team
  isCA: true
  privateKey: {algorithm: ECDSA}
  issuerRef: {name: company, kind: ClusterIssuer}
---
apiVersion: cert-manager.io/v1
kind: Certificate
metadata: {name: company, namespace: cert-manager}
spec:
  secretName: company-ca
  commonName: company
  isCA: true
  duration: 87600h
  privateKey: {algorithm: ECDSA, size: 384, encoding: PKCS8}
  issuerRef: {name: self, kind: ClusterIssuer}
---
apiVersion: v1
kind: List
items:
  - {apiVersion: cert-manager.io/v1, kind: Issuer, metadata: {name: team}, spec: {ca: {secretName: team-ca}}}
  - {apiVersion: cert-manager.io/v1, kind: ClusterIssuer, metadata: {name: company}, spec: {ca: {secretName: company-ca}}}
  - {apiVersion: cert-manager.io/v1, kind: ClusterIssuer, metadata: {name: self}, spec: {selfSigned: {}}}
---
# This webhook matches no object, and only receives the authority.
apiVersion: admissionregistration.k8s.io/v1
kind: ValidatingWebhookConfiguration
metadata:
  name: store
  annotations: {cert-manager.io/inject-ca-from: default/store}
webhooks:
  - name: store.firedrill.test
    admissionReviewVersions: [v1]
    sideEffects: None
    clientConfig: {service: {name: store, namespace: default}}
