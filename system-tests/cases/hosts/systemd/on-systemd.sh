#!/bin/sh
# Runs the probe under the installed systemd, as process 1 of new namespaces, and prints its result. The files of this machine are
# read-only there, and systemd sees only the probe's units and a control group of its own.
set -eu
if [ $$ != 1 ]; then
  group=$(findmnt --types cgroup2 --noheadings --first-only --output TARGET)$(sed -n 's/^0:://p' /proc/self/cgroup)/probe-$$
  mkdir "$group" lock
  sh -c 'echo $$ > "$0/cgroup.procs" && exec "$@"' "$group" \
    unshare --map-root-user --mount --pid --net --ipc --uts --cgroup --fork --kill-child --mount-proc sh "$0" > systemd.log 2>&1 &
  waited=0
  until [ -e lock/result ] || [ $((waited += 1)) = 60 ]; do sleep 1; done
  kill -KILL $! || cat systemd.log >&2
  until grep -q 'populated 0' "$group/cgroup.events"; do sleep 1; done
  find "$group" -depth -type d -exec rmdir {} +
  exec cat lock/result
fi
mount -t tmpfs tmpfs /run
mkdir /run/lock /run/units
mount --bind lock /run/lock
mount --bind host/usr/local/bin /usr/local/bin
mount -t cgroup2 cgroup2 /sys/fs/cgroup
cp -R host/etc/systemd/system/*.service* /run/units
cp host/etc/probe.env /run
sed -i 's|/etc/probe.env|/run/probe.env|' /run/units/dropped@.service
for target in sysinit basic shutdown; do echo '[Unit]' > /run/units/$target.target; done
touch /run/lock/go
mount -o remount,bind,ro /
container=other SYSTEMD_UNIT_PATH=/run/units exec /lib/systemd/systemd --unit=probe.service --log-target=null
