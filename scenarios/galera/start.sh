#!/bin/bash
# Starts the server as its systemd unit does. The first node creates the cluster, unless there is one already.
server=(mariadbd --defaults-file=/data/my.cnf)

has_peer() {
  for node in {% for node in db[1:] %}{{ node.name }} {% endfor %}; do
    (: < "/dev/tcp/$node/3306") 2> /dev/null && return
  done
}

if [ -e mysql/grastate.dat ]; then
  # After a crash, only InnoDB knows the last transaction.
  position=$("${server[@]}" --wsrep-recover 2>&1 | sed -n 's/.*Recovered position: *//p')
  server+=(${position:+"--wsrep-start-position=$position"})
elif [ {{ number }} = 1 ] && ! has_peer; then
  server+=(--wsrep-new-cluster)
fi
exec "${server[@]}"
