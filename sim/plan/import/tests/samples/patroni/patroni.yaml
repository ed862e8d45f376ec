scope: orders
name: orders-a
restapi:
  listen: 0.0.0.0:8008
  connect_address: 192.0.2.21:8008
etcd3:
  hosts: 192.0.2.1:2379,192.0.2.2:2379,192.0.2.3:2379
bootstrap:
  dcs:
    ttl: 20
    loop_wait: 5
    retry_timeout: 5
    synchronous_mode: true
    postgresql:
      use_pg_rewind: true
      parameters:
        wal_keep_size: 64MB
        shared_buffers: 8GB
        shared_preload_libraries: pg_stat_statements
        archive_command: upload --key Canary-4711 %p
  initdb:
    - data-checksums
postgresql:
  listen: 0.0.0.0:5432
  connect_address: 192.0.2.21:5432
  data_dir: /srv/orders
  authentication:
    superuser:
      username: admin
      password: Canary-4711
  pg_hba:
    - host all all 192.0.2.0/24 scram-sha-256
tags:
  nofailover: false
