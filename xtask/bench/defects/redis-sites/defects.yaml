about: Redis in two sites, with a third site for one sentinel.
batch: disasters
servers: [redis]
from: [compose.yaml]
options: [--real, --rto, 45s]
defects:
  majority-in-one-site:
    about: The primary's site has two of the three sentinels, so the other site cannot fail over.
    source: https://redis.io/docs/latest/operate/oss_and_stack/management/sentinel/
    changes:
      - {file: compose.yaml, cured: "sentinel-1], north: [redis-2, sentinel-2], west: [sentinel-3]}", weak: "sentinel-1, sentinel-3], north: [redis-2, sentinel-2]}"}
