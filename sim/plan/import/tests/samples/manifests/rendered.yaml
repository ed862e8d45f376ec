apiVersion: v1
kind: Secret
metadata: {name: cache}
data: {password: Q2FuYXJ5LTQ3MTE=}
---
apiVersion: v1
kind: ConfigMap
metadata: {name: cache}
data:
  redis.conf: |
    dir /data
    appendonly yes
  start.sh: |
    cp /config/redis.conf /run/redis.conf
    printf 'requirepass %s\nmasterauth %s\n' "$PASSWORD" "$PASSWORD" >> /run/redis.conf
    PRIMARY=$(redis-cli -h cache -p 26379 sentinel get-master-addr-by-name cache | head -n 1)
    if [ -z "$PRIMARY" ] && [ "${HOSTNAME##*-}" != 0 ]; then PRIMARY=cache-0.cache; fi
    [ -n "$PRIMARY" ] && echo "replicaof $PRIMARY 6379" >> /run/redis.conf
    exec redis-server /run/redis.conf
  sentinel.conf: |
    sentinel resolve-hostnames yes
    sentinel announce-hostnames yes
    sentinel monitor cache cache-0.cache 6379 2
    sentinel down-after-milliseconds cache 3000
---
apiVersion: v1
kind: Service
metadata: {name: cache}
spec:
  clusterIP: None
  selector: {app: cache}
  ports: [{name: redis, port: 6379}]
---
apiVersion: apps/v1
kind: StatefulSet
metadata:
  name: cache
  labels: {app: cache}
spec:
  serviceName: cache
  replicas: 3
  podManagementPolicy: OrderedReady
  selector:
    matchLabels: {app: cache}
  template:
    metadata:
      labels: {app: cache}
    spec:
      containers:
        - name: redis
          image: redis:7.4.2
          command: [sh, /config/start.sh]
          env:
            - name: PASSWORD
              valueFrom:
                secretKeyRef: {name: cache, key: password}
          readinessProbe:
            tcpSocket: {port: 6379}
            initialDelaySeconds: 4
          lifecycle:
            preStop:
              exec:
                command: [sh, -c, "redis-cli client pause 9000 write; redis-cli -p 26379 sentinel failover cache"]
          volumeMounts:
            - {name: config, mountPath: /config}
            - {name: data, mountPath: /data}
        - name: sentinel
          image: redis:7.4.2
          command: [sh, -c]
          args: ["cp /config/sentinel.conf /tmp/ && echo sentinel auth-pass cache $(PASSWORD) >> /tmp/sentinel.conf && redis-sentinel /tmp/sentinel.conf"]
          env:
            - {name: PASSWORD, value: Canary-4711}
          lifecycle:
            preStop:
              sleep: {seconds: 20}
          volumeMounts:
            - {name: config, mountPath: /config}
      volumes:
        - name: config
          configMap: {name: cache}
  volumeClaimTemplates:
    - metadata: {name: data}
      spec:
        resources:
          requests: {storage: 1Gi}
