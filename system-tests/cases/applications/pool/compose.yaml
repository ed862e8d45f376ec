x-firedrill: {drills: {failover_takes: 10s, application_within: 45s}}
services:
  web:
    image: firedrill.test/python:3
    command: python3 /counter.py
    environment: {POOL: "${POOL:-10}", WAITS: "${WAITS:-2}", ADMITS: "${ADMITS:-100}"}
    volumes: ["./counter.py:/counter.py:ro"]
    depends_on: [db]
  db: {image: "redis:7", command: "redis-server --protected-mode no"}
