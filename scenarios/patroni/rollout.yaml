# The manual's page `advice` explains the fields.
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
