# An addition to single.yaml. Each container is ready only if a probe can speak with its kind of TLS.
apiVersion: v1
kind: ConfigMap
metadata: {name: web}
data:
  serve: |
    port=$1 protocol=$2 && shift 2
    openssl req -config /dev/null -x509 -nodes -subj /CN=web -keyout key.pem -out cert.pem -newkey "$@"
    exec openssl s_server -www -quiet -accept 0.0.0.0:$port -key key.pem -cert cert.pem $protocol
---
apiVersion: v1
kind: Pod
metadata: {name: web}
spec:
  volumes: [{name: web, configMap: {name: web}}]
  containers:
    - &server
      name: rsa
      image: firedrill.test/python:3
      workingDir: /tmp
      volumeMounts: [{name: web, mountPath: /web}]
      command: [sh, /web/serve, "8001", -tls1_2, "rsa:2048"]
      readinessProbe: {httpGet: {scheme: HTTPS, port: 8001}, periodSeconds: 2}
    - <<: *server
      name: p256
      command: [sh, /web/serve, "8002", -tls1_2, ec, -pkeyopt, "ec_paramgen_curve:P-256"]
      readinessProbe: {httpGet: {scheme: HTTPS, port: 8002}, periodSeconds: 2}
    - <<: *server
      name: p521
      command: [sh, /web/serve, "8003", -tls1_2, ec, -pkeyopt, "ec_paramgen_curve:P-521"]
      readinessProbe: {httpGet: {scheme: HTTPS, port: 8003}, periodSeconds: 2}
    - <<: *server
      name: ed25519
      command: [sh, /web/serve, "8004", -tls1_3, ed25519]
      readinessProbe: {httpGet: {scheme: HTTPS, port: 8004}, periodSeconds: 2}
