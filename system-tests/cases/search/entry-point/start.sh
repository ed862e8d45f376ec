# Gives the node an id at its first start. STORE names the way in which the id is written.
set -eu
cd /data

in_place() { echo 7 > node-id; }
without_sync() { echo 7 > new-id; mv new-id node-id; }
safely() { echo 7 > new-id; sync new-id; mv new-id node-id; sync .; }

[ -e node-id ] || "$STORE"
# A container that fails late is running at almost every roll call.
sleep "${DELAY:-0}"
[ -s node-id ] || { echo "node-id is empty" >&2; exit 1; }
exec "$@"
