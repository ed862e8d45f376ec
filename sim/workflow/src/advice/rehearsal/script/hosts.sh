# inside COMMAND: runs a command on the host that `member` has chosen, as the user of its unit. No password becomes an argument.
inside() {
  printf '%s\n' "$password" "$1" |
    ssh "$host" sudo -n -u "$user" sh -c "'cd / && IFS= read -r FIREDRILL_PASSWORD && export FIREDRILL_PASSWORD && eval \"\$(cat)\"'" "$unit"
}

as_root() { ssh "$host" sudo -n "$@"; }

check_containers() {
  for each; do
    member "$each"
    as_root true < /dev/null || fail "\`ssh $host sudo -n true\` fails. Let that name lead to the host in ~/.ssh/config"
    is_comparing=yes && eval "$copies"
  done
  is_comparing=
}

is_running() { member "$1" && as_root systemctl is-active --quiet "$unit" < /dev/null; }

stop() { member "$1" && as_root systemctl stop "$unit" < /dev/null; }

# copy FILE PATH: the file on the host keeps its owner and its mode. One that has changed since the test must not be replaced.
copy() {
  if [ -n "${is_comparing:-}" ]; then
    as_root cmp -s - "$2" < "$1" || fail "$2 on $host differs from $1. Collect the files again, and test them"
  else
    as_root cp -p --backup=numbered "$2" "$2.before-rollout" < /dev/null && as_root tee "$2" < "$1" > /dev/null
  fi
}

# start_anew SERVICE: a server may rewrite its file until it has stopped, so the copies come after that.
start_anew() {
  stop "$1" && eval "$copies" && as_root systemctl daemon-reload < /dev/null && as_root systemctl start "$unit" < /dev/null
}
