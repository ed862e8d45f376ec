primary() {
  timeout 2 redis-cli -h 172.27.0.21 -p 26379 sentinel get-master-addr-by-name shop | head -n 1
}

# Counts a visit every three seconds. With STALE, it asks for the primary only once, and hides the errors.
counter() {
  while sleep 3; do
    [ -n "$STALE" ] && [ -n "$host" ] || host=$(primary)
    timeout 2 redis-cli -h "$host" incr visits > /dev/null 2>&1
  done
}

# Saves the counter every 20 seconds. With PINNED, it skips its work unless redis-1 is the primary.
archive() {
  while sleep 20; do
    [ -n "$PINNED" ] && host=172.27.0.11 || host=$(primary)
    timeout 2 redis-cli -h "$host" role 2> /dev/null | grep -q master || continue
    timeout 2 redis-cli -h "$host" get visits > "/data/visits-$(date +%s)"
  done
}

# Works off a backlog, which ends during the fault whether that happens or not.
import() {
  for number in $(seq 35); do
    timeout 2 redis-cli -h "$(primary)" set "imported:$number" yes > /dev/null 2>&1
    sleep 2
  done
  exec sleep infinity
}

"$1"
