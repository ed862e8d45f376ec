# The worker writes to the host in STORE, which is the replica by default. It also reads from the replica.
services:
  main:
    image: redis:7
    restart: always
    command: redis-server --protected-mode no --appendonly yes --appendfsync always --repl-diskless-sync-delay 0
  copy:
    image: redis:7
    restart: always
    command: redis-server --protected-mode no --replicaof main 6379
  worker:
    image: redis:7
    restart: always
    environment: {STORE: "${STORE:-copy}"}
    command: [sh, -c, "while sleep 7; do redis-cli -h copy get jobs; redis-cli -h $$STORE incr jobs; done"]
    x-firedrill: {role: service}
