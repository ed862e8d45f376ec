about: PostgreSQL with Patroni, 2 nodes and etcd, ttl 30 s
switchover: patronictl -c patroni.yml switchover --force
warnings:
  - "primary_start_timeout is 300 s by default: a primary whose disk is full keeps its role, so disk-full misses its target"
  - etcd has a single member here, so writes stop while it is down, and failover-without-arbiter misses its target
  - "synchronous_mode is off by default: a failover loses the writes that the new primary has not received"
  - "failsafe_mode is off by default: the primary demotes itself while etcd is down, so store-down misses its target"
drills:
  process-killed:
    story: Patroni and PostgreSQL on the primary are killed, and their supervisor starts them again two seconds later.
  machine-lost:
    story: The primary's machine loses power, and comes back after the failover.
  frozen:
    story: Patroni and PostgreSQL on the primary stop for longer than a failover takes, and then continue.
  long-cut:
    story: The primary and one client are partitioned from everything else for longer than a failover takes.
  switchover:
    story: An operator hands the primary's role to a replica with `patronictl switchover`.
  coordinator-down:
    name: store-down
    story: All members of the store are down for longer than a failover takes. Without `failsafe_mode`, the primary demotes itself.
  volume-lost:
    # A new disk is the one that `set_up` has left. It must be empty here, so Patroni creates the database itself.
    system: {programs: {machines: {db: {processes: {db: {set_up: [mkdir -m 700 postgres]}}}}}}
unsafe_settings:
  drill: long-cut
  changes:
    story: Without `synchronous_mode`, a primary that is isolated acknowledges writes until it demotes itself. These writes are lost.
    system: {programs: {settings: {synchronous_mode: false}}}
