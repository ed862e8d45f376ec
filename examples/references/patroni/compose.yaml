# PostgreSQL with Patroni and etcd. Run each container on a machine of its own, because a machine has only one watchdog.
x-common: &common
  image: ${IMAGE:?name an image with Patroni, PostgreSQL, etcd and a shell}
  restart: always
  user: postgres
  entrypoint: [sh, -c]

x-etcd: &etcd
  <<: *common
  command:
    - >-
      name=$$(uname -n); exec etcd --name $$name --data-dir /data/etcd --pre-vote --heartbeat-interval 500 --election-timeout 2500
      --listen-peer-urls http://0.0.0.0:2380 --initial-advertise-peer-urls http://$$name:2380
      --listen-client-urls http://0.0.0.0:2379 --advertise-client-urls http://$$name:2379
      --initial-cluster etcd1=http://etcd1:2380,etcd2=http://etcd2:2380,etcd3=http://etcd3:2380
  volumes: [/data]

x-db: &db
  <<: *common
  command:
    - >-
      name=$$(uname -n); PATRONI_NAME=$$name PATRONI_RESTAPI_CONNECT_ADDRESS=$$name:8008 PATRONI_POSTGRESQL_CONNECT_ADDRESS=$$name:5432
      exec patroni /config/patroni.yml
  init: true
  stop_grace_period: 30s
  # The user postgres must be allowed to write to this device.
  devices: [/dev/watchdog]
  environment:
    PATRONI_SUPERUSER_USERNAME: postgres
    PATRONI_SUPERUSER_PASSWORD: ${PASSWORD:?choose a password}
    PATRONI_REPLICATION_USERNAME: replicator
    PATRONI_REPLICATION_PASSWORD: ${REPLICATION_PASSWORD:-$PASSWORD}
  volumes: [/data, "./patroni.yml:/config/patroni.yml:ro"]
  depends_on: [etcd1, etcd2, etcd3]

services:
  etcd1: {<<: *etcd, hostname: etcd1, networks: {default: {ipv4_address: 172.30.0.21}}}
  etcd2: {<<: *etcd, hostname: etcd2, networks: {default: {ipv4_address: 172.30.0.22}}}
  etcd3: {<<: *etcd, hostname: etcd3, networks: {default: {ipv4_address: 172.30.0.23}}}
  db1: {<<: *db, hostname: db1, networks: {default: {ipv4_address: 172.30.0.11}}}
  db2: {<<: *db, hostname: db2, networks: {default: {ipv4_address: 172.30.0.12}}}
  db3: {<<: *db, hostname: db3, networks: {default: {ipv4_address: 172.30.0.13}}}

networks:
  default:
    ipam:
      config: [{subnet: 172.30.0.0/24}]

x-firedrill:
  accept:
    disk-hangs: {reason: "Patroni does not test whether its disk answers (https://github.com/patroni/patroni/pull/1331)", rto: fault + 20s}
    partial-cut-replicas:
      reason: A primary without a synchronous replica blocks all writes (https://patroni.readthedocs.io/en/latest/replication_modes.html#synchronous-mode)
      rto: fault + 90s
    clock-jump-in-failover:
      reason: >-
        While etcd does not answer and the old primary is down, its successor must step down
        (https://patroni.readthedocs.io/en/latest/dcs_failsafe_mode.html)
      rto: fault + 30s
