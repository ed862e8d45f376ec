# The replica leaves out SKIP events of the binary log whenever it starts again.
x-db: &db
  image: mariadb:10
  restart: always
  environment: {MARIADB_ROOT_PASSWORD: first-secret, MARIADB_DATABASE: shop, MARIADB_USER: app, MARIADB_PASSWORD: second-secret}
services:
  a:
    <<: *db
    entrypoint: [sh, -c]
    command:
      - |
        printf '%s\n' "set sql_log_bin = 0;" "grant replication slave on *.* to 'app'@'%';" "flush privileges;" > /tmp/start.sql
        docker-entrypoint.sh mariadbd --bootstrap < /dev/null
        exec mariadbd --server-id 1 --log-bin=log --binlog-format ROW --init-file /tmp/start.sql
  b:
    <<: *db
    entrypoint: [sh, -c]
    command:
      - |
        echo "change master to master_host='a', master_user='app', master_password='$$MARIADB_PASSWORD', master_connect_retry=1, master_use_gtid=no;" > /tmp/start.sql
        [ ! -e /data/master.info ] || echo "set global sql_slave_skip_counter = ${SKIP:-0};" > /tmp/start.sql
        echo "start slave;" >> /tmp/start.sql
        docker-entrypoint.sh mariadbd --bootstrap < /dev/null
        exec mariadbd --server-id 2 --read-only --skip-slave-start --init-file /tmp/start.sql
