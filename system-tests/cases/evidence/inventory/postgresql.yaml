# OPTIONS can leave something out of the dump.
x-firedrill:
  set_up:
    - "db psql -U postgres shop -c 'create table \"Orders\" (id serial, amount int); insert into \"Orders\" (amount) select generate_series(1, 40)'"
    - "db psql -U postgres shop -c 'create user clerk; grant select on \"Orders\" to clerk; select lo_create(0)'"
  drills:
    restore:
      every: 10s
      backup: ["tools pg_dump ${OPTIONS:-} --file /tmp/dump"]
      commands: [tools createuser clerk, tools psql --file /tmp/dump]
services:
  db:
    image: postgres:15
    environment: {POSTGRES_DB: shop, POSTGRES_HOST_AUTH_METHOD: trust}
  tools:
    image: postgres:15
    command: sleep infinity
    environment: {PGHOST: db, PGUSER: postgres, PGDATABASE: shop}
