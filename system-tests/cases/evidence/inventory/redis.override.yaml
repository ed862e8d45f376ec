# The restore ends with COMMAND. The key that expires must not count as lost.
x-firedrill:
  set_up: [db redis-cli -n 3 mset a 1 b 2, db redis-cli set session 1 ex 30]
  drills:
    restore: {commands: ["db redis-cli -n 3 ${COMMAND:-ping}"]}
services: {}
