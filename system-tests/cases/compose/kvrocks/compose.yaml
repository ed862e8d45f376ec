# Kvrocks with one replica and a password, under three sentinels of Redis.
x-kvrocks: &kvrocks
  image: firedrill.test/kvrocks:2
  restart: always
  command:
    - sh
    - -c
    - |
      [ -s kvrocks.conf ] || { cat > kvrocks.conf <<END
      bind 0.0.0.0
      dir /data/kvrocks
      log-dir stdout
      workers 2
      use-rsid-psync yes
      requirepass drill-secret
      masterauth drill-secret
      $${PRIMARY:+replicaof $$PRIMARY 6666}
      END
      sync; }
      exec kvrocks --config /data/kvrocks.conf

services:
  db-1: {<<: *kvrocks, networks: {default: {ipv4_address: 172.29.0.11}}}
  db-2: {<<: *kvrocks, environment: {PRIMARY: 172.29.0.11}, networks: {default: {ipv4_address: 172.29.0.12}}}
  sentinel:
    image: redis:7
    restart: always
    scale: 3
    command:
      - sh
      - -c
      - |
        [ -s sentinel.conf ] || cat > sentinel.conf <<END
        sentinel monitor shop 172.29.0.11 6666 2
        sentinel auth-pass shop drill-secret
        sentinel down-after-milliseconds shop 3000
        sentinel failover-timeout shop 10000
        END
        exec docker-entrypoint.sh redis-server /data/sentinel.conf --sentinel

networks:
  default:
    ipam:
      config: [{subnet: 172.29.0.0/24}]
