# The objects that exist before the probes begin. A line `probe NAME: TEXT` says what a container sees, and the case kubelet/probes compares these lines
# between a real cluster and the simulation. The pods under test are in subjects.yaml, and probes.json creates and deletes them.
apiVersion: v1
kind: ConfigMap
metadata:
  name: scripts
  annotations: {firedrill/hints: "{dns_pods: 0}"}
data:
  colour: red
  common.sh: |
    # The watcher prints all lines, because the output of a pod goes with it.
    say() { redis-cli -h 10.96.0.19 publish lines "probe $*" > /dev/null; }
    idle() { sleep 1000 & wait; }
    # Prints how often the pod has called this with the same word.
    count() { echo >> /pod/$1; sync /pod/$1 /pod; wc -l < /pod/$1; }
    follow() { last=; while :; do now=$(eval "$2"); [ "$now" = "$last" ] || say "$1: $now"; last=$now; sleep ${3:-0.25}; done; }
    known() { getent ahostsv4 $1 > /dev/null && echo known || echo unknown; }
    port() { timeout 2 redis-cli -h $1 ping 2>&1 | grep -oE 'PONG|refused|No route' || echo silent; }
---
{apiVersion: v1, kind: Service, metadata: {name: db}, spec: {clusterIP: 10.96.0.19, selector: {app: db}, ports: [{port: 6379}]}}
---
{apiVersion: v1, kind: Service, metadata: {name: served}, spec: {clusterIP: 10.96.0.20, selector: {app: served}, ports: [{port: 6379}]}}
---
{apiVersion: v1, kind: Service, metadata: {name: lost}, spec: {clusterIP: 10.96.0.21, selector: {app: lost}, ports: [{port: 6379}]}}
---
{apiVersion: v1, kind: Service, metadata: {name: pods}, spec: {clusterIP: None, selector: {named: "yes"}, ports: [{port: 6379}]}}
---
{apiVersion: v1, kind: Service, metadata: {name: alias}, spec: {type: ExternalName, externalName: db.default.svc.cluster.local}}
---
# The simulation needs a server to put its load on.
apiVersion: apps/v1
kind: StatefulSet
metadata: {name: db}
spec:
  serviceName: pods
  selector: {matchLabels: {app: db}}
  template:
    metadata: {labels: {app: db, named: "yes"}}
    spec:
      nodeSelector: {kubernetes.io/hostname: kube-node-1}
      containers: [{name: redis, image: "redis:7", command: [redis-server, --protected-mode, "no"], ports: [{containerPort: 6379}]}]
---
{apiVersion: v1, kind: ServiceAccount, metadata: {name: watcher}}
---
apiVersion: rbac.authorization.k8s.io/v1
kind: ClusterRole
metadata: {name: watcher}
rules: [{apiGroups: [""], resources: [pods, nodes], verbs: [get, list, watch]}]
---
apiVersion: rbac.authorization.k8s.io/v1
kind: ClusterRoleBinding
metadata: {name: watcher}
roleRef: {apiGroup: rbac.authorization.k8s.io, kind: ClusterRole, name: watcher}
subjects: [{kind: ServiceAccount, name: watcher, namespace: default}]
---
# A line `seen NAME: TEXT` says what the API server reports.
apiVersion: apps/v1
kind: StatefulSet
metadata: {name: watcher}
spec:
  serviceName: pods
  selector: {matchLabels: {app: watcher}}
  template:
    metadata: {labels: {app: watcher, named: "yes"}}
    spec:
      nodeSelector: {kubernetes.io/hostname: kube-node-1}
      serviceAccountName: watcher
      containers:
        - name: pods
          image: firedrill.test/etcd:3
          command: [kubectl, get, pods, --selector, group, --watch, --output-watch-events, --output]
          args:
            - |
              go-template=seen {{.object.metadata.name}}: {{if eq .type "DELETED"}}gone{{else}}{{with .object}}
                {{- if .metadata.deletionTimestamp}}deleted {{end}}{{.status.phase}}
                {{- range .status.conditions}}{{if and (eq .type "Ready") (eq .status "True")}} ready{{end}}{{end}}
                {{- if .status.podIP}} address{{end}}
                {{- range .status.containerStatuses}} restarts={{.restartCount}}
                  {{- range $state, $it := .state}} {{$state}}{{with $it.reason}}={{.}}{{end}}{{with $it.exitCode}}={{.}}{{end}}{{end}}
                {{- end}}
              {{- end}}{{end}}
        - name: lines
          image: redis:7
          command: [sh, -c, "while sleep 1; do redis-cli -h db --raw subscribe lines; done"]
        - name: nodes
          image: firedrill.test/etcd:3
          command: [kubectl, get, node, kube-node-3, --watch, --output]
          args:
            - |
              go-template=seen node: {{range .status.conditions}}{{if eq .type "Ready"}}{{.status}}{{end}}{{end}}
