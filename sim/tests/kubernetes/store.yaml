# One Redis that uses most features of a pod. Its containers write what happens to them into /data/log.
apiVersion: v1
kind: Secret
metadata: {name: store, namespace: shop}
stringData: {password: Hush-4711-Hush}
---
apiVersion: v1
kind: ConfigMap
metadata:
  name: store
  namespace: shop
  annotations:
    firedrill/hints: "{nodes: 2, attach_time: 4s}"
data: {colour: red}
---
apiVersion: v1
kind: Service
metadata: {name: store, namespace: shop}
spec:
  selector: {app: store}
  ports: [{port: 7000, targetPort: redis}]
---
apiVersion: apps/v1
kind: StatefulSet
metadata: {name: store, namespace: shop}
spec:
  serviceName: store
  selector: {matchLabels: {app: store}}
  template:
    metadata: {labels: {app: store}}
    spec:
      terminationGracePeriodSeconds: 5
      securityContext: {runAsUser: 1234, runAsNonRoot: true, fsGroup: 77}
      initContainers:
        - name: init
          image: redis:7
          command: [sh, -c, echo init >> /data/log; echo init has $WORD]
          env: [{name: WORD, valueFrom: {secretKeyRef: {name: store, key: password}}}]
          volumeMounts: [&data {name: data, mountPath: /data, subPath: redis/files}]
        - name: sidecar
          image: redis:7
          restartPolicy: Always
          command: [sh, -c, "trap 'echo sidecar-stops >> /data/log; exit' TERM; sleep 2; echo sidecar >> /data/log; touch /tmp/up; sleep 1d & wait"]
          startupProbe: {exec: {command: [test, -e, /tmp/up]}, periodSeconds: 1, failureThreshold: 10}
          volumeMounts: [*data]
      containers:
        - name: redis
          image: redis:7
          command: [redis-server, --requirepass, $(REDIS_PASSWORD), --appendonly, "yes", --appendfsync, always]
          env:
            - {name: REDIS_PASSWORD, valueFrom: {secretKeyRef: {name: store, key: password}}}
            - {name: NODE, valueFrom: {fieldRef: {fieldPath: spec.nodeName}}}
          ports: [{name: redis, containerPort: 6379}]
          securityContext: {readOnlyRootFilesystem: true}
          readinessProbe: {tcpSocket: {port: redis}, periodSeconds: 1}
          livenessProbe: {exec: {command: [sh, -c, "! rm /data/sick"]}, periodSeconds: 5, failureThreshold: 1}
          lifecycle:
            postStart: {exec: {command: [sh, -c, echo starts >> /data/log; echo $NODE >> /data/nodes]}}
            preStop: {exec: {command: [sh, -c, sleep 1; echo stops >> /data/log]}}
          volumeMounts: [*data, {name: config, mountPath: /config}, {name: config, mountPath: /etc/colour, subPath: colour}]
      volumes: [{name: config, configMap: {name: store}}]
  volumeClaimTemplates:
    - metadata: {name: data}
      spec: {accessModes: [ReadWriteOnce], storageClassName: fast, resources: {requests: {storage: 1Gi}}}
