include: [recognised/postgresql]
# Without a failover, the primary's own log keeps every commit. A manager of failovers needs a description of its own.
durable: arbiters == 0
detection: 2
# A standby connects again every 5 s, and gives a silent primary up after 60 s.
rejoins: 8
starts_cheaply: true
recovery: 90
commands:
  - {target: replica, words: pg_ctl promote --no-wait, failover: true, when: arbiters == 0}
  - {target: replica, words: pg_ctl promote --no-wait, risky: true}
