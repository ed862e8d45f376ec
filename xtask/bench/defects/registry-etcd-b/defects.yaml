about: Three members of etcd on three hosts, in Compose.
batch: independent-1
servers: [etcd]
from: [compose.yaml]
options: [--real, --rto, 20s, --rpo, 0s]
defects:
  recovery-flag-left-on:
    about: One member still has force-new-cluster from a recovery. An empty member ignores it, but at its next restart the member drops its peers and leads a cluster of its own.
    source: https://etcd.io/docs/v3.4/op-guide/configuration/
    changes:
      - file: compose.yaml
        cured: "      ETCD_NAME: north\n"
        weak: "      ETCD_NAME: north\n      ETCD_FORCE_NEW_CLUSTER: \"true\"\n"
  syncing-turned-off:
    about: The members skip fsync to hide slow disks. A power loss takes acknowledged writes with it, and can leave a member with a log from which it cannot start.
    source: etcd-io/etcd#12751
    changes:
      - file: compose.yaml
        cured: "  ETCD_AUTO_COMPACTION_RETENTION: 1h\n"
        weak: "  ETCD_AUTO_COMPACTION_RETENTION: 1h\n  ETCD_UNSAFE_NO_FSYNC: \"true\"\n"
  majority-on-one-host:
    about: Three members share two hosts. The loss of the host with two members ends the quorum until that host returns.
    source: https://etcd.io/docs/v3.4/op-guide/failures/
    changes:
      - {file: compose.yaml, cured: "machine: host-3", weak: "machine: host-2"}
