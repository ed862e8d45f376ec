about: PostgreSQL with Patroni in the synchronous mode and three members of etcd, in Compose.
batch: studied
servers: [patroni]
from: [compose.yaml]
options: [--real, --rto, 40s, --rpo, 0s]
defects:
  first-primary-may-not-replicate:
    about: The file pg_hba.conf admits only the first replicas for replication. After a failover, the old primary cannot follow.
    source: https://patroni.readthedocs.io/en/latest/yaml_configuration.html
    changes:
      - {file: patroni.yml, cured: "    - host replication replicator 172.30.0.11/32 scram-sha-256\n", weak: ""}
  commits-do-not-wait:
    about: Patroni is in the synchronous mode, but commits wait for neither a disk nor a replica. A crash loses the latest ones.
    source: https://www.postgresql.org/docs/15/wal-async-commit.html
    changes:
      - {file: patroni.yml, cured: 'synchronous_commit: "on"', weak: 'synchronous_commit: "off"'}
