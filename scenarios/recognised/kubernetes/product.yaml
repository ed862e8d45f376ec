# This advice applies to all manifests.
name: Kubernetes
advice:
  - change: Give the container a `startupProbe` that outlasts its start, or let the liveness probe accept a server that is loading.
    cost: A start that hangs is then repeated later.
    rollout: &replaces_pods
      steps: "A changed template replaces every pod, whatever its role, and only persistent volumes keep their data. With `updateStrategy: {type: OnDelete}` in a StatefulSet, you can delete one replica at a time, and switch over before you delete the primary."
      source: Kubernetes's documentation of StatefulSets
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
      steps: A changed template replaces every pod, and the update stops at a pod that stays pending. First check that each pod has a node of its own that can attach its volume. Only persistent volumes keep their data, so switch over before the primary's turn.
      source: Kubernetes's documentation of StatefulSets
    helps: [shared-machine]
    edits: [{spread_pods: true}]
  - change: "Give the pods a disruption budget with `maxUnavailable: 1`."
    cost: A drain then waits until the previous pod is ready again, and stalls while one pod stays unready.
    rollout:
      steps: Apply the budget, which restarts no pod. No other budget may select the same pods, because an eviction fails for a pod that has two.
      source: Kubernetes's documentation of API-initiated eviction
    needs: replicas > 0
    helps: [evicted-together]
    edits: [{limit_disruptions: true}]
  - change: Let the readiness probe pass only when the server has its data, for example when a replica's link to its primary is up.
    cost: A rollout or a drain then waits for each copy. A replica without a primary also leaves its Services, unless they have `publishNotReadyAddresses`.
    rollout:
      steps: A changed template replaces every pod. The new pods have the new probe, so this rollout already waits for each copy. Back up the data first, and check that the new probe passes in every running pod.
      source: Kubernetes's documentation of StatefulSets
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
      steps: Members store the addresses of their peers with their data, so new manifests alone may change nothing. Update those addresses with the server's own commands, such as `etcdctl member update`, and replace one pod at a time.
      source: for example, etcd's guide to runtime reconfiguration
    # These two clusters learn new addresses from their members.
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
      steps: This field cannot be changed. Delete the StatefulSet with `--cascade=orphan`, which keeps its pods and volumes, and create it again.
      source: Kubernetes's documentation of StatefulSets
    needs: replicas > 0
    bears_on: [outage, redundancy]
    all_members: true
    edits: [{within: "{statefulset}", option: podManagementPolicy, to: Parallel, default: OrderedReady}]
