# Each container prints what it sees of Docker's order of start, its restarts and its networks.
name: shop
x-firedrill: {drills: {recovery: 6s, rejoins: 2s}}
x-service: &service {image: "redis:7", networks: [back], entrypoint: [sh, -c], x-firedrill: {role: service}}
services:
  db:
    image: redis:7
    restart: always
    command: sh -c 'sleep 3; exec redis-server --protected-mode no --appendonly yes'
    healthcheck: {test: [CMD, redis-cli, ping], interval: 2s, retries: 3}
    ports: ["7000:6379", "127.0.0.1:7001:6379"]
    networks: {back: {ipv4_address: 10.9.0.7, aliases: [store]}}
  job:
    image: redis:7
    restart: on-failure
    ports: ["7002:6379"]
    networks: [back]
    volumes: ["shared:/shared"]
    command: sh -c 'echo >> /tries; n=$$(wc -l < /tries); echo attempt $$n; [ $$n = 3 ] && echo done > /shared/state'
  worker:
    <<: *service
    deploy: {replicas: 2}
    command: [sleep 1000]
    healthcheck: {test: [CMD, "false"], interval: 1s, retries: 1}
  app:
    <<: *service
    volumes: ["shared:/shared:ro"]
    depends_on:
      db: {condition: service_healthy}
      job: {condition: service_completed_successfully}
      worker: {condition: service_healthy, required: false}
    command:
      - |
        echo first start sees: $$(redis-cli -h db ping) $$(cat /shared/state)
        echo alias: $$(getent hosts store)
        set -- $$(getent hosts 10.9.0.7); echo reverse: $$2
        echo stopped job: $$(getent hosts job || echo unknown)
        echo replicas: $$(getent hosts worker | wc -l)
        echo published: $$(redis-cli -h 192.168.7.7 -p 7000 client info | grep -o ' addr=[0-9.]*')
        echo bound to loopback: $$(timeout 1 redis-cli -h 10.9.0.1 -p 7001 ping || echo unreachable)
        redis-cli -h 10.9.0.1 -p 7002 ping || true
  outsider:
    <<: *service
    networks: [front]
    depends_on: [app]
    command: ['echo other network: $$(getent hosts db || echo unknown) $$(timeout 1 redis-cli -h 10.9.0.7 ping || echo unreachable)']
  sidecar:
    image: redis:7
    network_mode: service:db
    depends_on: [app]
    command: [sh, -c, 'echo sidecar: $$(redis-cli ping)']
volumes: {shared: {}}
networks:
  front: {}
  back: {ipam: {config: [{subnet: 10.9.0.0/24}]}}
