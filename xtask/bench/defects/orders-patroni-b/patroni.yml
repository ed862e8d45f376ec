scope: orders
name: orders-1

restapi:
  listen: 10.63.0.11:8008
  connect_address: 10.63.0.11:8008

etcd3:
  hosts: [10.63.0.21:2379, 10.63.0.22:2379, 10.63.0.23:2379]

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
        wal_keep_size: 256MB
        wal_sender_timeout: 10s
        wal_receiver_timeout: 10s
  initdb:
    - encoding: UTF8
    - data-checksums

postgresql:
  listen: 10.63.0.11:5432
  connect_address: 10.63.0.11:5432
  data_dir: /srv/orders/15
  bin_dir: /usr/lib/postgresql/15/bin
  authentication:
    superuser: {username: postgres, password: orders-example-admin}
    replication: {username: standby, password: orders-example-standby}
  pg_hba:
    - local all all peer
    - host all all 10.63.0.0/16 scram-sha-256
    - host replication standby 10.63.0.0/24 scram-sha-256
