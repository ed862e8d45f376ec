# Redis with one replica and three sentinels. BEFORE_RESTART runs before each later start of a server, which gets the further OPTIONS.
x-redis: &redis
  image: ${IMAGE:-redis:7}
  restart: always
  mem_limit: ${MEMORY:-0}
  command:
    - sh
    - -c
    - |
      if [ -e redis.conf ]; then ${BEFORE_RESTART:-true}; else echo "$$FIRST_LINE" > redis.conf && sync; fi
      exec ${SERVER:-redis-server} /data/redis.conf --protected-mode no --save "" --appendonly yes --repl-diskless-sync-delay 0 ${OPTIONS:-}
x-sentinel: &sentinel
  image: redis:7
  restart: always
  command:
    - sh
    - -c
    - |
      [ -s sentinel.conf ] || printf 'sentinel %s\n' 'monitor main 172.30.0.11 6379 2' 'down-after-milliseconds main 3000' \
        'failover-timeout main 10000' > sentinel.conf
      exec redis-server /data/sentinel.conf --sentinel
services:
  redis-1: {<<: *redis, networks: {default: {ipv4_address: 172.30.0.11}}}
  redis-2: {<<: *redis, environment: {FIRST_LINE: replicaof 172.30.0.11 6379}, networks: {default: {ipv4_address: 172.30.0.12}}}
  sentinel-1: {<<: *sentinel, networks: {default: {ipv4_address: 172.30.0.21}}}
  sentinel-2: {<<: *sentinel, networks: {default: {ipv4_address: 172.30.0.22}}}
  sentinel-3: {<<: *sentinel, networks: {default: {ipv4_address: 172.30.0.23}}}
networks:
  default: {ipam: {config: [{subnet: 172.30.0.0/24}]}}
