# An application that needs no other image than the database's. It looks the database up once, and its tests use that address.
x-firedrill: {drills: {failover_takes: 5s, application_within: 90s}}
services:
  app:
    image: redis:7
    command: [sh, -c, "getent hosts db | cut -d ' ' -f 1 > /tmp/address; redis-cli -h db ping; exec sleep infinity"]
    depends_on: {db: {condition: service_healthy}}
    x-firedrill: {role: service}
  db:
    image: redis:7
    command: redis-server --protected-mode no
    healthcheck: {test: [CMD, redis-cli, ping], start_period: 1m, interval: 5s}
