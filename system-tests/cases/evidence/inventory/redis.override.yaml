# The restore ends with COMMAND. The key that expires must not count as lost.
x-firedrill:
  set_up: [db redis-cli -n 3 mset a 1 b 2, db redis-cli set session 1 ex 30, db redis-cli -n 3 set lock 1 ex 86400]
  drills:
    restore: {commands: ["db redis-cli -n 3 ${COMMAND:-ping}"]}
services: {}
