x-firedrill:
  drills:
    only: [restore]
    restore: {every: 30s, before_start: [db cp /backups/dump.rdb /data]}
services:
  db:
    image: redis:7
    command: redis-server --protected-mode no
    volumes: ["data:/data", "backups:/backups:ro"]
  backup:
    image: redis:7
    command: [sh, -c, "while sleep 30; do mkdir /tmp/lock || continue; redis-cli -h db --rdb /backups/dump.rdb; rmdir /tmp/lock; done"]
    volumes: ["backups:/backups"]
    x-firedrill: {role: service}
volumes: {data: {}, backups: {}}
