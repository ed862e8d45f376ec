# inside COMMAND: runs a command in the container that `member` has chosen. No password becomes an argument of a command.
inside() {
  arguments=
  if [ -n "$needs_arguments" ]; then
    containers=$(compose ps --all --quiet "$service") || return
    [ -n "$containers" ] || { say "$service has no container" && return 1; }
    arguments=$(docker inspect --format '{{range .Args}}{{println .}}{{end}}' "${containers%%"$newline"*}") || return
  fi
  export FIREDRILL_PASSWORD="$password" FIREDRILL_ARGUMENTS="$arguments"
  compose exec -T --index "$number" --env FIREDRILL_PASSWORD --env FIREDRILL_ARGUMENTS "$service" sh -c "$1"
}

# check_containers SERVICE...: fails if Compose would recreate a container even without the patch.
check_containers() {
  if is_patched || has_other_patch; then return; fi
  answer=$(compose up --detach --no-deps --dry-run "$@" 2>&1) || fail "Compose 2.18 or later cannot read the project: $answer"
  case $answer in
    *Recreate*) fail "the running containers differ from the files. Set the variables with which you have started them" ;;
    *Creat*) fail "the project does not run here. Set COMPOSE_PROJECT_NAME if it has another name" ;;
  esac
}

# check_size SERVICE COUNT: the steps would miss further containers, and Compose would remove them.
check_size() {
  containers=$(compose ps --all --quiet "$1") || fail "Compose cannot list the containers of $1"
  # shellcheck disable=SC2086 # The ids are separate words.
  set -- "$1" "$2" $containers
  [ $(($# - 2)) = "$2" ] || fail "$1 has $(($# - 2)) containers here, and had $2 in the test"
}

has_failed_over() { has_primaries && arbiters_agree; }

find_leader() {
  leader=
  for name; do
    if is_primary "$name"; then leader=$name; fi
  done
  [ -n "$leader" ]
}

# recreate SERVICE MEMBER...: replaces the containers of a service. Compose replaces them all at once.
recreate() {
  recreated=$1
  shift
  running=$(compose ps --quiet "$recreated") || fail "Compose cannot list the containers of $recreated"
  # A service that is stopped, or that the rollout has broken, protects nothing. So it need not wait for the others.
  if [ -n "$running" ] && { [ -z "$is_going_back" ] || is_ready "$@" || ! has_primaries "$@"; }; then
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
    compose stop "$recreated" || fail "$recreated does not stop"
    if ! eventually has_failed_over; then
      problem="$asked says: $answer"
      # Its data may be readable only with the new settings.
      apply_patch
      compose up --detach --no-deps --force-recreate "$recreated"
      fail "no replica has taken over within $PATIENCE s, so $recreated was started with the patched files. $problem"
    fi
  fi
  member "$1"
  # Only Docker can tell whether a container without a check of its own works.
  if [ -n "$ready" ]; then
    compose up --detach --no-deps --force-recreate "$recreated"
  else
    compose up --detach --no-deps --force-recreate --wait --wait-timeout "$PATIENCE" "$recreated"
  fi || fail "$recreated does not start"
  await is_ready "$@"
  # On the way back, another member may be the broken one.
  [ -n "$is_going_back" ] || await is_healthy
}
