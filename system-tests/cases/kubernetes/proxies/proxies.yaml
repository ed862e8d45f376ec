# Two proxies in front of the Service `store`. Each has a node of its own, so that the store survives its loss.
apiVersion: v1
kind: ConfigMap
metadata: {name: proxy}
data:
  haproxy.cfg: |
    global
      maxconn 200
    listen primary
      bind :6379
      mode tcp
      timeout connect 1s
      timeout client 10m
      timeout server 10m
      server store store:6379
---
apiVersion: v1
kind: Service
metadata: {name: proxy}
spec: {selector: {app: proxy}, ports: [{port: 6379}]}
---
apiVersion: apps/v1
kind: Deployment
metadata: {name: proxy}
spec:
  replicas: 2
  selector: {matchLabels: {app: proxy}}
  template:
    metadata: {labels: {app: proxy}}
    spec:
      affinity:
        podAntiAffinity:
          requiredDuringSchedulingIgnoredDuringExecution:
            - {topologyKey: kubernetes.io/hostname, labelSelector: {matchExpressions: [{key: app, operator: In, values: [store, proxy]}]}}
      volumes: [{name: config, configMap: {name: proxy}}]
      containers:
        - name: haproxy
          image: firedrill.test/patroni:15
          command: [haproxy, -db, -f, /config/haproxy.cfg]
          ports: [{containerPort: 6379}]
          volumeMounts: [{name: config, mountPath: /config}]
