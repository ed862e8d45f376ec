architecture: replication
replicaCount: 4
auth: {enabled: true, password: Canary-4711}
config:
  content: |
    appendonly yes
sentinel: {enabled: true, quorum: 3, downAfterMilliseconds: 2500, masterName: shop}
