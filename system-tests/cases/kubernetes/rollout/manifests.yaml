# This Redis writes `dump.rdb` when it stops, so an ordinary rolling update keeps its data.
apiVersion: v1
kind: Secret
metadata: {name: cache}
stringData: {password: made-up-password}
---
apiVersion: v1
kind: Service
metadata: {name: cache}
spec:
  selector: {app: cache}
  ports: [{port: 6379}]
---
apiVersion: apps/v1
kind: StatefulSet
metadata: {name: cache}
spec:
  serviceName: cache
  selector: {matchLabels: {app: cache}}
  template:
    metadata: {labels: {app: cache}}
    spec:
      containers:
        - name: server
          image: redis:7
          args: [redis-server, --appendonly, "no", --requirepass, $(CACHE_PASSWORD)]
          env:
            - name: CACHE_PASSWORD
              valueFrom: {secretKeyRef: {name: cache, key: password}}
          volumeMounts: [{name: disk, mountPath: /data}]
  volumeClaimTemplates:
    - metadata: {name: disk}
      spec:
        accessModes: [ReadWriteOnce]
        resources: {requests: {storage: 1Gi}}
