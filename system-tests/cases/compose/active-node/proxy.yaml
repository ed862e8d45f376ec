# The proxy sends all connections to one node. Its health check only connects, which a node without a quorum still allows.
services:
  proxy:
    image: firedrill.test/patroni:15
    restart: always
    entrypoint: [haproxy, -f, /haproxy.cfg]
    volumes: ["./haproxy.cfg:/haproxy.cfg:ro"]
    networks: {default: {ipv4_address: 172.31.0.20}}
