# The image supplies only the users and the C library. The programs are those of the machine.
services:
  db:
    image: redis:7
    restart: always
    user: redis
    volumes: ["/usr:/usr:ro", "./tls:/tls:ro"]
    configs: [{source: users, target: /users.sql}]
    entrypoint: [sh, -ec]
    command:
      - |
        [ -d db ] || mariadb-install-db --no-defaults --datadir=/data/db --skip-test-db > /dev/null
        exec /usr/sbin/mariadbd --no-defaults --datadir=/data/db --socket=/tmp/db --init-file=/users.sql --skip-name-resolve \
          --ssl-cert=/tls/server.crt --ssl-key=/tls/server.key --require-secure-transport
configs:
  users:
    content: |
      CREATE USER IF NOT EXISTS 'app'@'%' IDENTIFIED BY 'first-secret';
      GRANT ALL ON *.* TO 'app'@'%';
