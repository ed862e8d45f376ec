# An operator with a custom resource, RBAC and an admission webhook. The case kubernetes/operator adds a ConfigMap with store_operator.py.
apiVersion: apiextensions.k8s.io/v1
kind: CustomResourceDefinition
metadata: {name: stores.firedrill.test}
spec:
  group: firedrill.test
  scope: Namespaced
  names: {kind: Store, plural: stores}
  versions:
    - {name: v1, served: true, storage: true, schema: {openAPIV3Schema: {type: object, x-kubernetes-preserve-unknown-fields: true}}}
---
apiVersion: firedrill.test/v1
kind: Store
metadata: {name: shop}
spec: {image: "redis:7"}
---
apiVersion: v1
kind: List
items:
  - {apiVersion: v1, kind: ServiceAccount, metadata: {name: operator}}
  - {apiVersion: v1, kind: Service, metadata: {name: shop}, spec: {selector: {app: store}, ports: [{port: 6379}]}}
  - {apiVersion: v1, kind: Service, metadata: {name: operator}, spec: {selector: {app: operator}, ports: [{port: 443, targetPort: 9443}]}}
  - apiVersion: v1
    kind: PersistentVolumeClaim
    metadata: {name: data}
    spec: {accessModes: [ReadWriteOnce], resources: {requests: {storage: 1Gi}}}
---
apiVersion: rbac.authorization.k8s.io/v1
kind: ClusterRole
metadata: {name: operator}
rules:
  - {apiGroups: [firedrill.test], resources: [stores], verbs: [list]}
  - {apiGroups: [""], resources: [pods], verbs: [list, create]}
  - {apiGroups: [""], resources: [pods/exec], verbs: [get, create]}
  - {apiGroups: [admissionregistration.k8s.io], resources: [mutatingwebhookconfigurations], verbs: [patch]}
---
apiVersion: rbac.authorization.k8s.io/v1
kind: ClusterRoleBinding
metadata: {name: operator}
roleRef: {apiGroup: rbac.authorization.k8s.io, kind: ClusterRole, name: operator}
subjects: [{kind: ServiceAccount, name: operator, namespace: default}]
---
apiVersion: admissionregistration.k8s.io/v1
kind: MutatingWebhookConfiguration
metadata: {name: stores}
webhooks:
  - name: stores.firedrill.test
    admissionReviewVersions: [v1]
    sideEffects: None
    objectSelector: {matchLabels: {app: store}}
    rules: [{apiGroups: [""], apiVersions: [v1], operations: [CREATE], resources: [pods]}]
    clientConfig: {service: {name: operator, namespace: default}}
---
apiVersion: apps/v1
kind: Deployment
metadata: {name: operator}
spec:
  selector: {matchLabels: {app: operator}}
  template:
    metadata: {labels: {app: operator}}
    spec:
      serviceAccountName: operator
      terminationGracePeriodSeconds: 1
      containers:
        - name: operator
          image: firedrill.test/python:3
          command: [python3, /code/store_operator.py]
          readinessProbe: {httpGet: {port: 9443, scheme: HTTPS}}
          volumeMounts: [{name: code, mountPath: /code}]
      volumes: [{name: code, configMap: {name: operator}}]
