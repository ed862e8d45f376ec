# Three nodes of MariaDB with Galera.
x-node: &node
  image: firedrill.test/galera:10
  restart: always
  command: [bash, /config/start.sh]
  volumes: [./start.sh:/config/start.sh:ro, ./my.cnf:/config/my.cnf:ro]

x-variables: &variables
  MARIADB_ROOT_PASSWORD: test-secret
  MEMBERS: db1,db2,db3

services:
  db1: {<<: *node, environment: {<<: *variables, BOOTSTRAP: "yes"}}
  db2: {<<: *node, environment: *variables}
  db3: {<<: *node, environment: *variables}
