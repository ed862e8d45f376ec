# The server keeps its files in FOLDER. A job must finish before it starts, and does not run again.
services:
  prepare:
    image: redis:7
    command: ["true"]
  db:
    image: redis:7
    restart: always
    entrypoint: [sh, -c]
    command:
      - mkdir -p ${FOLDER} && exec redis-server --dir ${FOLDER} --protected-mode no --save "" --appendonly yes --appendfsync always
    volumes: ["named:/named", /anonymous]
    depends_on: {prepare: {condition: service_completed_successfully}}
  # It ignores its stop signal, so the new containers wait for the end of its own grace period.
  sleeper:
    image: redis:7
    entrypoint: [sleep, infinity]
    stop_grace_period: 3s
volumes: {named: {}}
