# PostgreSQL with one standby. Both servers get the lines in SETTINGS, and the standby's base backup gets the options in SLOT.
x-server: &server
  image: postgres:15
  restart: always
  user: postgres
  environment: {PGDATA: /data/own}
  volumes: [/data]
  entrypoint: [sh, -c, '[ -s "$$PGDATA/PG_VERSION" ] || eval "$$0"; exec postgres -h "*" -c shared_buffers=16MB']
services:
  first:
    <<: *server
    command:
      - >-
        initdb && printf "host %s all all trust\n" all replication >> "$$PGDATA/pg_hba.conf" &&
        echo "${SETTINGS:-}" >> "$$PGDATA/postgresql.conf"
  second:
    <<: *server
    command: ['until pg_basebackup -h first -D "$$PGDATA" --checkpoint fast --write-recovery-conf ${SLOT:-}; do sleep 1; done']
