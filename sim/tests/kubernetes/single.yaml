# One Redis. The tests append further lines for its container.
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
          command: [redis-server, --protected-mode, "no", --appendonly, "yes", --dir, /data]
          volumeMounts: [{name: data, mountPath: /data}]
