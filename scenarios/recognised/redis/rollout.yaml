# The manual's page `advice` explains the fields.
shell: |
  option() { redis CONFIG GET "$1" | { read -r name && read -r value && echo "$value"; }; }
  ready() {
    info=$(redis INFO) || return
    case $info in *cluster_enabled:1*) info=$info$(redis CLUSTER INFO) ;; esac
    for problem in loading:1 master_link_status:down aof_last_write_status:err cluster_state:fail; do
      case $info in *"$problem"*) echo "$problem" && return 1 ;; esac
    done
  }
options:
  # A server that restarts with this option ignores `dump.rdb`, so the running one must write the append-only file first.
  - names: appendonly
    value: "yes"
    set:
      - &set {redis: "CONFIG SET {option} {value}"}
      - redis: INFO persistence
        until: ["aof_enabled:1", "aof_rewrite_in_progress:0", "aof_rewrite_scheduled:0", "aof_last_bgrewrite_status:ok"]
    read: &read {command: "option {option}"}
  - {set: [*set], read: *read}
save: [{redis: CONFIG REWRITE}]
ready: {command: ready}
is_primary: {redis: INFO replication, until: ["role:master"]}
