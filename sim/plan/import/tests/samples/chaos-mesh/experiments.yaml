apiVersion: chaos-mesh.org/v1alpha1
kind: NetworkChaos
metadata:
  name: slow-replicas
spec:
  action: delay
  mode: all
  selector:
    namespaces: [shop]
    labelSelectors:
      role: replica
  delay:
    latency: 100ms
    jitter: 20ms
  duration: 30s
---
apiVersion: chaos-mesh.org/v1alpha1
kind: Schedule
metadata:
  name: restarts
spec:
  schedule: "@every 1m"
  type: PodChaos
  historyLimit: 2
  podChaos:
    action: container-kill
    mode: one
    containerNames: [redis]
    selector:
      labelSelectors:
        app: redis
---
apiVersion: chaos-mesh.org/v1alpha1
kind: Workflow
metadata:
  name: cut-then-fail-over
spec:
  entry: all
  templates:
    - name: all
      templateType: Serial
      children: [cut, rest, fail-over]
    - name: cut
      templateType: NetworkChaos
      deadline: 15s
      networkChaos:
        action: partition
        direction: both
        mode: all
        selector:
          pods:
            shop: [redis-0]
    - name: rest
      templateType: Suspend
      deadline: 1m
    - name: fail-over
      templateType: Task
      task:
        container:
          name: cli
          image: redis:7.4
          command: [redis-cli, -h, sentinel-0.sentinel, -p, "26379", -a, Canary-4711, sentinel, failover, shop]
