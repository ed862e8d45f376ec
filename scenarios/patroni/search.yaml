include: [recognised/postgresql]
# Even `synchronous_mode` lets a primary without a replica acknowledge writes, but no other node may then be promoted.
durable: synchronous_mode | default(false) != false
settles: (loop_wait | default(10)) + 2
settings:
  synchronous_mode: [true]
  short timeouts:
    - {settings: {ttl: 20, loop_wait: 5, retry_timeout: 5}}
    - {settings: {ttl: 20, loop_wait: 5, retry_timeout: 5}}
    - {settings: {ttl: 20, loop_wait: 2, retry_timeout: 3}}
  the number of nodes:
    - {system: {programs: {machines: {db: {count: 3}}}}}
    - {}
  # Patroni decides on this parameter itself.
  prepared transactions:
    - {set_up: "sed -i 's/parameters: {shared_buffers/parameters: {max_prepared_transactions: 10, shared_buffers/' patroni.yml"}
  an option of the cluster:
    - {set_up: "sed -i 's/^    ttl:/    failsafe_mode: true\\n&/' patroni.yml"}
    - {set_up: "sed -i 's/^    ttl:/    check_timeline: true\\n&/' patroni.yml"}
    - {set_up: "sed -i 's/^    ttl:/    primary_start_timeout: 0\\n&/' patroni.yml"}
    - {set_up: "sed -i 's/^    ttl:/    slots: {kept: {type: physical}}\\n&/' patroni.yml"}
  tags:
    - {set_up: "printf '\\ntags: {failover_priority: {{ 9 - number }}}\\n' >> patroni.yml"}
    - {set_up: "printf '\\ntags: {failover_priority: {{ number }}}\\n' >> patroni.yml"}
    - {set_up: "printf '\\ntags: {clonefrom: true, replicatefrom: db-{{ number - 1 }}}\\n' >> patroni.yml"}
  the third API of etcd:
    - {set_up: "sed -i 's/^etcd:/etcd3:/' patroni.yml"}
arguments:
  mode: [fast, immediate]
  change: [-p work_mem=8MB, -p wal_keep_size=64MB, -s master_stop_timeout=5]
commands:
  - {target: data, words: 'pg_ctl stop --pgdata=postgres --no-wait --mode={mode}', when: not containers}
  - {target: primary, words: patronictl -c patroni.yml switchover --force, switchover: true, when: not containers}
  - {target: data, words: 'patronictl -c patroni.yml restart drill {node} --force', when: not containers}
  - {target: data, words: patronictl -c patroni.yml reload drill --force, when: not containers}
  - {target: data, words: 'patronictl -c patroni.yml reinit drill {node} --force', when: not containers, breaks: [lost_writes, no_recovery, not_whole]}
  - {target: data, words: 'patronictl -c patroni.yml failover --candidate {node} --force', when: not containers, breaks: [lost_writes, split_brain]}
  - {target: data, words: 'patronictl -c patroni.yml edit-config --force {change}', when: not containers}
  - target: data
    words: patronictl -c patroni.yml pause
    when: not containers
    then: [{target: primary, words: patronictl -c patroni.yml resume}]
