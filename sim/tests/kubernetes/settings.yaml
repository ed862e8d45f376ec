# One Redis with settings that charts commonly have. It is meant for the namespace shop.
apiVersion: v1
kind: Service
metadata:
  name: store
  annotations: {firedrill/hints: "{outside_clients: true}"}
spec:
  type: LoadBalancer
  selector: {app: store}
  ports: [{port: 6379, nodePort: 30379}]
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
      nodeSelector: {pool: databases}
      shareProcessNamespace: true
      securityContext: {sysctls: [{name: net.ipv4.tcp_keepalive_time, value: "60"}]}
      volumes: [{name: data, emptyDir: {}}]
      initContainers:
        - name: sysctl
          image: redis:7
          securityContext: {privileged: true}
          command: [sh, -c, "echo 262144 > /proc/sys/vm/max_map_count"]
      containers:
        - name: redis
          image: redis:7
          command: [redis-server, --protected-mode, "no", --appendonly, "yes", --dir, /data]
          ports: [{name: redis, containerPort: 6379}]
          volumeMounts: [{name: data, mountPath: /data}]
        - name: reloader
          image: redis:7
          command: [sh, -c, "trap 'touch /data/reloaded' HUP; trap exit TERM; echo $$$$ > /data/pid; while :; do sleep 1000 & wait; done"]
          volumeMounts: [{name: data, mountPath: /data}]
---
apiVersion: networking.k8s.io/v1
kind: NetworkPolicy
metadata: {name: store}
spec:
  podSelector: {matchLabels: {app: store}}
  policyTypes: [Ingress, Egress]
  ingress: [{from: [{podSelector: {matchLabels: {app: web}}}], ports: [{port: redis}]}]
---
apiVersion: networking.k8s.io/v1
kind: NetworkPolicy
metadata: {name: names}
spec:
  podSelector: {}
  policyTypes: [Egress]
  egress:
    - to: [{namespaceSelector: {matchLabels: {kubernetes.io/metadata.name: kube-system}}, podSelector: {matchLabels: {k8s-app: kube-dns}}}]
      ports: [{port: 53, protocol: UDP}]
