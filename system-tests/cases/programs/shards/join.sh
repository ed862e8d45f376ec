#!/bin/sh -e
# join.sh PRIMARY FIRST LAST: takes these slots, or follows the node at that address.
redis-cli -e cluster meet {{ a[0].ip }} 6379
if [ "$1" = {{ ip }} ]; then
  redis-cli -e cluster addslotsrange "$2" "$3"
else
  redis-cli -e cluster replicate "$(redis-cli -h "$1" cluster myid)"
fi
