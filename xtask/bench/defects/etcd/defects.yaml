about: Three members of etcd, in Compose.
batch: studied
servers: [etcd]
from: [compose.yaml]
options: [--real, --rto, 15s, --rpo, 0s]
defects:
  data-not-kept:
    about: The data folder is on a tmpfs. A member that restarts finds itself already bootstrapped, and exits at every start.
    source: etcd-io/etcd#8646
    changes:
      - {file: compose.yaml, cured: "  restart: always\n", weak: "  restart: always\n  tmpfs: [/data]\n"}
  force-new-cluster-left:
    about: One member still has the option of a recovery. At its next start, it drops the others and forms a cluster of its own.
    source: https://etcd.io/docs/v3.4/op-guide/configuration/
    changes:
      - {file: compose.yaml, cured: "hostname: etcd2}", weak: "hostname: etcd2, command: [etcd, --force-new-cluster]}"}
  no-fsync:
    about: The members do not sync their logs, to be faster on a slow disk. A power loss takes acknowledged writes with it.
    source: https://etcd.io/docs/v3.5/op-guide/configuration/
    changes:
      - {file: compose.yaml, cured: "command: [etcd]", weak: "command: [etcd, --unsafe-no-fsync]"}
