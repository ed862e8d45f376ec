name: MariaDB
rank: 50
protocol: mysql
programs: [mariadbd]
poses_as: [mysqld]
port: 3306
logins: {schemes: [mysql, mariadb]}
release: {flag: --version}
asynchronous: true
consistency:
  promises:
    - {when: {isolation: [serializable]}, model: serializable, source: MariaDB's reference of SET TRANSACTION}
    - when: {isolation: [repeatable read], innodb_snapshot_isolation: ["on"]}
      model: snapshot_isolation
      source: MariaDB's reference of innodb_snapshot_isolation
    - {when: {isolation: [read committed, repeatable read]}, model: read_committed, source: MariaDB's reference of SET TRANSACTION}
    - {model: read_uncommitted, source: MariaDB's reference of SET TRANSACTION}
fills_disk: true
# A replica gives up after a number of attempts, which last 10 minutes by default in MySQL 8.4.
long_outage: 15m
size: {rates: {import: 17MB/s, replay: 110MB/s}}
whole:
  - statement: show global variables
    guarantees:
      innodb_flush_log_at_trx_commit: ["0", "2", "1|3"]
      sync_binlog: ["0", '[2-9]|\d\d+', "1"]
      log_bin: ["off", "on"]
      rpl_semi_sync_master_enabled: ["off", "on"]
advice_from: mysql
standby:
  # With a binary log, only an administrator could create triggers and functions.
  arguments: [--log-bin, --log-bin-trust-function-creators]
  # No application can depend on a random password, so a known one can take its place.
  variables:
    MARIADB_RANDOM_ROOT_PASSWORD: &known
      MARIADB_RANDOM_ROOT_PASSWORD: ""
      MYSQL_RANDOM_ROOT_PASSWORD: ""
      MARIADB_ROOT_PASSWORD_FILE: ""
      MARIADB_ROOT_PASSWORD: Not-random-4242
    MYSQL_RANDOM_ROOT_PASSWORD: *known
  shell: |
    password=${MARIADB_ROOT_PASSWORD:-$(cat "${MARIADB_ROOT_PASSWORD_FILE:-/dev/null}")}
    password=${password:-${MYSQL_ROOT_PASSWORD:-$(cat "${MYSQL_ROOT_PASSWORD_FILE:-/dev/null}")}}
    client=$(command -v mariadb || command -v mysql) dump=$(command -v mariadb-dump || command -v mysqldump)
    unset MYSQL_PWD
    unsupported() { echo "unsupported: $1" && exit 1; }
    # Options override the host and the password that variables or files name for the application.
    sql() { "$client" $own --user root --password="$password" --skip-column-names "$@"; }
    own='--host localhost --protocol socket'
    # The client does not know a socket that only the server's options name.
    sql -e 'DO 0' 2> /dev/null || own="--host 127.0.0.1 --protocol tcp --port $FIREDRILL_PORT"
  prepare: |
    [ -z "${MARIADB_ROOT_PASSWORD_HASH:-}${MARIADB_ROOT_PASSWORD_HASH_FILE:-}" ] ||
      unsupported 'a standby needs MARIADB_ROOT_PASSWORD in the place of MARIADB_ROOT_PASSWORD_HASH'
    has_log=$(sql -e 'SELECT @@log_bin' 2> /dev/null) ||
      { echo "$(sql -e 'DO 0' 2>&1 | tail -n 1), with MARIADB_ROOT_PASSWORD" && exit 1; }
    [ "$has_log" = 1 ] || unsupported 'the script that starts the server must give it --log-bin'
    sql -e "SET sql_log_bin = 0; CREATE USER IF NOT EXISTS standby@'$FIREDRILL_STANDBY'; GRANT ALL ON *.* TO standby@'$FIREDRILL_STANDBY'"
  follow: |
    tls=$(sql -e "SHOW VARIABLES LIKE 'require_secure_transport'")
    case $tls in *ON) tls=1 ;; *) tls=0 ;; esac
    from="--no-defaults --host $FIREDRILL_PRIMARY --port $FIREDRILL_PORT --user standby --skip-ssl-verify-server-cert --ssl=$tls"
    names=$("$client" $from -Ne "SHOW DATABASES WHERE \`Database\` NOT IN ('mysql', 'sys', 'information_schema', 'performance_schema')")
    "$dump" $from --master-data --single-transaction --routines --databases ${names:-mysql --ignore-table mysql.global_priv} > /tmp/standby.sql
    sql -e "STOP SLAVE; SET GLOBAL server_id = 4242, read_only = ON;
      CHANGE MASTER TO master_host = '$FIREDRILL_PRIMARY', master_port = $FIREDRILL_PORT, master_user = 'standby',
      master_ssl = $tls, master_ssl_verify_server_cert = 0"
    sql < /tmp/standby.sql
    # The image gives `healthcheck` another password in each container.
    "$dump" $from --system=users --insert-ignore | grep -av '`healthcheck`@' | sql --force || true
    sql -e 'START SLAVE'
  promote: sql -e 'STOP SLAVE; RESET SLAVE ALL; SET GLOBAL read_only = OFF'
  # `read_only` does not stop `root`. The second setting stops its new sessions, and triggers stop those that are open.
  demote: |
    sql -e 'SET GLOBAL read_only = ON; SET GLOBAL TRANSACTION READ ONLY'
    refusal='SIGNAL SQLSTATE "HY000" SET MYSQL_ERRNO = 1290, MESSAGE_TEXT = "The MariaDB server is running with the --read-only option";'
    { echo "SET SESSION TRANSACTION READ WRITE; SET sql_log_bin = 0, lock_wait_timeout = 1, sql_mode = '';"
      sql -e "SELECT CONCAT('CREATE TRIGGER \`', table_schema, '\`.firedrill_', verb, MD5(table_name), ' BEFORE ', verb,
          ' ON \`', table_schema, '\`.\`', table_name, '\` FOR EACH ROW $refusal')
        FROM information_schema.tables, (SELECT 'INSERT' verb UNION SELECT 'UPDATE' UNION SELECT 'DELETE') verbs
        WHERE table_type = 'BASE TABLE' AND table_schema <> 'mysql'
          AND table_schema IN (SELECT db FROM information_schema.processlist WHERE user = 'root')"
    } | sql --force || true
