# Firedrill's model of Memgraph, set up with Memgraph's flags and queries. Each server prints its licence key, which must stay hidden.
x-server: &server
  image: redis:7
  restart: always
  volumes: ["${FIREDRILL:-/firedrill}:/opt/memgraph:ro", "/usr:/usr:ro"]
  environment: {MEMGRAPH_ENTERPRISE_LICENSE: first-secret}
  entrypoint:
    - sh
    - -c
    - echo "has $$MEMGRAPH_ENTERPRISE_LICENSE"; exec /opt/memgraph node --as memgraph-3.13 -- --data-directory=/data --management-port=9000 "$$@"
    - sh
services:
  c1: {<<: *server, command: --coordinator-id=1 --coordinator-hostname=c1 --coordinator-port=9001}
  c2: {<<: *server, command: --coordinator-id=2 --coordinator-hostname=c2 --coordinator-port=9001}
  c3: {<<: *server, command: --coordinator-id=3 --coordinator-hostname=c3 --coordinator-port=9001}
  g1: {<<: *server, command: --bolt-port 7701 --storage-wal-file-flush-every-n-tx=1, ports: ["7701:7701"]}
  g2: {<<: *server, command: --bolt-port 7702 --storage-wal-file-flush-every-n-tx=1, ports: ["7702:7702"]}
x-firedrill:
  set_up:
    - |
      c2 {
        for n in 2 1 3; do
          printf 'ADD COORDINATOR %s WITH CONFIG {"bolt_server": "c%s:7687", ' $$n $$n
          printf '"coordinator_server": "c%s:9001", "management_server": "c%s:9000"};' $$n $$n
        done
        for n in 1 2; do
          printf 'REGISTER INSTANCE instance_%s WITH CONFIG {"bolt_server": "localhost:770%s", ' $$n $$n
          printf '"management_server": "g%s:9000", "replication_server": "g%s:9002"};' $$n $$n
        done
        echo 'SET INSTANCE instance_2 TO MAIN'
      } | /opt/memgraph node --as mgconsole
