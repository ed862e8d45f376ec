scope: shop
name: pg1
restapi: {listen: "10.5.0.1:8008", connect_address: "10.5.0.1:8008"}
etcd3: {hosts: "10.5.0.1:2379,10.5.0.2:2379,10.5.0.3:2379"}
bootstrap:
  method: initdb
  dcs: {ttl: 60, loop_wait: 10, retry_timeout: 10}
postgresql:
  listen: 10.5.0.1:5432
  connect_address: 10.5.0.1:5432
  data_dir: /srv/shop
  parameters: {shared_buffers: 16MB, archive_mode: "on", archive_command: /bin/true}
  authentication:
    superuser: {username: postgres, password: secret-of-tests}
    replication: {username: replicator, password: secret-of-tests}