advice:
  - change: Set `rpl_semi_sync_master_enabled=ON`, `rpl_semi_sync_slave_enabled=ON` and `rpl_semi_sync_master_wait_point=AFTER_SYNC`, so that a commit waits until a replica has it.
    cost: Each commit then waits for a replica, until `rpl_semi_sync_master_timeout` turns that off after 10 s.
    rollout:
      requires: Every node needs all three values. A replica acknowledges only once its I/O thread has restarted. Commits are protected only while `Rpl_semi_sync_master_status` is `ON`.
      source: https://github.com/mariadb-corporation/mariadb-docs/blob/main/server/ha-and-performance/standard-replication/semisynchronous-replication.md
    needs: "replicas > 0 and 'galera' not in profiles"
    helps: [not-replicated, stale-primary]
    edits:
      - {option: rpl_semi_sync_master_enabled, to: "ON", default: "OFF"}
      - {option: rpl_semi_sync_slave_enabled, to: "ON", default: "OFF"}
      - {option: rpl_semi_sync_master_wait_point, to: AFTER_SYNC, default: AFTER_COMMIT}
  - change: Set `rpl_semi_sync_master_timeout={time}`, so that the primary stops waiting for a replica that is away.
    cost: Until a replica is back, the loss of the primary then takes the commits that only it has.
    rollout:
      source: https://github.com/mariadb-corporation/mariadb-docs/blob/main/server/ha-and-performance/standard-replication/semisynchronous-replication.md
    needs: "replicas > 0 and rpo > 0 and 'galera' not in profiles"
    values: {time: {usual: 10000, formula: "[[rto // 3, 1] | max, 10] | min * 1000"}}
    helps: [needs-replica]
    edits: [{option: rpl_semi_sync_master_timeout, to: "{time}", above: "{time}"}]
  - change: Set `innodb_snapshot_isolation=ON`, so that a transaction cannot change a row that has changed since its snapshot.
    cost: Such a transaction then fails with error 1020, and the application must retry it.
    rollout:
      requires: The variable needs at least MariaDB 10.6.18, 10.11.8 or 11.4.2. The application must already retry transactions that fail with error 1020. Only new sessions get the value.
      source: https://github.com/mariadb-corporation/mariadb-docs/blob/main/server/server-usage/storage-engines/innodb/innodb-system-variables.md
    needs: "'galera' not in profiles"
    helps: ["snapshot-anomaly: isolation=repeatable read + needs=snapshot_isolation"]
    edits: [{option: innodb_snapshot_isolation, to: "ON"}]
