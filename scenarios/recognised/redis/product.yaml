name: Redis
rank: 90
protocol: redis
programs: [redis-server]
port: 6379
typical: true
release: {flag: --version}
logins: {schemes: [redis]}
asynchronous: true
settings: {appendonly: "no", appendfsync: everysec, min-replicas-to-write: 0, min-replicas-max-lag: 10}
# See https://github.com/redis/redis-doc/blob/d8c8a8ecb9/docs/interact/transactions.md
consistency:
  promises: [{model: serializable, source: Redis' documentation of transactions}]
fills_disk: true
# The server does this by itself once its log has grown. `SAVE` would leave a snapshot even where the settings ask for none.
checkpoint: "redis:BGREWRITEAOF"
dialect:
  ask_info: INFO
  is_primary: 'role:master'
  never_syncs: 'aof_enabled:0'
  ask_mode: INFO cluster
  is_cluster: 'cluster_enabled:1'
  ask_link: INFO replication
  link_is_down: 'master_link_status:down'
  ask_setting: CONFIG GET
access:
  before_password: ['(?:requirepass|masterauth)(?:\s*:\s+|\s+)', 'user\s+(?<user>\S+).*?\s>']
  includes: [include, aclfile]
  file_endings: [.acl]
  refuses_host: [in protected mode]
whole:
  - {redis: INFO replication, lacks: 'master_link_status:down', flaw: has no link to its primary}
  # Sentinel never promotes a replica with priority 0.
  - {redis: INFO replication, counts: 'role:master|slave_priority:[1-9]', flaw: can no longer be promoted}
  - {redis: INFO persistence, lacks: '(?:aof_last_write|rdb_last_bgsave)_status:err', flaw: cannot save its data}
  - statement: CONFIG GET *
    guarantees:
      min-replicas-to-write: ["0", "1", "2", '\d+']
      # 0 switches the fence off, and a longer lag lets an isolated primary take writes for longer.
      min-replicas-max-lag if min-replicas-to-write: ["0", '\d{3,}', '[3-9]\d', '2\d', '1[1-9]', "10", "9", "8", "7", "6", "5", "4", "3", "2", "1"]
      appendonly: ["no", "yes"]
      appendfsync: ["no", everysec, always]
      maxmemory-policy: ['.+-.+', noeviction]
needs_operator:
  - log: Bad file format reading the append only file
    after_power_loss: true
    reason: a power loss tore an append-only file, which needs `redis-check-aof --fix`
audit:
  ask: {settings: CONFIG GET *, login: ACL USERS, permissions: ACL LIST, command: INFO commandstats}
  own: '.*(?:port|dir|dirname|file|filename|announce.*|nodename|cpulist|priority)|bind.*|unixsocket.*|syslog.*|(?:replica|slave)of|.*slave.*|availability-zone'
  same: [appendonly, databases, loadmodule, maxmemory, maxmemory-policy, min-replicas-to-write, notify-keyspace-events, permissions, proto-max-bulk-len, rename-command, requirepass]
  everywhere: [login]
  risks:
    - {option: replica-read-only, is: "no", means: "a demoted primary goes on acknowledging the writes of its old clients, which no other node gets"}
    - {option: replica-ignore-maxmemory, is: "no", means: a replica evicts keys that its primary keeps}
    - {option: no-appendfsync-on-rewrite, is: "yes", means: "no write is synced during a rewrite, so a power loss can lose more than `appendfsync` promises"}
    - {option: aof-load-truncated, is: "no", means: a crash in the middle of a write keeps the server from starting}
    - {option: repl-diskless-load, is: flush-before-load|flushdb, means: a replica has no data left if its primary fails during a full copy}
    - {option: command, is: 'cmdstat_(config\|set):.*', unless: 'cmdstat_config\|rewrite:.*', means: "a restart undoes this change, because `CONFIG REWRITE` has not saved it"}
    - {option: command, is: 'cmdstat_(acl\|setuser):.*', unless: 'cmdstat_(?:acl\|save|config\|rewrite):.*', means: "a restart undoes this change, because `ACL SAVE` has not saved it"}
    - {option: command, is: 'cmdstat_(script\|load):.*', means: "a restart or a failover loses the script, so its client must load it again after the error NOSCRIPT"}
  scripts:
    - {has: '(?s)\bbgsave\b.*\b(?:cp|tar|gzip|rsync)\b', unless: lastsave|bgsave_in_progress, means: "does not wait for the end of `BGSAVE`, so it may copy the previous snapshot"}
size:
  rates: {load: 170MB/s, copy: 110MB/s, fork: 48GB/s}
  in_memory: true
  held: {ask: INFO memory, after: "used_memory:"}
  settings:
    appendonly: ""
    appenddirname: ""
    aof-use-rdb-preamble: "yes"
    auto-aof-rewrite-percentage: 100
    save: ""
    maxmemory: 0
    repl-backlog-size: 1048576
    client-output-buffer-limit: [normal, 0, 0, 0, slave, 268435456, 67108864, 60]
    repl-rdb-channel: "no"
    dual-channel-replication-enabled: "no"
    replica-full-sync-buffer-limit: 0
  suggests: [{setting: maxmemory, bytes: maxmemory}]
  uncovered:
    - {when: "not appenddirname", because: "needs release 7.0 or later, and must allow the command CONFIG"}
    - {when: "appendonly == 'yes' and aof_use_rdb_preamble == 'no'", because: "needs `aof-use-rdb-preamble yes`"}
  # While it loads, the server answers after every 2 MB by default. That much of the sample would stand for minutes.
  arguments: [--loading-process-events-interval-bytes, "1024"]
  prepare:
    - {send: CONFIG SET loading-process-events-interval-bytes 1024}
    - {send: BGREWRITEAOF, when: "appendonly == 'yes'"}
    - {send: SAVE, when: "save != ''"}
  log_keeps: repl_backlog_size
  # The commands since the last rewrite grow to this share of the base file. Without rewrites, those of an hour are assumed.
  tail:
    after: .base.rdb
    bytes: "(data_size * auto_aof_rewrite_percentage / 100 or write_rate * 3600) if write_rate and data_size and appendonly == 'yes'"
  fills:
    - when: appendonly == 'yes' and auto_aof_rewrite_percentage == 0
      means: never rewrites its append-only file by itself, because `auto-aof-rewrite-percentage` is 0
  # The script seeks a key that this node serves. A primary that refuses writes without the replica has no log to advance.
  advance:
    most: 4194304
    command:
      - send: "redis:"
      - when: repl_backlog_size > 2097152 and missed > repl_backlog_size and missed > written
        send: CONFIG SET repl-backlog-size 2mb;
      - send: >-
          EVAL "local reply; for tag = 1, 10000 do local key = 'firedrill-advance-' .. tag;
          reply = redis.pcall('SET', key, '');
          if not reply.err then
          for left = {written}, 1, -65536 do redis.call('SET', key, string.rep('x', math.min(left, 65536))) end;
          return redis.call('DEL', key)
          elseif reply.err:find('NOREPLICAS') then return 1 end end;
          return reply" 0
  steps: [{work: fork, bytes: data_size}]
  limits:
    - {kind: out-of-memory, needs: data_size, has: memory_limit if memory_limit, means: "needs {needs} for its data, and its memory limit is {has}"}
    # A write copies a whole page, so the real need is higher still.
    - kind: out-of-memory
      needs: "data_size + [write_rate * copy_time, data_size] | min"
      has: "memory_limit if memory_limit and (save or appendonly == 'yes')"
      means: "needs at least {needs} while a fork saves its data, and its memory limit is {has}"
    - kind: out-of-memory
      in_full_copy: true
      needs: "data_size + [write_rate * copy_time, data_size] | min + write_rate * copy_time"
      has: memory_limit if memory_limit
      means: "needs at least {needs} while it forks for a full copy, and its memory limit is {has}, so the copy never completes"
    - {kind: maxmemory, needs: data_size, has: maxmemory if maxmemory, means: "needs {needs} for its data, and `maxmemory` is {has}"}
    # With a second channel, the replica buffers too. A limit of 0 is none.
    - kind: replication-buffer
      in_full_copy: true
      needs: write_rate * (copy_time + load_time)
      has: >-
        [[client_output_buffer_limit[5] or 1e18, repl_backlog_size] | max,
        (client_output_buffer_limit[6] or 1e18) + write_rate * client_output_buffer_limit[7]] | min
        + ((replica_full_sync_buffer_limit or client_output_buffer_limit[5] or 1e18) if 'yes' in [repl_rdb_channel, dual_channel_replication_enabled] else 0)
      means: "must buffer {needs} of writes during a full copy, and `client-output-buffer-limit` allows {has}, so the copy begins again and never completes"
signs:
  - kind: no-login
    log: ["replication with an error: NOAUTH", Unable to AUTH to]
    means: has no working password for its primary, so it cannot replicate
    explains: [redundancy, outage]
  - {kind: folder-not-kept, log: [Creating AOF base file], means: found no append-only file in its data folder when it started, explains: [loss]}
  - {kind: truncated-file, log: [Unexpected end of file reading the append only file], means: refuses an append-only file whose last write is incomplete, explains: [redundancy, outage]}
  - {kind: torn-file, log: [Bad file format reading the append only file], means: cannot read its append-only file, explains: [redundancy, outage]}
options:
  flag: "--{option} {value}"
  file: '(?:redis|valkey).*\.conf$'
  line: "{option} {value}"
  images: [redis, valkey/valkey]
  aliases:
    min-replicas-to-write: min-slaves-to-write
    min-replicas-max-lag: min-slaves-max-lag
    replica-priority: slave-priority
    replica-read-only: slave-read-only
# The models also stand for Pika, which has none of these options and commands.
advice:
  - change: Set `min-replicas-to-write 1` and `min-replicas-max-lag {lag}`.
    cost: A primary without a working replica then refuses writes, so a failover needs a second replica.
    rollout:
      requires: A primary without an online replica refuses writes at once, so it should have two. Every node needs both options, because each can become the primary.
      source: https://github.com/redis/redis-doc/blob/master/docs/management/replication.md
    with_one_replica: Add a second replica, and then set `min-replicas-to-write 1` and `min-replicas-max-lag {lag}`.
    models: [sentinel, cluster]
    set: {min-replicas-to-write: 1, min-replicas-max-lag: 2s}
    when: "'pika' not in version and release >= [5]"
    # An isolated primary takes writes for two seconds more than the lag. A lag of 1 can also refuse writes on a healthy link.
    values: {lag: {usual: 2, formula: "1 if 3 <= rpo and rpo < 4 else 2"}}
    suffices: rpo >= 3
    needs: replicas > 0
    helps: [stale-primary, two-primaries]
    bears_on: [split-brain]
    reference: true
    edits:
      - {option: min-replicas-to-write, to: 1, below: 1, default: 0, except: sentinel, beside: &usual [appendonly, save, masterauth, protected-mode, maxmemory, min-replicas-to-write]}
      - {option: min-replicas-max-lag, to: "{lag}", above: "{lag}", default: 10, except: sentinel, beside: *usual}
  - change: Set `appendonly yes`, so that each write goes to a log on the disk.
    cost: The servers then write to disk constantly, and a disk that hangs blocks them.
    rollout:
      requires: A Redis that starts with `appendonly yes` and no append-only file ignores `dump.rdb`, and starts empty. The file is complete only when its first rewrite has succeeded.
      source: https://github.com/redis/redis-doc/blob/master/docs/management/persistence.md
    models: [sentinel, cluster]
    set: {persistence: log_every_second}
    when: "'pika' not in version and release >= [2]"
    helps: [not-stored, lost-in-restart]
    bears_on: [loss]
    reference: true
    edits: [{option: appendonly, to: "yes", default: "no", except: sentinel, beside: *usual}]
  - change: Set `appendfsync always`.
    cost: Each write then waits for the disk, and a server exits when its disk is full.
    rollout:
      requires: It has an effect only with an append-only file.
      source: https://github.com/redis/redis-doc/blob/master/docs/management/persistence.md
    helps: ["not-stored: lost=unsynced"]
    bears_on: [loss]
    reference: true
    edits: [{option: appendfsync, to: always, default: everysec, except: sentinel, beside: [appendonly]}]
  - change: Set `appendfsync everysec`, with which a full disk makes the server refuse writes instead of exiting.
    cost: With `everysec`, a power loss can take the writes of two seconds.
    rollout:
      source: https://github.com/redis/redis-doc/blob/master/docs/management/persistence.md
    helps: [Can't recover from AOF write error, "disk-full: AOF"]
    edits: [{option: appendfsync, to: everysec, keeps: ["no"], except: sentinel}]
  - change: Make the application send `WAIT 1 100` after each write, and treat a reply of 0 as an error.
    cost: Each write then waits for a replica, and fails while no replica is reachable.
    rollout:
      requires: A write for which `WAIT` returns 0 is not undone, so a retry must be harmless.
      source: https://github.com/redis/redis-doc/blob/master/commands/wait.md
    models: [sentinel]
    set: {wait_replicas: 1}
    when: "'pika' not in version and release >= [3]"
    needs: replicas > 0
    helps: [not-replicated, stale-primary]
    bears_on: [loss, split-brain]
    hints: {client: {wait_replicas: 1}}
  - change: Set `min-replicas-to-write 1`, so that the primary takes writes while one replica is away.
    cost: A write may then exist on only two nodes.
    rollout:
      source: https://github.com/redis/redis-doc/blob/master/docs/management/replication.md
    needs: replicas > 1
    helps: [NOREPLICAS, needs-replica]
    edits: [{option: min-replicas-to-write, to: 1, above: 1, except: sentinel}]
  - change: Add a replica, so that a node with the new writes is left when the successor fails too.
    design: true
    cost: It needs a machine of its own.
    rollout:
      requires: The new replica takes a full copy, for which the primary forks and needs spare memory.
      source: https://github.com/redis/redis-doc/blob/master/docs/management/replication.md
    helps: [old-primary-returned]
  - change: Give every node `masterauth`, also the one that begins as the primary.
    cost: Every node then holds that password.
    rollout:
      source: https://github.com/redis/redis-doc/blob/master/docs/management/replication.md
    helps: [no-login]
    edits: [{option: masterauth, copies: requirepass, except: sentinel, beside: [requirepass]}]
  - change: Let `dir` name a folder on a volume.
    cost: The volume needs room for the data and its rewrites.
    rollout:
      requires: A server starts empty in a new folder, and a primary then empties its replicas. A single server has no other copy. A cluster's node also needs its `nodes.conf`.
      source: https://github.com/redis/redis-doc/blob/master/docs/management/replication.md
    helps: [folder-not-kept]
  - change: Let a node without data wait for the failover, and then start as a replica.
    design: true
    cost: Its start script must ask the sentinels for the primary.
    needs: replicas > 0
    rollout: &empties_replicas
      requires: A primary that restarts without its data empties its replicas.
      source: https://github.com/redis/redis-doc/blob/master/docs/management/replication.md
    helps: [empty-volume]
  - change: Let a primary that restarts wait for the failover before it starts its server. A server that is loading counts as alive.
    design: true
    cost: Each restart of the primary then causes a failover.
    rollout: *empties_replicas
    helps: [primary-loads]
  - change: Raise both sizes of `client-output-buffer-limit replica` above the writes during a full copy.
    cost: The primary needs that much more memory meanwhile.
    rollout:
      source: https://github.com/redis/redis/blob/unstable/redis.conf
    helps: [replication-buffer]
  - change: Set `appendonly yes` and `save ""`, so that a stop need not save all data.
    cost: The servers then write to disk constantly, and a backup that copies `dump.rdb` must first run `BGSAVE`.
    rollout:
      requires: A Redis that starts with `appendonly yes` and no append-only file ignores `dump.rdb`, and starts empty. Until the first rewrite has succeeded, the snapshots are the only copy on the disk.
      source: https://github.com/redis/redis-doc/blob/master/docs/management/persistence.md
    helps: [unfinished-save]
  - change: Run `redis-check-aof --fix` on the append-only file before the server starts.
    cost: The repair discards every write after the damage, without asking.
    rollout:
      requires: The repair changes the file in place, and damage near its start can cost most of the data. A primary that restarts without its data empties its replicas. Before Redis 7, the file is `appendonly.aof`.
      source: https://github.com/redis/redis-doc/blob/master/docs/management/persistence.md
    helps: [torn-file]
    # Given the manifest, the tool of Valkey 9.1 takes the base file for damaged, and repairs nothing.
    edits:
      - before_start: echo y | redis-check-aof --fix appendonlydir/appendonly.aof.manifest || echo y | redis-check-aof --fix appendonlydir/*.incr.aof || true
        except: sentinel
  - change: Set `aof-load-truncated yes`, so that the server drops an incomplete last write and starts.
    cost: That write is then discarded without asking.
    rollout:
      source: https://github.com/redis/redis-doc/blob/master/docs/management/persistence.md
    helps: [truncated-file]
    reference: true
    edits: [{option: aof-load-truncated, to: "yes", except: sentinel}]
  - change: Set `replica-read-only yes`, so that a demoted primary refuses the writes of its old clients.
    cost: Clients can then keep no temporary keys on a replica.
    rollout:
      source: https://github.com/redis/redis-doc/blob/master/docs/management/replication.md
    reference: true
    edits: [{option: replica-read-only, to: "yes", except: sentinel}]
  - change: Set `no-appendfsync-on-rewrite no`, so that writes are also synced during a rewrite.
    cost: A sync can then wait behind the writes of the rewrite.
    rollout:
      source: https://github.com/redis/redis/blob/unstable/redis.conf
    reference: true
    edits: [{option: no-appendfsync-on-rewrite, to: "no", except: sentinel}]
  - change: Set `stop-writes-on-bgsave-error no`, and monitor `rdb_last_bgsave_status` instead.
    cost: The server then goes on taking writes that no snapshot has.
    rollout:
      source: https://github.com/redis/redis/blob/unstable/redis.conf
    helps: [configured to save RDB]
    edits: [{option: stop-writes-on-bgsave-error, to: "no", default: "yes", except: sentinel, beside: *usual}]
  - change: Add a second replica, or set `min-replicas-to-write 0`, because a primary has no replica after a failover.
    cost: With the value 0, an isolated primary goes on acknowledging writes that are then lost.
    rollout:
      source: https://github.com/redis/redis-doc/blob/master/docs/management/replication.md
    needs: replicas < 2
    helps: [NOREPLICAS, needs-replica]
    edits: [{option: min-replicas-to-write, to: 0, above: 0, except: sentinel}]
  - change: Set `replica-priority 100` on the nodes that may become the primary.
    cost: Each of them must be able to carry the primary's load.
    rollout:
      source: https://github.com/redis/redis/blob/unstable/redis.conf
    reference: true
    edits: [{option: replica-priority, to: 100, below: 1, except: sentinel}]
  - change: Fence each write under a lock with a check of its token, so that a holder whose lock has expired changes nothing.
    cost: The application must handle a refused write, and a resource outside the server needs a fencing token that it checks itself.
    rollout:
      requires: The check and the write must be atomic, as in a script or with `WATCH` and `MULTI`. A failover can still lose the lock itself. The data is protected only once all holders do so.
      source: https://github.com/redis/redis-doc/blob/master/docs/manual/patterns/distributed-locks.md
    helps: ["two-holders: locks=unfenced"]
    hints: {client: {locks: fenced}}
standby:
  shell: |
    [ -z "$FIREDRILL_PASSWORD" ] || export REDISCLI_AUTH="$FIREDRILL_PASSWORD"
    ask() {
      reply=$(redis-cli -p "$FIREDRILL_PORT" ${FIREDRILL_USER:+--user "$FIREDRILL_USER"} "$@" 2>&1 | grep . | tail -n 1)
      case $reply in
        OK*) return ;;
        *'unknown command'*) echo "unsupported: a standby needs the command $1, which is hidden by rename-command" ;;
        NOPERM*) echo "unsupported: a standby needs the command $1, which the ACL denies to the user ${FIREDRILL_USER:-default}" ;;
        *'reset by peer'* | *'closed the connection'*) echo "$reply; a standby cannot use a tls-port" ;;
        *) echo "$reply" ;;
      esac
      false
    }
    follow() {
      [ -z "$FIREDRILL_USER" ] || ask config set masteruser "$FIREDRILL_USER"
      [ -z "$FIREDRILL_PASSWORD" ] || ask config set masterauth "$FIREDRILL_PASSWORD"
      ask replicaof "$1" "$FIREDRILL_PORT"
    }
  follow: follow "$FIREDRILL_PRIMARY"
  promote: ask replicaof no one
  demote: follow "$FIREDRILL_STANDBY"
rollout:
  shell: |
    option() { redis CONFIG GET "$1" | { read -r name && read -r value && echo "$value"; }; }
    ready() {
      info=$(redis INFO) || return
      case $info in *cluster_enabled:1*) info=$info$(redis CLUSTER INFO) ;; esac
      for problem in loading:1 master_link_status:down aof_last_write_status:err cluster_state:fail; do
        case $info in *"$problem"*) echo "$problem" && return 1 ;; esac
      done
    }
  options:
    # A server that restarts with this option ignores `dump.rdb`, so the running one must write the append-only file first.
    - names: appendonly
      value: "yes"
      set:
        - &set {redis: "CONFIG SET {option} {value}"}
        - redis: INFO persistence
          until: ["aof_enabled:1", "aof_rewrite_in_progress:0", "aof_rewrite_scheduled:0", "aof_last_bgrewrite_status:ok"]
      read: &read {command: "option {option}"}
    - {set: [*set], read: *read}
  save: [{redis: CONFIG REWRITE}]
  ready: {command: ready}
  is_primary: {redis: INFO replication, until: ["role:master"]}
search:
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
