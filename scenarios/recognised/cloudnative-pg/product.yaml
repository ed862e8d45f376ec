name: CloudNativePG
role: operator
resources: [Cluster.postgresql.cnpg.io]
settings:
  failoverDelay: 0
  smartShutdownTimeout: 180
  minSyncReplicas: 0
  postgresql_synchronous_number: 0
  postgresql_synchronous_dataDurability: required
  probes_liveness_isolationCheck_enabled: true
detection: 10s
# Kubernetes marks a lost node after up to 55 s, and the successor then waits 15 s for the primary's lease.
recovery: 90 + failoverDelay
pause: 30s
rejoins: 60s
asynchronous: minSyncReplicas == 0 and (postgresql_synchronous_number == 0 or postgresql_synchronous_dataDurability == 'preferred')
# The liveness probe stops an isolated primary within 40 s, and its sessions must then end.
fencing: 50s
# The commands make the same changes as `kubectl cnpg promote` and `kubectl cnpg restart`.
switchover: >-
  kubectl get $RESOURCE --output jsonpath='{range .status.instancesStatus.healthy[*]}{@}{"\n"}{end}' | grep -vxm 1 $POD > successor;
  kubectl patch $RESOURCE --subresource status --type merge --patch "{\"status\": {\"phase\": \"Switchover in progress\",
  \"targetPrimary\": \"$(cat successor)\", \"targetPrimaryTimestamp\": \"$(date --utc +%Y-%m-%dT%H:%M:%S.000000Z)\"}}"
# With `primaryUpdateStrategy: supervised`, the operator waits for a person before the primary's turn. Both commands give that consent.
operator:
  restart: >-
    kubectl patch $RESOURCE --type merge --patch "{\"spec\": {\"primaryUpdateStrategy\": \"unsupervised\"},
    \"metadata\": {\"annotations\": {\"kubectl.kubernetes.io/restartedAt\": \"$(date --utc +%Y-%m-%dT%H:%M:%SZ)\"}}}"
  upgrade: >-
    kubectl patch $RESOURCE --type merge --patch '{"spec": {"imageName": "$IMAGE", "imageCatalogRef": null, "primaryUpdateStrategy": "unsupervised"}}'
  finished: kubectl wait $RESOURCE --for jsonpath='{.status.phase}=Cluster in healthy state'
advice:
  - change: Run two pods of the operator on different nodes, so that one is left to promote a replica.
    cost: The second pod only waits for the lease of the first.
    rollout:
      source: https://github.com/cloudnative-pg/cloudnative-pg/blob/main/docs/src/installation_upgrade.md
    helps: [operator-absent]
    edits:
      - {object: Deployment.apps, labels: &operator {app.kubernetes.io/name: cloudnative-pg}, field: spec.replicas, to: 2, below: 2}
      - object: Deployment.apps
        labels: *operator
        field: spec.template.spec.affinity.podAntiAffinity.requiredDuringSchedulingIgnoredDuringExecution
        to: [{topologyKey: kubernetes.io/hostname, labelSelector: {matchLabels: *operator}}]
  - change: "Set `smartShutdownTimeout: 0`, so that a primary that is stopped ends its sessions at once."
    cost: The open transactions of a deleted or isolated primary are then aborted.
    rollout:
      source: https://github.com/cloudnative-pg/cloudnative-pg/blob/main/docs/src/instance_manager.md
    helps: [slow-fence, slow-shutdown]
    caused_by: [smartShutdownTimeout]
    edits: [{object: &cluster Cluster.postgresql.cnpg.io, field: spec.smartShutdownTimeout, to: 0, above: 0, default: 180}]
  - change: "Set `postgresql.synchronous: {method: any, number: 1}` in place of any other form of synchronous replication, so that each commit waits for a replica."
    cost: Each commit then takes longer, and all writes block while no replica is available.
    rollout:
      requires: Without a streaming replica, writes block at once. The operator refuses a Cluster that also has `minSyncReplicas` or `maxSyncReplicas` above 0.
      source: https://github.com/cloudnative-pg/cloudnative-pg/blob/main/docs/src/replication.md
    needs: replicas > 1
    helps: [stale-primary, not-replicated, old-primary-returned, two-primaries]
    bears_on: [loss, split-brain]
    edits:
      - {object: *cluster, field: spec.postgresql.synchronous.method, to: any, keeps: [first]}
      - {object: *cluster, field: spec.postgresql.synchronous.number, to: 1, below: 1}
      - {object: *cluster, field: spec.postgresql.synchronous.dataDurability, to: required, default: required}
      - {object: *cluster, field: spec.minSyncReplicas, to: 0, above: 0, default: 0}
      - {object: *cluster, field: spec.maxSyncReplicas, to: 0, above: 0, default: 0}
  - change: "Set `primaryUpdateMethod: switchover`, so that an update promotes a replica and does not wait for the primary's restart."
    cost: The image and the parameters of PostgreSQL can then not be changed in one step.
    rollout:
      source: https://github.com/cloudnative-pg/cloudnative-pg/blob/main/docs/src/rolling_update.md
    needs: replicas > 0
    helps: [slow-shutdown]
    edits: [{object: *cluster, field: spec.primaryUpdateMethod, to: switchover, default: restart}]
  - change: "Set `affinity.podAntiAffinityType: required`, so that no two instances share a node."
    cost: An instance then stays pending if no other node has room.
    rollout:
      requires: The operator then replaces the pods. An instance whose volume lies on a shared node stays pending, and needs a new copy elsewhere.
      source: https://github.com/cloudnative-pg/cloudnative-pg/blob/main/docs/src/scheduling.md
    helps: [shared-machine]
    edits: [{object: *cluster, field: spec.affinity.podAntiAffinityType, to: required, default: preferred}]
