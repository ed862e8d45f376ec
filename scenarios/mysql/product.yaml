name: MySQL
rank: 40
protocol: mysql
programs: [mysqld]
port: 3306
typical: true
logins: {schemes: [mysql]}
access: {refuses_host: [is not allowed to connect]}
release: {flag: --version}
asynchronous: true
fills_disk: true
# A replica gives up after a number of attempts, which last 10 minutes by default in MySQL 8.4.
long_outage: 15m
files:
  of: MySQL or MariaDB
  words: mysql mysqld mariadb galera xtradb pxc proxysql innodbcluster
  names: "*.cnf my.ini"
  keys: "[mysqld] [mariadb] [galera] innodb_* wsrep_* gtid_mode binlog_format MYSQL_* MARIADB_* auth.replicationUser secondary"
audit:
  same: [binlog_format, character_set_server, log_bin, lower_case_table_names, max_allowed_packet, max_connections, sql_mode, time_zone]
  everywhere: [enabled-event, login]
  risks:
    - {option: slave_skip_errors, is: 'all|[\d,]+', means: "a replica drops the changes that it cannot apply, and goes on with other data than its primary"}
    - {option: slave_exec_mode, is: idempotent, means: a replica hides the errors that would show that its data differs}
    - {option: binlog_format, is: statement, means: a statement that is not deterministic gives a replica other data than its primary}
    - {option: innodb_doublewrite, is: "off", means: a power loss can leave a torn page that recovery cannot repair}
    - {option: MEMORY-table, is: ".+", means: a restart empties this table}
    - {option: MyISAM-table, is: ".+", means: "a crash can corrupt this table, and Galera does not replicate it by default"}
signs:
  - {kind: torn-relay-log, log: [Relay log read failure], means: "cannot read its relay log, and replicates only after `RESET REPLICA`", explains: [redundancy, outage]}
advice:
  - change: Set `innodb_flush_log_at_trx_commit=1`, so that a commit is on the disk before it is acknowledged.
    cost: Each commit then waits for the disk.
    helps: [not-stored, lost-in-restart]
    edits: [{find: '(innodb[-_]flush[-_]log[-_]at[-_]trx[-_]commit\s*=\s*(?:\$\{\w+:?-)?)[02]\b', to: "${1}1"}]
  - change: Set `sync_binlog=1`, so that a power loss takes nothing from the binary log. MariaDB's default is 0.
    cost: Each commit then waits for a second sync.
    helps: [not-stored, lost-in-restart, fatal error 1236]
    edits: [{find: '(sync[-_]binlog\s*=\s*)(?:[02-9]|\d\d+)\b', to: "${1}1"}]
  - change: Set `relay_log_recovery=ON`, so that a replica fetches its relay log anew after a crash.
    cost: The primary must still have those binary logs.
    helps: [torn-relay-log]
# These statements need MySQL 8.0.26 or later.
standby:
  shell: |
    password=${MYSQL_ROOT_PASSWORD:-$(cat "${MYSQL_ROOT_PASSWORD_FILE:-/dev/null}")}
    sql() { MYSQL_PWD=$password mysql --user root --skip-column-names "$@"; }
  prepare: sql -e "SET sql_log_bin = 0; CREATE USER IF NOT EXISTS standby@'$FIREDRILL_STANDBY'; GRANT ALL ON *.* TO standby@'$FIREDRILL_STANDBY'"
  follow: |
    unset MYSQL_PWD
    from="--host $FIREDRILL_PRIMARY --port $FIREDRILL_PORT --user standby"
    names=$(mysql $from -Ne "SHOW DATABASES WHERE \`Database\` NOT IN ('mysql', 'sys', 'information_schema', 'performance_schema')")
    mysqldump $from --source-data --single-transaction --routines --set-gtid-purged=OFF --databases ${names:-mysql} > /tmp/standby.sql
    sql -e "STOP REPLICA; SET GLOBAL server_id = 4242, GLOBAL read_only = ON;
      CHANGE REPLICATION SOURCE TO source_host = '$FIREDRILL_PRIMARY', source_port = $FIREDRILL_PORT, source_user = 'standby'"
    sql < /tmp/standby.sql
    mysqldump $from --no-create-info --insert-ignore --skip-add-locks --set-gtid-purged=OFF mysql user db tables_priv global_grants | sql mysql
    sql -e 'FLUSH PRIVILEGES; START REPLICA'
  promote: sql -e 'STOP REPLICA; RESET REPLICA ALL; SET GLOBAL read_only = OFF'
  demote: sql -e 'SET GLOBAL super_read_only = ON'
