# Three machines each have a Redis and a sentinel. The application reaches the primary through either of two proxies.
x-redis: &redis
  image: redis:7
  restart: always
  command: [sh, /config/redis.sh]
  volumes: [./redis.sh:/config/redis.sh:ro, ./common.conf:/config/common.conf:ro]

x-sentinel: &sentinel
  image: redis:7
  restart: always
  command: [sh, /config/sentinel.sh]
  environment: {REDIS_PASSWORD: test-secret}
  volumes: [./sentinel.sh:/config/sentinel.sh:ro]
  depends_on:
    redis-1: {condition: service_healthy}

x-proxy: &proxy
  image: firedrill.test/patroni:15
  restart: always
  command: haproxy -db -f /config/haproxy.cfg
  volumes: [./haproxy.cfg:/config/haproxy.cfg:ro]

services:
  redis-1:
    <<: *redis
    environment: {ADDRESS: 172.28.0.11}
    networks: {default: {ipv4_address: 172.28.0.11}}
    healthcheck: {test: [CMD, redis-cli, ping], interval: 5s}
    x-firedrill: {machine: one}
  redis-2:
    <<: *redis
    environment: {ADDRESS: 172.28.0.12}
    networks: {default: {ipv4_address: 172.28.0.12}}
    x-firedrill: {machine: two}
  redis-3:
    <<: *redis
    environment: {ADDRESS: 172.28.0.13, OPTIONS: --replica-priority 10}
    networks: {default: {ipv4_address: 172.28.0.13}}
    x-firedrill: {machine: three}
  sentinel-1: {<<: *sentinel, networks: {default: {ipv4_address: 172.28.0.21}}, x-firedrill: {machine: one}}
  sentinel-2: {<<: *sentinel, networks: {default: {ipv4_address: 172.28.0.22}}, x-firedrill: {machine: two}}
  sentinel-3: {<<: *sentinel, networks: {default: {ipv4_address: 172.28.0.23}}, x-firedrill: {machine: three}}
  proxy-1: *proxy
  proxy-2: *proxy
  shop:
    image: redis:7
    command: [sh, /config/shop.sh]
    restart: unless-stopped
    environment: {REDISCLI_AUTH: test-secret}
    x-firedrill: {role: service}
    volumes: [./shop.sh:/config/shop.sh:ro]

networks:
  default:
    ipam:
      config: [{subnet: 172.28.0.0/24, ip_range: 172.28.0.128/25}]
