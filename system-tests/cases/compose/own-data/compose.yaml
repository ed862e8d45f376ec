# With KIND=unlogged, a crash empties the table of the orders. The worker deletes the jobs by itself.
x-client: &client
  image: postgres:15
  environment: {PGHOST: db, PGUSER: postgres, PGPASSWORD: made-up}
  entrypoint: [sh, -c]

services:
  db:
    image: postgres:15
    restart: always
    environment: {POSTGRES_PASSWORD: made-up}
    volumes: [/var/lib/postgresql/data]
  migrate:
    <<: *client
    command:
      - |
        until pg_isready -q; do sleep 0.5; done
        psql -c "create ${KIND:-} table orders as select generate_series(1, 500) id" -c "create table jobs as select generate_series(1, 500) id"
    x-firedrill: {role: job}
  worker:
    <<: *client
    restart: always
    command: ['while sleep 6; do psql -c "delete from jobs where id = (select min(id) from jobs)"; done']
    x-firedrill: {role: service}
