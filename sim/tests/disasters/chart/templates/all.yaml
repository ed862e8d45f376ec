# Redis with a CronJob that copies its snapshot each minute. The pod `archive` has the same volume, and serves the copy for a restore.
apiVersion: v1
kind: Service
metadata:
  name: db
  annotations:
    firedrill/hints: |
      drills:
        restore:
          every: 60s
          commands:
            - archive redis-server --dir /backups --daemonize yes --protected-mode no --save ''
            - db-0 redis-cli replicaof archive 6379 && redis-cli info replication | grep link_status:up
            - db-0 redis-cli replicaof no one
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
        - name: redis
          image: {{ .Values.image }}
          args: [redis-server, --protected-mode, "no"]
          ports: [{containerPort: 6379}]
          volumeMounts: [{name: data, mountPath: /data}]
  volumeClaimTemplates:
    - metadata: {name: data}
      spec: {accessModes: [ReadWriteOnce], resources: {requests: {storage: 1Gi}}}
---
apiVersion: v1
kind: PersistentVolumeClaim
metadata: {name: backups}
spec: {accessModes: [ReadWriteOnce], resources: {requests: {storage: 1Gi}}}
---
apiVersion: v1
kind: Service
metadata: {name: archive}
spec: {selector: {app: archive}, ports: [{port: 6379}]}
---
apiVersion: v1
kind: Pod
metadata: {name: archive, labels: {app: archive}}
spec:
  containers: [{name: archive, image: "{{ .Values.image }}", args: [sleep, infinity], volumeMounts: [{name: backups, mountPath: /backups}]}]
  volumes: [{name: backups, persistentVolumeClaim: {claimName: backups}}]
---
apiVersion: batch/v1
kind: CronJob
metadata: {name: backup}
spec:
  schedule: {{ .Values.backup.schedule | quote }}
  suspend: {{ .Values.backup.suspend }}
  jobTemplate:
    spec:
      template:
        spec:
          restartPolicy: Never
          containers:
            - name: backup
              image: {{ .Values.image }}
              args: [redis-cli, -h, db, --rdb, /backups/dump.rdb]
              volumeMounts: [{name: backups, mountPath: /backups}]
          volumes: [{name: backups, persistentVolumeClaim: {claimName: backups}}]
