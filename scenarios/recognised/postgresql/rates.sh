# Measures PostgreSQL with one table whose rows have a key and 200 bytes of text.
for folder in /usr/lib/postgresql/*/bin; do PATH=$PATH:$folder; done
needs postgres initdb pg_ctl psql pg_basebackup
export PGHOST=127.0.0.1 PGPORT=$PORT1 PGUSER=postgres PGPASSWORD=$(od -An -N16 -tx8 /dev/urandom | tr -d ' ')
sql() { psql -XAtw -v ON_ERROR_STOP=1 -c "$1"; }
serve() {
  postgres -D data -h 127.0.0.1 -k "$PWD" -c max_wal_size=1TB -c checkpoint_timeout=1d -c autovacuum=off &
  await grep '^ready' data/postmaster.pid
}
stop() { pg_ctl -D data -m immediate stop; }

initdb --no-sync -A scram-sha-256 -U postgres --pwfile <(echo "$PGPASSWORD") data
serve
sql "create table t (k bigint primary key, v text)"
sql "insert into t select n, rpad(n::text, 200, 'x') from generate_series(1, $((BYTES / 265))) n"
log=$(sql "select pg_current_wal_flush_lsn() - redo_lsn from pg_control_checkpoint()")
stop
begin
serve
report replay "$log" "$(elapsed)"

bytes=$(sql "select sum(pg_database_size(oid)) from pg_database")
begin
pg_basebackup -D copy --checkpoint fast
report copy "$bytes" "$(elapsed)"

sql "copy (select * from t limit 1000000) to stdout" > dump
begin
sql "create table u (like t)" && sql "copy u from stdin" < dump && sql "alter table u add primary key (k)"
took=$(elapsed)
report import "$(sql "select pg_total_relation_size('u')")" "$took"
stop
