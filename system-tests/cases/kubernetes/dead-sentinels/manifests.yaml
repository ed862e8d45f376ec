# Three Redis pods with lasting addresses, and three sentinels without volumes. A replaced sentinel has a new address.
apiVersion: v1
kind: ConfigMap
metadata: {name: scripts}
data:
  redis.sh: |
    set -eu
    address=10.96.7.1${HOSTNAME##*-}
    if [ ! -e /data/redis.conf ]; then
      [ $HOSTNAME = cache-0 ] || echo "replicaof 10.96.7.10 6379" > /data/redis.conf
      touch /data/redis.conf && sync
    fi
    exec redis-server /data/redis.conf --dir /data --protected-mode no --save "" --appendonly yes --repl-diskless-sync-delay 0 \
      --min-replicas-to-write 1 --replica-announce-ip $address
  sentinel.sh: |
    set -eu
    has_replica() { timeout 1 redis-cli -h $1 info replication | grep -q 'connected_slaves:[1-9]'; }
    until for primary in 10.96.7.10 10.96.7.11 10.96.7.12 ""; do [ -z "$primary" ] || ! has_replica $primary || break; done; [ -n "$primary" ]; do
      sleep 1
    done
    cat > /tmp/sentinel.conf << END
    sentinel monitor cache $primary 6379 2
    sentinel down-after-milliseconds cache 3000
    sentinel failover-timeout cache 10000
    END
    [ "$IDS" = new ] || echo "sentinel myid $(printf %040d ${HOSTNAME##*-} | tr 0 a)" >> /tmp/sentinel.conf
    exec redis-server /tmp/sentinel.conf --sentinel
---
apiVersion: v1
kind: Service
metadata: {name: cache-0}
spec: {clusterIP: 10.96.7.10, selector: {statefulset.kubernetes.io/pod-name: cache-0}, ports: [{port: 6379}]}
---
apiVersion: v1
kind: Service
metadata: {name: cache-1}
spec: {clusterIP: 10.96.7.11, selector: {statefulset.kubernetes.io/pod-name: cache-1}, ports: [{port: 6379}]}
---
apiVersion: v1
kind: Service
metadata: {name: cache-2}
spec: {clusterIP: 10.96.7.12, selector: {statefulset.kubernetes.io/pod-name: cache-2}, ports: [{port: 6379}]}
---
apiVersion: v1
kind: Service
metadata: {name: sentinel}
spec: {clusterIP: None, selector: {app: sentinel}, ports: [{port: 26379}]}
---
apiVersion: apps/v1
kind: StatefulSet
metadata: {name: cache}
spec:
  replicas: 3
  podManagementPolicy: Parallel
  selector: {matchLabels: {app: cache}}
  template:
    metadata: {labels: {app: cache}}
    spec:
      affinity:
        podAntiAffinity:
          requiredDuringSchedulingIgnoredDuringExecution: [{topologyKey: kubernetes.io/hostname, labelSelector: {matchLabels: {app: cache}}}]
      containers:
        - name: redis
          image: redis:7
          command: [sh, /scripts/redis.sh]
          volumeMounts: [{name: scripts, mountPath: /scripts}, {name: data, mountPath: /data}]
      volumes: [{name: scripts, configMap: {name: scripts}}]
  volumeClaimTemplates: [{metadata: {name: data}, spec: {accessModes: [ReadWriteOnce], resources: {requests: {storage: 1Gi}}}}]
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
          envFrom: [{configMapRef: {name: ids}}]
          volumeMounts: [{name: scripts, mountPath: /scripts}]
      volumes: [{name: scripts, configMap: {name: scripts}}]
