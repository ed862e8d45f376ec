# Three pods with a Redis and a sentinel each. Every pod has a Service, whose address outlives it.
apiVersion: v1
kind: ConfigMap
metadata: {name: redis}
data:
  common.conf: |
    protected-mode no
    save ""
    appendonly yes
    appendfsync always
    min-replicas-to-write 1
    min-replicas-max-lag 2
    repl-diskless-sync-delay 0
  configure.sh: |
    set -eu
    address=$(getent hosts "node-${POD##*-}" | cut -d ' ' -f 1)
    [ -n "$address" ]
    echo "$address" > /pod/address
    [ ! -s /data/redis.conf ] || exit 0

    current_primary() {
      for node in node-0 node-1 node-2; do
        timeout 1 redis-cli -h $node -p 26379 sentinel get-master-addr-by-name shop 2> /dev/null | grep -m 1 -F . && return
      done
      true
    }

    # Only the first pod may found the group, and a primary that has lost its data waits for the failover.
    while :; do
      primary=$(current_primary)
      if [ -z "$primary" ] && [ "$POD" = redis-0 ]; then primary=$address && break; fi
      if [ -n "$primary" ] && [ "$primary" != "$address" ]; then break; fi
      sleep 1
    done
    cat > /data/sentinel.conf <<END
    sentinel monitor shop $primary 6379 2
    sentinel down-after-milliseconds shop 3000
    sentinel failover-timeout shop 5000
    END
    echo "include /config/common.conf" > /data/redis.conf
    [ "$primary" = "$address" ] || echo "replicaof $primary 6379" >> /data/redis.conf
    sync
---
apiVersion: v1
kind: Service
metadata: {name: node-0}
spec:
  selector: {statefulset.kubernetes.io/pod-name: redis-0}
  publishNotReadyAddresses: true
  ports: [{name: redis, port: 6379}, {name: sentinel, port: 26379}]
---
apiVersion: v1
kind: Service
metadata: {name: node-1}
spec:
  selector: {statefulset.kubernetes.io/pod-name: redis-1}
  publishNotReadyAddresses: true
  ports: [{name: redis, port: 6379}, {name: sentinel, port: 26379}]
---
apiVersion: v1
kind: Service
metadata: {name: node-2}
spec:
  selector: {statefulset.kubernetes.io/pod-name: redis-2}
  publishNotReadyAddresses: true
  ports: [{name: redis, port: 6379}, {name: sentinel, port: 26379}]
---
apiVersion: v1
kind: Service
metadata: {name: redis}
spec:
  clusterIP: None
  selector: {app: redis}
  ports: [{name: redis, port: 6379}, {name: sentinel, port: 26379}]
---
apiVersion: policy/v1
kind: PodDisruptionBudget
metadata: {name: redis}
spec:
  maxUnavailable: 1
  selector: {matchLabels: {app: redis}}
---
apiVersion: apps/v1
kind: StatefulSet
metadata: {name: redis}
spec:
  replicas: 3
  serviceName: redis
  podManagementPolicy: Parallel
  minReadySeconds: 5
  selector: {matchLabels: {app: redis}}
  template:
    metadata: {labels: {app: redis}}
    spec:
      terminationGracePeriodSeconds: 15
      affinity:
        podAntiAffinity:
          requiredDuringSchedulingIgnoredDuringExecution:
            - {topologyKey: kubernetes.io/hostname, labelSelector: {matchLabels: {app: redis}}}
      initContainers:
        - name: configure
          image: redis:7
          command: [sh, /config/configure.sh]
          env:
            - {name: POD, valueFrom: {fieldRef: {fieldPath: metadata.name}}}
            - {name: POD_IP, valueFrom: {fieldRef: {fieldPath: status.podIP}}}
          volumeMounts: &mounts
            - {name: config, mountPath: /config}
            - {name: pod, mountPath: /pod}
            - {name: data, mountPath: /data}
      containers:
        - name: redis
          image: redis:7
          command:
            - sh
            - -c
            - |
              # A power loss can tear the last write, and the server then refuses to start.
              echo y | redis-check-aof --fix /data/appendonlydir/appendonly.aof.manifest || true
              read -r ip < /pod/address
              exec redis-server /data/redis.conf --dir /data --replica-announce-ip $ip
          readinessProbe:
            exec: {command: [sh, -c, "redis-cli info replication | grep -qE 'role:master|master_link_status:up'"]}
            periodSeconds: 5
          volumeMounts: *mounts
        - name: sentinel
          image: redis:7
          command: [sh, -c, 'read -r ip < /pod/address; exec redis-server /data/sentinel.conf --sentinel announce-ip $ip']
          volumeMounts: *mounts
      volumes: [{name: config, configMap: {name: redis}}, {name: pod, emptyDir: {}}]
  volumeClaimTemplates:
    - metadata: {name: data}
      spec: {accessModes: [ReadWriteOnce], resources: {requests: {storage: 1Gi}}}
