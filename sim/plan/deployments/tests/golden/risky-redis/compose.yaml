# Each service but the first has a mistake of which the discovery must warn.
services:
  primary-db:
    image: redis:7
    command: redis-server --requirepass secret-of-tests --maxmemory 64mb
  writable-replica:
    image: redis:7
    command: redis-server --requirepass secret-of-tests --replicaof primary-db 6379 --masterauth secret-of-tests --replica-read-only no
  locked-out-replica:
    image: redis:7
    command: redis-server --requirepass secret-of-tests --replicaof primary-db 6379 --maxmemory 64mb
  silent:
    image: redis:7
    command: sleep infinity
    tty: true
