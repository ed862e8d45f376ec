# HAProxy prefers one of two poolers. By default it checks only the database, and with CHECKS=pooler the poolers themselves.
x-tools: &tools {image: "firedrill.test/pgtools:15", restart: always, user: postgres, init: true, entrypoint: [sh, -ec]}
x-pooler: &pooler
  <<: *tools
  configs: [pooler.ini]
  command: ['echo \"postgres\" \"\" > /tmp/users; exec pgbouncer /pooler.ini']
services:
  db:
    <<: *tools
    volumes: [/data]
    command:
      - |
        [ -d /data/pg ] || { initdb -N /data/pg && echo 'host all all all trust' >> /data/pg/pg_hba.conf; }
        exec postgres -D /data/pg -k /tmp -h '*'
  first: *pooler
  spare: *pooler
  gate:
    <<: *tools
    configs: [gate.cfg]
    environment: {CHECKS: "${CHECKS:-database}"}
    depends_on: [db, first, spare]
    command: ['exec haproxy -db -f /gate.cfg']
configs:
  pooler.ini:
    content: |
      [databases]
      * = host=db
      [pgbouncer]
      listen_addr = *
      unix_socket_dir =
      auth_type = trust
      auth_file = /tmp/users
      server_login_retry = 1
  gate.cfg:
    content: |
      global
        maxconn 100
        nbthread 1
      listen writes
        bind :5432
        timeout connect 1s
        timeout client 1h
        timeout server 1h
      .if streq("$$CHECKS",pooler)
        default-server check inter 1s
      .else
        default-server check inter 1s addr db port 5432
      .endif
        server first first:6432
        server spare spare:6432 backup
