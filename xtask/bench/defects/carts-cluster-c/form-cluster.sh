#!/bin/sh
# Forms the cluster. A node that already knows others is left alone.
set -eu
alone() { valkey-cli -h "$1" cluster info | grep -q '^cluster_known_nodes:1[^0-9]'; }
await() { until valkey-cli -h "$1" ping 2>/dev/null | grep -q PONG; do sleep 1; done; }

addresses=
for primary in $PRIMARIES; do
  await "$primary"
  addresses="$addresses $primary:6379"
done
if alone "${PRIMARIES%% *}"; then
  valkey-cli --cluster create $addresses --cluster-yes
fi

for pair in $REPLICAS; do
  replica=${pair%=*} primary=${pair#*=}
  await "$replica"
  alone "$replica" || continue
  id=$(valkey-cli -h "$primary" cluster myid)
  valkey-cli -h "$replica" cluster meet "$primary" 6379
  until valkey-cli -h "$replica" cluster replicate "$id" | grep -q '^OK'; do sleep 1; done
done
