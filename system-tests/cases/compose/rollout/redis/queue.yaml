# The test leaves this service out, although it shares the file of the tested one.
x-redis: &redis
  image: redis:7
  restart: always
  command: redis-server /redis.conf
  volumes: ["./redis.conf:/redis.conf:ro"]
services:
  db: *redis
  queue: {<<: *redis, profiles: [production]}
