# The sidecar asks the API server for a list again and again. It takes its pause from the ConfigMap `pace`.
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
          # The load of the drill must not throttle a database with a small limit.
          resources: {limits: {cpu: 50m}}
          command: [redis-server, --protected-mode, "no", --appendonly, "yes", --appendfsync, always, --dir, /data]
          volumeMounts: [{name: data, mountPath: /data}]
        - name: controller
          image: firedrill.test/python:3
          resources: {limits: {cpu: 20m}}
          envFrom: [{configMapRef: {name: pace}}]
          command:
            - python3
            - -uc
            - |
              import http.client, os, ssl, time
              account = "/var/run/secrets/kubernetes.io/serviceaccount/"
              headers = {"Authorization": "Bearer " + open(account + "token").read()}
              context = ssl.create_default_context(cafile=account + "ca.crt")
              api = http.client.HTTPSConnection(os.environ["KUBERNETES_SERVICE_HOST"], context=context)
              while True:
                  began = time.monotonic()
                  for turn in range(50):
                      api.request("GET", "/api/v1", headers=headers)
                      api.getresponse().read()
                      time.sleep(float(os.environ["PAUSE"]))
                  print(f"50 turns took {time.monotonic() - began:.0f} s")
