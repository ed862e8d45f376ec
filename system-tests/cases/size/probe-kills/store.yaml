apiVersion: v1
kind: Service
metadata:
  name: store
  annotations: {firedrill/hints: "{rates: {load: 100MB/s}}"}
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
          livenessProbe:
            exec: {command: [sh, -c, "redis-cli ping | grep -e PONG"]}
            periodSeconds: 5
