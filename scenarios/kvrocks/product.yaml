# Nothing fences an isolated primary, so long-cut, clock-drift, partial-cut-arbiters and both variants of one-way-cut lose its
# writes.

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
    helps: [not-whole]
  - change: Set `rocksdb.write_options.sync yes`, so that acknowledged writes survive a power loss of all machines.
    cost: Each write then waits for the disk.
    rollout:
      requires: The option needs a restart, which on the primary is an outage without a switchover.
      source: https://github.com/apache/kvrocks/blob/unstable/src/config/config.cc
    helps: [not-stored, lost-in-restart]
files:
  words: kvrocks
  names: kvrocks*.conf
search:
  # A failed attempt of the sentinels is repeated after two failover timeouts, and their TILT mode can add 30 s.
  recovery: (2 * down_after_ms + 4 * failover_timeout_ms) / 1000 + 120
  # Without `use-rsid-psync`, an old primary can keep writes that the others lack.
  converges: rsid_psync
  registers: true
  starts_cheaply: true
  settings:
    sync: [false]
    down_after_ms: [2000]
    # Replicas read the archived logs, and get a full copy if those are gone.
    no archive of the log:
      - {set_up: "printf '\\nrocksdb.wal_ttl_seconds 0\\nrocksdb.wal_size_limit_mb 0\\n' >> kvrocks.conf"}
    frequent flushes and compactions:
      - {set_up: "printf '\\nrocksdb.write_buffer_size 1\\nrocksdb.max_total_wal_size 1\\nrocksdb.level0_file_num_compaction_trigger 2\\n' >> kvrocks.conf"}
    values in files of their own:
      - {set_up: "printf '\\nrocksdb.enable_blob_files yes\\nrocksdb.min_blob_size 16\\n' >> kvrocks.conf"}
    transactions:
      - {set_up: "printf '\\ntxn-context-enabled yes\\n' >> kvrocks.conf"}
    replicas that sync in groups:
      - {set_up: "printf '\\nreplication-group-sync yes\\n' >> kvrocks.conf"}
  arguments:
    count: [1, 100, 3000]
    size: [1, 20000, 4000000]
    millis: [1, 200, 2000]
    option:
      - max-replication-mb 1
      - max-io-mb 1
      - slave-empty-db-before-fullsync yes
      - purge-backup-on-fullsync yes
      - replication-delay-updates 1
      - rocksdb.compression zstd
      - rocksdb.disable_auto_compactions yes
    flush: [flushdb, flushall]
  commands:
    # Each type has its own layout in RocksDB. Scripts, functions and messages replicate through column families of their own.
    - {target: primary, words: 'redis: set volatile 1 px {millis}; hset fading a 1; pexpire fading {millis}'}
    - {target: primary, words: 'redis: del large; setrange large {size} x'}
    - target: primary
      words: >-
        redis: eval "for i = 1, {count} do redis.call('hset', KEYS[1], i, i) redis.call('hdel', KEYS[1], i * 2) end" 1 bulk
    - {target: primary, words: 'redis: multi; incr number; rpush list a b; lmove list queue left right; exec'}
    - {target: primary, words: 'redis: sadd set a b c {count}; spop set; copy set copy replace; rename copy renamed'}
    - {target: primary, words: 'redis: zadd sorted 1 a {count} b; zpopmin sorted; setbit bits {count} 1; pfadd counter {count}'}
    - {target: primary, words: 'redis: json.set document $ [1]; json.arrappend document $ {count}; bf.add filter {count}'}
    - target: primary
      words: >-
        redis: xadd stream maxlen {count} * a 1; xgroup destroy stream g; xgroup create stream g 0; xreadgroup group g a streams stream >
    - {target: primary, words: 'redis: incr number; wait 1 {millis}'}
    - {target: primary, words: 'redis: publish news 1; script load "return 1"; script flush'}
    - target: primary
      words: >-
        redis: function load replace "#!lua name=lib\nredis.register_function('one', function() return 1 end)"
    - {target: primary, words: 'redis: del bulk list set sorted stream'}
    # Administration.
    - {target: data, each: true, words: 'redis: config set {option}'}
    - {target: data, words: 'redis: config rewrite'}
    - {target: data, words: 'redis: flushmemtable', housekeeping: true}
    - {target: data, words: 'redis: compact', housekeeping: true}
    - {target: data, words: 'redis: bgsave'}
    - {target: data, words: 'redis: flushbackup'}
    - {target: data, words: 'redis: dbsize scan'}
    - {target: data, words: 'redis: client kill type normal'}
    - {target: data, words: 'redis: client kill type slave; client kill type master'}
    - {target: primary, words: redis-cli -h sentinel-1 -p 26379 sentinel failover mymaster, switchover: true, when: not containers}
    - {target: primary, words: 'redis: {flush}', breaks: [lost_writes, linearizability, split_brain]}
    # The sentinels make it a replica again.
    - {target: replica, words: 'redis: slaveof no one', when: arbiters > 0, breaks: [lost_writes, linearizability, split_brain, failover, switchover]}
  # Keys that expire are left out, because each node drops them by its own clock.
  digest: >-
    redis: eval_ro "local all, call = {}, redis.call
    local read = {string = {'get'}, set = {'smembers'}, hash = {'hgetall'}, list = {'lrange', 0, -1}, zset = {'zrange', 0, -1, 'withscores'},
    stream = {'xrange', '-', '+'}, ['ReJSON-RL'] = {'json.get'}}
    for _, key in ipairs(call('keys', '*')) do if call('pttl', key) == -1 then
    local kind = call('type', key).ok
    local value = read[kind] and call(read[kind][1], key, unpack(read[kind], 2))
    all[#all + 1] = redis.sha1hex(cmsgpack.pack(key, kind, value)) end end
    return #all .. ' keys ' .. redis.sha1hex(table.concat(all))" 0

deployment:
  about: Kvrocks with 2 replicas and 3 sentinels of Redis, down-after-milliseconds 5000, a sync for each write
  # The sentinels must agree and elect a leader, and the clients must then ask them again.
  recovery: 15s
  switchover: redis-cli -h sentinel-1 -p 26379 sentinel failover mymaster
  # This deployment syncs, so slow-disk applies.
  without: {}
  warnings:
    - "use-rsid-psync is on here but off by default, and without it an old primary lacks writes at the end of frozen"
    - "rocksdb.write_options.sync is on here but off by default, and without it all-restart loses writes"
    - with a sync for each write, the sentinels replace a primary whose disk is slow, so slow-disk shows a failover
    - a primary that returns empty before the sentinels notice stays the primary, so volume-lost loses all data
    - the old primary acknowledges writes for about 10 s after `SENTINEL FAILOVER`, so switchover loses them
  unsafe_settings:
    drill: long-cut
    changes:
      story: Replication is asynchronous, so a primary that is isolated acknowledges writes that are lost when it becomes a replica.
