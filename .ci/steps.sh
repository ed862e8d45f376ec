# shellcheck shell=bash
# The beginning of the scripts that consist of steps.
set -Eeuo pipefail
# Without this, a function in `$(...)` goes on after a command has failed.
shopt -s inherit_errexit
cd "$(dirname "${BASH_SOURCE[0]}")/.."
# Nothing is compiled twice here, and what incremental builds keep fills disks.
export CARGO_INCREMENTAL=${CARGO_INCREMENTAL:-0}
# With this set, a check that cannot run for a missing program fails instead of being skipped.
export CI=true
# Histories that others recorded are not part of the repository. They are checked where they lie beside it.
if [ -z "${FIREDRILL_PORCUPINE:-}" ] && [ -d ../shared/histories/porcupine ]; then
  FIREDRILL_PORCUPINE=$(realpath ../shared/histories/porcupine)
  export FIREDRILL_PORCUPINE
fi
# A step that ends without a word of its own says at least which command it was.
trap 'echo "FAILED: $BASH_COMMAND ($0, line $LINENO, exit $?)" >&2' ERR
step() { printf '\n== %s (%ss)\n' "$*" "$SECONDS"; }

fail() {
  echo "error: $*" >&2
  exit 1
}

# All scripts share one optimised build. Another selection of packages would compile the crates again with other features.
gate=(--workspace --profile gate)
# shellcheck disable=SC2034
gate_program=$(realpath -m "${CARGO_TARGET_DIR:-target}/gate/firedrill")

# run_tests [CARGO_OPTION...] -- [--ignored] [--skip TEXT] FILTER...: runs the tests that the filters select, in all test programs
# unless an option names some. Cargo passes if a filter matches nothing, so a test that was renamed would be lost without this check.
run_tests() {
  local targets=() options=() filters=() filter selected ignored
  while [ "${1?run_tests needs -- before its filters}" != -- ]; do
    targets+=("$1")
    shift
  done
  while shift && [ $# -gt 0 ]; do
    case $1 in
      --skip) options+=("$1" "$2") && shift ;;
      --*) options+=("$1") ;;
      *) filters+=("$1") ;;
    esac
  done
  [ ${#filters[@]} -gt 0 ] || fail "run_tests needs a filter"
  local command=(cargo test "${gate[@]}" "${targets[@]:---tests}" -- "${options[@]}" "${filters[@]}")
  selected=$(CARGO_TERM_QUIET=true "${command[@]}" --list) || fail "the tests cannot be listed"
  if [[ " ${options[*]} " != *" --ignored "* ]]; then
    # The list also has the ignored tests, which will not run.
    ignored=$(CARGO_TERM_QUIET=true "${command[@]}" --list --ignored) || fail "the tests cannot be listed"
    selected=$(comm -23 <(sort <<< "$selected") <(sort <<< "$ignored"))
  fi
  selected=$(sed -n 's/: test$//p' <<< "$selected")
  for filter in "${filters[@]}"; do
    [[ $selected == *"$filter"* ]] || fail "the filter $filter selects no test. If its tests have moved, correct it in $0"
  done
  "${command[@]}"
}

# exits_with CODES COMMAND...: runs a command, which must end with one of the codes. Commas separate them.
exits_with() {
  local status=0
  "${@:2}" || status=$?
  [[ ,$1, == *,$status,* ]] || fail "the exit code is $status instead of $1: ${*:2}"
}

# any_verdict COMMAND...: runs drills whose verdict does not matter. An error, or a run that is not deterministic, still fails.
any_verdict() { exits_with 0,1,3,4,6 "$@"; }

# check_json FILE CONDITION: the file must have one JSON value, which meets the condition. Debian's `jq -e` passes without input.
check_json() {
  [ "$(jq "$2" "$1")" = true ] || fail "$1 does not meet the condition $2"
}

# Debian's Python comes without pip and venv.
install_pip() {
  if ! python3 -m pip --version > /dev/null 2>&1 || ! python3 -c 'import ensurepip' 2> /dev/null; then
    apt-get update -q > /dev/null
    apt-get install -y -q python3-pip python3-venv > /dev/null
  fi
}

# Installs those of these Debian packages that are missing.
install_debian() {
  if ! dpkg -s "$@" > /dev/null 2>&1; then
    apt-get update -q > /dev/null
    DEBIAN_FRONTEND=noninteractive apt-get install -y -q --no-install-recommends "$@" > /dev/null
  fi
}

# need_micromamba WHAT: ends the script at once if micromamba is missing, which a later step needs to install WHAT.
need_micromamba() {
  command -v micromamba > /dev/null || fail "micromamba is missing: it installs $1. Install it, and add it to the PATH"
}

# install_conda FOLDER PACKAGE...: installs packages of conda-forge in a folder, unless that exists.
install_conda() {
  [ -d "$1/conda-meta" ] || micromamba create -y -q -p "$1" -c conda-forge "${@:2}" > /dev/null
}

# install_images NAME...: builds these images of `.ci/images` in $FIREDRILL_IMAGES, unless that exists. It needs root.
install_images() {
  [ ! -f "$FIREDRILL_IMAGES/index.json" ] || return 0
  install_debian mmdebstrap umoci
  # A build that fails must not leave a folder that looks complete.
  rm -rf "$FIREDRILL_IMAGES.new"
  .ci/images "$FIREDRILL_IMAGES.new" "$@"
  mv -T "$FIREDRILL_IMAGES.new" "$FIREDRILL_IMAGES"
}
