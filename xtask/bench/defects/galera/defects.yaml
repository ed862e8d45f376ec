about: Three nodes of MariaDB with Galera, in Compose.
batch: studied
servers: [galera]
from: [compose.yaml]
options: [--real, --rto, 30s, --rpo, 0s]
defects:
  bootstrap-at-every-start:
    about: The first node tries to found the cluster at every start. Galera refuses that after a restart, so the node never returns.
    source: bitnami/bitnami-docker-mariadb-galera#52
    changes:
      - {file: start.sh, cured: " && is_first_start; then", weak: "; then"}
  two-nodes:
    about: The cluster has two nodes. When one fails, the other has no majority and refuses all queries.
    source: https://stackoverflow.com/questions/40653238
    cause: quorum
    changes:
      - {file: compose.yaml, cured: "db1,db2,db3", weak: "db1,db2"}
      - {file: compose.yaml, cured: "  db3: {<<: *node, environment: *variables}\n", weak: ""}
