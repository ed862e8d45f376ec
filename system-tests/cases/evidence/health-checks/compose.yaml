# HAProxy keeps checking the isolated Redis. The clients are cut off from HAProxy for the time APART.
x-firedrill:
  drills:
    drills:
      short-cut:
        faults:
          - cut: {target: proxy, from: clients, at: 4s, for: "${APART:-1s}"}
          - cut: {target: db, from: copy, at: 5s, for: 3s}
        duration: 20s
        heal_at: 15s
        expect: [converged]
        probe: {evidence: [writer]}
services:
  db: {image: "redis:7", command: redis-server --protected-mode no}
  copy: {image: "redis:7", command: redis-server --protected-mode no --replicaof db 6379}
  proxy:
    image: firedrill.test/patroni:15
    depends_on: [db, copy]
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
        option redis-check
        server db db:6379 check inter 200ms
