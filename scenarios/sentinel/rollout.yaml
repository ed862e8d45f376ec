# The manual's page `advice` explains the fields.
shell: |
  option() {
    redis SENTINEL MASTER "$FIREDRILL_GROUP" |
      { while read -r name && read -r value; do [ "$name" != "$1" ] || { echo "$value" && exit; }; done; exit 1; }
  }
  knows_primary() { flags=$(option flags) && echo "The primary has the flags $flags" && [ "$flags" = master ]; }
  ready() { knows_primary && redis SENTINEL CKQUORUM "$FIREDRILL_GROUP"; }
  # The priority is the last of these fields of each replica.
  successors() {
    case $(redis INFO sentinel) in *sentinel_tilt:1*) echo "It is in the mode TILT" && return 1 ;; esac
    redis SENTINEL SLAVES "$FIREDRILL_GROUP" | while read -r name && read -r value; do
      case $name in
        flags) flags=$value ;;
        master-link-status) link=$value ;;
        slave-priority) [ "$flags $link" != "slave ok" ] || [ "$value" = 0 ] || echo "A replica can be promoted" ;;
      esac
    done
  }
options:
  # A sentinel writes these into the file that it runs with, which may be a copy that later starts do not renew.
  - names: down-after-milliseconds|failover-timeout|parallel-syncs
    set: [{redis: "SENTINEL SET {group} {option} {value}"}]
    stored: true
    read: {command: "option {option}"}
  - names: sentinel monitor .*
    set: [{redis: "SENTINEL SET {group} quorum {value}"}]
    stored: true
    read: {command: option quorum}
ready: {command: ready}
# `SENTINEL FAILOVER` leaves the old primary writable, and `CLIENT PAUSE` makes the sentinels start a failover of their own. So the
# primary is stopped, which waits for its replicas, and it starts again only when every sentinel has replaced it.
switchover: [{command: successors, until: [can be promoted]}]
after_failover: {command: 'knows_primary && [ "$(option last-ok-ping-reply)" -lt 1500 ]'}
