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
# A primary that cannot renew the leader key demotes itself before that key expires.
fencing: ttl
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
signs:
  - {kind: store-unreachable, log: [self because DCS is not accessible], means: "could not reach the store, and gave up the primary's role", explains: [outage]}
known_bugs:
  - {name: patroni/stale-primary-leads-again, clue: old-primary-leads, releases: [3.0.2]}
advice:
  - change: "Set `synchronous_mode: true`, so that only a replica with all acknowledged writes is promoted."
    cost: Each commit then waits for a replica.
    rollout:
      steps: An existing cluster ignores `bootstrap.dcs`, so also run `patronictl edit-config -s synchronous_mode=true`. It protects commits once `patronictl list` shows a `Sync Standby`.
      source: Patroni's documentation of its dynamic configuration
    helps: [stale-primary, not-replicated, old-primary-leads, old-primary-returned, two-primaries]
    edits: [{option: synchronous_mode, to: "true", default: "false", beside: &of_cluster [ttl, loop_wait, retry_timeout]}]
  - change: Set `synchronous_commit` to `on`, so that a commit waits for the disk and for the synchronous replica.
    cost: Each commit then takes longer.
    rollout:
      steps: An existing cluster ignores `bootstrap.dcs`, so also run `patronictl edit-config -p synchronous_commit=on`. A value in a member's own `postgresql.parameters` overrides that, so change it and run `patronictl reload`.
      source: Patroni's documentation of its dynamic configuration
    helps: [not-stored, stale-primary, not-replicated]
    edits: [{find: '(synchronous_commit\W+)(?:off|local|false)\b', to: "${1}on"}]
  - change: "Set `failsafe_mode: true`, so that the primary stays while the store is down."
    cost: The primary must then reach all other members during such an outage.
    rollout:
      steps: An existing cluster ignores `bootstrap.dcs`, so also run `patronictl edit-config -s failsafe_mode=true`. Every member needs Patroni 3.0 or later first.
      source: Patroni's documentation of the failsafe mode
    helps: [store-unreachable]
    edits: [{option: failsafe_mode, to: "true", default: "false", beside: *of_cluster}]
  - change: "Set `ttl: 20`, `loop_wait: 2` and `retry_timeout: 3`, which shortens a failover."
    cost: A store that is silent for a few seconds then demotes the primary.
    rollout:
      steps: An existing cluster ignores `bootstrap.dcs`, so also run `patronictl edit-config -s ttl=20 -s loop_wait=2 -s retry_timeout=3`. Set all three at once, because `loop_wait + 2 * retry_timeout` must not exceed `ttl`.
      source: Patroni's documentation of its dynamic configuration
    helps: [slow-detection, slow-failover]
    edits:
      - {option: ttl, to: 20, above: 20, default: 30, beside: *of_cluster}
      - {option: loop_wait, to: 2, above: 2, default: 10, beside: *of_cluster}
      - {option: retry_timeout, to: 3, above: 3, default: 10, beside: *of_cluster}
  - change: "Set `use_pg_rewind: true`, so that an old primary can follow its successor."
    cost: The writes that only the old primary has are then discarded.
    rollout:
      steps: An existing cluster ignores `bootstrap.dcs`, so also run `patronictl edit-config -s postgresql.use_pg_rewind=true`. A value in a member's own section `postgresql` overrides that. `pg_rewind` needs data checksums or `wal_log_hints`, which Patroni turns on by default.
      source: Patroni's documentation of its dynamic configuration
    helps: [diverged]
    edits: [{option: use_pg_rewind, to: "true", default: "false", beside: [use_slots]}]
  - change: "Set `primary_start_timeout: 0`, so that a primary that has crashed is replaced at once."
    cost: With asynchronous replication, such a failover can lose commits that a restart would have kept.
    rollout:
      steps: An existing cluster ignores `bootstrap.dcs`, so also run `patronictl edit-config -s primary_start_timeout=0`.
      source: Patroni's documentation of its dynamic configuration
    helps: [disk-full]
    edits: [{option: primary_start_timeout, to: 0, above: 0, default: 300, beside: *of_cluster}]
  - change: "Give each member the device `/dev/watchdog`, and set `watchdog: {mode: required}`, so that a primary whose Patroni hangs is reset."
    cost: A Patroni that stalls for almost `ttl` then reboots its machine.
    rollout:
      steps: First let Patroni's user write to the device on every member, because a member without it cannot be the primary in this mode. Then change each `patroni.yml`, and run `patronictl reload`.
      source: Patroni's documentation of the watchdog
    helps: [during-hang, old-primary-leads, two-primaries]
advice_from: postgresql
files:
  words: patroni spilo zalan crunchydata stackgres pgv2
  images: patroni spilo
  keys: PATRONI_* patroni
  help: give its patroni.yml, or save what `patronictl show-config` prints in one of the containers and give that
  imported: true
