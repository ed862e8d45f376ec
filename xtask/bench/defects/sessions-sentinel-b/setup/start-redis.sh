#!/bin/sh
set -eu

# Prints the peer that is the primary. A new installation has no peers yet, and gets FIRST_PRIMARY.
find_primary() {
  while :; do
    answered=no
    for peer in $PEERS; do
      role=$(REDISCLI_AUTH=$REDIS_PASSWORD timeout 1 redis-cli -h "$peer" role 2>/dev/null | head -n 1)
      if [ "$role" = master ]; then echo "$peer"; return; fi
      if [ -n "$role" ]; then answered=yes; fi
    done
    if [ $answered = no ]; then echo "${FIRST_PRIMARY:-}"; return; fi
    sleep 1
  done
}

if [ ! -s /data/redis.conf ]; then
  primary=$(find_primary)
  {
    cat /setup/redis.conf
    echo "requirepass $REDIS_PASSWORD"
    echo "masterauth $REDIS_PASSWORD"
    if [ -n "$primary" ]; then echo "replicaof $primary 6379"; fi
  } > /data/redis.conf.new
  sync /data/redis.conf.new
  mv /data/redis.conf.new /data/redis.conf
  sync /data
fi
# A power loss can tear the last write, and the server then refuses to start.
echo y | redis-check-aof --fix /data/appendonlydir/appendonly.aof.manifest || true
exec docker-entrypoint.sh redis-server /data/redis.conf
