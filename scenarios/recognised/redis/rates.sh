# Measures Redis or Valkey with strings of 200 bytes that are not compressed. Sizes are those of `used_memory`.
cli=${SERVER%-server}-cli
needs "$SERVER" "$cli"
serve() {
  mkdir -p "$1"
  "$SERVER" --port "$1" --dir "$1" --bind 127.0.0.1 --save '' --rdbcompression no --enable-debug-command local --repl-diskless-sync-delay 0 &
  await shows "$1" loading 0
}
field() { "$cli" -p "$1" info | tr -d '\r' | sed -n "s/^$2://p"; }
shows() { [ "$(field "$1" "$2")" = "$3" ]; }

serve "$PORT1"
"$cli" -e -p "$PORT1" debug populate $((BYTES / 290)) key 200
"$cli" -e -p "$PORT1" save
bytes=$(field "$PORT1" used_memory)
crash
begin
serve "$PORT1"
load=$(elapsed)
report load "$bytes" "$load"

serve "$PORT2"
begin
"$cli" -e -p "$PORT2" replicaof 127.0.0.1 "$PORT1"
await shows "$PORT2" master_link_status up
report copy "$bytes" $(($(elapsed) - load))
report fork "$bytes" "$(field "$PORT1" latest_fork_usec)000"
