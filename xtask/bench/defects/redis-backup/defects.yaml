about: One Redis, with a container that copies its snapshot.
batch: disasters
servers: [redis]
from: [compose.yaml]
options: [--real, --rpo, 45s]
defects:
  job-stops:
    about: The job keeps its lock after the first backup, and skips all later ones.
    source: https://redis.io/docs/latest/operate/oss_and_stack/management/persistence/
    changes:
      - {file: compose.yaml, cured: "rmdir /tmp/lock; done", weak: "done"}
