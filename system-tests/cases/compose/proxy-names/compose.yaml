# HAProxy starts only if the name of each server resolves, unless OPTIONS has another `init-addr`.
services:
  a: {image: "redis:7", command: redis-server --protected-mode no}
  b: {image: "redis:7", command: redis-server --protected-mode no --replicaof a 6379}
  proxy:
    image: firedrill.test/patroni:15
    restart: always
    depends_on: [a, b]
    entrypoint: [haproxy, -db, -f, /haproxy.cfg]
    configs: [haproxy.cfg]
configs:
  haproxy.cfg:
    content: |
      global
        maxconn 100
      listen redis
        bind :6379
        timeout connect 2s
        timeout client 1m
        timeout server 1m
        server a a:6379
        server b b:6379 backup ${OPTIONS:-}
