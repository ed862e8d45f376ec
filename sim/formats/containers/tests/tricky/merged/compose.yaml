# Services and networks that have the names of keys, and lists that a later file adds to.
services:
  base:
    image: db
    environment: {BASE: kept}
    healthcheck: {test: [CMD, ping], interval: 1s}
    depends_on: {command: {condition: service_healthy}}
  test:
    extends: base
    healthcheck: {test: [CMD, pong]}
    depends_on: [command]
    extra_hosts: [a=10.0.0.2, a=10.0.0.1, "b:10.0.0.3"]
    networks: {test: {aliases: [a]}}
  command:
    image: db
    ports: ["80:80", "90-91:90-91"]
    cap_add: [NET_ADMIN]
    dns_search: a.test
    env_file: [quoted.env, plain.env]
  args:
    image: db
    user: db
    pid: service:base
    links: [command]
    env_file: [{path: raw.env, format: raw}]
networks:
  test: {ipam: {config: [{subnet: 10.1.0.0/24}]}}
