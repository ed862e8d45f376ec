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
