# Three shards of Valkey with one replica each. Run each node on a machine of its own.
x-node: &node
  image: valkey/valkey:9
  restart: always
  command: [sh, /config/start.sh]
  volumes: [/data, "./start.sh:/config/start.sh:ro"]

services:
  a1: {<<: *node, environment: {PARTNER: 172.29.0.21, SLOTS: 0 5460}, networks: {default: {ipv4_address: 172.29.0.11}}}
  b1: {<<: *node, environment: {PARTNER: 172.29.0.22, SLOTS: 5461 10922}, networks: {default: {ipv4_address: 172.29.0.12}}}
  c1: {<<: *node, environment: {PARTNER: 172.29.0.23, SLOTS: 10923 16383}, networks: {default: {ipv4_address: 172.29.0.13}}}
  a2: {<<: *node, environment: {PARTNER: 172.29.0.11}, networks: {default: {ipv4_address: 172.29.0.21}}}
  b2: {<<: *node, environment: {PARTNER: 172.29.0.12}, networks: {default: {ipv4_address: 172.29.0.22}}}
  c2: {<<: *node, environment: {PARTNER: 172.29.0.13}, networks: {default: {ipv4_address: 172.29.0.23}}}

networks:
  default:
    ipam:
      config: [{subnet: 172.29.0.0/24}]

x-firedrill:
  # start.sh does what an operator would do for a node that has lost its volume, so no drill is left out.
  drills: {without: {}}
  accept:
    long-cut: &late-stop
      reason: An isolated primary may notice that only after its replica has taken over (https://valkey.io/topics/cluster-spec/#write-safety)
      rpo: 6s
      kinds: [split_brain]
    clock-drift: *late-stop
    one-way-cut-outbound: *late-stop
    clock-back-in-cut:
      reason: >-
        Valkey measures the silence of other nodes with the wall clock, so a step back delays the moment at which it refuses writes
        (clusterCron in https://github.com/valkey-io/valkey/blob/unstable/src/cluster_legacy.c)
      rpo: 37s
      kinds: [split_brain]
