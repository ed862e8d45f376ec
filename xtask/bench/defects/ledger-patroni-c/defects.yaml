about: Three nodes of Patroni in the strict synchronous mode with three members of etcd, in Compose.
batch: independent-2
servers: [patroni]
from: [compose.yaml]
options: [--real, --rto, 60s, --rpo, 0s]
defects:
  first-primary-not-in-hba:
    about: pg_hba admits replication only from the two nodes that began as replicas. After a failover the first primary is refused, and the cluster runs on without a spare.
    source: patroni/patroni#894
    changes:
      - {file: ledger.yml, cured: "    - host replication standby 10.65.0.11/32 scram-sha-256\n", weak: ""}
  lone-etcd:
    about: The cluster has one etcd and no failsafe mode. While that etcd is down, the healthy primary demotes itself and nobody takes writes.
    source: https://patroni.readthedocs.io/en/latest/dcs_failsafe_mode.html
    changes:
      - {file: ledger.yml, cured: "    failsafe_mode: true\n", weak: ""}
      - {file: ledger.yml, cured: ", dcs2:2379, dcs3:2379", weak: ""}
      - {file: compose.yaml, cured: ",dcs2=http://dcs2:2380,dcs3=http://dcs3:2380", weak: ""}
      - {file: compose.yaml, cured: "[dcs1, dcs2, dcs3]", weak: "[dcs1]"}
      - {file: compose.yaml, cured: " dcs2: {}, dcs3: {},", weak: ""}
      - file: compose.yaml
        cured: |2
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
        weak: ""
  commits-do-not-wait:
    about: The synchronous mode is on, but synchronous_commit was tuned to local. Commits do not wait for the standby, so a failover loses them although Patroni shows a synchronous standby.
    source: https://www.postgresql.org/docs/15/runtime-config-wal.html
    changes:
      - {file: ledger.yml, cured: 'synchronous_commit: "on"', weak: "synchronous_commit: local"}
