# The job queue: Valkey with two replicas, and three sentinels on machines of their own.
x-valkey: &valkey
  image: valkey/valkey:9
  entrypoint: [sh, /queue/start.sh]
  user: "999:999"
  restart: always

x-queue: &queue
  <<: *valkey
  healthcheck:
    test: [CMD, valkey-cli, ping]
    interval: 3s
    retries: 20

x-sentinel: &sentinel
  <<: *valkey
  command: [sentinel]
  depends_on:
    queue-2: {condition: service_healthy}
    queue-3: {condition: service_healthy}

services:
  queue-1:
    <<: *queue
    command: [founder]
    volumes: [./conf:/queue:ro, queue-1:/data]
    networks: {queue: {ipv4_address: 10.66.0.11}}
  queue-2:
    <<: *queue
    command: [member]
    volumes: [./conf:/queue:ro, queue-2:/data]
    networks: {queue: {ipv4_address: 10.66.0.12}}
  queue-3:
    <<: *queue
    command: [member]
    volumes: [./conf:/queue:ro, queue-3:/data]
    networks: {queue: {ipv4_address: 10.66.0.13}}
  sentinel-1:
    <<: *sentinel
    volumes: [./conf:/queue:ro, sentinel-1:/data]
    networks: {queue: {ipv4_address: 10.66.0.21}}
  sentinel-2:
    <<: *sentinel
    volumes: [./conf:/queue:ro, sentinel-2:/data]
    networks: {queue: {ipv4_address: 10.66.0.22}}
  sentinel-3:
    <<: *sentinel
    volumes: [./conf:/queue:ro, sentinel-3:/data]
    networks: {queue: {ipv4_address: 10.66.0.23}}

networks:
  queue:
    ipam:
      config: [{subnet: 10.66.0.0/24}]

volumes: {queue-1: {}, queue-2: {}, queue-3: {}, sentinel-1: {}, sentinel-2: {}, sentinel-3: {}}
