#!/bin/sh
# Writes the folder of a host with Redis and one small unit for each rule of systemd. `probe` drives them, and prints what they do.
set -eu
units=host/etc/systemd/system
mkdir -p $units/multi-user.target.wants $units/dropped@.service.d host/etc/redis host/usr/local/bin
cp probe expected.txt host/usr/local/bin
printf '#!/bin/sh\necho "  $*" >> /run/lock/events\n' > host/usr/local/bin/note
printf 'A="one two"\nB=file\n' > host/etc/probe.env
printf 'bind 0.0.0.0\nprotected-mode no\ndir /var/lib/redis\n' > host/etc/redis/redis.conf
chmod +x host/usr/local/bin/note host/usr/local/bin/probe

all=
# unit NAME LINES_OF_UNIT LINES_OF_SERVICE: `|` separates the lines.
unit() {
  printf '[Unit]|%s|[Service]|%s|' "$2" "$3" | tr '|' '\n' > "$units/$1.service"
  case $1 in *@) all="$all ${1}x.service" ;; *) all="$all $1.service" ;; esac
}
idle='ExecStart=/bin/sleep 1000'
post='ExecStopPost=/usr/local/bin/note post %N ${SERVICE_RESULT} ${EXIT_CODE} ${EXIT_STATUS}'
stop='ExecStop=/usr/local/bin/note stop %N'

unit steps '' "ExecStartPre=-/bin/false|ExecStartPre=/usr/local/bin/note pre|$idle|ExecStartPost=/usr/local/bin/note started|ExecReload=/usr/local/bin/note reload|$stop|$post"
unit bad-pre '' "ExecStartPre=/bin/false|$idle|$stop|$post"
unit limited 'StartLimitBurst=3|OnFailure=alarm.service' "ExecStart=/bin/sh -c 'note runs; exit 3'|Restart=on-failure"
unit alarm '' 'Type=oneshot|ExecStart=/usr/local/bin/note alarm'
unit abnormal '' "$idle|Restart=on-abnormal|$stop|$post"
unit prevented '' "ExecStart=/bin/sh -c 'sleep 0.3; exit 7'|Restart=always|RestartPreventExitStatus=7|$stop|$post"
unit stubborn '' "ExecStart=/bin/sh -c 'trap \"note got INT\" INT; while :; do sleep 0.1; done'|KillSignal=SIGINT|KillMode=mixed|TimeoutStopSec=1|$post"
unit silent '' "Type=notify|$idle|TimeoutStartSec=1|$post"
unit forking '' "Type=forking|RuntimeDirectory=forking|PIDFile=/run/forking/pid|ExecStart=/bin/sh -c 'sleep 1000 & echo \$\$! > /run/forking/pid'|$post"
unit parent '' "ExecStart=/bin/sh -c '(sleep 2; note child lives) & exec sleep 1000'|KillMode=process"
unit base '' "$idle|Restart=on-failure|$stop"
unit requires 'Requires=base.service|After=base.service' "$idle|ExecStartPost=/usr/local/bin/note start %N|$stop"
unit bound 'BindsTo=base.service|After=base.service requires.service' "$idle|$stop"
unit needy 'Requires=bad-pre.service|After=bad-pre.service' "$idle"
unit unmet 'ConditionPathExists=/run/absent' "$idle"
unit dropped@ '' 'Type=oneshot|RemainAfterExit=yes|Environment=B=unit C=c|EnvironmentFile=/etc/probe.env|ExecStart=/bin/false'
printf '[Service]\nExecStart=\nExecStart=/bin/sh -c '\''note %%i $$# "$$@"'\'' sh $A ${A} ${B} ${C}\n' > $units/dropped@.service.d/start.conf

# The test runs the units that another one may start. This one never fails.
unit probe "OnFailure=$all" 'ExecStart=/usr/local/bin/probe'
ln -sf /etc/systemd/system/probe.service /lib/systemd/system/redis-server.service $units/multi-user.target.wants
