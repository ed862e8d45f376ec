# Creates the cluster. The replica at 172.29.0.2N follows the primary at 172.29.0.1N.
set -eu
for node in a1 a2 b1 b2 c1 c2; do
  until valkey-cli -h $node ping; do sleep 1; done
done
valkey-cli --cluster create 172.29.0.11:6379 172.29.0.12:6379 172.29.0.13:6379 --cluster-yes
for shard in 1 2 3; do
  primary=$(valkey-cli -h 172.29.0.1$shard cluster myid)
  valkey-cli -h 172.29.0.2$shard cluster meet 172.29.0.1$shard 6379
  until valkey-cli -e -h 172.29.0.2$shard cluster replicate "$primary"; do sleep 1; done
done
