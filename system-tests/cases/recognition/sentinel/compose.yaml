# All servers speak only TLS, and demand a client's certificate.
x-redis: &redis {image: "redis:7", restart: always, volumes: ["./tls:/tls:ro"], configs: [tls.conf]}
x-sentinel: &sentinel
  <<: *redis
  command:
    - sh
    - -c
    - |
      [ -s s.conf ] || printf 'sentinel monitor shop 172.31.0.11 6379 2\nsentinel down-after-milliseconds shop 3000\n' > s.conf
      exec redis-server s.conf --sentinel --include /tls.conf
services:
  db1: {<<: *redis, command: redis-server /tls.conf --appendonly yes, networks: {default: {ipv4_address: 172.31.0.11}}}
  db2:
    <<: *redis
    command: redis-server /tls.conf --appendonly yes --replicaof 172.31.0.11 6379
    networks: {default: {ipv4_address: 172.31.0.12}}
  s1: {<<: *sentinel, networks: {default: {ipv4_address: 172.31.0.21}}}
  s2: {<<: *sentinel, networks: {default: {ipv4_address: 172.31.0.22}}}
  s3: {<<: *sentinel, networks: {default: {ipv4_address: 172.31.0.23}}}
networks:
  default: {ipam: {config: [{subnet: 172.31.0.0/24}]}}
configs:
  tls.conf:
    content: |
      port 0
      tls-port 6379
      tls-replication yes
      tls-cert-file /tls/server.crt
      tls-key-file /tls/server.key
      tls-ca-cert-file /tls/ca.crt
      protected-mode no
      repl-diskless-sync-delay 0
