# Starts a node. The one with BOOTSTRAP founds the cluster.
set -eu
defaults=--defaults-file=/config/my.cnf
options=(--wsrep-on=ON --wsrep-cluster-address="gcomm://$MEMBERS" --wsrep-node-address="$(hostname -i)")

is_first_start() {
  [ ! -d /data/mysql/mysql ] || return 1
  for member in ${MEMBERS//,/ }; do
    if timeout 1 bash -c ": < /dev/tcp/$member/3306" 2> /dev/null; then return 1; fi
  done
}

if [ -n "${BOOTSTRAP:-}" ] && is_first_start; then
  options+=(--wsrep-new-cluster)
  if [ ! -d /data/mysql/mysql ]; then
    printf "%s\n" "FLUSH PRIVILEGES;" "GRANT ALL ON *.* TO root@'%' IDENTIFIED BY '$MARIADB_ROOT_PASSWORD';" > /tmp/root.sql
    mariadb-install-db $defaults --auth-root-authentication-method=normal --skip-test-db --extra-file=/tmp/root.sql > /dev/null
  fi
elif grep -qs 'seqno: *-1' /data/mysql/grastate.dat; then
  # After a crash, only InnoDB knows the node's position.
  position=$(mariadbd $defaults "${options[@]}" --wsrep-recover 2>&1 | sed -n 's/.*Recovered position: *//p')
  options+=(${position:+"--wsrep-start-position=$position"})
fi
mkdir -p /data/mysql
exec mariadbd $defaults "${options[@]}"
