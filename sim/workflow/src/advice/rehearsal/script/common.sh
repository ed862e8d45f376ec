say() { printf '%s\n' "$*"; }

fail() {
  say "error: step $step stopped: $*" >&2
  exit 1
}

# on MEMBER COMMAND: runs a command in a member's container, and keeps its output in $answer.
on() {
  asked=$1
  member "$1"
  answer=$(inside "exec 2>&1
$login
$tools
$2" 2> /dev/null < /dev/null) && return
  answer=${answer:-it gives no answer, or its container is not running}
  return 1
}

# shows MEMBER COMMAND [TEXT...]: succeeds if the command does, and prints each text.
shows() {
  on "$1" "$2" || return
  shift 2
  for text; do
    case $answer in *"$text"*) ;; *) answer="it does not show $text" && return 1 ;; esac
  done
}

# is MEMBER COMMAND VALUE, is_not MEMBER COMMAND VALUE: compare the last line of the output.
is() { on "$1" "$2" && [ "${answer##*"$newline"}" = "$3" ]; }
is_not() { on "$1" "$2" && [ "${answer##*"$newline"}" != "$3" ]; }

# keeps STEP MEMBER COMMAND VALUE: fails if one of the members in $watched has restarted, and so lost the value of that step.
keeps() {
  case " $watched " in *" $2 "*) ;; *) return 0 ;; esac
  if is_not "$2" "$3" "$4"; then resume=$1 && fail "$2 has lost the value of step $1, and reports $answer"; fi
}

run() { on "$1" "$2" || fail "\`$2\` failed on $1: $answer"; }

# eventually CHECK...: repeats a check, and fails once it has waited for $PATIENCE seconds in all.
eventually() {
  waited=0
  until "$@"; do
    [ "$waited" -lt "$PATIENCE" ] || return 1
    waited=$((waited + 2))
    sleep 2
  done
}

await() { eventually "$@" || fail "the check \`$1\` has not passed within $PATIENCE s. $asked says: $answer"; }

is_ready() {
  for each; do
    member "$each"
    [ -z "$ready" ] || eval "shows \"\$each\" $ready" || return
  done
}

is_primary() {
  member "$1"
  [ -n "$primary" ] && eval "shows \"\$1\" $primary"
}

is_replica() { is_ready "$1" && ! is_primary "$1"; }

# has_primaries [EXCEPT...]: succeeds if the data nodes other than these have as many primaries as in the test.
has_primaries() {
  found=0
  for each in $data; do
    case " $* " in *" $each "*) continue ;; esac
    if is_primary "$each"; then found=$((found + 1)); fi
  done
  asked="The deployment" answer="it has $found primaries instead of $primaries"
  [ "$found" = "$primaries" ]
}

# shellcheck disable=SC2086 # The names are separate words.
is_healthy() { has_primaries && is_ready $checked; }

applies() { git apply --check "$@" 2> /dev/null; }
is_patched() { applies --reverse "$patch"; }
has_other_patch() { [ -n "$other_patch" ] && applies --reverse "$other_patch"; }

check_patch() {
  # Git skips a binary change without an error if the folder has another place in its repository than in the test.
  if is_patched && applies "$patch"; then fail "Git ignores a part of $patch in this folder. Test the files here"; fi
  is_patched || has_other_patch || applies "$patch" ||
    fail "$patch does not fit the files. Run this script in the folder in which you ran Firedrill, or test the present files again"
}

# with_same_access COMMAND...: Git replaces a file, which would lose its owner and its mode.
with_same_access() {
  restore=$(each_patched_file print_access) || return
  (umask 077 && "$@") && eval "$restore"
}

print_access() {
  access=$(stat -c '%a %u:%g' "$1" 2> /dev/null || stat -f '%Lp %u:%g' "$1") || return
  say "chown ${access#* } $2 2> /dev/null; chmod ${access% *} $2"
}

apply_patch() {
  check_patch
  if is_patched; then return; fi
  if has_other_patch; then with_same_access git apply --reverse "$other_patch" || fail "$other_patch cannot be taken back"; fi
  with_same_access git apply "$patch" || fail "$patch does not apply"
}

revert_patch() {
  if is_patched; then with_same_access git apply --reverse "$patch" || fail "$patch cannot be taken back"; fi
}

begin() { say "Step $step of $steps: $1"; }

# reached STEP: succeeds if the rollout that is being undone has begun this step.
reached() { [ "$step" -ge "$1" ]; }

show_ways() {
  if [ -z "$is_going_back" ]; then
    [ "$step" -gt 1 ] || { say "This call has changed nothing." && return; }
    say "To continue: sh $0 ${resume:-$step}"
  fi
  say "To go back: sh $0 back $step"
}

is_step() { case $1 in "" | *[!0-9]* | 0*) return 1 ;; *) [ "$1" -le "$steps" ] ;; esac; }

main() {
  newline='
' asked='' answer='' resume='' is_going_back='' step=${1:-1} last=${2:-$steps}
  [ "$step" != back ] || step=${2:-}
  if ! is_step "$step" || ! is_step "$last" || [ "$step" -gt "$last" ]; then
    say "usage: sh $0 [FIRST [LAST]], or sh $0 back STEP, with steps from 1 to $steps" >&2
    exit 2
  fi
  trap 'show_ways >&2' EXIT
  trap 'exit 130' HUP INT TERM
  check_variables
  if [ "${1:-}" = back ]; then
    is_going_back=yes
    go_back
    trap - EXIT
    say "The files and the settings are as they were."
    return
  fi
  while true; do
    "step_$step" || fail "$asked says: $answer"
    [ "$step" -lt "$last" ] || break
    [ "$PAUSE" = 0 ] || sleep "$PAUSE"
    step=$((step + 1))
  done
  trap - EXIT
  if [ "$last" = "$steps" ]; then say "$conclusion"; else say "To continue: sh $0 $((last + 1))"; fi
}
