# After DELAY seconds, a job gives Redis 50 MB.
services:
  db:
    image: redis:7
    restart: always
    mem_limit: 32m
    memswap_limit: ${WITH_SWAP:-32m}
    command: redis-server --protected-mode no --appendonly yes --appendfsync always --enable-debug-command yes
  filler:
    image: redis:7
    command: [sh, -c, "sleep ${DELAY:-15}; redis-cli -h db debug populate 50000 key 1000; sleep 1000"]
    x-firedrill: {role: service}
