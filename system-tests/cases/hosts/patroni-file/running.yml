loop_wait: 3
retry_timeout: 5
ttl: 20
synchronous_mode: true
postgresql:
  use_pg_rewind: true
  parameters:
    wal_log_hints: 'on'
    wal_keep_size: 128MB
