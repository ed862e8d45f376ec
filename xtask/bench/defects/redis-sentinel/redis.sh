# Starts Redis. The sentinels record each failover in /data/redis.conf, so only a node with an empty volume chooses its role.
set -eu
first=172.28.0.11

current_primary() {
  for sentinel in 172.28.0.21 172.28.0.22 172.28.0.23; do
    timeout 1 redis-cli -h $sentinel -p 26379 sentinel get-master-addr-by-name shop 2> /dev/null | grep -m 1 -F . && return
  done
  true
}

if [ ! -s /data/redis.conf ]; then
  # A primary that has lost its data waits until another node has taken over.
  while [ "$(current_primary)" = "$ADDRESS" ]; do sleep 1; done
  primary=$(current_primary)
  echo "include /config/common.conf" > /data/new.conf
  [ "${primary:=$first}" = "$ADDRESS" ] || echo "replicaof $primary 6379" >> /data/new.conf
  sync /data/new.conf
  mv /data/new.conf /data/redis.conf
  sync /data
fi
# A power loss can tear the last write, and the server then refuses to start.
echo y | redis-check-aof --fix /data/appendonlydir/appendonly.aof.manifest || true
exec docker-entrypoint.sh redis-server /data/redis.conf ${OPTIONS:-}
