# Redis syncs its log once a second. With REPAIR, the start cuts a damaged end off that log.
services:
  db:
    image: redis:7
    restart: always
    command:
      - sh
      - -c
      - |
        for log in appendonlydir/*.incr.aof; do
          if [ -n "${REPAIR:-}" ] && [ -s "$$log" ]; then echo y | redis-check-aof --fix "$$log"; fi
        done
        exec redis-server --protected-mode no --save "" --appendonly yes
    volumes: [/data]
