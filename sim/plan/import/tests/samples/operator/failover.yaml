apiVersion: databases.spotahome.com/v1
kind: RedisFailover
metadata: {name: cache}
spec:
  auth: {secretPath: cache}
  sentinel:
    replicas: 5
    customConfig: [down-after-milliseconds 2000]
  redis:
    replicas: 4
    image: redis:7.2.4
    customConfig: [min-replicas-to-write 1]
    storage:
      persistentVolumeClaim:
        metadata: {name: data}
