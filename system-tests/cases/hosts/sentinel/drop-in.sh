#!/bin/sh
# Usage: drop-in.sh UNIT LINE... Gives a unit these lines on each host, in place of those of an earlier call.
unit=$1 && shift
for etc in */etc; do
  mkdir -p "$etc/systemd/system/$unit.service.d"
  printf '%s\n' "$@" > "$etc/systemd/system/$unit.service.d/local.conf"
done
