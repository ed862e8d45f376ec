# An application with a database, and with a cache of two pods.
{apiVersion: v1, kind: Service, metadata: {name: db}, spec: {selector: {app: db}, ports: [{port: 6379}]}}
---
apiVersion: apps/v1
kind: StatefulSet
metadata: {name: db}
spec:
  serviceName: db
  selector: {matchLabels: {app: db}}
  template:
    metadata: {labels: {app: db}}
    spec: {containers: [{name: db, image: "redis:7", args: [redis-server, --protected-mode, "no"]}]}
---
apiVersion: apps/v1
kind: Deployment
metadata: {name: cache}
spec:
  replicas: 2
  selector: {matchLabels: {app: cache}}
  template:
    metadata: {labels: {app: cache}, annotations: {firedrill/hints: "{role: service}"}}
    spec: {containers: [{name: cache, image: "redis:7", args: [redis-server, --protected-mode, "no"]}]}
---
apiVersion: apps/v1
kind: Deployment
metadata: {name: app}
spec:
  selector: {matchLabels: {app: app}}
  template:
    metadata: {labels: {app: app}}
    spec: {containers: [{name: app, image: "redis:7", command: [sleep, infinity]}]}
---
{apiVersion: v1, kind: Service, metadata: {name: ready-cache}, spec: {selector: {app: cache}, ports: [{port: 6379}]}}
---
apiVersion: v1
kind: Service
metadata: {name: any-cache}
spec: {publishNotReadyAddresses: true, selector: {app: cache}, ports: [{port: 6379}]}
