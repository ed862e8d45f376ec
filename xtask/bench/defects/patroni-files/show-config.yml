ttl: 20
loop_wait: 2
retry_timeout: 6
primary_start_timeout: 0
failsafe_mode: true
synchronous_mode: true
synchronous_mode_strict: true
postgresql:
  use_pg_rewind: true
  parameters:
    wal_log_hints: "on"
    wal_keep_size: 128MB
