# Makes the objects that are too large or too dull to store: jq -Rs -f generated.jq redis_operator.py
{apiVersion: "v1", kind: "List", items: [
  {apiVersion: "v1", kind: "ConfigMap", metadata: {name: "redis-operator", namespace: "operators"}, data: {"redis_operator.py": .}},
  {
    apiVersion: "apiextensions.k8s.io/v1",
    kind: "CustomResourceDefinition",
    metadata: {name: "replicatedredises.firedrill.test"},
    spec: {
      group: "firedrill.test",
      scope: "Namespaced",
      names: {kind: "ReplicatedRedis", plural: "replicatedredises"},
      versions: [{
        name: "v1", served: true, storage: true, subresources: {status: {}},
        # A client-side apply would copy these 270,000 bytes into an annotation, whose limit is 256 KiB.
        schema: {openAPIV3Schema: {type: "object", "x-kubernetes-preserve-unknown-fields": true, description: ("A database. " * 22500)}}
      }]
    }
  }
]}
