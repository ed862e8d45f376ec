name: Kvrocks
protocol: redis
programs: [kvrocks]
port: 6666
release: {flag: --version}
asynchronous: true
without:
  slow-disk: unless `rocksdb.write_options.sync` is on, the primary does not wait for its disk
whole:
  - {redis: INFO replication, lacks: 'master_link_status:down', flaw: has no link to its primary}
advice:
  - change: Set `use-rsid-psync yes`, so that an old primary with writes of its own gets a full copy.
    cost: A full copy takes longer than catching up.
    rollout:
      steps: "`CONFIG SET` cannot change this option. Change the file of every node, restart one replica at a time, and switch over before you restart the primary. Expect full copies."
      source: Kvrocks's `kvrocks.conf` and `config.cc`
  - change: Set `rocksdb.write_options.sync yes`, so that acknowledged writes survive a power loss of all machines.
    cost: Each write then waits for the disk.
    rollout:
      steps: "`CONFIG SET` cannot change this option. Change the file of every node, restart one replica at a time, and switch over before you restart the primary."
      source: Kvrocks's `config.cc`
files:
  words: kvrocks
  images: kvrocks
  names: kvrocks*.conf
