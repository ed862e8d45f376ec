# The installation of redis_operator.py, and one database. generated.jq makes the definition and the ConfigMap with the code.
apiVersion: firedrill.test/v1
kind: ReplicatedRedis
metadata: {name: carts, namespace: shop}
spec:
  image: redis:7
  failover: {delay: 6}
---
apiVersion: v1
kind: List
items:
  - {apiVersion: v1, kind: ServiceAccount, metadata: {name: redis-operator, namespace: operators}}
  - {apiVersion: coordination.k8s.io/v1, kind: Lease, metadata: {name: redis-operator, namespace: operators}, spec: {}}
  - apiVersion: v1
    kind: Service
    metadata: {name: webhook, namespace: operators}
    spec: {selector: {app: redis-operator}, ports: [{port: 443, targetPort: 9443}]}
---
apiVersion: rbac.authorization.k8s.io/v1
kind: ClusterRole
metadata: {name: redis-operator}
rules:
  - {apiGroups: [firedrill.test], resources: [replicatedredises, replicatedredises/status], verbs: [list, patch]}
  - {apiGroups: [""], resources: [pods], verbs: [list, create, patch, delete]}
  - {apiGroups: [""], resources: [persistentvolumeclaims, secrets, services], verbs: [get, create]}
  - {apiGroups: [coordination.k8s.io], resources: [leases], verbs: [get, update]}
  - {apiGroups: [admissionregistration.k8s.io], resources: [mutatingwebhookconfigurations], verbs: [patch]}
---
apiVersion: rbac.authorization.k8s.io/v1
kind: ClusterRoleBinding
metadata: {name: redis-operator}
roleRef: {apiGroup: rbac.authorization.k8s.io, kind: ClusterRole, name: redis-operator}
subjects: [{kind: ServiceAccount, name: redis-operator, namespace: operators}]
---
apiVersion: admissionregistration.k8s.io/v1
kind: MutatingWebhookConfiguration
metadata: {name: redis}
webhooks:
  - name: redis.firedrill.test
    admissionReviewVersions: [v1]
    sideEffects: None
    rules: [{apiGroups: [firedrill.test], apiVersions: [v1], operations: [CREATE, UPDATE], resources: [replicatedredises]}]
    clientConfig: {service: {name: webhook, namespace: operators}}
---
apiVersion: apps/v1
kind: Deployment
metadata: {name: redis-operator, namespace: operators}
spec:
  replicas: 1
  selector: {matchLabels: {app: redis-operator}}
  template:
    metadata: {labels: {app: redis-operator}}
    spec:
      serviceAccountName: redis-operator
      terminationGracePeriodSeconds: 1
      containers:
        - name: manager
          image: firedrill.test/python:3
          command: [python3, /code/redis_operator.py]
          readinessProbe: {tcpSocket: {port: 9443}, periodSeconds: 2}
          volumeMounts: [{name: code, mountPath: /code}]
      volumes: [{name: code, configMap: {name: redis-operator}}]
