# A failed attempt of the sentinels is repeated after two failover timeouts, and their TILT mode can add 30 s.
recovery: (2 * down_after_ms + 4 * failover_timeout_ms) / 1000 + 120
# Without `use-rsid-psync`, an old primary can keep writes that the others lack.
converges: rsid_psync
settings:
  sync: [false]
commands:
  - {target: primary, words: redis-cli -h sentinel-1 -p 26379 sentinel failover mymaster, switchover: true}
  - {target: data, words: redis-cli -p 6666 compact}
  - {target: data, words: redis-cli -p 6666 bgsave}
  - {target: data, words: redis-cli -p 6666 client kill type normal}
