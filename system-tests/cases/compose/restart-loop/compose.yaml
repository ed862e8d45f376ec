# The replica starts only while `settings` answers. With DAMAGED=yes, it never starts a second time.
x-redis: &redis {image: "redis:7", restart: always}
services:
  primary:
    <<: *redis
    command: redis-server --protected-mode no --appendonly yes --appendfsync always --repl-diskless-sync-delay 0
  replica:
    <<: *redis
    command:
      - sh
      - -c
      - |
        [ ! -e started ] || [ ${DAMAGED:-no} = no ] || { echo "$$(date +%T) the index is damaged"; exit 7; }
        redis-cli -h settings -p 7000 ping || exit 8
        touch started && sync
        exec redis-server --protected-mode no --appendonly yes --appendfsync always --replicaof primary 6379
  # From its second start on, this service opens its port only after eight minutes.
  settings:
    <<: *redis
    command: [sh, -c, "[ ! -e started ] || sleep 480; touch started && sync; exec redis-server --protected-mode no --port 7000"]
    x-firedrill: {role: service}
x-firedrill:
  drills: {whole_within: 1h}
