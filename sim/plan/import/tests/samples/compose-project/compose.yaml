include:
  - path: sentinels/compose.yaml
services:
  primary:
    extends: {file: base.yaml, service: server}
    environment:
      - REDIS_REPLICATION_MODE=master
  replica:
    extends: {file: base.yaml, service: server}
    environment:
      REDIS_REPLICATION_MODE: slave
      REDIS_MASTER_HOST: primary
  spare:
    extends: replica
    profiles: [large]
