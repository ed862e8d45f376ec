scope: shop
name: pg-1
restapi:
  listen: 10.1.0.1:8008
  connect_address: 10.1.0.1:8008
etcd3:
  hosts: 10.1.0.1:2379,10.1.0.2:2379,10.1.0.3:2379
postgresql:
  listen: 10.1.0.1:5432
  connect_address: 10.1.0.1:5432
  data_dir: /var/lib/postgresql/15/shop
  authentication:
    superuser: {username: postgres, password: test-superuser}
    replication: {username: replicator, password: test-replication}
