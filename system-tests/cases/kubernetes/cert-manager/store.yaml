# A Redis that speaks only TLS, and wants a certificate from each client.
apiVersion: v1
kind: Service
metadata: {name: store}
spec:
  selector: {app: store}
  ports: [{port: 6379}]
---
apiVersion: apps/v1
kind: StatefulSet
metadata: {name: store}
spec:
  serviceName: store
  selector: {matchLabels: {app: store}}
  template:
    metadata: {labels: {app: store}}
    spec:
      volumes: [{name: data, emptyDir: {}}, {name: tls, secret: {secretName: store-tls}}]
      containers:
        - name: redis
          image: redis:7
          command:
            - sh
            - -c
            - >-
              exec redis-server --protected-mode no --appendonly yes --appendfsync always --dir /data --port 0 --tls-port 6379
              --tls-cert-file /tls/tls.crt --tls-key-file /tls/tls.key --tls-ca-cert-file /tls/ca.crt
          readinessProbe:
            exec: {command: [redis-cli, --tls, --cert, /tls/tls.crt, --key, /tls/tls.key, --cacert, /tls/ca.crt, ping]}
          volumeMounts: [{name: data, mountPath: /data}, {name: tls, mountPath: /tls}]
