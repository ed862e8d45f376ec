name: Kvrocks
protocol: redis
programs: [kvrocks]
port: 6666
release: {flag: --version}
asynchronous: true
checkpoint: "redis:COMPACT"
without:
  slow-disk: unless `rocksdb.write_options.sync` is on, the primary does not wait for its disk
whole:
  - {redis: INFO replication, lacks: 'master_link_status:down', flaw: has no link to its primary}
advice:
  - change: Set `use-rsid-psync yes`, so that an old primary with writes of its own gets a full copy.
    cost: A full copy takes longer than catching up.
    rollout:
      requires: The option needs a restart, which on the primary is an outage without a switchover. The stricter check can cause full copies.
      source: https://github.com/apache/kvrocks/blob/unstable/kvrocks.conf
  - change: Set `rocksdb.write_options.sync yes`, so that acknowledged writes survive a power loss of all machines.
    cost: Each write then waits for the disk.
    rollout:
      requires: The option needs a restart, which on the primary is an outage without a switchover.
      source: https://github.com/apache/kvrocks/blob/unstable/src/config/config.cc
files:
  words: kvrocks
  names: kvrocks*.conf
