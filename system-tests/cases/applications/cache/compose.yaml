# The application loads a script into its cache once, at its start.
x-firedrill: {drills: {application_within: 90s}}
x-redis: &redis
  image: redis:7
  command: redis-server --protected-mode no
  healthcheck: {test: [CMD, redis-cli, ping], start_period: 1m, interval: 5s}
services:
  app:
    image: redis:7
    command: [sh, -c, "redis-cli -h cache script load 'return 1' > /tmp/script; exec sleep infinity"]
    depends_on: {db: {condition: service_healthy}, cache: {condition: service_healthy}}
    x-firedrill: {role: service}
  db: *redis
  cache: {<<: *redis, x-firedrill: {role: service}}
  unused: {<<: *redis, x-firedrill: {role: service}}
