# A sound deployment, to which changes.toml makes harmful and innocent changes.
name: sessions
x-redis: &redis
  image: redis:7
  restart: always
  volumes: ["./redis.conf:/etc/redis.conf:ro"]
x-sentinel: &sentinel
  image: redis:7
  restart: unless-stopped
  depends_on: [redis-a, redis-b]
  volumes: ["./sentinel.conf:/etc/sentinel.conf:ro"]
  command: sh -c "cp -n /etc/sentinel.conf /data/sentinel.conf; exec redis-server /data/sentinel.conf --sentinel"
services:
  redis-a: {<<: *redis, command: redis-server /etc/redis.conf, networks: {default: {ipv4_address: 172.30.0.11}}}
  redis-b: {<<: *redis, command: redis-server /etc/redis.conf --replicaof 172.30.0.11 6379, networks: {default: {ipv4_address: 172.30.0.12}}}
  redis-c: {<<: *redis, command: redis-server /etc/redis.conf --replicaof 172.30.0.11 6379, networks: {default: {ipv4_address: 172.30.0.13}}}
  sentinel-1: *sentinel
  sentinel-2: *sentinel
  sentinel-3: *sentinel
networks:
  default:
    ipam:
      config: [{subnet: 172.30.0.0/24}]
