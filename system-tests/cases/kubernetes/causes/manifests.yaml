# Three Redis pods without volumes, and three sentinels. The ConfigMap `habits` comes from a second file, and chooses the weakness.
apiVersion: v1
kind: ConfigMap
metadata: {name: scripts}
data:
  redis.sh: |
    own=10.96.7.1${HOSTNAME##*-}
    followed() { timeout 1 redis-cli -h sentinel -p 26379 sentinel get-master-addr-by-name cache 2> /dev/null | grep '^10\.'; }
    # An empty pod must not lead again, so it waits until the sentinels have replaced it.
    while primary=$(followed) && [ $primary = $own ]; do sleep 1; done
    primary=${primary:-10.96.7.10}
    set -- --protected-mode no --save "" --repl-diskless-sync-delay $COPY_DELAY --replica-announce-ip $own
    [ $primary = $own ] || set -- "$@" --replicaof $primary 6379
    redis-server "$@" &
    server=$!
    trap 'sleep $STOP_DELAY; kill $server; wait $server; exit 0' TERM
    wait $server
  ready.sh: |
    timeout 1 redis-cli role | grep -qxE "$READY_STATES"
  # A pod is alive while it reaches a sentinel on another node, or has never reached one.
  fence.sh: |
    reached=0
    for last in 20 21 22; do
      timeout 0.2 redis-cli -h 10.96.7.$last -p 26379 ping > /dev/null 2>&1 && reached=$((reached + 1))
    done
    [ $reached -lt 2 ] || exec touch /tmp/joined
    [ ! -e /tmp/joined ]
  sentinel.sh: |
    has_replica() { timeout 1 redis-cli -h $1 info replication | grep -q 'connected_slaves:[1-9]'; }
    until for primary in 10.96.7.10 10.96.7.11 10.96.7.12 ""; do [ -z "$primary" ] || ! has_replica $primary || break; done; [ -n "$primary" ]; do
      sleep 1
    done
    cat > /tmp/sentinel.conf << END
    sentinel myid $(printf %040d ${HOSTNAME##*-} | tr 0 a)
    sentinel monitor cache $primary 6379 2
    # The liveness probe stops an isolated primary before this time is over.
    sentinel down-after-milliseconds cache 9000
    sentinel failover-timeout cache 5000
    END
    exec redis-server /tmp/sentinel.conf --sentinel
---
apiVersion: v1
kind: List
items:
  - apiVersion: v1
    kind: Service
    metadata: {name: cache-0}
    spec: {clusterIP: 10.96.7.10, publishNotReadyAddresses: true, selector: {statefulset.kubernetes.io/pod-name: cache-0}, ports: [{port: 6379}]}
  - apiVersion: v1
    kind: Service
    metadata: {name: sentinel-0}
    spec: {clusterIP: 10.96.7.20, selector: {statefulset.kubernetes.io/pod-name: sentinel-0}, ports: [{port: 26379}]}
  - apiVersion: v1
    kind: Service
    metadata: {name: cache-1}
    spec: {clusterIP: 10.96.7.11, publishNotReadyAddresses: true, selector: {statefulset.kubernetes.io/pod-name: cache-1}, ports: [{port: 6379}]}
  - apiVersion: v1
    kind: Service
    metadata: {name: sentinel-1}
    spec: {clusterIP: 10.96.7.21, selector: {statefulset.kubernetes.io/pod-name: sentinel-1}, ports: [{port: 26379}]}
  - apiVersion: v1
    kind: Service
    metadata: {name: cache-2}
    spec: {clusterIP: 10.96.7.12, publishNotReadyAddresses: true, selector: {statefulset.kubernetes.io/pod-name: cache-2}, ports: [{port: 6379}]}
  - apiVersion: v1
    kind: Service
    metadata: {name: sentinel-2}
    spec: {clusterIP: 10.96.7.22, selector: {statefulset.kubernetes.io/pod-name: sentinel-2}, ports: [{port: 26379}]}
  - {apiVersion: v1, kind: Service, metadata: {name: sentinel}, spec: {clusterIP: None, selector: {app: sentinel}, ports: [{port: 26379}]}}
---
apiVersion: apps/v1
kind: StatefulSet
metadata:
  name: cache
  annotations: {firedrill/hints: "{dns_pods: 0}"}
spec:
  replicas: 3
  podManagementPolicy: Parallel
  selector: {matchLabels: {app: cache}}
  template:
    metadata: {labels: {app: cache}}
    spec:
      terminationGracePeriodSeconds: 40
      affinity:
        podAntiAffinity:
          requiredDuringSchedulingIgnoredDuringExecution: [{topologyKey: kubernetes.io/hostname, labelSelector: {matchLabels: {app: cache}}}]
      containers:
        - name: redis
          image: redis:7
          command: [sh, /scripts/redis.sh]
          envFrom: [{configMapRef: {name: habits}}]
          readinessProbe: {exec: {command: [sh, /scripts/ready.sh]}, periodSeconds: 3, timeoutSeconds: 2}
          livenessProbe: {exec: {command: [sh, /scripts/fence.sh]}, periodSeconds: 5, timeoutSeconds: 2, failureThreshold: 1}
          volumeMounts: [{name: scripts, mountPath: /scripts}]
      volumes: [{name: scripts, configMap: {name: scripts}}]
---
apiVersion: apps/v1
kind: StatefulSet
metadata: {name: sentinel}
spec:
  replicas: 3
  serviceName: sentinel
  podManagementPolicy: Parallel
  selector: {matchLabels: {app: sentinel}}
  template:
    metadata: {labels: {app: sentinel}}
    spec:
      affinity:
        podAntiAffinity:
          requiredDuringSchedulingIgnoredDuringExecution: [{topologyKey: kubernetes.io/hostname, labelSelector: {matchLabels: {app: sentinel}}}]
      containers:
        - name: sentinel
          image: redis:7
          command: [sh, /scripts/sentinel.sh]
          volumeMounts: [{name: scripts, mountPath: /scripts}]
      volumes: [{name: scripts, configMap: {name: scripts}}]
