# Each line that begins with `probe` says what a container sees. The case docker/probes compares these lines between Docker and the simulation.
name: probes
x-firedrill: {drills: {recovery: 6s, rejoins: 2s}}
x-script: &script {image: "redis:7", entrypoint: [sh, -c], x-firedrill: {role: service}}
x-server: &server {image: "redis:7", command: redis-server --protected-mode no, x-firedrill: {role: service}}
x-moving: &moving
  <<: *script
  command:
    - |
      now=$$(getent hosts "$$(cat /etc/hostname)" | cut -d ' ' -f 1)
      [ ! -e /address ] || { [ "$$now" = "$$(cat /address)" ] && echo probe address: kept || echo probe address: changed; }
      echo "$$now" > /address; sync; exec sleep 1000
services:
  db:
    image: redis:7
    restart: always
    command: sh -c 'sleep 2; exec redis-server --protected-mode no --appendonly yes --appendfsync always'
    healthcheck: {test: [CMD, redis-cli, ping], interval: 1s, retries: 30}
    networks: {default: {ipv4_address: 10.77.0.7, aliases: [store]}}
  stopped: {<<: *server, networks: {default: {ipv4_address: 10.77.0.8}}}
  paused: {<<: *server, networks: {default: {ipv4_address: 10.77.0.9}}}
  first: *moving
  second: {<<: *moving, depends_on: [first]}
  job:
    image: redis:7
    restart: on-failure
    networks: {default: {ipv4_address: 10.77.0.10}}
    command: sh -c 'echo >> /tries; n=$$(wc -l < /tries); echo probe attempt $$n; [ $$n = 3 ]'
  signalled:
    <<: *script
    stop_signal: SIGUSR1
    networks: {default: {ipv4_address: 10.77.0.11}}
    command: ["trap 'echo probe signal: USR1; exit' USR1; trap 'echo probe signal: TERM; exit' TERM; while sleep 0.2; do :; done"]
  sidecar:
    <<: *script
    network_mode: service:db
    depends_on: {db: {condition: service_healthy}}
    command: ["echo probe shared network: $$(redis-cli ping)"]
  outsider:
    <<: *script
    networks: [front]
    depends_on: {db: {condition: service_healthy}}
    command: ["echo probe other network: $$(getent hosts db || echo unknown) $$(timeout 1 redis-cli -h 10.77.0.7 ping 2> /dev/null || echo unreachable); exec sleep 1000"]
  watcher:
    <<: *script
    networks: {default: {ipv4_address: 10.77.0.12}}
    volumes: [./compose.yaml:/mounted/file, ./probes.json:/mounted/fixed:ro]
    depends_on: {db: {condition: service_healthy}, job: {condition: service_completed_successfully}, stopped: {condition: service_started}, paused: {condition: service_started}}
    command:
      - |
        known() { getent hosts $$1 > /dev/null && echo known || echo unknown; }
        follow() { last=; while sleep 0.5; do now=$$(eval "$$2"); [ "$$now" = "$$last" ] || echo "probe $$1: $$now"; last=$$now; done; }
        echo probe start after health: $$(redis-cli -h store ping)
        echo probe name of an ended job: $$(known job)
        touch /mounted/new; echo probe rename onto a mounted file: $$(mv /mounted/new /mounted/file 2>&1 | grep -o '[^:]*$$')
        echo probe write to a read-only mount: $$(touch /mounted/fixed 2>&1 | grep -o '[^:]*$$')
        follow "name of a stopped container" "known stopped" &
        follow "name of a paused container" "known paused" &
        follow "port of a paused container" "timeout 3 redis-cli -h paused ping 2>&1 || echo silent" &
        while [ $$(known stopped) = known ]; do sleep 0.5; done; sleep 1
        echo probe address of a stopped container: $$(timeout 8 redis-cli -h 10.77.0.8 ping 2>&1 | grep -o '[^:]*$$')
        wait
networks:
  front: {}
  default: {ipam: {config: [{subnet: 10.77.0.0/24, ip_range: 10.77.0.128/25}]}}
