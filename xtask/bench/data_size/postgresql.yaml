# PostgreSQL with a standby that copies its primary whenever it has no data. A crash leaves the writes of 1,000 s to replay.
x-server: &server
  image: postgres:15
  restart: always
  user: postgres
  environment: {PGDATA: /data/own}
  entrypoint:
    - sh
    - -c
    - |
      [ -s "$$PGDATA/PG_VERSION" ] || eval "$$0"
      exec postgres -h '*' -c max_wal_size=1TB -c checkpoint_timeout=1000 -c checkpoint_completion_target=0
services:
  primary:
    <<: *server
    command: ['initdb && printf "host %s all all trust\n" all replication >> "$$PGDATA/pg_hba.conf"']
    volumes: ["primary:/data"]
  standby:
    <<: *server
    command: ['until pg_basebackup -h primary -D "$$PGDATA" --checkpoint fast --write-recovery-conf; do sleep 1; done']
    volumes: ["standby:/data"]
volumes: {primary: {}, standby: {}}
