detection: (tick_ms | default(2000)) * (sync_limit | default(5)) / 1000
settings:
  tick_ms: [200, 500]
  sync_limit: [2]
  frequent snapshots:
    - {system: {programs: {machines: {zk: {processes: {zk: {set_up: ["echo snapCount=20 >> zoo.cfg"]}}}}}}}
commands:
  - target: data
    words: /usr/bin/python3 -c "import kazoo.client as k; c = k.KazooClient(); c.start(); c.create('/large', b'x' * 900000, sequence=True)"
  - target: data
    words: /usr/bin/python3 -c "import kazoo.client as k; c = k.KazooClient(); c.start(); c.create('/owned', ephemeral=True, sequence=True)"
