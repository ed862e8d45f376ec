# The sidecar reports the gaps between the kubelet's steps, and how soon a ConfigMap that it creates appears in its volume.
apiVersion: v1
kind: Service
metadata: {name: store}
spec:
  selector: {app: store}
  ports: [{port: 6379}]
---
apiVersion: rbac.authorization.k8s.io/v1
kind: RoleBinding
metadata: {name: store}
roleRef: {apiGroup: rbac.authorization.k8s.io, kind: ClusterRole, name: cluster-admin}
subjects: [{kind: ServiceAccount, name: default, namespace: default}]
---
apiVersion: v1
kind: ConfigMap
metadata: {name: code}
data:
  witness.py: |
    import http.client, json, os, signal, ssl, time

    def report(step, since):
        gap = time.monotonic() - since
        print(step, "after a gap" if 0.02 < gap < 0.1 else f"after {gap:.4f} s")

    signal.pthread_sigmask(signal.SIG_BLOCK, [signal.SIGUSR1, signal.SIGUSR2, signal.SIGTERM])
    began = time.monotonic()
    signal.sigwait([signal.SIGUSR1])
    report("postStart came", began)

    account = "/var/run/secrets/kubernetes.io/serviceaccount/"
    headers = {"Authorization": "Bearer " + open(account + "token").read(), "Content-Type": "application/json"}
    context = ssl.create_default_context(cafile=account + "ca.crt")
    api = http.client.HTTPSConnection(os.environ["KUBERNETES_SERVICE_HOST"], context=context)
    body = {"metadata": {"name": "late"}, "data": {"key": "value"}}
    api.request("POST", "/api/v1/namespaces/default/configmaps", json.dumps(body), headers)
    is_new = api.getresponse().status == 201
    while not os.path.exists("/late/key"):
        time.sleep(0.1)
    open("/tmp/ready", "w").write("early" if is_new and time.monotonic() - began < 5 else "")

    signal.sigwait([signal.SIGUSR2])
    began = time.monotonic()
    signal.sigwait([signal.SIGTERM])
    report("the stop signal came", began)
    if open("/tmp/ready").read():
        print("the new ConfigMap was mounted within seconds")
---
apiVersion: apps/v1
kind: StatefulSet
metadata: {name: store}
spec:
  serviceName: store
  selector: {matchLabels: {app: store}}
  volumeClaimTemplates:
    - metadata: {name: data}
      spec: {accessModes: [ReadWriteOnce], resources: {requests: {storage: 1Gi}}}
  template:
    metadata: {labels: {app: store}}
    spec:
      volumes: [{name: code, configMap: {name: code}}, {name: late, configMap: {name: late, optional: true}}]
      containers:
        - name: redis
          image: redis:7
          command: [redis-server, --protected-mode, "no", --appendonly, "yes", --appendfsync, always, --dir, /data]
          volumeMounts: [{name: data, mountPath: /data}]
        - name: witness
          image: firedrill.test/python:3
          command: [python3, -u, /code/witness.py]
          volumeMounts: [{name: code, mountPath: /code}, {name: late, mountPath: /late}]
          readinessProbe: {exec: {command: [sh, -c, "test -e /tmp/ready"]}, periodSeconds: 1}
          lifecycle:
            postStart: {exec: {command: [sh, -c, "kill -USR1 1"]}}
            preStop: {exec: {command: [sh, -c, "kill -USR2 1"]}}
