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
advice:
  - change: "Set `synchronous_mode: true`, so that only a replica with all acknowledged writes is promoted."
    cost: Each commit then waits for a replica.
  - change: "Set `failsafe_mode: true`, so that the primary stays while the store is down."
    cost: The primary must then reach all other members during such an outage.
  - change: "Set `ttl: 20`, `loop_wait: 2` and `retry_timeout: 3`, which shortens a failover."
    cost: A store that is silent for a few seconds then demotes the primary.
files:
  words: patroni spilo zalan crunchydata stackgres pgv2
  keys: PATRONI_* patroni
  help: give its patroni.yml, or save what `patronictl show-config` prints in one of the containers and give that
  imported: true
