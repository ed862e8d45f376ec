# The ledger: PostgreSQL with Patroni. Applications list all three nodes and ask for the one that takes writes.
x-dcs: &dcs
  image: firedrill.test/patroni:15
  command: [etcd]
  restart: always
  environment:
    ETCD_INITIAL_CLUSTER: dcs1=http://dcs1:2380,dcs2=http://dcs2:2380,dcs3=http://dcs3:2380
    ETCD_PRE_VOTE: "true"
    ETCD_AUTO_COMPACTION_RETENTION: 1h

x-ledger: &ledger
  image: firedrill.test/patroni:15
  command: [patroni, /etc/ledger.yml]
  restart: always
  init: true
  stop_grace_period: 40s
  environment:
    PATRONI_SUPERUSER_USERNAME: postgres
    PATRONI_SUPERUSER_PASSWORD: ledger-example-admin
    PATRONI_REPLICATION_USERNAME: standby
    PATRONI_REPLICATION_PASSWORD: ledger-example-standby
  healthcheck:
    test: [CMD, pg_isready, -h, 127.0.0.1, -U, postgres]
    interval: 5s
    start_period: 90s

services:
  dcs1:
    <<: *dcs
    hostname: dcs1
    volumes: [dcs1:/data]
    networks: {ledger: {ipv4_address: 10.65.0.21}}
  dcs2:
    <<: *dcs
    hostname: dcs2
    volumes: [dcs2:/data]
    networks: {ledger: {ipv4_address: 10.65.0.22}}
  dcs3:
    <<: *dcs
    hostname: dcs3
    volumes: [dcs3:/data]
    networks: {ledger: {ipv4_address: 10.65.0.23}}
  ledger1:
    <<: *ledger
    hostname: ledger1
    volumes: [./ledger.yml:/etc/ledger.yml:ro, ledger1:/data]
    networks: {ledger: {ipv4_address: 10.65.0.11}}
    depends_on: [dcs1, dcs2, dcs3]
  ledger2:
    <<: *ledger
    hostname: ledger2
    volumes: [./ledger.yml:/etc/ledger.yml:ro, ledger2:/data]
    networks: {ledger: {ipv4_address: 10.65.0.12}}
    depends_on: {ledger1: {condition: service_healthy}}
  ledger3:
    <<: *ledger
    hostname: ledger3
    volumes: [./ledger.yml:/etc/ledger.yml:ro, ledger3:/data]
    networks: {ledger: {ipv4_address: 10.65.0.13}}
    depends_on: {ledger1: {condition: service_healthy}}

networks:
  ledger:
    ipam:
      config: [{subnet: 10.65.0.0/24}]

volumes: {dcs1: {}, dcs2: {}, dcs3: {}, ledger1: {}, ledger2: {}, ledger3: {}}
