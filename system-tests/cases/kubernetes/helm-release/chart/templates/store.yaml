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
  serviceName: {{ .Values.serviceName }}
  selector: {matchLabels: {app: store}}
  volumeClaimTemplates:
    - metadata: {name: data}
      spec: {accessModes: [ReadWriteOnce], resources: {requests: {storage: 1Gi}}}
  template:
    metadata: {labels: {app: store}}
    spec:
      terminationGracePeriodSeconds: 2
      containers:
        - name: redis
          image: redis:7
          args: [redis-server, --protected-mode, "no", --save, "", --appendfsync, always, --appendonly, "{{ .Values.appendOnly }}"]
          volumeMounts: [{name: data, mountPath: /data}]
        {{- if .Values.sidecar }}
        - {name: idle, image: "redis:7", command: [sleep, infinity]}
        {{- end }}
