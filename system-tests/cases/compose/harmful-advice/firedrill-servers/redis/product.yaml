name: Redis
# Redis accepts only `yes` and `no`, and exits at its start.
advice:
  - change: Set `appendonly always`.
    cost: The server then writes to disk constantly.
    bears_on: [loss]
    edits: [{option: appendonly, to: always}]
