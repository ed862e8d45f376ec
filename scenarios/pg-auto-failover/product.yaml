name: pg_auto_failover
programs: [pg_autoctl]
# A standby streams for some seconds before the monitor would promote it.
whole:
  - command: pg_autoctl show state
    counts: '\| +(?:primary|secondary) \| +(?:primary|secondary)\b'
    flaw: sees too few nodes that have reached the state primary or secondary
