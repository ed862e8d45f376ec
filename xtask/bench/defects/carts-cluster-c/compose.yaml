# The shopping carts: a Valkey cluster with three shards.
x-node: &node
  image: valkey/valkey:9
  # A power loss can tear the last write, and the server then refuses to start.
  entrypoint: [sh, -c, 'echo y | valkey-check-aof --fix /data/appendonlydir/*.incr.aof || true; exec "$$@"', sh]
  command: [valkey-server, /etc/carts/valkey.conf]
  restart: always
  tmpfs: [/tmp]

services:
  carts-1:
    <<: *node
    volumes: [./valkey.conf:/etc/carts/valkey.conf:ro, carts-1:/data]
    networks: {carts: {ipv4_address: 10.64.0.11}}
    x-firedrill: {machine: host-1}
  carts-2:
    <<: *node
    volumes: [./valkey.conf:/etc/carts/valkey.conf:ro, carts-2:/data]
    networks: {carts: {ipv4_address: 10.64.0.12}}
    x-firedrill: {machine: host-2}
  carts-3:
    <<: *node
    volumes: [./valkey.conf:/etc/carts/valkey.conf:ro, carts-3:/data]
    networks: {carts: {ipv4_address: 10.64.0.13}}
    x-firedrill: {machine: host-3}
  carts-4:
    <<: *node
    volumes: [./valkey.conf:/etc/carts/valkey.conf:ro, carts-4:/data]
    networks: {carts: {ipv4_address: 10.64.0.14}}
    x-firedrill: {machine: host-4}
  carts-5:
    <<: *node
    volumes: [./valkey.conf:/etc/carts/valkey.conf:ro, carts-5:/data]
    networks: {carts: {ipv4_address: 10.64.0.15}}
    x-firedrill: {machine: host-5}
  carts-6:
    <<: *node
    volumes: [./valkey.conf:/etc/carts/valkey.conf:ro, carts-6:/data]
    networks: {carts: {ipv4_address: 10.64.0.16}}
    x-firedrill: {machine: host-6}
  form-cluster:
    image: valkey/valkey:9
    command: [sh, /etc/carts/form-cluster.sh]
    restart: on-failure
    environment:
      PRIMARIES: 10.64.0.11 10.64.0.12 10.64.0.13
      # Each entry is a replica and its primary.
      REPLICAS: 10.64.0.14=10.64.0.11 10.64.0.15=10.64.0.12 10.64.0.16=10.64.0.13
    volumes: [./form-cluster.sh:/etc/carts/form-cluster.sh:ro]
    networks: {carts: {ipv4_address: 10.64.0.30}}

networks:
  carts:
    ipam:
      config: [{subnet: 10.64.0.0/24}]

volumes: {carts-1: {}, carts-2: {}, carts-3: {}, carts-4: {}, carts-5: {}, carts-6: {}}
