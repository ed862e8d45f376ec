# The data lies two folders below its volume, as in postgres:18. The test insists on writing, even on a read-only server.
x-firedrill:
  drills: {failover_takes: 5s, application_within: 30s}
  set_up: ["app psql -c 'create table orders (id bigint)'"]
  test: app psql -h ${TO:-db} -c 'begin read write; insert into orders values (1); commit'
services:
  db:
    image: postgres:15
    command: postgres ${OPTIONS:-}
    environment: {POSTGRES_PASSWORD: made-up-word, PGDATA: /var/lib/postgresql/18/docker}
    volumes: [/var/lib/postgresql]
  app:
    image: postgres:15
    entrypoint: [sh, -c, "echo $$(getent hosts db | cut -d ' ' -f 1) first >> /etc/hosts; exec sleep infinity"]
    environment: {PGHOST: db, PGUSER: postgres, PGPASSWORD: made-up-word}
    depends_on: [db]
    x-firedrill: {role: service}
