services:
  replica:
    deploy: {replicas: 3}
  primary:
    environment:
      - REDIS_AOF_ENABLED=yes
