apiVersion: v1
kind: Secret
metadata: {name: store}
stringData:
  login: {{ .Values.password | default "plantedmarker-by-default" | quote }}
  other: plantedmarker-of-the-chart
  {{- if .Values.generates }}
  generated: plantedmarker{{ randAlphaNum 10 }}
  {{- end }}
---
apiVersion: v1
kind: ConfigMap
metadata: {name: store}
data: {note: {{ .Values.note | quote }}}
---
apiVersion: v1
kind: Service
metadata: {name: store}
spec: {selector: {app: store}, ports: [{port: 6379}]}
---
apiVersion: apps/v1
kind: StatefulSet
metadata: {name: store}
spec:
  replicas: 1
  serviceName: store
  selector: {matchLabels: {app: store}}
  template:
    metadata: {labels: {app: store}}
    spec:
      containers:
        - name: redis
          image: redis:7
          command: [sh, -c]
          args:
            - |
              echo "hook: $HOOK"; echo "note: $note"; echo "other: $other"; echo "generated: $generated"
              echo "encoded: $(echo "a:$HOOK" | base64)"
              exec redis-server --requirepass "$login" --save ""
          env: [{name: HOOK, value: {{ .Values.hook | quote }}}]
          envFrom: [{secretRef: {name: store}}, {configMapRef: {name: store}}]
