# Three nodes of MariaDB with Galera. Run each on a machine of its own.
x-node: &node
  image: ${IMAGE:?name an image with MariaDB, Galera and rsync}
  restart: always
  user: mysql
  init: true
  stop_grace_period: 30s
  entrypoint: [bash, /config/start.sh]
  volumes: [/data, "./start.sh:/config/start.sh:ro", "./notify.sh:/config/notify.sh:ro", "./my.cnf:/config/my.cnf:ro"]
  environment:
    MARIADB_ROOT_PASSWORD: ${PASSWORD:?choose a password}
    MEMBERS: 172.31.0.11,172.31.0.12,172.31.0.13

services:
  db1: {<<: *node, networks: {default: {ipv4_address: 172.31.0.11}}}
  db2: {<<: *node, networks: {default: {ipv4_address: 172.31.0.12}}}
  db3: {<<: *node, networks: {default: {ipv4_address: 172.31.0.13}}}

networks:
  default:
    ipam:
      config: [{subnet: 172.31.0.0/24}]

x-firedrill:
  accept:
    disk-hangs:
      reason: Flow control makes all nodes wait for the slowest (https://mariadb.com/docs/galera-cluster/galera-management/performance-tuning/flow-control-in-galera-cluster)
      rto: 45s
