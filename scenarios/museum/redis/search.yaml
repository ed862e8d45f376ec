# Replication is asynchronous, and the default settings keep no log.
durable: false
detection: 2
rejoins: 6
# A replica gives a silent primary up after 60 s.
recovery: 90
settings:
  options:
    - --appendonly yes --appendfsync always
    - --appendonly yes --auto-aof-rewrite-min-size 1kb
    - --repl-backlog-size 16kb --repl-diskless-sync no
    - --repl-backlog-size 16kb --repl-diskless-sync yes
    - --repl-diskless-sync yes --repl-diskless-load swapdb
    - --save 1 1
commands:
  - {target: data, words: redis-cli bgsave}
  - {target: data, words: redis-cli bgrewriteaof}
  - {target: data, words: redis-cli client kill type normal}
  - {target: primary, words: redis-cli client kill type replica}
  - {target: data, words: redis-cli client pause 2000 write}
  - {target: primary, words: redis-cli set volatile 1 px 500}
  - {target: primary, words: "head -c 4000000 /dev/urandom | redis-cli -x set large"}
