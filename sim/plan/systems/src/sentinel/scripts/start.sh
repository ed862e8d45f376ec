#!/bin/sh
# Starts a data node or a sentinel as Helm charts do: it asks the sentinels for the primary, and takes its own pod if none answers.
# The arguments are the server's command line, whose second word is the configuration file.
config=$2
primary=$ME
for sentinel in $SENTINELS; do
  answer=$(timeout 3 "$CLI" -h "$sentinel" -p 26379 sentinel get-master-addr-by-name "$GROUP" 2> /dev/null | head -n 1)
  if [ -n "$answer" ]; then
    primary=$answer
    break
  fi
done
echo "the start script takes $primary for the primary"
if [ "$3" = --sentinel ]; then
  sed -i "s/^\(sentinel monitor $GROUP\) [^ ]*/\1 $primary/" "$config"
else
  sed -i '/^replicaof /d' "$config"
  [ "$primary" = "$ME" ] || echo "replicaof $primary 6379" >> "$config"
fi
exec "$@"
