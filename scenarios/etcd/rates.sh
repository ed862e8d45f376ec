# Measures etcd with values of 2 kB, as small objects of Kubernetes have. Sizes are those of the file `db`.
needs etcd etcdctl
export ETCDCTL_API=3
url() { echo "http://127.0.0.1:$1"; }
ctl() { etcdctl --command-timeout 600s --endpoints "$(url "$PORT1")" "$@"; }
# Takes the member's name and its two ports. The log tells when it is ready, because a client would pause between its attempts.
serve() {
  etcd --name "$1" --listen-client-urls "$(url "$2")" --advertise-client-urls "$(url "$2")" \
    --listen-peer-urls "$(url "$3")" --initial-advertise-peer-urls "$(url "$3")" --heartbeat-interval 10 --election-timeout 100 \
    --quota-backend-bytes $((4 * BYTES)) --snapshot-count 5 --max-txn-ops 1000 "${@:4}" > "$1.log" 2>&1 &
  await grep 'ready to serve client requests' "$1.log"
}

first=one=$(url "$PORT2") value=$(printf '%01900d' 0)
serve one "$PORT1" "$PORT2" --initial-cluster "$first"
for round in $(seq $((BYTES / 2100 / 700))); do
  { echo; seq -f "put /objects/$round/%g $value" 700; printf '\n\n'; } | ctl txn >/dev/null
done
# A start replays the entries since the last snapshot, which must not be those large ones.
for round in $(seq 12); do ctl put small 1; done
bytes=$(stat -c %s one.etcd/member/snap/db)
crash
rm one.log
begin
serve one "$PORT1" "$PORT2" --initial-cluster "$first"
load=$(elapsed)
report load "$bytes" "$load"

ctl member add two --learner --peer-urls "$(url "$PORT4")"
begin
serve two "$PORT3" "$PORT4" --initial-cluster "$first,two=$(url "$PORT4")" --initial-cluster-state existing
report copy "$bytes" $(($(elapsed) - load))
