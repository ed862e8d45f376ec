# Starts a member. One that has lost its volume has forgotten its votes, so it must join as a new member.
set -eu
name=$(uname -n)
peer=http://$name:2380
ask() { etcdctl --endpoints etcd1:2379,etcd2:2379,etcd3:2379 --command-timeout 2s "$@"; }

# The list has the address for clients only if this member has run before.
if [ ! -d /data/etcd/member ] && ask member list | grep -qF "http://$name:2379"; then
  touch /data/replaces && sync
fi
if [ -e /data/replaces ] && [ ! -d /data/etcd/member ]; then
  until members=$(ask member list) && echo "$members" | grep -q "unstarted.*$peer"; do
    if old=$(echo "$members" | grep -F "$peer"); then
      ask member remove "${old%%,*}" || sleep 1
    else
      ask member add "$name" --peer-urls "$peer" || sleep 1
    fi
  done
  export ETCD_INITIAL_CLUSTER_STATE=existing
fi
exec etcd --name "$name" --data-dir /data/etcd --listen-peer-urls http://0.0.0.0:2380 --initial-advertise-peer-urls "$peer" \
  --listen-client-urls http://0.0.0.0:2379 --advertise-client-urls "http://$name:2379"
