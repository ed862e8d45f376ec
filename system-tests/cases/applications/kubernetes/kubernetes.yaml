# An application with one Redis. Its client has no timeouts, but reconnects when the server closes the connection.
apiVersion: v1
kind: Service
metadata: {name: db}
spec: {selector: {app: db}, ports: [{port: 6379}]}
---
apiVersion: apps/v1
kind: StatefulSet
metadata: {name: db}
spec:
  serviceName: db
  selector: {matchLabels: {app: db}}
  template:
    metadata: {labels: {app: db}}
    spec:
      containers:
        - {name: redis, image: "redis:7", args: [redis-server, --requirepass, first-secret, --appendonly, "yes"], ports: [{containerPort: 6379}], volumeMounts: [{name: data, mountPath: /data}]}
  volumeClaimTemplates:
    - metadata: {name: data}
      spec: {accessModes: [ReadWriteOnce], resources: {requests: {storage: 1Gi}}}
---
apiVersion: v1
kind: Service
metadata: {name: app}
spec: {selector: {app: app}, ports: [{port: 80, targetPort: 8000}]}
---
apiVersion: apps/v1
kind: Deployment
metadata: {name: app}
spec:
  selector: {matchLabels: {app: app}}
  template:
    metadata: {labels: {app: app}}
    spec:
      containers:
        - name: app
          image: firedrill.test/libraries:1
          ports: [{containerPort: 8000}]
          command:
            - node
            - -e
            - |
              const open = options => new (require("/node_modules/ioredis"))({host: "db", password: "first-secret", ...options});
              let kept;
              const count = async (request, response) => {
                const db = request.url == "/new" ? open({connectTimeout: 500, commandTimeout: 500, retryStrategy: null}) : kept ??= open();
                await db.incr("visits").catch(() => response.statusCode = 500);
                if (db != kept) db.disconnect();
                response.end();
              };
              require("http").createServer(count).listen(8000);
