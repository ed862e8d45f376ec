client: {protocol: zookeeper, reads: "{{ reads | default('synced') }}"}
detection: (tick_ms | default(2000)) * (sync_limit | default(5)) / 1000
rejoins: 8
registers: true
checksummed: [version-2/log., version-2/snapshot.]
settings:
  tick_ms: [200, 200, 500]
  sync_limit: [2]
  frequent snapshots:
    - {set_up: echo snapCount=20 >> zoo.cfg}
  a follower that is behind gets a snapshot:
    - {set_up: "printf 'commitLogCount=5\\nsnapshotSizeFactor=-1\\n' >> zoo.cfg"}
    - {}
  local sessions:
    - {set_up: "printf 'localSessionsEnabled=true\\nlocalSessionsUpgradingEnabled=true\\n' >> zoo.cfg"}
rules:
  - {symptom: a member finds that its data differ from the leader's, expect: log /Digests are not matching/ == 0}
arguments:
  kazoo: ['/usr/bin/python3 -c "import kazoo.client as k; c = k.KazooClient(); c.start(5);']
  size: [1, 900000]
commands:
  - {target: data, words: '{kazoo} c.create(''/large'', b''x'' * {size}, sequence=True)"', when: not containers}
  - {target: data, words: '{kazoo} c.create(''/owned'', ephemeral=True, sequence=True)"', when: not containers}
  - target: data
    words: '{kazoo} t = c.transaction(); t.create(''/a''); t.create(''/a/b''); t.delete(''/a/b''); t.delete(''/a''); t.commit()"'
    when: not containers
