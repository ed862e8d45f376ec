about: The configuration files of three machines, each with Patroni and a member of etcd.
batch: studied
servers: [patroni]
from: [pg-1.yml, pg-2.yml, pg-3.yml, show-config.yml]
options: [--rto, 40s, --rpo, 0s]
defects:
  two-etcd-members:
    about: Only two of the machines have a member of etcd. The loss of either takes the quorum away, so nothing can fail over.
    source: patroni/patroni#2409
    cause: quorum
    changes:
      - {file: pg-1.yml, cured: ",10.1.0.3:2379", weak: ""}
      - {file: pg-2.yml, cured: ",10.1.0.3:2379", weak: ""}
      - {file: pg-3.yml, cured: ",10.1.0.3:2379", weak: ""}
  full-disk-keeps-primary:
    about: Patroni gives a crashed primary five minutes to start again. On a full disk it crashes repeatedly, and keeps the lock.
    source: patroni/patroni#2997
    changes:
      - {file: show-config.yml, cured: "primary_start_timeout: 0", weak: "primary_start_timeout: 300"}
  no-rewind:
    about: Patroni may not rewind. An old primary with writes that no replica received never follows the new one.
    source: patroni/patroni#941
    changes:
      - {file: show-config.yml, cured: "use_pg_rewind: true", weak: "use_pg_rewind: false"}
  asynchronous:
    about: Replication is asynchronous, although no write may be lost. A primary that is cut off acknowledges writes until it steps down.
    source: https://patroni.readthedocs.io/en/latest/replication_modes.html
    changes:
      - {file: show-config.yml, cured: "synchronous_mode: true\nsynchronous_mode_strict: true\n", weak: "synchronous_mode: false\n"}
