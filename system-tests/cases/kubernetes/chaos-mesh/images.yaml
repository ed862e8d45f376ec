# An addition to store.yaml. etcd and kubectl come from an image, and a further pod is ready only if its probe with gRPC succeeds.
apiVersion: apps/v1
kind: Deployment
metadata:
  name: probed
  annotations: {firedrill/hints: "{control_plane: ['firedrill.test/etcd:3']}"}
spec:
  selector: {matchLabels: {app: probed}}
  template:
    metadata: {labels: {app: probed}, annotations: {firedrill/hints: "{role: service}"}}
    spec:
      containers:
        - name: etcd
          image: firedrill.test/etcd:3
          command: [etcd, "--listen-client-urls=http://0.0.0.0:2379", "--advertise-client-urls=http://0.0.0.0:2379"]
          startupProbe: {grpc: {port: 2379}, periodSeconds: 2, failureThreshold: 10}
