# Starts a node. A new one takes its SLOTS if its PARTNER has no cluster yet, and otherwise becomes the replica of that partner.
set -eu
cd /data
partner() { valkey-cli -t 1 -h "$PARTNER" "$@"; }
partner_leads() { partner cluster nodes | grep -q 'myself,master.* connected [0-9]'; }

join() {
  until valkey-cli ping && state=$(partner cluster info); do sleep 1; done
  if [ -n "${SLOTS:-}" ] && echo "$state" | grep -q 'cluster_slots_assigned:0'; then
    valkey-cli cluster addslotsrange $SLOTS
    for first in 11 12 13; do valkey-cli cluster meet "172.29.0.$first" 6379; done
  else
    until partner_leads; do sleep 1; done
    valkey-cli cluster meet "$PARTNER" 6379
    until valkey-cli -e cluster replicate "$(partner cluster myid)"; do sleep 1; done
    # A node that has lost its volume has a new id, so the cluster must forget the old one.
    for old in $(partner cluster nodes | grep noaddr | cut -d ' ' -f 1); do partner cluster forget "$old"; done
  fi
  touch joined && sync
}

if [ ! -e joined ]; then
  # An empty node at the primary's address would be copied by its replica, so it waits until that has taken over.
  while partner cluster nodes | grep -q myself,slave; do sleep 1; done
  join &
fi
# A power loss can tear the last write, which no client has seen succeed. The repair cuts the file at its first damage, so a copy is kept.
for log in appendonlydir/*.incr.aof; do
  if [ -s "$log" ] && ! valkey-check-aof "$log"; then
    cp "$log" damaged.aof
    echo y | valkey-check-aof --fix "$log"
  fi
done
exec valkey-server --protected-mode no --appendonly yes --appendfsync always --repl-diskless-sync-delay 0 --cluster-enabled yes \
  --cluster-node-timeout 3000 --cluster-allow-replica-migration no
