# Measures MySQL or MariaDB with one table whose rows have a key and 200 bytes of text. A copy of its files has no rate of its own.
PATH=$PATH:/usr/sbin
client=$(command -v mariadb || echo mysql)
needs "$SERVER" "$client"
sql() { "$client" --no-defaults --socket "$PWD/socket" --user root --skip-column-names "$@"; }
own=(--no-defaults --datadir="$PWD/data")
serve() {
  "$SERVER" "${own[@]}" --socket="$PWD/socket" --skip-networking --loose-mysqlx=off --log-bin=binary --server-id=1 \
    --innodb-buffer-pool-size=$((3 * BYTES)) --loose-innodb-log-file-size=$((3 * BYTES)) --loose-innodb-redo-log-capacity=$((3 * BYTES)) \
    --innodb-adaptive-flushing=off --innodb-max-dirty-pages-pct-lwm=0 &
  await sql -e 'select 1'
}

case $("$SERVER" --version) in
  *MariaDB*) mariadb-install-db "${own[@]}" --auth-root-authentication-method=normal ;;
  *) "$SERVER" "${own[@]}" --initialize-insecure ;;
esac
serve
sql -e 'create database d; create table d.t (k bigint primary key, v text)'
rows=$((BYTES / 245000 * 1000))
seq "$rows" | awk '{ printf "%s(%d, \"%0200d\")%s", NR % 1000 == 1 ? "insert into d.t values " : "", NR, NR, NR % 1000 ? "," : ";\n" }' > dump
begin
sql < dump
report import "$(stat -c %s data/d/t.ibd)" "$(elapsed)"

log=$(sql --raw -e 'show engine innodb status' | awk '/^Log sequence number/ { last = $NF } /^Last checkpoint at/ { printf "%.0f", last - $NF }')
crash
begin
serve
report replay "$log" "$(elapsed)"
