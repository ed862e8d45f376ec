#!/bin/sh
# Runs before a data node is stopped. A primary hands its role to a replica, through the sentinels if there are any.
server() { "$CLI" ${PASSWORD:+--no-auth-warning -a "$PASSWORD"} "$@"; }
until_deadline() {
  while [ "$(date +%s%3N)" -lt "$deadline" ]; do
    "$@" && return
    sleep 0.1
  done
  return 1
}
is_replica() { [ "$(server role | head -n 1)" = slave ]; }
replicas_have_all() {
  info=$(server info replication | tr -d '\r')
  ! echo "$info" | grep '^slave[0-9]' | grep -qv "offset=$(echo "$info" | sed -n 's/^master_repl_offset://p'),"
}
primary() { "$CLI" -h "$sentinel" -p 26379 sentinel get-master-addr-by-name "$GROUP" | head -n 1; }
has_moved() { new=$(primary) && [ -n "$new" ] && [ "$new" != "$old" ]; }

is_replica && exit
deadline=$(($(date +%s%3N) + MILLISECONDS))
# The model asks the first sentinel too. Which one leads matters, because its own clients learn of the new primary last.
sentinel=$(echo "$SENTINELS" | tr ' ' '\n' | sort | head -n 1)
if [ -z "$sentinel" ]; then
  server failover timeout "$MILLISECONDS" && until_deadline is_replica &&
    until_deadline sh -c "'$CLI' info replication | grep -q no-failover"
else
  old=$(primary)
  # A ping that reaches only one of the replicas after the promotion would make the other need a full copy.
  period=$(server config get repl-ping-replica-period | tail -n 1)
  server config set repl-ping-replica-period 86400
  server client pause "$MILLISECONDS" write
  until_deadline replicas_have_all && "$CLI" -h "$sentinel" -p 26379 sentinel failover "$GROUP" &&
    until_deadline has_moved && server replicaof "$new" 6379
  server client unpause
  server config set repl-ping-replica-period "$period"
fi
# Without this, the node would come back as a second primary.
server config rewrite
