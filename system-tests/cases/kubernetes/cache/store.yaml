apiVersion: v1
kind: Secret
metadata: {name: store}
stringData: {password: first-test-secret}
---
apiVersion: v1
kind: Service
metadata: {name: store}
spec:
  selector: {app: store}
  ports: [{port: 6379}]
---
apiVersion: apps/v1
kind: StatefulSet
metadata: {name: store}
spec:
  serviceName: store
  selector: {matchLabels: {app: store}}
  template:
    metadata: {labels: {app: store}}
    spec:
      volumes: [{name: data, emptyDir: {}}]
      containers:
        - name: redis
          image: redis:7
          command: [sh, -c, 'exec redis-server --requirepass "$PASSWORD" --appendonly yes --appendfsync always --dir /data']
          env: [{name: PASSWORD, valueFrom: {secretKeyRef: {name: store, key: password}}}]
          volumeMounts: [{name: data, mountPath: /data}]
