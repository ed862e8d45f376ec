# A job copies the snapshot of Redis to the folder TO. It shares the volume DATA with the server.
x-firedrill:
  drills:
    restore: {every: 20s, before_start: ["db cp ${TO:-/backups}/copy /data/dump.rdb"]}
services:
  db:
    image: redis:7
    restart: always
    command: redis-server --protected-mode no --save "1 1"
    volumes: &volumes ["${DATA:-data}:/data", "backups:/backups"]
  job:
    image: redis:7
    command: [sh, -c, "while sleep 20; do cp /data/dump.rdb ${TO:-/backups}/copy; done"]
    volumes: *volumes
volumes: {data: {}, backups: {}}
