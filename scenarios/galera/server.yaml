about: MariaDB with Galera, 3 nodes that all accept writes
recovery: 15s
rejoins: 25s
unsafe_settings:
  drill: long-cut
  changes:
    story: With `pc.ignore_quorum`, a node that is isolated goes on acknowledging writes. The other nodes never get them.
    system: {programs: {settings: {ignore_quorum: true}}}
