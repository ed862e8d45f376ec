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

is_running() {
  running=$(compose ps --quiet "$1") || fail "Compose cannot list the containers of $1"
  [ -n "$running" ]
}

stop() { compose stop "$1"; }

# start_anew SERVICE [wait]: replaces all containers of a service at once.
start_anew() {
  if [ -z "${2:-}" ]; then
    compose up --detach --no-deps --force-recreate "$1"
  else
    compose up --detach --no-deps --force-recreate --wait --wait-timeout "$PATIENCE" "$1"
  fi
}
