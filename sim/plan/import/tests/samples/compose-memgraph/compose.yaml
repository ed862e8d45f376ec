x-memgraph: &memgraph
  image: memgraph/memgraph:3.12.0
  restart: always
  environment:
    MEMGRAPH_ENTERPRISE_LICENSE: Canary-4711
services:
  coordinator:
    <<: *memgraph
    scale: 3
    command: [--coordinator-id=1, --coordinator-port=10111, --management-port=12121]
  data:
    <<: *memgraph
    scale: 2
    command: --management-port 13011 --data-recovery-on-startup=true --storage-wal-file-flush-every-n-tx=1
  setup:
    image: memgraph/mgconsole:1.4.0
    entrypoint:
      - sh
      - -c
      - |
        echo "SET COORDINATOR SETTING 'instance_down_timeout_sec' TO '8';" | mgconsole --host coordinator
