apiVersion: v1
kind: List
items:
  - apiVersion: v1
    kind: Service
    metadata: {name: cache, namespace: lab, resourceVersion: "901", uid: 5a1c0000-0000-4000-8000-000000000001}
    spec: {type: NodePort, clusterIP: 192.0.2.9, selector: {app: cache}, ports: [{port: 6379, nodePort: 2001}]}
  - apiVersion: apps/v1
    kind: Deployment
    metadata: {name: cache, namespace: lab, resourceVersion: "902", uid: 5a1c0000-0000-4000-8000-000000000002}
    spec: &pods
      selector: {matchLabels: {app: cache}}
      template:
        metadata: {labels: {app: cache}}
        spec:
          containers: [{name: server, image: "redis:7", args: [redis-server, --protected-mode, "no"]}]
    status: {availableReplicas: 1}
  - apiVersion: apps/v1
    kind: ReplicaSet
    metadata:
      name: cache-6f7b9
      namespace: lab
      resourceVersion: "903"
      ownerReferences: [{apiVersion: apps/v1, kind: Deployment, name: cache, uid: 5a1c0000-0000-4000-8000-000000000002}]
    spec: *pods
