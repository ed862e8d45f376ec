apiVersion: v1
kind: Service
metadata: {name: carts}
spec:
  selector: {app: carts}
  ports: [{port: 6379}]
---
apiVersion: apps/v1
kind: StatefulSet
metadata: {name: carts}
spec:
  serviceName: carts
  selector: {matchLabels: {app: carts}}
  template:
    metadata: {labels: {app: carts}}
    spec:
      volumes: [{name: data, emptyDir: {}}]
      containers:
        - name: redis
          image: redis:7
          args: [redis-server, --protected-mode, "no", --appendonly, "no", --save, "", --dir, /data]
          ports: [{containerPort: 6379}]
          volumeMounts: [{name: data, mountPath: /data}]
---
apiVersion: v1
kind: Service
metadata: {name: orders}
spec:
  selector: {app: orders}
  ports: [{port: 5432}]
---
apiVersion: apps/v1
kind: StatefulSet
metadata: {name: orders}
spec:
  serviceName: orders
  selector: {matchLabels: {app: orders}}
  template:
    metadata: {labels: {app: orders}}
    spec:
      volumes: [{name: data, emptyDir: {}}]
      containers:
        - name: postgres
          image: postgres:15
          env: [{name: POSTGRES_PASSWORD, value: test-secret}]
          ports: [{containerPort: 5432}]
          volumeMounts: [{name: data, mountPath: /var/lib/postgresql/data}]
