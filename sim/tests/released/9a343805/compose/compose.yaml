# A Redis that keeps its data only in memory.
services:
  db:
    image: redis:7
    command: redis-server --protected-mode no
