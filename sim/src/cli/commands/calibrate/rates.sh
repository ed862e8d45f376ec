# This precedes the rates.sh of a server's folder, which gets SERVER, BYTES, and the free ports PORT1 to PORT4 of 127.0.0.1.
set -euo pipefail
exec 3>&1 >&2
trap 'exec 2>/dev/null; kill -9 $(jobs -p) || true; wait' EXIT

# Starts the stopwatch, on a disk that has nothing else to do.
begin() { sync -f .; began=$(date +%s%N); }
elapsed() { echo $(($(date +%s%N) - began)); }
# Takes the name of a rate, its bytes, and its nanoseconds.
report() { echo "$@" >&3; }
needs() { for program; do command -v "$program" >/dev/null || { echo "$program is not on the PATH"; exit 1; }; done; }
# Repeats a command until it succeeds, for as long as the last server that was started is running.
await() { until "$@" >/dev/null 2>&1; do kill -0 $!; sleep 0.02; done; }
crash() { kill -9 $!; wait $! || true; }
