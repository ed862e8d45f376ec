image: valkey/valkey:9
# `none`, `hook` for a preStop hook, or `sigterm` for `shutdown-on-sigterm failover`.
handOver: none
gracePeriod: 10
# Whether a disruption budget lets drains evict only one pod at a time.
budget: true
