scope: shop
restapi:
  listen: 0.0.0.0:8008
etcd3:
  hosts: etcd1:2379,etcd2:2379,etcd3:2379
bootstrap:
  dcs:
    ttl: 20
    loop_wait: 2
    retry_timeout: 6
    primary_start_timeout: 0
    failsafe_mode: true
    synchronous_mode: true
    synchronous_mode_strict: true
    postgresql:
      use_pg_rewind: true
      remove_data_directory_on_rewind_failure: true
      parameters:
        synchronous_commit: "on"
        wal_keep_size: 128MB
  initdb: [data-checksums]
postgresql:
  listen: 0.0.0.0:5432
  data_dir: /data/postgresql
  authentication:
    superuser:
      username: postgres
      password: test-superuser
    replication:
      username: replicator
      password: test-replication
  basebackup:
    checkpoint: fast
  parameters:
    shared_buffers: 16MB
    unix_socket_directories: /tmp
  pg_hba:
    - local all all peer
    - host all all 0.0.0.0/0 scram-sha-256
    - host replication replicator 127.0.0.1/32 scram-sha-256
    - host replication replicator 172.30.0.11/32 scram-sha-256
    - host replication replicator 172.30.0.12/32 scram-sha-256
    - host replication replicator 172.30.0.13/32 scram-sha-256
