# After 15 s, a job beside Redis runs the Python statement STATEMENT.
services:
  db:
    image: redis:7
    restart: always
    command: redis-server --protected-mode no --appendonly yes --appendfsync always
  importer:
    image: firedrill.test/python:3
    mem_limit: ${LIMIT:-0}
    entrypoint: [python3, -c]
    x-firedrill: {role: service}
    command:
      - |
        import mmap, os, time
        time.sleep(15)
        ${STATEMENT}
        time.sleep(3600)
