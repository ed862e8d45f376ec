# The issuer is absent, and the keystore cannot be made.
apiVersion: cert-manager.io/v1
kind: Certificate
metadata: {name: store}
spec:
  secretName: store-tls
  dnsNames: [store]
  privateKey: {algorithm: ECDSA}
  keystores: {jks: {create: true, password: changeit}}
  issuerRef: {name: letsencrypt, kind: ClusterIssuer}
