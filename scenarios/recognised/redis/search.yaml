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
    - aof-timestamp-enabled yes
    - rdbcompression no
    - rdb-del-sync-files yes
    - sanitize-dump-payload yes
    - notify-keyspace-events KEA
    - lazyfree-lazy-user-del yes
    - lazyfree-lazy-server-del yes
    - list-max-ziplist-size 1
    - list-compress-depth 1
    - set-max-intset-entries 0
    - zset-max-ziplist-entries 0
    - repl-disable-tcp-nodelay yes
    - latency-monitor-threshold 1
  key: ['{t}number', '{t}list', '{t}set', '{t}sorted', '{t}hash', '{t}stream', '{t}large']
  # Each family of commands that the manual lists as writing. A primary rewrites many of them before it passes them on.
  write:
    - set {t}number {count} px {millis}
    - incrbyfloat {t}float 0.1; append {t}text {count}; getdel {t}text; msetnx {t}text 1 {t}float 1
    - setbit {t}bits {size} 1; bitfield {t}bits incrby u8 0 200; bitop not {t}inverse {t}bits
    - pexpire {key} {millis}
    - pexpireat {key} 1
    - persist {key}; copy {key} {t}copy replace; unlink {t}copy
    - rpush {t}list a b {count}; linsert {t}list before b c; lrem {t}list 1 a; sort {t}list alpha store {t}ordered
    - rpush {t}list a b; ltrim {t}list 1 -1; brpop {t}list 1; lmpop 1 {t}list left count {count}
    - sadd {t}set 1 {count}; sunionstore {t}union {t}set; smove {t}union {t}set 1; spop {t}union {count}
    - zadd {t}sorted {count} c; zunionstore {t}sum 1 {t}sorted; bzpopmax {t}sum 1; zrangestore {t}sum {t}sorted 0 1
    - geoadd {t}places 13.3 38.1 a 15 37.5 b; georadius {t}places 15 37 {count} km store {t}near
    - pfadd {t}counter a {count}; pfmerge {t}counters {t}counter; pfcount {t}counters
    - hsetex {t}hash px {millis} fields 1 c 1; hgetex {t}hash persist fields 1 a; hgetdel {t}hash fields 1 b
    - xgroup create {t}events g $ mkstream; xgroup createconsumer {t}events g c; xgroup setid {t}events g 0; xgroup delconsumer {t}events g c
    - xadd {t}stream minid {count} * a 1; xread block {millis} streams {t}stream $
    - eval "redis.call('set', KEYS[1], 1) redis.call('restore', KEYS[1], {millis}, redis.call('dump', KEYS[1]), 'replace')" 1 {t}restored
    - eval "redis.call('incr', KEYS[1]) redis.pcall('lpop', KEYS[1]) redis.call('publish', 'news', 1)" 1 {t}number
  # A read can expire keys, and so write.
  read:
    - scan 0 count {count}
    - randomkey; dbsize
    - keys *t*l*; memory stats
    - client tracking on bcast; info everything
    - memory purge; config resetstat; latency reset; slowlog reset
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
  - {target: primaries, each: true, words: 'redis: {write}; {write}; {write}'}
  - {target: primaries, each: true, words: 'redis: watch {key}; multi; {write}; {write}; exec'}
  - {target: data, words: 'redis: {read}; {read}'}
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
  - {target: data, words: 'redis: bgsave', housekeeping: true}
  - {target: data, words: 'redis: save'}
  - {target: data, words: 'redis: bgrewriteaof', housekeeping: true}
  - {target: data, words: 'redis: client kill type normal; client kill type pubsub'}
  - {target: data, words: 'redis: client kill type replica; client kill type master'}
  - {target: data, words: 'redis: client pause {millis} write'}
  - {target: data, words: 'redis: client pause {millis}; client unpause'}
  - {target: primary, words: 'redis: function flush'}
  - {target: replica, words: 'redis: config set replica-read-only no; {write}; {write}; {read}', risky: true, when: not sharded}
  - {target: primary, words: 'redis: failover timeout {millis}; {write}; failover abort', risky: true, when: not sharded}
  - {target: data, words: 'redis: config set client-output-buffer-limit "replica {size} 0 0"; config set maxmemory-clients {size}', risky: true}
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
