x-node: &node {image: "redis:7", restart: always, init: true, entrypoint: [sh, /start.sh]}
services:
  db:
    <<: *node
    command: [redis-server, --protected-mode, "no", --save, ""]
    environment: {STORE: "${DB:-safely}"}
    volumes: ["./start.sh:/start.sh:ro", "db:/data"]
  agent:
    <<: *node
    command: [sh, -ec, "cat key; exec sleep infinity"]
    environment: {STORE: "${AGENT:-safely}", DELAY: "11"}
    volumes: ["./start.sh:/start.sh:ro", "agent:/data"]
    depends_on: {key: {condition: service_completed_successfully}}
  # The agent shares its volume with this job, and needs the job's file.
  key:
    image: redis:7
    entrypoint: [sh, -ec, "echo 1 > /data/key; sync"]
    volumes: ["agent:/data"]
volumes:
  db:
  agent:
