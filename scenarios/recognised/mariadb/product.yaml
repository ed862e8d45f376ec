name: MariaDB
rank: 50
protocol: mysql
programs: [mariadbd]
poses_as: [mysqld]
port: 3306
logins: {schemes: [mysql, mariadb]}
release: {flag: --version}
asynchronous: true
fills_disk: true
# A replica gives up after a number of attempts, which last 10 minutes by default in MySQL 8.4.
long_outage: 15m
size: {rates: {replay: 50MB/s, import: 30MB/s}}
advice_from: mysql
standby:
  # With a binary log, only an administrator could create triggers and functions.
  arguments: [--log-bin, --log-bin-trust-function-creators]
  shell: |
    file=${MARIADB_ROOT_PASSWORD_FILE:-${MYSQL_ROOT_PASSWORD_FILE:-/dev/null}}
    password=${MARIADB_ROOT_PASSWORD:-${MYSQL_ROOT_PASSWORD:-$(cat "$file")}}
    client=$(command -v mariadb || command -v mysql) dump=$(command -v mariadb-dump || command -v mysqldump)
    sql() { MYSQL_PWD=$password "$client" --user root --skip-column-names "$@"; }
  prepare: sql -e "SET sql_log_bin = 0; CREATE USER IF NOT EXISTS standby@'$FIREDRILL_STANDBY'; GRANT ALL ON *.* TO standby@'$FIREDRILL_STANDBY'"
  follow: |
    unset MYSQL_PWD
    from="--host $FIREDRILL_PRIMARY --port $FIREDRILL_PORT --user standby --skip-ssl"
    names=$("$client" $from -Ne "SHOW DATABASES WHERE \`Database\` NOT IN ('mysql', 'sys', 'information_schema', 'performance_schema')")
    "$dump" $from --master-data --single-transaction --routines --databases ${names:-mysql} > /tmp/standby.sql
    sql -e "STOP SLAVE; SET GLOBAL server_id = 4242, read_only = ON;
      CHANGE MASTER TO master_host = '$FIREDRILL_PRIMARY', master_port = $FIREDRILL_PORT, master_user = 'standby', master_ssl = 0"
    sql < /tmp/standby.sql
    "$dump" $from --system=users --insert-ignore | sql --force || true
    sql -e 'START SLAVE'
  promote: sql -e 'STOP SLAVE; RESET SLAVE ALL; SET GLOBAL read_only = OFF'
  # `read_only` does not stop `root`, whose new sessions the second setting does stop.
  demote: sql -e 'SET GLOBAL read_only = ON; SET GLOBAL TRANSACTION READ ONLY'
