# Each start creates a replication slot. With NAME=random, the slot has a new name each time.
services:
  db:
    image: postgres:15
    restart: always
    environment: {POSTGRES_PASSWORD: made-up}
    entrypoint: [sh, -c]
    command:
      - |
        name="'feed'"
        [ ${NAME:-fixed} = fixed ] || name="md5(random()::text)"
        (
          until pg_isready -q -h 127.0.0.1; do sleep 0.2; done
          PGPASSWORD=made-up psql -h 127.0.0.1 -U postgres -c "select pg_create_physical_replication_slot($$name)"
        ) &
        exec docker-entrypoint.sh postgres
