x-firedrill: {drills: {failover_takes: 5s, application_within: 90s}}
services:
  web: &shop
    image: firedrill.test/python:3
    command: python3 /shop.py
    environment: {WEAK: "${WEAK:-none}"}
    volumes: ["./shop.py:/shop.py:ro"]
    depends_on: [db]
  worker: {<<: *shop, command: python3 /shop.py worker, profiles: [worker], x-firedrill: {role: service}}
  db: {image: "redis:7", command: "redis-server --protected-mode no"}
