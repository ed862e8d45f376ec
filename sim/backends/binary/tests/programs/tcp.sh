# tcp.sh PROGRAM CASE LINEAR: runs a case of `timing.c` over a veth pair. It must run in new namespaces for the network, mounts
# and process ids, whose end removes all that it has made. LINEAR is the value of `net.ipv4.tcp_syn_linear_timeouts`.
# The client calls `tcp.sh fault NAME`.
set -eu
on_server() { ip netns exec server "$@"; }
# Packets are dropped on arrival, because TCP notices when its own machine drops them.
drop() { echo "table ip fault { chain arriving { type filter hook input priority 0; $1 drop; }; }"; }

if [ "$1" = fault ]; then
  case $2 in
    inbound) nft "$(drop "")" ;;
    both) nft "$(drop "")"; on_server nft "$(drop "")" ;;
    loss) rule=$(drop "numgen random mod 100 < 10"); nft "$rule"; on_server nft "$rule" ;;
    heal) nft flush ruleset; on_server nft flush ruleset ;;
  esac
  exit
fi

mount -t tmpfs none /run
ip netns add server
ip link add wire type veth peer name wire netns server
# The simulation follows CUBIC, whatever this host prefers.
join() { printf 'address add %s/32 dev wire\nlink set wire up\nroute add %s dev wire congctl cubic\n' "$1" "$2"; }
join 10.1.0.0 10.1.0.1 | ip -batch -
join 10.1.0.1 10.1.0.0 | ip -netns server -batch -
linear=/proc/sys/net/ipv4/tcp_syn_linear_timeouts
[ ! -e $linear ] || echo "$3" > $linear
on_server "$1" "$2" server &
FAULT="sh '$0' fault" timeout 200 "$1" "$2" client
