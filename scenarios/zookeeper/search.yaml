detection: (tick_ms | default(2000)) * (sync_limit | default(5)) / 1000
settings:
  tick_ms: [200, 500]
  sync_limit: [2]
