about: One Redis that is upgraded to the next release.
batch: disasters
servers: [redis]
from: [compose.yaml]
options: [--real, --upgrade-to, "redis:8"]
defects:
  data-beside-volume:
    about: The data is in the container's writable layer. It survives a restart, but not a new image.
    source: https://docs.docker.com/engine/storage/
    changes:
      - {file: compose.yaml, cured: "--dir /data", weak: "--dir /tmp"}
