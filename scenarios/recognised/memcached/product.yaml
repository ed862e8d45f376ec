name: Memcached
rank: 200
files:
  words: memcached
  names: memcached.conf
  keys: MEMCACHED_*
