# The manual's page `advice` explains the fields. No option of a running etcd can change, and a leader that stops hands its role over.
# The server does not report its options either, so they are read from its process: the command line, the variables and the file.
shell: |
  option() {
    for id in /proc/[0-9]*; do
      set -- "$1" $(tr '\0' ' ' 2> /dev/null < $id/cmdline)
      [ "${2##*/}" = etcd ] && break
    done
    given=$(tr '\0=' '  ' < $id/cmdline)
    flag() { echo " $given " | sed -n "s/.* --\{0,1\}$1 \([^ ]*\) .*/\1/p" | sed 's/^-.*/true/; s/^$/true/'; }
    variable() { tr '\0' '\n' < $id/environ | sed -n "s/^ETCD_$(echo "$1" | tr a-z- A-Z_)=//p"; }
    file=$(flag config-file)$(variable config-file)
    if [ -n "$file" ]; then sed -n "s/^$1: *//p" "$file"; else { flag "$1"; variable "$1"; } | sed -n 1p; fi
  }
  # A member whose cluster has no leader fails this linearizable read.
  ready() { env -u ETCDCTL_ENDPOINTS ETCDCTL_API=3 etcdctl --endpoints "127.0.0.1:$FIREDRILL_PORT" endpoint health; }
ready: {command: ready}
options:
  - read: {command: "option {option}"}
