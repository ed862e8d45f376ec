password: Canary-4711
cluster: {nodes: 9, replicas: 2}
redis:
  useAOFPersistence: "yes"
  configmap: |
    cluster-node-timeout 4000
persistence: {enabled: true}
