architecture: replication
image: {tag: 7.4.2}
auth: {enabled: true, password: Canary-4711}
commonConfiguration: |-
  appendonly yes
  min-replicas-to-write 1
replica:
  replicaCount: 3
  extraFlags: [--repl-timeout 30]
  persistence: {enabled: true, size: 8Gi}
  resources:
    limits: {memory: 1Gi}
sentinel:
  enabled: true
  quorum: 2
  downAfterMilliseconds: 9000
metrics: {enabled: true}
