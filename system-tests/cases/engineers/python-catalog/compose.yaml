services:
  db: {image: "redis:7", restart: always, command: redis-server --protected-mode no --appendonly yes}
  worker:
    image: firedrill.test/python:3
    command: python3 /opt/antithesis/${FOLDER:-catalog}/worker.py
    environment: {PYTHONPATH: /sdk}
    volumes: ["${ANTITHESIS_SDK}:/sdk:ro", "./sources:/opt/antithesis/${FOLDER:-catalog}:ro"]
    x-firedrill: {role: service}
