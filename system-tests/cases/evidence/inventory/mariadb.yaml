# OPTIONS can leave something out of the dump.
x-firedrill:
  set_up: ["db mariadb -uapp -psecond-secret shop -e 'create table orders select seq, _utf8mb4 0xf09f918d sign from seq_1_to_40'"]
  drills:
    restore:
      every: 10s
      backup: ["tools mariadb-dump -uapp -hdb --single-transaction ${OPTIONS:-} shop > /tmp/dump"]
      commands: [tools mariadb -uapp -hdb shop < /tmp/dump]
services:
  db:
    image: mariadb:10
    environment: {MARIADB_ROOT_PASSWORD: first-secret, MARIADB_DATABASE: shop, MARIADB_USER: app, MARIADB_PASSWORD: second-secret}
  tools:
    image: mariadb:10
    command: sleep infinity
    environment: {MYSQL_PWD: second-secret}
