# Patroni in a second site, as a standby cluster.
scope: orders
etcd3: {hosts: "192.0.2.1:2379"}
bootstrap:
  dcs:
    standby_cluster: {host: 198.51.100.7, port: 5432, primary_slot_name: west}
