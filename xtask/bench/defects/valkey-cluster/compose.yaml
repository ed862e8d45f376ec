# Three shards with one replica each. Every node has a machine of its own.
x-node: &node
  image: valkey/valkey:9
  restart: always
  # A power loss can tear the last write, and the server then refuses to start.
  entrypoint: [sh, -c, 'echo y | valkey-check-aof --fix /data/appendonlydir/*.incr.aof || true; exec "$$@"', sh]
  command: [valkey-server, /config/valkey.conf]
  volumes: [./valkey.conf:/config/valkey.conf:ro]
  tmpfs: [/run]

services:
  a1: {<<: *node, networks: {default: {ipv4_address: 172.29.0.11}}}
  a2: {<<: *node, networks: {default: {ipv4_address: 172.29.0.21}}}
  b1: {<<: *node, networks: {default: {ipv4_address: 172.29.0.12}}}
  b2: {<<: *node, networks: {default: {ipv4_address: 172.29.0.22}}}
  c1: {<<: *node, networks: {default: {ipv4_address: 172.29.0.13}}}
  c2: {<<: *node, networks: {default: {ipv4_address: 172.29.0.23}}}
  create:
    image: valkey/valkey:9
    command: [sh, /config/create.sh]
    volumes: [./create.sh:/config/create.sh:ro]
    depends_on: [a1, a2, b1, b2, c1, c2]

networks:
  default:
    ipam:
      config: [{subnet: 172.29.0.0/24, ip_range: 172.29.0.128/25}]
