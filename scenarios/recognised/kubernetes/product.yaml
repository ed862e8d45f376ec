# This advice applies to all manifests.
name: Kubernetes
advice:
  - change: Give the container a `startupProbe` that outlasts its start, or let the liveness probe accept a server that is loading.
    cost: A start that hangs is then repeated later.
    helps: [endless-start]
  - change: Keep the pods apart with `podAntiAffinity`.
    cost: A pod then stays pending if no other node has room.
    helps: [shared-machine]
    edits: [{find: '\bpodAffinity:', to: "podAntiAffinity:"}]
  - change: Let the liveness probe fail 12 times before it restarts the container.
    cost: A server that hangs is then restarted later.
    helps: [fails its livenessProbe]
    edits: [{within: livenessProbe, option: failureThreshold, to: 12, below: 12, default: 3}]
  - change: Let the startup probe fail 60 times before it restarts the container.
    cost: A start that hangs is then repeated later.
    helps: [fails its startupProbe]
    edits: [{within: startupProbe, option: failureThreshold, to: 60, below: 60, default: 3}]
  - change: "Set `terminationGracePeriodSeconds: 60`."
    cost: A pod that ignores its stop signal then delays each update for a minute.
    helps: [grace-period]
    edits: [{option: terminationGracePeriodSeconds, to: 60, below: 60, default: 30, beside: [serviceAccountName, dnsPolicy]}]
  - change: Correct the hook's command, and check that the image has each program that it names.
    cost: A hook that works delays each stop.
    helps: [failed-hook]
  - change: Let the members know each other by names or by the addresses of Services, which outlive a pod.
    cost: They then depend on the cluster's DNS or on its Services.
    helps: [new-address]
