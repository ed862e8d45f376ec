replicas: 3
auth: true
redisPassword: Canary-4711
hardAntiAffinity: true
redis:
  masterGroupName: shop
  config:
    min-replicas-to-write: 1
sentinel:
  quorum: 2
  config:
    down-after-milliseconds: 6000
haproxy: {enabled: true}
persistentVolume: {enabled: true}
