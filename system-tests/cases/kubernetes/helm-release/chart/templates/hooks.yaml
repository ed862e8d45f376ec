apiVersion: v1
kind: ConfigMap
metadata:
  name: settings
  annotations: {helm.sh/hook: pre-install, helm.sh/hook-weight: "-1", helm.sh/hook-delete-policy: hook-succeeded}
data: {owner: shop}
---
# The Service of the release must not exist yet.
apiVersion: v1
kind: Pod
metadata:
  name: prepare
  annotations: {helm.sh/hook: pre-install, helm.sh/hook-delete-policy: hook-succeeded}
spec:
  restartPolicy: Never
  volumes: [{name: settings, configMap: {name: settings}}]
  containers:
    - name: prepare
      image: redis:7
      command: [sh, -ec, 'test -z "$STORE_SERVICE_HOST"; {{ .Values.preparation }}']
      volumeMounts: [{name: settings, mountPath: /settings}]
---
apiVersion: batch/v1
kind: Job
metadata:
  name: migrate
  annotations: {helm.sh/hook: "post-install,pre-upgrade,post-rollback"}
spec:
  backoffLimit: 0
  template:
    spec:
      restartPolicy: Never
      containers:
        - name: migrate
          image: redis:7
          command: [sh, -ec, 'until timeout 1 redis-cli -h store ping; do sleep 1; done; {{ .Values.migration }}']
