# The pods under test. probes.json creates them by their label `group`. Each runs common.sh of observers.yaml before its commands.
apiVersion: v1
kind: List
items:
  # The order of a pod's start and of its end.
  - &pod
    apiVersion: v1
    kind: Pod
    metadata: {name: ordered, labels: {group: order}}
    spec: &spec
      nodeName: kube-node-2
      enableServiceLinks: false
      volumes: [{name: scripts, configMap: {name: scripts}}, {name: pod, emptyDir: {}}]
      initContainers:
        - &container
          name: init
          image: redis:7
          command: [sh, -c, '. /scripts/common.sh; eval "$0"']
          args: ["say order: init; sleep 1; say order: init ends"]
          volumeMounts: [{name: scripts, mountPath: /scripts}, {name: pod, mountPath: /pod}]
        - <<: *container
          name: sidecar
          restartPolicy: Always
          args: ["trap 'say order: sidecar gets TERM; exit' TERM; say order: sidecar; sleep 2; touch /pod/up; say order: sidecar is up; idle"]
          startupProbe: {exec: {command: [test, -e, /pod/up]}, periodSeconds: 1, failureThreshold: 20}
      containers:
        - <<: *container
          name: first
          args: ["trap 'say order: first gets TERM; sleep 1; say order: first ends; exit' TERM; say order: first; idle"]
          lifecycle:
            postStart: {exec: {command: [sh, -c, ". /scripts/common.sh; sleep 3; say order: postStart ends"]}}
            preStop: {exec: {command: [sh, -c, ". /scripts/common.sh; sleep 2; say order: preStop ends"]}}
        - <<: *container
          name: second
          args: ["trap 'say order: second gets TERM; exit' TERM; say order: second; idle"]

  # Restarts.
  - <<: *pod
    metadata: {name: crashing, labels: {group: restarts}}
    spec: &plain
      <<: *spec
      initContainers: []
      containers:
        - &main
          <<: *container
          name: main
          args: ["n=$(count lives); say back-off: start $n; [ $n != 5 ] || idle; sleep 3; say back-off: exit $n; exit 3"]
  - <<: *pod
    metadata: {name: job, labels: {group: restarts}}
    spec:
      <<: *plain
      restartPolicy: OnFailure
      containers: [{<<: *main, args: ["n=$(count lives); say job: start $n; sleep 3; [ $n = 2 ]"]}]
  - <<: *pod
    metadata: {name: bad-hook, labels: {group: hook}}
    spec:
      <<: *plain
      containers:
        - <<: *main
          args: ["trap 'say failed postStart: TERM; exit' TERM; say failed postStart: start $(count lives); idle"]
          lifecycle:
            postStart: {exec: {command: [sh, -c, ". /scripts/common.sh; sleep 1; [ $(count hooks) = 2 ]"]}}
            preStop: {exec: {command: [sh, -c, ". /scripts/common.sh; say failed postStart: preStop"]}}

  # Grace periods.
  - <<: *pod
    metadata: {name: stubborn, labels: {group: grace}}
    spec:
      <<: *plain
      terminationGracePeriodSeconds: 5
      containers: [{<<: *main, args: ["trap 'say ignored signal: TERM' TERM; say ignored signal: start; while :; do idle; done"]}]
  - <<: *pod
    metadata: {name: slow-hook, labels: {group: grace}}
    spec:
      <<: *plain
      terminationGracePeriodSeconds: 4
      containers:
        - <<: *main
          args: ["trap 'say late preStop: TERM' TERM; while :; do idle; done"]
          lifecycle: {preStop: {exec: {command: [sh, -c, ". /scripts/common.sh; say late preStop: begins; sleep 60"]}}}
  - <<: *pod
    metadata: {name: forced, labels: {group: grace}}
    spec:
      <<: *plain
      containers:
        - <<: *main
          args: ["trap 'say forced deletion: TERM; sleep 1; say forced deletion: 1 s later; sleep 4; say forced deletion: 5 s later' TERM; idle"]
          lifecycle: {preStop: {exec: {command: [sh, -c, ". /scripts/common.sh; say forced deletion: preStop"]}}}

  # Probes that stop a container.
  - <<: *pod
    metadata: {name: sick, labels: {group: liveness}}
    spec:
      <<: *plain
      containers:
        - <<: *main
          args: ["trap 'say liveness: TERM; exit' TERM; say liveness: start $(count lives); idle"]
          lifecycle: {preStop: {exec: {command: [sh, -c, ". /scripts/common.sh; say liveness: preStop"]}}}
          livenessProbe:
            exec: {command: [sh, -c, '. /scripts/common.sh; n=$(count probes); [ $n -gt 6 ] || { say liveness: probe $n; [ $n = 3 ]; }']}
            initialDelaySeconds: 2
            periodSeconds: 4
  - <<: *pod
    metadata: {name: unstarted, labels: {group: liveness}}
    spec:
      <<: *plain
      containers:
        - <<: *main
          args: ["trap 'say startup: TERM; exit' TERM; say startup: start $(count lives); idle"]
          startupProbe:
            exec: {command: [sh, -c, '. /scripts/common.sh; n=$(count probes); say startup: probe $n; [ $n = 3 ]']}
            initialDelaySeconds: 2
            periodSeconds: 5
            failureThreshold: 2
          readinessProbe: {exec: {command: [sh, -c, '. /scripts/common.sh; [ $(count ready) != 1 ] || say startup: readiness']}, periodSeconds: 30}
  - <<: *pod
    metadata: {name: relapsing, labels: {group: relapses}}
    spec:
      <<: *plain
      containers:
        - <<: *main
          args: ["n=$(count lives); trap 'say relapses: TERM $n; exit' TERM; say relapses: start $n; idle"]
          livenessProbe: {exec: {command: [sh, -c, "[ $(wc -l < /pod/lives) = 5 ]"]}, initialDelaySeconds: 11, periodSeconds: 2, failureThreshold: 1}
  - <<: *pod
    metadata: {name: hung, labels: {group: timeouts}}
    spec:
      <<: *plain
      containers:
        - <<: *main
          args: ["trap 'say hung child: TERM; exit' TERM; say hung child: start $(count lives); idle"]
          livenessProbe:
            exec: {command: [sh, -c, '. /scripts/common.sh; [ $(count probes) != 1 ] || { say hung child: probe; answer=$(sleep 500); }']}
            initialDelaySeconds: 2
            failureThreshold: 1
  - <<: *pod
    metadata: {name: slow, labels: {group: timeouts}}
    spec:
      <<: *plain
      containers:
        - <<: *main
          args: ["trap 'say timeout: TERM; exit' TERM; say timeout: start $(count lives); idle"]
          livenessProbe:
            exec: {command: [sh, -c, '. /scripts/common.sh; [ $(count probes) != 1 ] || { say timeout: probe; exec sleep 500; }']}
            initialDelaySeconds: 2
            timeoutSeconds: 3
            failureThreshold: 1

  # The times of readiness probes.
  - <<: *pod
    metadata: {name: early, labels: {group: readiness}}
    spec:
      <<: *plain
      containers:
        - <<: *main
          args: ["say readiness: start; sleep 4; touch /pod/up; idle"]
          readinessProbe:
            exec: {command: [sh, -c, '. /scripts/common.sh; [ -e /pod/up ] || { say readiness: fails; exit 1; }; [ $(count up) -gt 2 ] || say readiness: passes']}
  - <<: *pod
    metadata: {name: delayed, labels: {group: readiness}}
    spec:
      <<: *plain
      containers:
        - <<: *main
          args: ["say initial delay: start; idle"]
          readinessProbe:
            exec: {command: [sh, -c, '. /scripts/common.sh; [ $(count probes) != 1 ] || say initial delay: probe']}
            initialDelaySeconds: 5
            periodSeconds: 5
  - <<: *pod
    metadata: {name: http, labels: {group: http}}
    spec:
      <<: *plain
      containers:
        - <<: *main
          image: firedrill.test/etcd:3
          args:
            - |
              sleep 3
              timeout -s KILL 10 etcd --data-dir /pod/etcd --listen-client-urls http://0.0.0.0:2379 --advertise-client-urls http://etcd:2379 2> /dev/null
              idle
          readinessProbe: {httpGet: {port: 2379, path: /version}, periodSeconds: 1}

  # Services and names.
  - <<: *pod
    metadata: {name: served, labels: {group: services, app: served, named: "yes"}}
    spec:
      <<: *plain
      hostname: served
      subdomain: pods
      containers:
        - <<: *main
          args: ["(sleep 15; touch /pod/sick; sleep 10; rm /pod/sick) & exec redis-server --protected-mode no"]
          # A single probe can fail because the container exits during it.
          readinessProbe: {exec: {command: [test, "!", -e, /pod/sick]}, periodSeconds: 2, failureThreshold: 2}
          lifecycle: {preStop: {sleep: {seconds: 10}}}
  - <<: *pod
    metadata: {name: client, labels: {group: client}}
    spec:
      <<: *plain
      nodeName: kube-node-1
      terminationGracePeriodSeconds: 1
      containers:
        - <<: *main
          args:
            - |
              address() { getent ahostsv4 $1 | grep -m 1 -o '^[0-9.]*'; }
              name() { getent hosts $1 | grep -o '[^ ]*$'; }
              db=$(address db-0.pods)
              say search list: $(grep -v nameserver /etc/resolv.conf)
              say reverse names: $(name 10.96.0.20) $(name $(address watcher-0.pods))
              say name of an address: $(known $(echo $db | tr . -).default.pod.cluster.local)
              say external name: $([ $(address alias) = $(address db) ] && echo followed)
              say other names: $(known db.default) $(known db-0) $(known db-1.pods) $(known example.invalid)
              follow "name of a pod" "known served.pods.default.svc.cluster.local." 0.5 &
              follow service "port 10.96.0.20 | grep PONG || echo fails" &
              say service without endpoints: $(port 10.96.0.20)
              until [ $(port 10.96.0.20) = PONG ]; do sleep 1; done
              say open connection: $(redis-cli -h 10.96.0.20 -r 2 -i 20 client id | uniq | wc -l)
              idle

  # A lost node. The first pod is evicted, and the second one outlasts the loss.
  - <<: *pod
    metadata: {name: evicted, labels: {group: node, app: lost}}
    spec:
      <<: *plain
      nodeName: kube-node-3
      tolerations: [{key: node.kubernetes.io/unreachable, effect: NoExecute, tolerationSeconds: 10}]
      containers: [{<<: *main, args: ["say evicted: start; exec redis-server --protected-mode no"], readinessProbe: {tcpSocket: {port: 6379}, periodSeconds: 1}}]
  - <<: *pod
    metadata: {name: rebooted, labels: {group: node}}
    spec:
      <<: *plain
      nodeName: kube-node-3
      initContainers: [{<<: *container, args: ["say reboot: init $(count inits)"]}]
      containers: [{<<: *main, args: ["say reboot: start $(count lives); idle"]}]
  - <<: *pod
    metadata: {name: neighbour, labels: {group: neighbour}}
    spec:
      <<: *plain
      nodeName: kube-node-1
      containers:
        - <<: *main
          args:
            - |
              follow "mounted ConfigMap" "cat /scripts/colour" 2 &
              until [ $(port 10.96.0.21) = PONG ]; do sleep 1; done
              follow "service of a lost node" "port 10.96.0.21 | grep -E 'PONG|refused' || echo silent" 1.5
