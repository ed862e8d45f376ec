# Stands for an operator with one pod. It does nothing, so only its place matters.
apiVersion: apiextensions.k8s.io/v1
kind: CustomResourceDefinition
metadata: {name: idlers.firedrill.test}
spec:
  group: firedrill.test
  scope: Namespaced
  names: {kind: Idler, plural: idlers}
  versions: [{name: v1, served: true, storage: true, schema: {openAPIV3Schema: {type: object}}}]
---
apiVersion: apps/v1
kind: Deployment
metadata: {name: idler}
spec:
  selector: {matchLabels: {app: idler}}
  template:
    metadata: {labels: {app: idler}, annotations: {firedrill/hints: "{role: operator}"}}
    spec:
      containers: [{name: idler, image: "redis:7", command: [sleep, 1d]}]
