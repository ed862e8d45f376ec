# The manual's page `advice` explains the fields.
separator: _
shell: |
  export PGUSER="${FIREDRILL_USER:-postgres}" PGPASSWORD="$FIREDRILL_PASSWORD" PGPORT="$FIREDRILL_PORT"
  unset PGHOST PGHOSTADDR
  ask() { psql -XAtw -d postgres "$@"; }
  # Only a failed login, with the status 2, is tried again at the socket. Its error would hide that of a statement.
  sql() { said=$(ask -h 127.0.0.1 -c "$1" 2>&1); case $? in 0) echo "$said" ;; 2) ask -c "$1" ;; *) echo "$said" >&2 && return 1 ;; esac; }
options:
  # Initialisation scripts do not run again, and `postgresql.auto.conf` overrides the other files. The command line overrides both.
  - set:
      - sql: "ALTER SYSTEM SET {option} = '{value}'"
      - sql: SELECT pg_reload_conf()
    read: {sql: "SHOW {option}"}
# A standby without a WAL receiver does not replicate. A login without `pg_read_all_stats` sees no status.
ready: {sql: "SELECT 'ready' WHERE NOT pg_is_in_recovery() OR EXISTS (SELECT FROM pg_stat_wal_receiver WHERE coalesce(status, 'streaming') = 'streaming')", until: [ready]}
is_primary: {sql: "SELECT 'primary' WHERE NOT pg_is_in_recovery()", until: [primary]}
