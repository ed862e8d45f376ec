# Three shards without replicas, which a command joins after their start.
x-node: &node
  image: redis:7
  command: redis-server --protected-mode no --cluster-enabled yes --cluster-node-timeout 3000

services:
  node-1: *node
  node-2: *node
  node-3: *node

x-firedrill:
  set_up: [node-1 redis-cli --cluster create node-1:6379 node-2:6379 node-3:6379 --cluster-yes]
