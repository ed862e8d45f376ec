name: PostgreSQL
rank: 20
protocol: postgresql
programs: [postgres, postmaster]
port: 5432
typical: true
release: {flag: --version}
# With `POSTGRES_HOST_AUTH_METHOD=trust`, the official image has a user without a password.
logins: {user_variables: [POSTGRES_USER], database_variable: POSTGRES_USER, schemes: [postgres]}
log: {promoting: received promote request}
recovery: 60s
rejoins: 40s
stable: 10s
asynchronous: true
fills_disk: true
# The log has segments in reserve. Each round begins a new one, and the rounds end when the server fails or refuses the login.
burst: >-
  export PGPASSWORD="${PGPASSWORD:-${PATRONI_SUPERUSER_PASSWORD:-${POSTGRES_PASSWORD:-}}}" PGUSER="${POSTGRES_USER:-postgres}";
  switch() { timeout 3 psql -w "$@" -c "select pg_logical_emit_message(true, current_user, current_user), pg_switch_wal()"; };
  for round in 1 2 3 4 5 6 7 8; do switch -h 127.0.0.1 || switch || break; done; true
needs_operator:
  - log: the lock file is the remnant of a previous server startup crash
    reason: a crash during PostgreSQL's start left an empty lock file, which must be deleted
audit:
  same: [archive_mode, max_connections, max_wal_senders, shared_preload_libraries, ssl, synchronous_commit, timezone, wal_level]
  everywhere: [logical-slot]
  risks:
    - {option: unlogged-table, is: ".+", means: a crash or a failover empties this table}
    - {option: awaited-lock, is: ".+", means: "if its holder's machine fails, the others wait for `tcp_keepalives_idle`, which is two hours by default"}
    - {option: fsync, is: "off", means: a power loss can corrupt the database}
    - {option: full_page_writes, is: "off", means: a power loss can leave a torn page that recovery cannot repair}
signs:
  - {kind: not-admitted, log: [no pg_hba.conf entry for replication], means: shows that pg_hba.conf does not admit a node for replication, explains: [redundancy, outage]}
  - {kind: diverged, log: [forked off current database system timeline], means: "has WAL that its new primary lacks, and was not rewound", explains: [redundancy]}
  - {kind: wal-removed, log: [has already been removed], means: needs WAL that the primary has removed, explains: [redundancy]}
advice:
  - change: Admit every node for replication in pg_hba.conf, also the one that begins as the primary.
    cost: Each of these addresses may then copy all data.
    helps: [not-admitted]
files:
  words: postgres postgresql postgis timescaledb cnpg repmgr pgpool
  names: postgresql*.conf pg_hba.conf pg_ident.conf recovery.conf repmgr.conf pgpool.conf
  keys: >-
    listen_addresses wal_level shared_buffers max_wal_senders hot_standby primary_conninfo synchronous_commit
    synchronous_standby_names conninfo backend_hostname0 POSTGRES_* POSTGRESQL_* readReplicas auth.postgresPassword
    auth.enablePostgresUser auth.replicationUsername
  help: if it is part of a cluster of Patroni, give the patroni.yml. Otherwise {describe}
standby:
  shell: |
    export PGUSER="${POSTGRES_USER:-postgres}" PGPASSWORD="${POSTGRES_PASSWORD:-}" PGPORT="$FIREDRILL_PORT"
    [ -z "${POSTGRES_USER_FILE:-}" ] || PGUSER=$(cat "$POSTGRES_USER_FILE")
    [ -z "${POSTGRES_PASSWORD_FILE:-}" ] || PGPASSWORD=$(cat "$POSTGRES_PASSWORD_FILE")
    sql() { psql -XAtw -v ON_ERROR_STOP=1 -d postgres -c "$1"; }
  prepare: |
    rules=$(sql 'SHOW hba_file')
    printf '\nhost replication all %s/32 trust\n' "$FIREDRILL_STANDBY" >> "$rules"
    sql 'SELECT pg_reload_conf()'
  before_start: |
    until [ -s "${PGDATA:?the image must name its data folder}/PG_VERSION" ]; do
      pg_basebackup -w -h "$FIREDRILL_PRIMARY" -D "$PGDATA" --checkpoint fast --write-recovery-conf --no-sync || sleep 1
    done
  promote: test "$(sql 'SELECT pg_promote()')" = t
  demote: sql 'ALTER SYSTEM SET default_transaction_read_only = on'; sql 'SELECT pg_reload_conf()'
