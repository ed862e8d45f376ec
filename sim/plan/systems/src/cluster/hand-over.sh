#!/bin/sh
# Runs before a node of a cluster is stopped. A primary asks a replica to take over, and waits until it has.
server() { "$CLI" -p "$PORT" ${PASSWORD:+--no-auth-warning -a "$PASSWORD"} "$@"; }
replica=$(server info replication | sed -n 's/^slave[0-9]*:ip=\([^,]*\),.*state=online.*/\1/p' | head -n 1)
[ -n "$replica" ] && server -h "$replica" cluster failover || exit 0
# A manual failover gives up after five seconds.
for _ in $(seq 50); do
  [ "$(server role | head -n 1)" = slave ] && exit
  sleep 0.1
done
