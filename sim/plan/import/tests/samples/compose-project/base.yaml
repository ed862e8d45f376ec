services:
  server:
    image: bitnami/redis:7.4.2
    restart: always
    env_file: [servers.env]
    environment:
      REDIS_EXTRA_FLAGS: --repl-timeout 30
