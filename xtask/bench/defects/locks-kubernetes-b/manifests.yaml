apiVersion: v1
kind: Service
metadata: {name: locks-peers}
spec:
  clusterIP: None
  publishNotReadyAddresses: true
  selector: {app: locks}
  ports: [{name: peer, port: 2380}]
---
apiVersion: v1
kind: Service
metadata: {name: locks}
spec:
  selector: {app: locks}
  ports: [{name: client, port: 2379}]
---
apiVersion: policy/v1
kind: PodDisruptionBudget
metadata: {name: locks}
spec:
  maxUnavailable: 1
  selector: {matchLabels: {app: locks}}
---
apiVersion: apps/v1
kind: StatefulSet
metadata: {name: locks}
spec:
  replicas: 3
  serviceName: locks-peers
  podManagementPolicy: Parallel
  selector: {matchLabels: {app: locks}}
  template:
    metadata: {labels: {app: locks}}
    spec:
      terminationGracePeriodSeconds: 20
      affinity:
        podAntiAffinity:
          requiredDuringSchedulingIgnoredDuringExecution:
            - topologyKey: kubernetes.io/hostname
              labelSelector: {matchLabels: {app: locks}}
      containers:
        - name: etcd
          image: firedrill.test/patroni:15
          command:
            - etcd
            - --name=$(MEMBER)
            - --data-dir=/data/locks
            - --listen-client-urls=http://0.0.0.0:2379
            - --listen-peer-urls=http://0.0.0.0:2380
            - --advertise-client-urls=http://$(MEMBER).locks-peers:2379
            - --initial-advertise-peer-urls=http://$(MEMBER).locks-peers:2380
            - --initial-cluster=locks-0=http://locks-0.locks-peers:2380,locks-1=http://locks-1.locks-peers:2380,locks-2=http://locks-2.locks-peers:2380
            - --initial-cluster-token=locks
            - --pre-vote=true
            - --auto-compaction-retention=1h
          env:
            - {name: MEMBER, valueFrom: {fieldRef: {fieldPath: metadata.name}}}
          ports: [{name: client, containerPort: 2379}, {name: peer, containerPort: 2380}]
          readinessProbe:
            httpGet: {path: /health, port: 2379}
            periodSeconds: 3
            timeoutSeconds: 2
          volumeMounts: [{name: data, mountPath: /data}]
  volumeClaimTemplates:
    - metadata: {name: data}
      spec: {accessModes: [ReadWriteOnce], resources: {requests: {storage: 4Gi}}}
