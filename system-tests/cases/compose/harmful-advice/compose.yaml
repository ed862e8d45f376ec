# This Redis has no append-only file, so a kill loses its writes.
services:
  db:
    image: redis:7
    restart: always
    command: redis-server --protected-mode no --appendonly no
    volumes: [/data]
