# The application keeps one session of root, which `read_only` would not stop.
x-firedrill:
  drills: {failover_takes: 5s, application_within: 30s}
  set_up: ["db mariadb -u root -pmade-up-word -e \"grant all on *.* to root@'%' identified by 'made-up-word'\""]
  test: app echo 'insert into orders values (1);' >> /tmp/input; sleep 0.5; ! grep ERROR /tmp/output
services:
  db:
    image: mariadb:10
    environment: {MARIADB_ROOT_PASSWORD: made-up-word, MARIADB_DATABASE: shop, MARIADB_USER: shop, MARIADB_PASSWORD: other-word}
  app:
    image: mariadb:10
    environment: {MYSQL_PWD: made-up-word, MYSQL_HOST: db}
    entrypoint:
      - sh
      - -c
      - |
        until mariadb -u root shop -e 'create table orders (id int)'; do sleep 1; done
        touch /tmp/input; tail -s 0.1 -f /tmp/input | mariadb -u root --force shop > /tmp/output 2>&1
    x-firedrill: {role: service}
