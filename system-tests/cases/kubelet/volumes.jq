# Prints volumes that put the $pods pods of the StatefulSet $name on the same nodes on both sides. The real CoreDNS runs on none of them.
# The script for the real cluster injects no failover after a rolling update.
{apiVersion: "v1", kind: "ConfigMap", metadata: {name: "hints", annotations: {"firedrill/hints": "{dns_pods: 0, drills: {final_failover: false}}"}}},
(range($pods) as $pod | "\($name)-\($pod)" as $volume | {storageClassName: "pinned", accessModes: ["ReadWriteOnce"]} as $common |
  {apiVersion: "v1", kind: "PersistentVolume", metadata: {name: $volume}, spec: ($common + {capacity: {storage: "1Gi"},
    hostPath: {path: "/var/lib/pinned/\($pod)", type: "DirectoryOrCreate"},
    nodeAffinity: {required: {nodeSelectorTerms: [
      {matchExpressions: [{key: "kubernetes.io/hostname", operator: "In", values: ["kube-node-\($pod % 3 + 1)"]}]}]}}})},
  {apiVersion: "v1", kind: "PersistentVolumeClaim", metadata: {name: "data-\($volume)"},
    spec: ($common + {volumeName: $volume, resources: {requests: {storage: "1Gi"}}})})
| "\(tojson)\n---"
