# The image supplies only the users and the C library. The programs are those of the machine.
x-graph: &graph
  image: redis:7
  restart: always
  volumes: ["${SERVERS:-/servers}/falkordb:/opt/falkordb:ro", "/usr:/usr:ro"]
  environment: {LD_LIBRARY_PATH: /opt/falkordb/links}
  entrypoint: [/opt/falkordb/bin/redis-server, --loadmodule, /opt/falkordb/falkordb.so, THREAD_COUNT, "2", --protected-mode, "no"]
services:
  g1: {<<: *graph, command: --appendonly yes --appendfsync always --repl-diskless-sync-delay 0}
  g2: {<<: *graph, command: --appendonly yes --replicaof g1 6379}
