# Patroni with a WAL archive in an object store.
scope: orders
etcd3: {hosts: "192.0.2.1:2379"}
bootstrap:
  dcs:
    postgresql:
      parameters: {archive_mode: "on", archive_timeout: 20s, archive_command: wal-g wal-push %p}
      recovery_conf: {restore_command: wal-g wal-fetch %f %p}
