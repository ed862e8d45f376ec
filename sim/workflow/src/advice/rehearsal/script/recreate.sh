has_failed_over() { has_primaries && arbiters_agree; }

find_leader() {
  leader=
  for name; do
    if is_primary "$name"; then leader=$name; fi
  done
  [ -n "$leader" ]
}

# recreate SERVICE MEMBER...: starts a service anew, with the present files.
recreate() {
  recreated=$1
  shift
  # A service that is stopped, or that the rollout has broken, protects nothing. So it need not wait for the others.
  if is_running "$recreated" && { [ -z "$is_going_back" ] || is_ready "$@" || ! has_primaries "$@"; }; then
    await is_healthy
    [ -n "$is_going_back" ] || check_settings "$@"
    if [ -n "$hands_over" ] && ! has_primaries "$@"; then
      await find_leader "$@"
      switch_over "$leader"
      [ "$hands_over" = by_failover ] || await is_replica "$leader"
    fi
  fi
  member "$1"
  if [ "$hands_over" = by_failover ] && [ -n "$primary" ]; then
    stop "$recreated" || fail "$recreated does not stop"
    if ! eventually has_failed_over; then
      problem="$asked says: $answer"
      # Its data may be readable only with the new settings.
      apply_patch
      start_anew "$recreated"
      fail "no replica has taken over within $PATIENCE s, so $recreated was started with the patched files. $problem"
    fi
  fi
  member "$1"
  # Only the platform can tell whether a service without a check of its own works.
  if [ -n "$ready" ]; then start_anew "$recreated"; else start_anew "$recreated" wait; fi || fail "$recreated does not start"
  await is_ready "$@"
  # On the way back, another member may be the broken one.
  [ -n "$is_going_back" ] || await is_healthy
}
