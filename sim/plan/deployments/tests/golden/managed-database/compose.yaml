# An application with a single database, to which the discovery adds a standby.
services:
  db:
    image: postgres:15
    environment: {POSTGRES_PASSWORD: secret-of-tests}
  app:
    image: firedrill.test/patroni:15
    entrypoint: [sleep, infinity]
    environment: {PGHOST: db, PGUSER: postgres, PGPASSWORD: secret-of-tests}

x-firedrill:
  test: app psql --command 'select 1'
