# The image supplies only the users and the C library. The programs are those of the machine.
# The database admits only TLS with a client's certificate, and the application's URL has the only login of the pooler.
x-host: &host {image: "redis:7", restart: always, user: redis, volumes: ["/usr:/usr:ro", "./tls:/tls:ro"], entrypoint: [sh, -ec]}
services:
  db:
    <<: *host
    command:
      - |
        PATH=/usr/lib/postgresql/15/bin:$$PATH
        [ -d pg ] || { initdb -U postgres pg && echo 'hostssl all all all trust clientcert=verify-ca' > pg/pg_hba.conf; }
        install -m 600 /tls/server.key /tmp/key
        exec postgres -D pg -k /tmp -h '*' --ssl=on --ssl_cert_file=/tls/server.crt --ssl_key_file=/tmp/key --ssl_ca_file=/tls/ca.crt
  pooler:
    <<: *host
    configs: [pgbouncer.ini]
    command: ['echo \"app\" \"first-secret\" > /tmp/users; exec /usr/sbin/pgbouncer /pgbouncer.ini']
  app:
    image: redis:7
    restart: always
    command: sleep infinity
    environment: {DATABASE_URL: "postgresql://app:first-secret@pooler:6432/postgres"}
    x-firedrill: {role: service}
configs:
  pgbouncer.ini:
    content: |
      [databases]
      * = host=db user=postgres
      [pgbouncer]
      listen_addr = *
      unix_socket_dir = /tmp
      auth_type = scram-sha-256
      auth_file = /tmp/users
      server_tls_sslmode = require
      server_tls_cert_file = /tls/client.crt
      server_tls_key_file = /tls/client.key
