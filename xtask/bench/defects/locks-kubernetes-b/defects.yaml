about: Three members of etcd in a StatefulSet, one on each node of Kubernetes.
batch: independent-1
servers: [etcd]
from: [manifests.yaml]
options: [--real, --rto, 60s, --rpo, 0s]
defects:
  data-in-empty-dir:
    about: The data lives in an emptyDir. A pod that is deleted or evicted returns empty under a name that the cluster knows, and crashes at each start.
    source: cozystack/etcd-operator#98
    changes:
      - file: manifests.yaml
        cured: "  volumeClaimTemplates:\n    - metadata: {name: data}\n      spec: {accessModes: [ReadWriteOnce], resources: {requests: {storage: 4Gi}}}\n"
        weak: "      volumes: [{name: data, emptyDir: {}}]\n"
  hook-removes-member:
    about: A preStop hook that was meant for scaling down removes the member at every orderly stop. The pod returns with its old identity and is refused for good, so each drain or update shrinks the cluster.
    source: bitnami/charts#5443
    changes:
      - file: manifests.yaml
        cured: "          readinessProbe:\n"
        weak: |2
                    lifecycle:
                      preStop:
                        exec:
                          command:
                            - sh
                            - -c
                            - etcdctl member remove "$(etcdctl member list | grep ", $MEMBER," | cut -d, -f1)"
                    readinessProbe:
