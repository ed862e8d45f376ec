# The server runs a copy of its program, which the first start has made.
services:
  db:
    image: redis:8
    command: [sh, -c, "[ -e old ] || cp -a /opt/redis old; exec old/bin/redis-server --protected-mode no --appendonly yes"]
    volumes: [/data]
