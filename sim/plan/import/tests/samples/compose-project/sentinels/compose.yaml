services:
  sentinel:
    image: bitnami/redis-sentinel:7.4.2
    scale: ${SENTINELS:?how many}
    environment:
      REDIS_MASTER_HOST: primary
      REDIS_MASTER_PASSWORD: Canary-4711
      REDIS_SENTINEL_QUORUM: ${QUORUM-3}
      REDIS_SENTINEL_DOWN_AFTER_MILLISECONDS: 7000
