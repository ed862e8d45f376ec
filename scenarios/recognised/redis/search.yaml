# The commands of Redis and Valkey that apply in any topology. The keys share the tag `t`, so exactly one primary of a cluster takes them.
starts_cheaply: true
registers: real
checksummed: [.rdb]
arguments:
  count: [1, 100, 3000]
  size: [1, 20000, 4000000]
  millis: [1, 200, 2000]
  flush: ['', sync, async]
  option:
    - appendfsync always
    - aof-use-rdb-preamble no
    - auto-aof-rewrite-min-size 1kb
    - repl-diskless-sync no
    - repl-diskless-sync yes
    - repl-diskless-load swapdb
    - repl-diskless-load on-empty-db
    - repl-backlog-size 16kb
    - repl-backlog-ttl 1
    - rdb-key-save-delay 1000
    - save "1 1"
    - lazyfree-lazy-expire yes
    - replica-lazy-flush yes
    - hash-max-ziplist-entries 0
    - stream-node-max-entries 1
    - dual-channel-replication-enabled yes
commands:
  # Data of every type, written in the ways that replicate differently.
  - {target: primaries, each: true, words: 'redis: set {t}volatile 1 px {millis}; getex {t}volatile px {millis}'}
  - {target: primaries, each: true, words: 'redis: unlink {t}large; setrange {t}large {size} x'}
  - target: primaries
    each: true
    words: >-
      redis: eval "for i = 1, {count} do redis.call('set', KEYS[1] .. i, i) redis.call('del', KEYS[1] .. i * 2) end" 1 {t}bulk
  - {target: primaries, each: true, words: 'redis: multi; incr {t}number; rpush {t}list a b; lmove {t}list {t}queue left right; exec'}
  - {target: primaries, each: true, words: 'redis: sadd {t}set a b c {count}; spop {t}set; copy {t}set {t}copy replace; rename {t}copy {t}renamed'}
  - {target: primaries, each: true, words: 'redis: zadd {t}sorted 1 a {count} b; zpopmin {t}sorted; hincrbyfloat {t}hash a 0.1; pfadd {t}counter {count}'}
  - {target: primaries, each: true, words: 'redis: hset {t}hash b {count}; hpexpire {t}hash {millis} fields 1 b'}
  - target: primaries
    each: true
    words: >-
      redis: xadd {t}stream maxlen {count} * a 1; xgroup destroy {t}stream g; xgroup create {t}stream g 0; xreadgroup group g a streams {t}stream >;
      xautoclaim {t}stream g b 0 0; xtrim {t}stream maxlen ~ 0
  - {target: primaries, each: true, words: 'redis: blmove {t}queue {t}list left right 2'}
  - {target: primaries, each: true, words: 'redis: incr {t}number; wait 1 {millis}'}
  - {target: primaries, each: true, words: 'redis: publish news 1; script flush'}
  - target: primary
    words: >-
      redis: function load replace "#!lua name=lib\nredis.register_function('one', function() return 1 end)"
  - {target: primary, words: 'redis: select 1; set other {count}; swapdb 1 2', when: not sharded}
  - {target: primary, words: 'redis: select 1; set other 1; flushdb {flush}', when: not sharded}
  # Administration.
  - {target: data, each: true, words: 'redis: config set {option}; config set {option}'}
  - {target: data, words: 'redis: config set appendonly no; config set appendonly yes', breaks: [lost_writes]}
  - {target: data, words: 'redis: config rewrite'}
  - {target: data, words: 'redis: bgsave'}
  - {target: data, words: 'redis: save'}
  - {target: data, words: 'redis: bgrewriteaof'}
  - {target: data, words: 'redis: client kill type normal; client kill type pubsub'}
  - {target: data, words: 'redis: client kill type replica; client kill type master'}
  - {target: data, words: 'redis: client pause {millis} write'}
  - {target: primary, words: 'redis: flushall {flush}', breaks: [lost_writes, linearizability, split_brain]}
  - target: primary
    words: 'redis: config set maxmemory-policy allkeys-random; config set maxmemory 1; dbsize; config set maxmemory 0'
    breaks: [lost_writes, linearizability, split_brain]
# `DEBUG DIGEST` is switched off by default.
digest: >-
  redis: eval "local all, call = {}, redis.call
  local function sorted(items) table.sort(items) return items end
  local read = {string = 'get', set = 'smembers', hash = 'hgetall'}
  for db = 0, 15 do if redis.pcall('select', db).ok then for _, key in ipairs(sorted(call('keys', '*'))) do
  local kind, value = call('type', key).ok
  if kind == 'string' then value = redis.sha1hex(call('get', key))
  elseif read[kind] then value = sorted(call(read[kind], key))
  elseif kind == 'list' then value = call('lrange', key, 0, -1)
  elseif kind == 'zset' then value = call('zrange', key, 0, -1, 'withscores')
  elseif kind == 'stream' then value = {call('xrange', key, '-', '+'), redis.pcall('xpending', key, 'g')[1]} end
  all[#all + 1] = redis.sha1hex(cmsgpack.pack(db, key, kind, value)) end end end
  return #all .. ' keys ' .. redis.sha1hex(table.concat(all))" 0
