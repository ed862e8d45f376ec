# Redis loses its data in a crash. Its start shows the modes of a mounted folder.
services:
  db:
    image: redis:7
    restart: always
    command: [sh, -c, "ls -lR /config; exec redis-server /config/redis.conf"]
    volumes: ["./config:/config"]
