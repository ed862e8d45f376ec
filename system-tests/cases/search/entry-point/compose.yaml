x-node: &node {image: "redis:7", restart: always, init: true, entrypoint: [sh, /start.sh]}
services:
  db:
    <<: *node
    command: [redis-server, --protected-mode, "no", --save, ""]
    environment: {STORE: "${DB:-safely}"}
    volumes: ["./start.sh:/start.sh:ro", "db:/data"]
  agent:
    <<: *node
    command: [sleep, infinity]
    environment: {STORE: "${AGENT:-safely}"}
    volumes: ["./start.sh:/start.sh:ro", "agent:/data"]
volumes:
  db:
  agent:
