# A Redis that keeps its data only in memory. Its user has accepted the loss after a crash.
x-firedrill:
  accept:
    process-killed: {reason: The cache is filled again, until: "2099-12-31", rto: 60s, kinds: [loss, redundancy]}
services:
  db:
    image: redis:7
    command: redis-server --protected-mode no
