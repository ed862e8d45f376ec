services:
  store:
    image: redis:7
    restart: unless-stopped
    command: [redis-server, --protected-mode, "no", --appendonly, "yes", --auto-aof-rewrite-percentage, "${PERCENT:-100}"]
    volumes: [/data]
x-firedrill:
  rates: {load: 100MB/s}
