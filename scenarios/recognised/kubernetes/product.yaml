# This advice applies to all manifests.
name: Kubernetes
advice:
  - change: Give the container a `startupProbe` that outlasts its start, or let the liveness probe accept a server that is loading.
    cost: A start that hangs is then repeated later.
    rollout: &replaces_pods
      steps: "A changed template replaces every pod, whatever its role, and only persistent volumes keep their data. With `updateStrategy: {type: OnDelete}` in a StatefulSet, you can delete one replica at a time, and switch over before you delete the primary."
      source: Kubernetes's documentation of StatefulSets
    helps: [endless-start]
  - change: Keep the pods apart with `podAntiAffinity`.
    cost: A pod then stays pending if no other node has room.
    rollout:
      steps: A changed template replaces every pod, and the update stops at a pod that stays pending. First check that each pod has a node of its own that can attach its volume. Only persistent volumes keep their data, so switch over before the primary's turn.
      source: Kubernetes's documentation of StatefulSets
    helps: [shared-machine]
    edits: [{find: '\bpodAffinity:', to: "podAntiAffinity:"}]
  - change: Let the liveness probe fail 12 times before it restarts the container.
    cost: A server that hangs is then restarted later.
    rollout: *replaces_pods
    helps: [fails its livenessProbe]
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
    edits: [{option: terminationGracePeriodSeconds, to: 60, below: 60, default: 30, beside: [serviceAccountName, dnsPolicy]}]
  - change: Correct the hook's command, and check that the image has each program that it names.
    cost: A hook that works delays each stop.
    rollout: *replaces_pods
    helps: [failed-hook]
  - change: Let the members know each other by names or by the addresses of Services, which outlive a pod.
    cost: They then depend on the cluster's DNS or on its Services.
    rollout:
      steps: Members store the addresses of their peers with their data, so new manifests alone may change nothing. Update those addresses with the server's own commands, such as `etcdctl member update`, and replace one pod at a time.
      source: for example, etcd's guide to runtime reconfiguration
    helps: [new-address]
