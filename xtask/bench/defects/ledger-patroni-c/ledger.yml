scope: ledger

restapi:
  listen: 0.0.0.0:8008

etcd3:
  hosts: [dcs1:2379, dcs2:2379, dcs3:2379]

bootstrap:
  dcs:
    ttl: 20
    loop_wait: 3
    retry_timeout: 6
    primary_start_timeout: 15
    check_timeline: true
    failsafe_mode: true
    synchronous_mode: true
    synchronous_mode_strict: true
    postgresql:
      use_slots: true
      use_pg_rewind: true
      remove_data_directory_on_rewind_failure: true
      remove_data_directory_on_diverged_timelines: true
      parameters:
        synchronous_commit: "on"
        wal_keep_size: 256MB
        wal_sender_timeout: 10s
        wal_receiver_timeout: 10s
  initdb: [data-checksums]

postgresql:
  listen: 0.0.0.0:5432
  data_dir: /data/ledger
  basebackup: {checkpoint: fast}
  parameters:
    shared_buffers: 16MB
    unix_socket_directories: /tmp
  pg_hba:
    - local all all peer
    - host all all all scram-sha-256
    - host replication standby 127.0.0.1/32 scram-sha-256
    - host replication standby ::1/128 scram-sha-256
    - host replication standby 10.65.0.11/32 scram-sha-256
    - host replication standby 10.65.0.12/32 scram-sha-256
    - host replication standby 10.65.0.13/32 scram-sha-256
