# This advice applies to all manifests.
name: Kubernetes
advice:
  - change: Give the container a `startupProbe` that outlasts its start, or let the liveness probe accept a server that is loading.
    cost: A start that hangs is then repeated later.
    rollout: &replaces_pods
      requires: "A changed template replaces every pod, whatever its role, unless a StatefulSet has `updateStrategy: {type: OnDelete}`. Only persistent volumes keep their data."
      source: https://github.com/kubernetes/website/blob/main/content/en/docs/concepts/workloads/controllers/statefulset.md
    helps: [endless-start]
  - change: Let the liveness probe begin only after 600 s, so that it does not abort a long start.
    cost: A server that hangs in its first ten minutes is then restarted later. A `startupProbe` avoids that.
    rollout: *replaces_pods
    helps: [endless-start]
    # A liveness probe may be the fence that ends an isolated primary.
    never_for: &fence [loss, split-brain]
    edits: [{within: livenessProbe, option: initialDelaySeconds, to: 600, below: 600, default: 0}]
  - change: Keep the pods apart with a required `podAntiAffinity`.
    cost: A pod then stays pending if no other node has room.
    rollout:
      requires: "A changed template replaces every pod, whatever its role, unless a StatefulSet has `updateStrategy: {type: OnDelete}`. Only persistent volumes keep their data. The update stops at a pod that stays pending, so each pod needs a node of its own that can attach its volume."
      source: https://github.com/kubernetes/website/blob/main/content/en/docs/concepts/workloads/controllers/statefulset.md
    helps: [shared-machine]
    edits: [{spread_pods: true}]
  - change: "Give the pods a disruption budget with `maxUnavailable: 1`."
    cost: A drain then waits until the previous pod is ready again, and stalls while one pod stays unready.
    rollout:
      requires: No other budget may select the same pods, because an eviction fails for a pod that has two.
      source: https://github.com/kubernetes/website/blob/main/content/en/docs/concepts/scheduling-eviction/api-eviction.md
    needs: replicas > 0
    helps: [evicted-together]
    edits: [{limit_disruptions: true}]
  - change: Let the readiness probe pass only when the server has its data, for example when a replica's link to its primary is up.
    cost: A rollout or a drain then waits for each copy. A replica without a primary also leaves its Services, unless they have `publishNotReadyAddresses`.
    rollout:
      requires: "A changed template replaces every pod, whatever its role, unless a StatefulSet has `updateStrategy: {type: OnDelete}`. Only persistent volumes keep their data. The update stops at the first pod that never passes the new probe."
      source: https://github.com/kubernetes/website/blob/main/content/en/docs/concepts/workloads/controllers/statefulset.md
    helps: [early-readiness]
  - change: Let the liveness probe fail 12 times before it restarts the container.
    cost: A server that hangs is then restarted later.
    rollout: *replaces_pods
    helps: [fails its livenessProbe]
    never_for: *fence
    edits: [{within: livenessProbe, option: failureThreshold, to: 12, below: 12, default: 3}]
  - change: Let the startup probe fail 60 times before it restarts the container.
    cost: A start that hangs is then repeated later.
    rollout: *replaces_pods
    helps: [fails its startupProbe]
    edits: [{within: startupProbe, option: failureThreshold, to: 60, below: 60, default: 3}]
  - change: "Set `terminationGracePeriodSeconds: 60`."
    cost: A pod that ignores its stop signal then delays each update for a minute.
    rollout: *replaces_pods
    helps: [grace-period]
    edits: [{within: "{pod}", option: terminationGracePeriodSeconds, to: 60, below: 60, default: 30}]
  - change: Correct the hook's command, and check that the image has each program that it names.
    cost: A hook that works delays each stop.
    rollout: *replaces_pods
    helps: [failed-hook]
  - change: Let the members know each other by names or by the addresses of Services, which outlive a pod.
    cost: They then depend on the cluster's DNS or on its Services.
    rollout:
      requires: "Members such as those of etcd store the addresses of their peers with their data, so new manifests alone may change nothing. A changed template replaces every pod, whatever its role, unless a StatefulSet has `updateStrategy: {type: OnDelete}`. Only persistent volumes keep their data."
      source: https://github.com/etcd-io/website/blob/main/content/en/docs/v3.5/op-guide/runtime-configuration.md
    # Galera learns new addresses from its members, and Redis Cluster connects to no names.
    needs: "'galera' not in profiles and 'cluster' not in profiles"
    helps: [new-address]
  - change: Let the readiness probe run every {time} s from the start, so that the Services follow a failover or a restart sooner.
    cost: The server then gets more probes, and a short stall takes it out of its Services.
    rollout: *replaces_pods
    values: {time: {usual: 2, formula: "[[rto // 15, 1] | max, 5] | min"}}
    helps: [after-failover, after-return]
    bears_on: [outage, application]
    all_members: true
    edits:
      - {within: readinessProbe, option: periodSeconds, to: "{time}", above: "{time}", default: 10}
      - {within: readinessProbe, option: initialDelaySeconds, to: 0, above: "{time}"}
      - {within: readinessProbe, option: failureThreshold, to: 3, above: 3}
  - change: "Set `podManagementPolicy: Parallel`, so that a pod that waits for its peers does not keep them from starting."
    cost: The pods of a new deployment then start together, so their scripts must agree on the first primary.
    rollout:
      requires: Kubernetes refuses to change this field of an existing StatefulSet. Deleting a StatefulSet also deletes its pods, unless they are orphaned.
      source: https://github.com/kubernetes/kubernetes/blob/master/pkg/apis/apps/validation/validation.go
    needs: replicas > 0
    bears_on: [outage, redundancy]
    all_members: true
    edits: [{within: "{statefulset}", option: podManagementPolicy, to: Parallel, default: OrderedReady}]
