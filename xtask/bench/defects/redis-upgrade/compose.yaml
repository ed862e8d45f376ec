x-firedrill:
  drills: {only: [planned-restart]}
services:
  db:
    image: redis:7
    command: redis-server --protected-mode no --appendonly yes --dir /data
    volumes: ["data:/data"]
volumes: {data: {}}
