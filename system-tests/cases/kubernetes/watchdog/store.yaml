# A program beside Redis writes to the node's watchdog, as Patroni does beside PostgreSQL.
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
      volumes: [{name: data, emptyDir: {}}, {name: watchdog, hostPath: {path: /dev/watchdog, type: CharDevice}}]
      containers:
        - name: redis
          image: redis:7
          securityContext: {privileged: true}
          command:
            - sh
            - -c
            - |
              while echo; do sleep 5; done | cat > /dev/watchdog &
              exec redis-server --protected-mode no --appendonly yes --appendfsync always --dir /data
          volumeMounts: [{name: data, mountPath: /data}, {name: watchdog, mountPath: /dev/watchdog}]
