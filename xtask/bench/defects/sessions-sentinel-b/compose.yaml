# The session store: three hosts, each with one Redis and one sentinel.
x-common: &common
  image: redis:7
  restart: unless-stopped

x-login: &login
  REDIS_PASSWORD: sessions-example-password

x-store: &store
  <<: *common
  command: [sh, /setup/start-redis.sh]
  healthcheck:
    test: [CMD-SHELL, 'REDISCLI_AUTH=$$REDIS_PASSWORD redis-cli ping | grep -q PONG']
    interval: 3s
    retries: 10

x-watcher: &watcher
  <<: *common
  command: [sh, /setup/start-sentinel.sh]
  environment: *login
  depends_on:
    store-b: {condition: service_healthy}
    store-c: {condition: service_healthy}

services:
  store-a:
    <<: *store
    environment: {<<: *login, PEERS: 10.61.0.12 10.61.0.13}
    volumes: [./setup:/setup:ro, store-a:/data]
    networks: {backend: {ipv4_address: 10.61.0.11}}
    x-firedrill: {machine: host-a}
  store-b:
    <<: *store
    environment: {<<: *login, PEERS: 10.61.0.11 10.61.0.13, FIRST_PRIMARY: 10.61.0.11}
    volumes: [./setup:/setup:ro, store-b:/data]
    networks: {backend: {ipv4_address: 10.61.0.12}}
    depends_on: {store-a: {condition: service_healthy}}
    x-firedrill: {machine: host-b}
  store-c:
    <<: *store
    environment: {<<: *login, PEERS: 10.61.0.11 10.61.0.12, FIRST_PRIMARY: 10.61.0.11}
    volumes: [./setup:/setup:ro, store-c:/data]
    networks: {backend: {ipv4_address: 10.61.0.13}}
    depends_on: {store-a: {condition: service_healthy}}
    x-firedrill: {machine: host-c}
  watcher-a:
    <<: *watcher
    volumes: [./setup:/setup:ro, watcher-a:/data]
    networks: {backend: {ipv4_address: 10.61.0.21}}
    x-firedrill: {machine: host-a}
  watcher-b:
    <<: *watcher
    volumes: [./setup:/setup:ro, watcher-b:/data]
    networks: {backend: {ipv4_address: 10.61.0.22}}
    x-firedrill: {machine: host-b}
  watcher-c:
    <<: *watcher
    volumes: [./setup:/setup:ro, watcher-c:/data]
    networks: {backend: {ipv4_address: 10.61.0.23}}
    x-firedrill: {machine: host-c}

networks:
  backend:
    ipam:
      config: [{subnet: 10.61.0.0/24}]

volumes: {store-a: {}, store-b: {}, store-c: {}, watcher-a: {}, watcher-b: {}, watcher-c: {}}
