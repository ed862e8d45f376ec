# Memgraph cannot be installed, so Firedrill's model runs under its name. The model's addresses are fixed.
x-node: &node
  image: redis:7
  restart: always
  volumes: ["${FIREDRILL:-/firedrill}:/opt/memgraph:ro", "/usr:/usr:ro"]
  entrypoint: [/opt/memgraph, node, --of, memgraph/main-killed, --private, --data, /data/node, --name]
services:
  coordinator-1: {<<: *node, command: coordinator-1, networks: {default: {aliases: [coordinator-1.example.com], ipv4_address: 10.1.0.0}}}
  coordinator-2: {<<: *node, command: coordinator-2, networks: {default: {aliases: [coordinator-2.example.com], ipv4_address: 10.1.0.1}}}
  coordinator-3: {<<: *node, command: coordinator-3, networks: {default: {aliases: [coordinator-3.example.com], ipv4_address: 10.1.0.2}}}
  data-1: {<<: *node, command: data-1, networks: {default: {aliases: [data-1.example.com], ipv4_address: 10.1.0.3}}}
  data-2: {<<: *node, command: data-2, networks: {default: {aliases: [data-2.example.com], ipv4_address: 10.1.0.4}}}
  data-3: {<<: *node, command: data-3, networks: {default: {aliases: [data-3.example.com], ipv4_address: 10.1.0.5}}}
networks:
  default: {ipam: {config: [{subnet: 10.0.0.0/8}]}}
