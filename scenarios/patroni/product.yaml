# Beside the drills that its warnings name, these fail in the built-in system:
# - disk-hangs, because Patroni does not fail over, so the outage lasts as long as the fault.
# - old-primary-returns, because the old primary leads again without the writes of its successor.
# - manager-hangs, because PostgreSQL stays writable beside the successor. A watchdog device prevents that.
# - clock-jump and partial-cut miss their limits in `patroni-haproxy`.

name: Patroni
# `postgres` is also the usual name of a user and of a folder, so a command that has both names is Patroni's.
rank: 10
role: manager
programs: [patroni, patroni.py]
port: 8008
needs_coordinator: true
starts_database: true
release: {flag: --version, http: /patroni, at: /patroni/version}
log_from: db
settings: {ttl: 30, loop_wait: 10, retry_timeout: 10, synchronous_mode: false}
settings_at: /config
timeout: ttl
# The leader key lives for `ttl`, and the primary renews it every `loop_wait`.
detection: "[ttl - loop_wait, 1] | max"
# A proxy in front of the nodes gets one more round for its checks.
recovery: ttl + 10 + (loop_wait if proxies else 0)
round: loop_wait
# An old primary needs some rounds to stop, rewind and follow.
rejoins: 3 * loop_wait + 10
# The primary chooses its synchronous replica in its next round.
stable: loop_wait + 3
settles: loop_wait + 3 if synchronous_mode in [true, 'on', 'true', 'quorum'] else 3
asynchronous: synchronous_mode not in [true, 'on', 'true', 'quorum']
manager: patroni
# `patronictl` gets the same configuration as the running Patroni, which is its last argument.
usual_switchover:
  primary: >-
    for id in /proc/[0-9]*; do set -- $(tr '\0' ' ' 2> /dev/null < $id/cmdline);
    case ${1##*/} in python*) shift ;; esac; case ${1##*/} in patroni | patroni.py) for file; do :; done ;; esac; done;
    case ${file##*/} in patroni | patroni.py) [ -d "$file" ] || file= ;; esac;
    "$(command -v patronictl || echo /patronictl.py)" ${file:+-c "$file"} switchover --force
fills_disk: true
# The log has segments in reserve. Each round begins a new one, and the rounds end when the server fails or refuses the login.
burst: >-
  export PGPASSWORD="${PGPASSWORD:-${PATRONI_SUPERUSER_PASSWORD:-${POSTGRES_PASSWORD:-}}}" PGUSER="${POSTGRES_USER:-postgres}";
  switch() { timeout 3 psql -w "$@" -c "select pg_logical_emit_message(true, current_user, current_user), pg_switch_wal()"; };
  for round in 1 2 3 4 5 6 7 8; do switch -h 127.0.0.1 || switch || break; done; true
whole:
  - {http: /patroni, lacks: '"cluster_unlocked": true', flaw: knows no leader}
  - {http: /patroni, lacks: '"pause": true', flaw: has paused its failovers}
  - {http: /cluster, counts: '"state": "(?:running|streaming)"', at_least: members, flaw: sees too few running members}
  - {http: /cluster, counts: '"role": "(?:sync|quorum)_standby"', flaw: sees too few synchronous replicas}
audit:
  scripts:
    - {has: '\buse_slots: *(?:false|no|off)', unless: restore_command, means: "switches the slots off, so a replica that has been away for long cannot catch up"}
    - {has: '\barchive_command: *["'']?(?:cd \.|(?:/usr)?(?:/bin/)?true|exit 0|:)["'']? *(?:[,}#\r\n]|$)', means: "has an `archive_command` that stores nothing, so no restore can use an archive"}
signs:
  - {kind: store-unreachable, log: [self because DCS is not accessible], means: "could not reach the store, and gave up the primary's role", explains: [outage]}
  - {kind: invalid-slot-name, log: [Invalid permanent replication slot name], means: "ignores a permanent slot, whose name may have only lower-case letters, digits and underscores", explains: [redundancy]}
known_bugs:
  - {name: patroni/stale-primary-leads-again, clue: old-primary-leads, releases: [3.0.2]}
# The options of PostgreSQL, whose advice Patroni takes too, go here.
options: {under: dcs.postgresql.parameters, aliases: {primary_start_timeout: master_start_timeout}}
advice:
  - change: "Set `synchronous_mode: true`, so that only a replica with all acknowledged writes is promoted."
    cost: Each commit then waits for a replica.
    rollout:
      requires: An existing cluster ignores `bootstrap.dcs`, and follows its dynamic configuration. Commits are protected only while `patronictl list` shows a `Sync Standby`.
      source: https://github.com/patroni/patroni/blob/master/docs/replication_modes.rst
    helps: [stale-primary, not-replicated, old-primary-leads, old-primary-returned, two-primaries]
    bears_on: [loss, split-brain]
    needs: replicas > 0
    reference: true
    edits: [{option: synchronous_mode, to: "true", keeps: [quorum], default: "false", under: dcs, beside: &of_cluster [ttl, loop_wait, retry_timeout]}]
  - change: Set `synchronous_commit` to `on`, so that a commit waits for the disk and for the synchronous replica.
    cost: Each commit then takes longer.
    rollout:
      requires: An existing cluster ignores `bootstrap.dcs`, and follows its dynamic configuration. A value in a member's own `postgresql.parameters` overrides that.
      source: https://github.com/patroni/patroni/blob/master/docs/patroni_configuration.rst
    helps: [not-stored, lost-in-restart, stale-primary, not-replicated]
    bears_on: [loss]
    reference: true
    edits: [{option: synchronous_commit, to: "on", keeps: [remote_write, remote_apply]}]
  - change: "Set `failsafe_mode: true`, so that the primary stays while the store is down."
    cost: The primary must then reach all other members during such an outage.
    rollout:
      requires: An existing cluster ignores `bootstrap.dcs`, and follows its dynamic configuration. Every member needs Patroni 3.0 or later.
      source: https://github.com/patroni/patroni/blob/master/docs/dcs_failsafe_mode.rst
    helps: [store-unreachable]
    bears_on: [outage]
    reference: true
    edits: [{option: failsafe_mode, to: "true", default: "false", under: dcs, beside: *of_cluster}]
  - change: "Set `ttl: {ttl}`, `loop_wait: {loop}` and `retry_timeout: {retry}`, which shortens a failover."
    cost: A store that is silent for longer than `retry_timeout` then demotes the primary.
    rollout:
      requires: An existing cluster ignores `bootstrap.dcs`, and follows its dynamic configuration. At no time may `loop_wait + 2 * retry_timeout` exceed `ttl`.
      source: https://github.com/patroni/patroni/blob/master/docs/dynamic_configuration.rst
    # Patroni accepts no `ttl` below 20.
    values:
      ttl: {usual: 20, formula: 20 if rto < 45 else 30}
      loop: {usual: 2, formula: 2 if rto < 45 else 5}
      retry: {usual: 3, formula: 3 if rto < 30 else 5 if rto < 45 else 10}
    helps: [slow-detection, slow-failover]
    bears_on: [outage]
    reference: true
    edits:
      - {option: ttl, to: "{ttl}", above: "{ttl}", default: 30, under: dcs, beside: *of_cluster}
      - {option: loop_wait, to: "{loop}", above: "{loop}", default: 10, under: dcs, beside: *of_cluster}
      - {option: retry_timeout, to: "{retry}", above: "{retry}", default: 10, under: dcs, beside: *of_cluster}
  - change: "Set `use_pg_rewind: true`, so that an old primary can follow its successor."
    cost: The writes that only the old primary has are then discarded.
    rollout:
      requires: An existing cluster ignores `bootstrap.dcs`, and follows its dynamic configuration. A value in a member's own section `postgresql` overrides that. `pg_rewind` needs data checksums or `wal_log_hints`, which Patroni turns on by default.
      source: https://github.com/patroni/patroni/blob/master/docs/dynamic_configuration.rst
    helps: [diverged]
    bears_on: [redundancy]
    reference: true
    edits: [{option: use_pg_rewind, to: "true", default: "false", under: dcs.postgresql, beside: [use_slots]}]
  - change: "Set `primary_start_timeout: 0`, so that a primary that has crashed is replaced at once."
    cost: With asynchronous replication, such a failover can lose commits that a restart would have kept.
    rollout: &dynamic
      requires: An existing cluster ignores `bootstrap.dcs`, and follows its dynamic configuration.
      source: https://github.com/patroni/patroni/blob/master/docs/dynamic_configuration.rst
    needs: replicas > 0
    helps: [disk-full]
    bears_on: [outage]
    reference: true
    edits: [{option: primary_start_timeout, to: 0, above: 0, default: 300, under: dcs, beside: *of_cluster}]
  - change: "Give each member the device `/dev/watchdog`, and set `watchdog: {mode: required}`, so that a primary whose Patroni hangs is reset."
    cost: A Patroni that stalls for almost `ttl` then reboots its machine.
    rollout:
      requires: Patroni's user must be able to write to the device, because in this mode a member without it cannot be the primary. The mode belongs to each `patroni.yml`.
      source: https://github.com/patroni/patroni/blob/master/docs/watchdog.rst
    needs: "'compose' not in profiles"
    helps: &hangs [during-hang, old-primary-leads, two-primaries]
  - change: "Give each member `devices: [/dev/watchdog]`, and let its user write to that device on each host, so that a primary whose Patroni hangs is reset."
    cost: A Patroni that stalls for almost `ttl` then reboots its machine, so each member needs a machine of its own.
    rollout:
      requires: Patroni's user must be able to write to the device, and `watchdog.mode` must not be `off` in any `patroni.yml`. Compose replaces all changed containers at once, including the primary.
      source: https://github.com/patroni/patroni/blob/master/docs/watchdog.rst
    needs: "'compose' in profiles"
    helps: *hangs
    edits:
      - {within: "{member}", option: devices, to: "[/dev/watchdog]", default: none}
      - {within: "{member}", option: x-firedrill, to: "{writable_watchdog: true}", default: none}
  - change: "Set `synchronous_mode: true` and `synchronous_mode_strict: true`, so that a primary without a synchronous replica acknowledges nothing."
    cost: All writes then block while no replica is available.
    rollout:
      requires: An existing cluster ignores `bootstrap.dcs`, and follows its dynamic configuration. Without a streaming replica, writes block at once.
      source: https://github.com/patroni/patroni/blob/master/docs/replication_modes.rst
    needs: replicas > 0
    helps: [stale-primary, not-replicated, old-primary-returned]
    bears_on: [loss]
    reference: true
    edits:
      - {option: synchronous_mode, to: "true", keeps: [quorum], default: "false", under: dcs, beside: *of_cluster}
      - {option: synchronous_mode_strict, to: "true", default: "false", under: dcs, beside: *of_cluster}
  - change: "Set `synchronous_mode_strict: false`, so that the primary takes writes while no replica is left."
    cost: Until a replica is back, the loss of the primary then takes the commits that only it has.
    rollout: *dynamic
    needs: replicas > 0 and rpo > 0
    helps: [needs-replica]
    edits: [{option: synchronous_mode_strict, to: "false", under: dcs}]
  - change: "Set the tag `nofailover: false` on the members that may become the primary."
    cost: Each of them must be able to carry the primary's load.
    rollout:
      requires: Tags belong to each member's `patroni.yml`, and not to the dynamic configuration. A `failover_priority` of 0 also excludes a member.
      source: https://github.com/patroni/patroni/blob/master/docs/yaml_configuration.rst
    helps: [no-failover]
    reference: true
    edits: [{option: nofailover, to: "false"}]
  - change: Raise `maximum_lag_on_failover` to its default of 1048576, so that a replica that is slightly behind may take over.
    cost: A failover can then lose that many bytes of WAL.
    rollout: *dynamic
    helps: [no-failover]
    reference: true
    edits: [{option: maximum_lag_on_failover, to: 1048576, below: 1048576, under: dcs}]
  - change: "Set `use_slots: true`, so that the primary keeps the WAL that a replica still needs."
    cost: A replica that stays connected but does not replay can then fill the primary's disk, unless `max_slot_wal_keep_size` limits that.
    rollout:
      requires: An existing cluster ignores `bootstrap.dcs`, and follows its dynamic configuration. A replica whose WAL is gone already needs a new copy.
      source: https://github.com/patroni/patroni/blob/master/docs/dynamic_configuration.rst
    helps: [wal-removed]
    reference: true
    edits: [{option: use_slots, to: "true", under: dcs.postgresql}]
  - change: Give each member a permanent physical slot under `slots`, such as `db_2` for the member `db-2`. Patroni drops any other slot of an absent member after `member_slots_ttl`, or before 4.0 when its key expires.
    design: true
    cost: A member that never returns then fills the primary's disk, unless `max_slot_wal_keep_size` limits that.
    rollout: &permanent_slots
      requires: An existing cluster ignores `bootstrap.dcs`, and follows its dynamic configuration. Only Patroni 3.2 and later also advance these slots on the replicas. A replica whose WAL is gone already needs a new copy.
      source: https://github.com/patroni/patroni/blob/master/docs/dynamic_configuration.rst
    needs: replicas > 0
    helps: [wal-removed]
  - change: Write the names under `slots` in lower case, with `_` for `-` and `.`, such as `db_2` for the member `db-2`.
    design: true
    cost: A member that never returns then fills the primary's disk, unless `max_slot_wal_keep_size` limits that.
    rollout: *permanent_slots
    helps: [invalid-slot-name]
  - change: "Set `remove_data_directory_on_diverged_timelines: true` and `remove_data_directory_on_rewind_failure: true`, so that a member that cannot follow takes a new copy."
    cost: Patroni then deletes the data of that member without asking.
    rollout:
      requires: An existing cluster ignores `bootstrap.dcs`, and follows its dynamic configuration.
      source: https://github.com/patroni/patroni/blob/master/docs/yaml_configuration.rst
    bears_on: [redundancy]
    edits:
      - {option: remove_data_directory_on_diverged_timelines, to: "true", default: "false", under: dcs.postgresql}
      - {option: remove_data_directory_on_rewind_failure, to: "true", default: "false", under: dcs.postgresql}
  - change: "Set `synchronous_commit: remote_apply`, `synchronous_mode: true` and `synchronous_node_count: {all}`, so that a commit waits until all replicas show it."
    cost: Each commit then waits for the slowest replica. A replica that Patroni has taken out of the synchronous ones can still return old data.
    rollout:
      requires: An existing cluster ignores `bootstrap.dcs`, and follows its dynamic configuration. The proxy must check `/synchronous`, because `/replica` also admits the other replicas.
      source: https://github.com/patroni/patroni/blob/master/docs/rest_api.rst
    needs: replicas > 0
    values: {all: {usual: 2, formula: replicas}}
    helps: [stale-replica-read]
    edits:
      - {option: synchronous_mode, to: "true", default: "false", under: dcs, beside: *of_cluster}
      - {option: synchronous_node_count, to: "{all}", below: "{all}", default: 1, under: dcs, beside: *of_cluster}
      - {option: synchronous_commit, to: remote_apply, default: "on"}
advice_from: postgresql
files:
  words: patroni spilo zalan crunchydata stackgres pgv2
  keys: PATRONI_* patroni
  help: give its patroni.yml, or save what `patronictl show-config` prints in one of the containers and give that
  imported: true
rollout:
  separator: _
  # `patronictl` gets the same configuration as the running Patroni, which is its last argument.
  shell: |
    patronictl() {
      for id in /proc/[0-9]*; do
        words=$(tr '\0' ' ' 2> /dev/null < $id/cmdline) || continue
        for word in $words; do case ${word##*/} in python*) ;; *) break ;; esac; done
        case ${word##*/} in patroni | patroni.py) for file in $words; do :; done ;; esac
        word=
      done
      case ${file##*/} in patroni | patroni.py) [ -d "$file" ] || file= ;; esac
      "$(unset -f patronictl; command -v patronictl || echo /patronictl.py)" ${file:+-c "$file"} "$@"
    }
    option() { config=$(patronictl show-config) && echo "$config" | while read -r name value; do [ "$name" != "$1:" ] || echo "$value"; done; }
    export PGUSER="${FIREDRILL_USER:-postgres}" PGPASSWORD="$FIREDRILL_PASSWORD"
    ask() { psql -XAtw -p "$FIREDRILL_PORT" -d postgres "$@"; }
    # Only a failed login, with the status 2, is tried again at the socket. Its error would hide that of a statement.
    sql() { said=$(ask -h 127.0.0.1 -c "$1" 2>&1); case $? in 0) echo "$said" ;; 2) ask -c "$1" ;; *) echo "$said" >&2 && return 1 ;; esac; }
  # An existing cluster ignores `bootstrap.dcs`, and keeps these options in its store.
  options:
    - names: ttl|loop_wait|retry_timeout|(?:primary|master)_(?:start|stop)_timeout|maximum_lag_on_\w+|synchronous_(?:mode|mode_strict|node_count)|failsafe_mode|check_timeline|max_timelines_history|member_slots_ttl
      # One command sets all, because `loop_wait + 2 * retry_timeout` must never exceed `ttl`.
      set: [{command: "patronictl edit-config --force {all}", for_each: "-s {option}={value}", on: one}]
      stored: true
      read: &read {command: "option {option}", on: one}
    - names: use_pg_rewind|use_slots|remove_data_directory_on_\w+
      set: [{command: "patronictl edit-config --force {all}", for_each: "-s postgresql.{option}={value}", on: one}]
      read: *read
    - set: [{command: "patronictl edit-config --force {all}", for_each: "-p '{option}={value}'", on: one}]
      read: {sql: "SHOW {option}"}
  # A standby without a WAL receiver does not replicate. A login without `pg_read_all_stats` sees no status.
  ready: {sql: "SELECT 'ready' WHERE NOT pg_is_in_recovery() OR EXISTS (SELECT FROM pg_stat_wal_receiver WHERE coalesce(status, 'streaming') = 'streaming')", until: [ready]}
  is_primary: {sql: "SELECT 'primary' WHERE NOT pg_is_in_recovery()", until: [primary]}
  switchover:
    - {command: patronictl switchover --force, on: primary, until: [Successfully]}
search:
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

deployment:
  about: PostgreSQL with Patroni, 2 nodes and etcd, ttl 30 s
  switchover: patronictl -c patroni.yml switchover --force
  warnings:
    - "primary_start_timeout is 300 s by default: a primary whose disk is full keeps its role, so disk-full misses its target"
    - etcd has a single member here, so writes stop while it is down, and failover-without-arbiter misses its target
    - "synchronous_mode is off by default: a failover loses the writes that the new primary has not received"
    - "failsafe_mode is off by default: the primary demotes itself while etcd is down, so store-down misses its target"
  drills:
    process-killed:
      story: Patroni and PostgreSQL on the primary are killed, and their supervisor starts them again two seconds later.
    machine-lost:
      story: The primary's machine loses power, and comes back after the failover.
    frozen:
      story: Patroni and PostgreSQL on the primary stop for longer than a failover takes, and then continue.
    long-cut:
      story: The primary and one client are partitioned from everything else for longer than a failover takes.
    switchover:
      story: An operator hands the primary's role to a replica with `patronictl switchover`.
    coordinator-down:
      name: store-down
      story: All members of the store are down for longer than a failover takes. Without `failsafe_mode`, the primary demotes itself.
    volume-lost:
      # A new disk is the one that `set_up` has left. It must be empty here, so Patroni creates the database itself.
      system: {programs: {machines: {db: {processes: {db: {set_up: [mkdir -m 700 postgres]}}}}}}
  unsafe_settings:
    drill: long-cut
    changes:
      story: Without `synchronous_mode`, a primary that is isolated acknowledges writes until it demotes itself. These writes are lost.
      system: {programs: {settings: {synchronous_mode: false}}}
