# This is store.yaml with a buffer that fits into the limit.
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
          command: [redis-server, --protected-mode, "no", --appendonly, "yes", --appendfsync, always, --dir, /data]
          volumeMounts: [{name: data, mountPath: /data}]
        - name: exporter
          image: redis:7
          resources: {limits: {memory: 32Mi}}
          command:
            - sh
            - -c
            - |
              until [ "$(redis-cli dbsize)" -gt 3 ]; do sleep 1; done
              dd if=/dev/zero of=/dev/null bs=8M count=1 iflag=fullblock
              exec sleep 3600
