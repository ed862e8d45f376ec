services:
  test:
    extra_hosts: {a: [10.0.0.1, "::1"]}
    networks: {test: {aliases: [a, b]}}
  command:
    ports: ["80:80/tcp", {target: 90, published: "90"}]
    cap_add: [NET_ADMIN, SYS_TIME]
    dns_search: [a.test, b.test]
    env_file: quoted.env
  args:
    working_dir: /data
    links: [command]
networks:
  test: {ipam: {config: [{subnet: 10.2.0.0/24}]}}
