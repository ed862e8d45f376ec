# Starts a data node. Redis records each failover in redis.conf, so only the first start writes that file.
set -eu
cd /data

# Prints the address of the primary once a sentinel has reached it.
known_primary() {
  for sentinel in 172.27.0.21 172.27.0.22 172.27.0.23; do
    state=$(timeout 1 redis-cli -h $sentinel -p 26379 info sentinel | grep 'slaves=[1-9]') || continue
    address=${state#*address=}
    echo "${address%%:*}" && return
  done
}

# Redis ends at each write to a full disk, and would be back too soon for the sentinels to replace it.
until head -c 1M /dev/zero > room; do sleep 2; done
rm room

if [ ! -e redis.conf ]; then
  # A primary that has lost its volume waits until a replica has taken over.
  while primary=$(known_primary); [ "$primary" = "$ADDRESS" ]; do sleep 1; done
  [ "${primary:=172.27.0.11}" = "$ADDRESS" ] || echo "replicaof $primary 6379" > redis.conf
  touch redis.conf && sync
fi
# A power loss can tear the last write, which no client has seen succeed. The repair cuts the file at its first damage.
for log in appendonlydir/*.incr.aof; do
  [ ! -s "$log" ] || echo y | redis-check-aof --fix "$log"
done
# A primary refuses writes when no replica has answered for 2 s.
exec docker-entrypoint.sh redis-server /data/redis.conf --protected-mode no --save "" --appendonly yes --appendfsync always \
  --repl-diskless-sync-delay 0 --min-replicas-to-write 1 --min-replicas-max-lag 2
