x-firedrill:
  drills:
    only: [site-lost]
    sites:
      members: {east: [redis-1, sentinel-1], north: [redis-2, sentinel-2], west: [sentinel-3]}
x-redis: &redis
  image: redis:7
  command: [sh, -c, '[ -e redis.conf ] || { echo "$$FOLLOW" > redis.conf; sync; }; exec redis-server /data/redis.conf --protected-mode no --appendonly yes']
x-sentinel: &sentinel
  image: redis:7
  command:
    - sh
    - -c
    - |
      [ -s sentinel.conf ] || printf 'sentinel %s\n' 'monitor shop 172.28.0.11 6379 2' 'down-after-milliseconds shop 5000' 'failover-timeout shop 10000' > sentinel.conf
      exec redis-server /data/sentinel.conf --sentinel
  depends_on: [redis-1, redis-2]
services:
  redis-1: {<<: *redis, networks: {default: {ipv4_address: 172.28.0.11}}}
  redis-2: {<<: *redis, environment: {FOLLOW: replicaof 172.28.0.11 6379}, networks: {default: {ipv4_address: 172.28.0.12}}}
  sentinel-1: {<<: *sentinel, networks: {default: {ipv4_address: 172.28.0.21}}}
  sentinel-2: {<<: *sentinel, networks: {default: {ipv4_address: 172.28.0.22}}}
  sentinel-3: {<<: *sentinel, networks: {default: {ipv4_address: 172.28.0.23}}}
networks: {default: {ipam: {config: [{subnet: 172.28.0.0/24}]}}}
