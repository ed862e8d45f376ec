# Only the primary has the login `jobs`, and the replica deletes its copy of a key.
x-firedrill:
  set_up:
    - a redis-cli acl setuser jobs on
    - a redis-cli -n 2 mset x 1 y 2
    - b test "$$(redis-cli -n 2 del x)" = 1
services:
  a: {image: "redis:7", command: redis-server --protected-mode no --maxmemory 1gb}
  b: {image: "redis:7", command: redis-server --protected-mode no --replicaof a 6379 --replica-read-only no}
