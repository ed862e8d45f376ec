# Spreads examples/compose over two sites. The first has the primary and two of the three sentinels.
x-firedrill:
  drills:
    sites:
      members: {east: [redis-1, sentinel-1, sentinel-2], west: [redis-2, redis-3, sentinel-3]}
      latency: 20ms
