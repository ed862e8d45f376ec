apiVersion: v1
kind: ConfigMap
metadata:
  name: valkey
  # The outage of a final failover would hide the short gaps that this example compares.
  annotations: {firedrill/hints: "{drills: {final_failover: false}}"}
data:
  valkey.conf: |
    protected-mode no
    appendonly yes
    repl-diskless-sync-delay 0
    cluster-enabled yes
    cluster-node-timeout 5000
    cluster-require-full-coverage no
    {{- if eq .Values.handOver "sigterm" }}
    shutdown-on-sigterm failover
    {{- end }}
  ready.sh: |
    valkey-cli info replication | grep -qE 'role:master|master_link_status:up'
  hand-over.sh: |
    # The Service needs a moment to drop the pod.
    sleep 5
    replica=$(valkey-cli info replication | grep -m 1 state=online | cut -d= -f2 | cut -d, -f1)
    [ -n "$replica" ] || exit 0
    valkey-cli -h "$replica" cluster failover
    while valkey-cli role | grep -q master; do sleep 0.2; done
---
apiVersion: v1
kind: Service
metadata: {name: valkey}
spec:
  clusterIP: None
  selector: {app: valkey}
  ports: [{port: 6379}]
---
{{- if .Values.budget }}
apiVersion: policy/v1
kind: PodDisruptionBudget
metadata: {name: valkey}
spec:
  maxUnavailable: 1
  selector: {matchLabels: {app: valkey}}
---
{{- end }}
apiVersion: apps/v1
kind: StatefulSet
metadata: {name: valkey}
spec:
  replicas: 6
  serviceName: valkey
  podManagementPolicy: Parallel
  selector: {matchLabels: {app: valkey}}
  template:
    metadata: {labels: {app: valkey}}
    spec:
      terminationGracePeriodSeconds: {{ .Values.gracePeriod }}
      topologySpreadConstraints:
        - {maxSkew: 1, topologyKey: kubernetes.io/hostname, whenUnsatisfiable: DoNotSchedule, labelSelector: {matchLabels: {app: valkey}}}
      containers:
        - name: valkey
          image: {{ .Values.image }}
          command: [valkey-server, /config/valkey.conf, --dir, /data, --cluster-announce-ip, $(POD_IP)]
          env:
            - {name: POD_IP, valueFrom: {fieldRef: {fieldPath: status.podIP}}}
          ports: [{containerPort: 6379}]
          readinessProbe: {exec: {command: [sh, /config/ready.sh]}, initialDelaySeconds: 5, periodSeconds: 5}
          {{- if eq .Values.handOver "hook" }}
          lifecycle: {preStop: {exec: {command: [sh, /config/hand-over.sh]}}}
          {{- end }}
          volumeMounts: [{name: config, mountPath: /config}, {name: data, mountPath: /data}]
      volumes: [{name: config, configMap: {name: valkey}}]
  volumeClaimTemplates:
    - metadata: {name: data}
      spec: {accessModes: [ReadWriteOnce], resources: {requests: {storage: 1Gi}}}
---
apiVersion: batch/v1
kind: Job
metadata: {name: create-cluster}
spec:
  template:
    spec:
      restartPolicy: OnFailure
      containers:
        - name: create
          image: {{ .Values.image }}
          command:
            - sh
            - -c
            - |
              for pod in 0 1 2 3 4 5; do
                until valkey-cli -h valkey-$pod.valkey ping; do sleep 2; done
                nodes="$nodes valkey-$pod.valkey:6379"
              done
              valkey-cli --cluster create $nodes --cluster-replicas 1 --cluster-yes
