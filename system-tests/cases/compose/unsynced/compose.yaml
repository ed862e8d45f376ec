services:
  db: {image: "redis:7", restart: always, command: [redis-server, --protected-mode, "no", --appendonly, "yes", --appendfsync, "no", --save, ""], volumes: ["data:/data"]}
volumes: {data: {}}
